"""The licence notices cover the crates of the binary, and the C and JavaScript that those bundle."""

import os
import pathlib
import re
import subprocess
import tomllib

from compose import ROOT

NOTICES = subprocess.check_output([ROOT / "docker/build/notices"], text=True)
CRATES = {section.split()[0]: section for section in NOTICES.split("\n======== ") if re.match(r"\S+ v\d", section)}


def check_crates():
    """Goal: each dependency has a licence file, or a licence whose text the notices have anyway."""
    dependencies = tomllib.loads((ROOT / "Cargo.toml").read_text())["dependencies"]
    # The code of a macro is not in the binary.
    assert set(dependencies) - set(CRATES) <= {"async-trait", "openraft-macros"}
    assert "proptest" not in CRATES
    for section in CRATES.values():
        title = section.splitlines()[0]
        assert "\n-------- " in section or re.search(r": (MIT|Apache-2\.0)($|/| OR )", title), title
    for file in re.findall(r"^The text is that of (.*)\.$", NOTICES, re.MULTILINE):
        assert re.search(rf"-------- {re.escape(file)}\n\n(?!The text is)", NOTICES), file


def check_c_libraries():
    """Goal: jemalloc and Lua have their own texts, beside those of the crates that wrap them."""
    assert re.search(r"Jason Evans.*Redistributions in binary form", CRATES["tikv-jemalloc-sys"], re.DOTALL)
    assert re.search(r"PUC-Rio.*Permission is hereby granted", CRATES["lua-src"], re.DOTALL)


def check_swagger_ui():
    """Goal: docker/build/bundled.txt describes the Swagger UI that the binary serves."""
    home = pathlib.Path(os.environ.get("CARGO_HOME", "~/.cargo")).expanduser()
    crate = "poem-openapi-" + CRATES["poem-openapi"].split()[1].strip("v:")
    bundle = next(home.glob(f"registry/src/*/{crate}/**/swagger-ui-bundle.js")).read_text()
    version = re.search(r'PACKAGE_VERSION:"(.*?)"', bundle)[1]
    assert f"Swagger UI {version}," in NOTICES, version


if __name__ == "__main__":
    for check in (check_crates, check_c_libraries, check_swagger_ui):
        check()
