"""Puts many bugs into one build. An environment variable selects the one that takes effect.

Each function that a bug changes begins with `if crate::is_planted("name") { return { CHANGED BODY }; }`.
Functions are found by their indentation, which rustfmt guarantees. An edit that uses PLANTED is its own switch.
"""

import re

VARIABLE = "PLANTED_BUG"

SELECTOR = f"""
pub(crate) fn is_planted(name: &str) -> bool {{
    static BUG: std::sync::LazyLock<Option<String>> = std::sync::LazyLock::new(|| std::env::var("{VARIABLE}").ok());
    BUG.as_deref() == Some(name)
}}
"""

FUNCTION = re.compile(
    r"^(?P<indent> *)(?P<head>(?:pub\S* |pub\(in \S+ |const |async )*fn (?:.*[^;{}\n]\n)*?.*\{\n)"
    r"(?P<body>(?:.*\n)*?)(?P=indent)\}$",
    re.MULTILINE,
)


class BugError(Exception):
    """A bug cannot be planted, or its test does not catch it."""


def locate(edit, sources):
    """Returns the file and the match of an edit. Any run of white space matches any other."""
    pattern = re.compile(r"\s+".join(map(re.escape, edit["replace"].split())))
    matches = [(path, match) for path, text in sources.items() for match in pattern.finditer(text)]
    if len(matches) != 1:
        raise BugError(f"{len(matches)} places match: {edit['replace'].strip().splitlines()[0]}")
    return matches[0]


def enclosing_function(match):
    line = match[0].splitlines()[0]
    for function in FUNCTION.finditer(match.string):
        if function.start("body") <= match.start() and match.end() <= function.end("body"):
            if re.search(r"\bconst fn |\) -> .*\bimpl ", function["head"]):
                raise BugError(f"the edit needs PLANTED, because its function is const or returns `impl`: {line}")
            return function
    raise BugError(f"the edit needs PLANTED, because it is not within a function body: {line}")


def patches(name, bug, sources):
    """Returns the changes that add a bug with its switch, each as a file, a start, an end and the new text."""
    switch = f'crate::is_planted("{name}")'
    changes, bodies = [], {}
    for edit in bug["edit"]:
        path, match = locate(edit, sources)
        if "PLANTED" in edit["by"]:
            changes.append((path, *match.span(), edit["by"].strip().replace("PLANTED", switch)))
            continue
        function = enclosing_function(match)
        place = (path, function.start("body"))
        body = bodies.get(place, function["body"])
        if body.count(match[0]) != 1:
            raise BugError("two edits overlap")
        bodies[place] = body.replace(match[0], edit["by"].strip())
    for (path, start), body in bodies.items():
        changes.append((path, start, start, f"if {switch} {{ return {{\n{body}}}; }}\n"))
    return changes


def with_bugs(bugs, sources):
    """Returns the sources with all bugs in them. The crate root also needs SELECTOR."""
    changes = [patch for name, bug in bugs.items() for patch in patches(name, bug, sources)]
    sources = dict(sources)
    for path, start, end, text in sorted(changes, reverse=True):
        sources[path] = sources[path][:start] + text + sources[path][end:]
    return sources
