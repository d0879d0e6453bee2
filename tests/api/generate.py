#!/usr/bin/env python3
"""Writes released.rs from the rustdoc JSON of a release. In a checkout of that release, run:

    RUSTC_BOOTSTRAP=1 cargo rustdoc --lib -- -Z unstable-options --output-format json --document-hidden-items
    tests/api/generate.py COMMIT target/doc/kvorum.json

main.rs has the macros that the lines use.
"""

import argparse
import json
from pathlib import Path

FORMAT_VERSION = 57
PRELUDE = {"Box", "Option", "Result", "String", "Vec", "Clone", "Copy", "Default", "Eq", "Ord", "PartialEq"}
PRELUDE |= {"PartialOrd", "Send", "Sync", "Sized", "Unpin", "Fn", "FnMut", "FnOnce", "Future", "AsRef", "From", "Into"}
PRELUDE |= {"Iterator", "IntoIterator"}
# Traits that a program cannot name or does not rely on.
IGNORED_TRAITS = {"Freeze", "UnsafeUnpin", "Unpin", "UnwindSafe", "RefUnwindSafe", "StructuralPartialEq", "Drop"}
IGNORED_TRAITS |= {"TrivialClone"}
# Rustdoc gives the module that defines a foreign item, which may be private. The public path of these is irregular.
FOREIGN_PATHS = {
    "BoxFuture": "futures_util::future::BoxFuture",
    "BoxStream": "futures_util::stream::BoxStream",
    "BoxEndpoint": "poem::endpoint::BoxEndpoint",
    "TlsStream": "tokio_rustls::server::TlsStream",
    "UnixStream": "std::os::unix::net::UnixStream",
}
STANDARD_CRATES = {"core", "alloc", "std"}


class Unnameable(Exception):
    """A type or trait has no public path."""


def variant_of(tagged):
    """Returns the tag and the content of an enum of rustdoc."""
    return (tagged, None) if isinstance(tagged, str) else next(iter(tagged.items()))


def foreign_path(path):
    crate, *modules, name = path
    if crate in STANDARD_CRATES and name in PRELUDE and modules[0] not in ("io", "fmt"):
        return name
    if name in FOREIGN_PATHS and crate != "tokio":
        return FOREIGN_PATHS[name]
    if crate in STANDARD_CRATES or crate == "tokio":
        return f"{'tokio' if crate == 'tokio' else 'std'}::{modules[0]}::{name}"
    return f"{crate}::{name}"


