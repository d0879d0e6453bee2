"""One variable of Compose, or one value of the chart, selects a published image.

    python image.py chart|compose
"""

import json
import os
import re
import subprocess
import sys

import yaml

from chart import CASES, CHART, ROOT, containers_of, merged, pods_of, render

VERSION = yaml.safe_load((CHART / "Chart.yaml").read_text())["appVersion"]
REPOSITORY = "registry.example:5000/team/kvorum"
IMAGE = f"{REPOSITORY}:{VERSION}"


def services(*files, **shell):
    """The services that run Kvorum."""
    own = {name: value for name, value in os.environ.items() if not name.startswith("KVORUM_")}
    options = ["--env-file", os.devnull, "--profile", "*", *(f"--file={file}" for file in files)]
    command = ["docker", "compose", *options, "config", "--format", "json"]
    output = subprocess.check_output(command, cwd=ROOT, env=own | shell)
    return {name: one for name, one in json.loads(output)["services"].items() if "kvorum" in one["image"]}


def check_built():
    """Goal: without the variable, Compose builds the checkout and asks no registry for `kvorum`."""
    for shell in ({}, {"KVORUM_IMAGE": ""}):
        found = services("compose.yaml", "docker/tls.yaml", **shell)
        assert {(one["image"], one["pull_policy"]) for one in found.values()} == {("kvorum", "never")}
        build = found["secret"]["build"]
        assert (ROOT / build["context"] / build["dockerfile"]).samefile(ROOT / "docker/Dockerfile")


def check_profile():
    """Goal: the README's variable selects the profile of the build, and reaches no container."""
    assert "\nKVORUM_PROFILE=quick docker compose build\n" in (ROOT / "README.md").read_text()
    release = services("compose.yaml")
    assert release["secret"]["build"]["args"] == {"PROFILE": "release"}
    assert services("compose.yaml", KVORUM_PROFILE="") == release
    quick = services("compose.yaml", KVORUM_PROFILE="quick")
    assert quick["secret"]["build"]["args"] == {"PROFILE": "quick"}
    quick["secret"]["build"]["args"]["PROFILE"] = "release"
    assert quick == release


def check_pulled():
    """Goal: a node's start pulls the named image if it is missing. `docker compose build` still builds it."""
    found = services("compose.yaml", "docker/tls.yaml", KVORUM_IMAGE=IMAGE)
    assert {one["image"] for one in found.values()} == {IMAGE}
    assert found["secret"]["pull_policy"] == "missing"
    assert "secret" in found["kvorum-1"]["depends_on"]
    assert [name for name, one in found.items() if "build" in one] == ["secret"]


def check_in_place_of_redis():
    """Goal: the file that replaces Redis has a variable of its own, and may pull that image."""
    for shell, image in (
        ({"KVORUM_IMAGE": IMAGE}, "kvorum:redis"),
        ({"KVORUM_REDIS_IMAGE": f"{IMAGE}-redis"}, f"{IMAGE}-redis"),
    ):
        found = services("docker/redis/cluster.yaml", REDIS_PASSWORD="", REDIS_VOLUME="/data", **shell)
        assert {one["image"] for one in found.values()} == {image}, shell
        assert {one.get("pull_policy", "missing") for one in found.values()} == {"missing"}


def check_repository():
    """Goal: `image.repository` alone gives every pod the image of the chart's version."""
    values = yaml.safe_load((CASES / "shards.yaml").read_text())
    objects = render(merged(values, {"image": {"repository": REPOSITORY}, "backup": {"enabled": True}}))
    assert {container["image"] for _, pod in pods_of(objects) for container in containers_of(pod)} == {IMAGE}


def check_examples():
    """Goal: the image tags in the manual are those of this version."""
    pages = [f"docs/{page}.md" for page in ("deploy/docker", "guide/kubernetes")]
    for file in (".env", "helm/kvorum/README.md", *pages):
        tags = re.findall(r"(?:kvorum:|image\.tag=)(\d+\.\d+\.\d+)", (ROOT / file).read_text())
        assert set(tags) == {VERSION}, (file, tags)


CHECKS = {
    "chart": [check_repository, check_examples],
    "compose": [check_built, check_profile, check_pulled, check_in_place_of_redis],
}

if __name__ == "__main__":
    for check in CHECKS[sys.argv[1]]:
        check()