class Api:
    def __init__(self, document):
        self.index = {int(key): item for key, item in document["index"].items()}
        self.summaries = {int(key): summary for key, summary in document["paths"].items()}
        self.exports = sorted(self.walk(document["root"], ()))
        # An item with several paths goes by its shortest one.
        by_length = sorted(self.exports, key=lambda export: -len(export[0]))
        self.names = {key: "::".join(path) for path, key in by_length}
        self.self_type = "Self"
        self.anonymous = []

    def walk(self, module, prefix):
        """Yields the public paths below a module, each with the id of its item."""
        for key in self.index[module]["inner"]["module"]["items"]:
            name, (kind, inner) = self.index[key]["name"], variant_of(self.index[key]["inner"])
            if kind == "use":
                key, name = inner["id"], inner["name"]
                if inner["is_glob"]:
                    yield from self.walk(key, prefix)
                    continue
            yield (*prefix, name), key
            if key in self.index and "module" in self.index[key]["inner"]:
                yield from self.walk(key, (*prefix, name))

    def path(self, path):
        summary = self.summaries.get(path["id"])
        if path["id"] in self.names:
            return self.names[path["id"]] + self.arguments(path["args"])
        if not summary or summary["crate_id"] == 0:
            raise Unnameable
        return foreign_path(summary["path"]) + self.arguments(path["args"])

    def arguments(self, arguments):
        kind, inner = variant_of(arguments or "none")
        if kind == "parenthesized":
            output = f" -> {self.type(inner['output'])}" if inner["output"] else ""
            return f"({', '.join(map(self.type, inner['inputs']))}){output}"
        if kind != "angle_bracketed":
            return ""
        parts = []
        for sort, value in map(variant_of, inner["args"]):
            parts.append(self.type(value) if sort == "type" else value["expr"] if sort == "const" else value)
        parts += [f"{c['name']} = {self.type(c['binding']['equality']['type'])}" for c in inner["constraints"]]
        return f"<{', '.join(parts)}>" if parts else ""

    def bounds(self, bounds):
        parts = []
        for kind, inner in map(variant_of, bounds):
            if kind == "trait_bound":
                parts.append("?" * (inner["modifier"] == "maybe") + self.path(inner["trait"]))
            elif kind == "outlives":
                parts.append(inner)
        return " + ".join(parts)

    def type(self, tagged):
        try:
            return self.named_type(*variant_of(tagged))
        except Unnameable:
            return "_"

    def named_type(self, kind, inner):
        match kind:
            case "resolved_path":
                return self.path(inner)
            case "primitive" | "generic":
                return {"Self": self.self_type, "never": "_"}.get(inner, inner)
            case "tuple":
                return f"({', '.join(map(self.type, inner))}{',' * (len(inner) == 1)})"
            case "slice":
                return f"[{self.type(inner)}]"
            case "array":
                return f"[{self.type(inner['type'])}; {inner['len']}]"
            case "borrowed_ref":
                target = self.type(inner["type"])
                target = f"({target})" if target.startswith("dyn ") and "+" in target else target
                return f"&{inner['lifetime'] + ' ' if inner['lifetime'] else ''}{'mut ' * inner['is_mutable']}{target}"
            case "dyn_trait":
                traits = [self.path(bound["trait"]) for bound in inner["traits"]]
                return "dyn " + " + ".join(traits + [inner["lifetime"]] * bool(inner["lifetime"]))
            case "function_pointer":
                inputs = ", ".join(self.type(argument) for _, argument in inner["sig"]["inputs"])
                return f"fn({inputs}) -> {self.type(inner['sig']['output'] or {'tuple': []})}"
            case "qualified_path" if "generic" in inner["self_type"]:
                return f"{self.type(inner['self_type'])}::{inner['name']}"
            case "impl_trait" if self.anonymous is not None:
                bounds = self.bounds(inner)
                self.anonymous.append(f"I{len(self.anonymous)}: {bounds}")
                return f"I{len(self.anonymous) - 1}"
        raise Unnameable

    def parameters(self, generics):
        """Returns the declarations of generic parameters, with the bounds of their `where` clauses."""
        clauses = [inner for kind, inner in map(variant_of, generics["where_predicates"]) if kind == "bound_predicate"]
        declared = []
        for parameter in generics["params"]:
            name, (kind, inner) = parameter["name"], variant_of(parameter["kind"])
            if kind == "const":
                declared.append(f"const {name}: {self.type(inner['type'])}")
            elif kind == "lifetime":
                declared.append(name)
            elif not inner["is_synthetic"]:
                more = [bound for c in clauses if c["type"] == {"generic": name} for bound in c["bounds"]]
                declared.append(f"{name}: {self.bounds(inner['bounds'] + more)}".removesuffix(": "))
        return declared

    def fields(self, keys):
        items = [self.index[key] for key in keys if key is not None]
        return [(item["name"], self.type(item["inner"]["struct_field"])) for item in items]

    def call(self, path, function, outer=()):
        self.anonymous = []
        inputs = ", ".join(self.type(argument) for _, argument in function["sig"]["inputs"])
        generics = [*outer, *self.parameters(function["generics"]), *self.anonymous]
        self.anonymous = None
        output = self.type(function["sig"]["output"] or {"tuple": []})
        return line("call", generics, f"{path}, ({inputs}){'.await' * function['header']['is_async']} -> {output}")

    def variant(self, key):
        name, (kind, inner) = self.index[key]["name"], variant_of(self.index[key]["inner"]["variant"]["kind"])
        if kind == "tuple":
            return f"{name}({', '.join(of for _, of in self.fields(inner))})"
        return f"{name} {{ {typed(self.fields(inner['fields']))} }}" if kind == "struct" else name

    def data_type(self, name, item):
        kind, inner = variant_of(item["inner"])
        generics = self.parameters(inner["generics"])
        names = ", ".join(parameter["name"] for parameter in inner["generics"]["params"])
        own = f"{name}<{names}>" if names else name
        self.self_type, is_open = own, "non_exhaustive" in item["attrs"]
        if kind == "enum" and not is_open:
            yield line("variants", generics, f"{own}: {', '.join(map(self.variant, inner['variants']))}")
        elif kind == "enum":
            variants = ", ".join(self.index[key]["name"] for key in inner["variants"])
            yield f"compiles! {{ {{ use kvorum::{name}::{{{variants}}}; }} }}"
        elif kind == "struct":
            shape, content = variant_of(inner["kind"])
            keys = content["fields"] if shape == "plain" else content or []
            is_open |= content["has_stripped_fields"] if shape == "plain" else None in keys
            if not is_open or self.fields(keys):
                yield line("fields" if is_open else "literal", generics, f"{own}: {typed(self.fields(keys))}")
        impls = [self.index[key]["inner"]["impl"] for key in inner["impls"]]
        if not names and (traits := sorted(set(self.traits(item["id"], impls)))):
            yield line("implements", [], f"{own}: {' + '.join(traits)}")
        for impl in impls:
            if not impl["trait"]:
                yield from self.members(impl)

    def traits(self, key, impls):
        for impl in impls:
            is_own = impl["for"].get("resolved_path", {}).get("id") == key and not impl["generics"]["params"]
            if impl["trait"] and is_own and not impl["is_negative"] and not impl["blanket_impl"]:
                crate, *_, name = self.summaries[impl["trait"]["id"]]["path"]
                if (crate in STANDARD_CRATES or impl["trait"]["id"] in self.names) and name not in IGNORED_TRAITS:
                    text = self.path(impl["trait"])
                    if "_" not in text.replace("<", " ").replace(">", " ").split() and "&" not in text:
                        yield text

    def members(self, impl):
        self.self_type = self.type(impl["for"])
        owner = self.self_type.replace("<", "::<", 1)
        for member in (self.index[key] for key in impl["items"]):
            path, (kind, inner) = f"{owner}::{member['name']}", variant_of(member["inner"])
            if kind == "function":
                yield self.call(path, inner, self.parameters(impl["generics"]))
            elif kind == "assoc_const":
                yield line("constant", [], f"{path}: {self.type(inner['type'])}")

    def trait(self, name, trait):
        """Calls each method. Implements the trait too, unless that takes associated types or foreign traits."""
        members = [self.index[key] for key in trait["items"]]
        methods = {member["name"]: member["inner"]["function"] for member in members if "function" in member["inner"]}
        self.self_type = "T"
        for method, function in methods.items():
            yield self.call(f"<T as {name}>::{method}", function, [f"T: {name}"])
        if len(methods) == len(members) and "tokio" not in self.bounds(trait["bounds"]):
            self.self_type = "Self"
            required = " ".join(self.stub(method, of) for method, of in methods.items() if not of["has_body"])
            yield f"compiles! {{ {{ #[derive(Debug)] struct Own; impl {name} for Own {{ {required} }} }} }}"

    def stub(self, name, function):
        signature, generics = function["sig"], ", ".join(self.parameters(function["generics"]))
        inputs = ", ".join(f"{'self' if n == 'self' else '_'}: {self.type(of)}" for n, of in signature["inputs"])
        output = self.type(signature["output"]) if signature["output"] else None
        # Only an `impl Future` has no name here.
        prefix, result = ("async ", "") if output == "_" else ("", f" -> {output}" if output else "")
        return f"{prefix}fn {name}{f'<{generics}>' if generics else ''}({inputs}){result} {{ crate::any() }}"

    def lines(self):
        modules = sorted({path[:-1] for path, _ in self.exports})
        yield f"use kvorum::{{{', '.join(path[0] for path, _ in self.exports if len(path) == 1)}}};"
        for module in modules[1:]:
            exports = [(path[-1], key) for path, key in self.exports if path[:-1] == module]
            prefix = "::".join(module)
            yield f"\ncompiles! {{ {{ use kvorum::{prefix}::{{{', '.join(name for name, _ in exports)}}}; }} }}"
            for name, key in exports:
                if key in self.index and self.names[key] == f"{prefix}::{name}":
                    yield from self.item(self.names[key], self.index[key])

    def item(self, name, item):
        kind, inner = variant_of(item["inner"])
        if kind in ("struct", "enum"):
            yield from self.data_type(name, item)
        elif kind == "function":
            yield self.call(name, inner)
        elif kind in ("constant", "static"):
            yield line("constant", [], f"{name}: {self.type(inner['type'])}")
        elif kind == "trait":
            yield from self.trait(name, inner)
        elif kind == "type_alias" and not inner["generics"]["params"]:
            yield line("call", [], f"std::convert::identity, ({name}) -> {self.type(inner['type'])}")


def typed(fields):
    return ", ".join(f"{name}: {of}" for name, of in fields)


def line(macro, generics, text):
    lifetimes_first = sorted(generics, key=lambda parameter: not parameter.startswith("'"))
    return f"{macro}! {{ {'where [' + ', '.join(lifetimes_first) + '] ' if generics else ''}{text} }}"


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("commit", help="the commit of the release")
    parser.add_argument("json", type=Path, help="its rustdoc JSON")
    arguments = parser.parse_args()
    document = json.loads(arguments.json.read_text())
    if document["format_version"] != FORMAT_VERSION:
        parser.error(f"rustdoc wrote format {document['format_version']}, but this script reads {FORMAT_VERSION}")
    header = f"//! The public items of {arguments.commit}. `generate.py` writes this file; do not edit it.\n"
    text = "\n".join([header, "#[rustfmt::skip]", *Api(document).lines(), ""])
    Path(__file__).with_name("released.rs").write_text(text)


if __name__ == "__main__":
    main()
