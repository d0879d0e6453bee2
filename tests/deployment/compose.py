"""compose.yaml and an included docker/redis/cluster.yaml take the same variables, from files or from the shell."""

import json
import os
import pathlib
import re
import subprocess
import tempfile

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
URL = "KVORUM_BACKUP_URL=s3://bucket/prefix\n"
KEYS = {"AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "a/b+ #c"}
OWN_SERVICES = {name: {"image": "own"} for name in ("prometheus", "grafana", "tempo", "collector", "proxy", "ready")}


def config(directory, variables, shell):
    prefixes = ("KVORUM_", "OTEL_", "AWS_", "COMPOSE_")
    own = {key: value for key, value in os.environ.items() if not key.startswith(prefixes)}
    with tempfile.NamedTemporaryFile("w") as file:
        print(variables, file=file, flush=True)
        command = ["docker", "compose", "--env-file", file.name, "--profile", "*", "config", "--format", "json"]
        done = subprocess.run(command, cwd=directory, env=own | shell, capture_output=True, text=True)
    if done.returncode:
        raise ValueError(done.stderr)
    return json.loads(done.stdout)["services"]


def checkout(variables="", **shell):
    return config(ROOT, variables, shell)


def including(files, variables, own_variables, shell, **top):
    """A user's project. `own_variables` are in the `env_file` of its `include`, if it has one."""
    include = {"path": [str(ROOT / file) for file in files]} | ({"env_file": "own.env"} if own_variables else {})
    project = {"name": "shop", "include": [include], "volumes": {"old": {}}} | top
    with tempfile.TemporaryDirectory() as directory:
        pathlib.Path(directory, "compose.yaml").write_text(json.dumps(project))
        pathlib.Path(directory, "own.env").write_text(own_variables)
        return config(directory, f"REDIS_PASSWORD=\nREDIS_VOLUME=old\n{variables}", shell)


def included(variables="", parts=(), overrides=(), own_variables="", **shell):
    files = [f"docker/redis/{name}.yaml" for name in ("cluster", *parts)] + list(overrides)
    return including(files, variables, own_variables, shell, services=OWN_SERVICES)


def settings(services, *prefixes):
    variables = services["kvorum-2"]["environment"].items()
    return {key: value for key, value in variables if value and key.startswith(prefixes)}


def mounts(service):
    return {one["target"]: one["source"] for one in service.get("volumes", [])}


def check_flags_stay_out_of_the_command():
    """Goal: the init process of a node shows its command to every user of the host, so that has no password."""
    node = included("REDIS_FLAGS='--masterauth my-secret'")["kvorum-1"]
    assert node["command"] == ["redis-server"]
    assert node["environment"]["REDIS_FLAGS"] == "--masterauth my-secret"


def check_same_variables():
    """Goal: both files give a node the same settings. No default overrides the flags of Redis."""
    shared = [f"KVORUM_{name}" for name in ("BACKUP", "UNDO", "EVICTION", "REDELIVER", "CLUSTER__RESTORE_FROM")]
    for variables in ("", f"{URL}KVORUM_UNDO_WINDOW_S=5\nKVORUM_EVICTION_RULES="):
        services = included(variables, **KEYS)
        assert settings(services, "AWS_", *shared) == settings(checkout(variables, **KEYS), "AWS_", *shared)
        assert (settings(services, *KEYS) == KEYS) == bool(variables)
        assert services["kvorum-backup-keys"]["deploy"]["replicas"] == bool(variables)
        assert not settings(services, *(f"KVORUM_{name}__" for name in ("STORE", "RESP", "AUTH", "DATA", "HTTP")))
        assert "mem_limit" not in services["kvorum-2"]


def check_every_setting():
    """Goal: each setting reaches the nodes, or Compose names it. The variables of an application reach none.

    That holds for .env, and for the `env_file` of an `include`.
    """
    manual = (ROOT / "docs/tables/settings.md").read_text()
    keys = re.findall(r"(?m)^\| `(\w+)\.(\w+)` \|", manual)
    names = {f"KVORUM_{section}__{key}".upper() for section, key in keys}
    names |= set(re.findall(r'"(KVORUM_[A-Z_]*[A-Z])"', (ROOT / "src/server/config/load.rs").read_text()))
    otlp = (ROOT / "src/platform/telemetry/otlp/settings.rs").read_text().split("#[cfg(test)]")[0]
    names |= set(re.findall(r'"(OTEL_[A-Z_]*[A-Z])"', otlp)) - {"OTEL_LOGS_EXPORTER"}
    # The command `docker` sets this one itself, which hides the line of a file.
    assert "a=b" in checkout(OTEL_RESOURCE_ATTRIBUTES="a=b")["kvorum-2"]["environment"]["OTEL_RESOURCE_ATTRIBUTES"]
    names.remove("OTEL_RESOURCE_ATTRIBUTES")
    for what in re.findall(r'(?:of\(names, |file\()"([A-Z_]+)"\)', otlp):
        names |= {f"OTEL_EXPORTER_OTLP_{signal}{what}" for signal in ("", "TRACES_", "METRICS_")}
    assert len(names) > 150 and "OTEL_EXPORTER_OTLP_TRACES_HEADERS" in names
    foreign = ["DATABASE_PASSWORD", "KVORUM_TOKEN", "KVORUM_URL", "KVORUM_SHOP__MODE"]
    tls = "COMPOSE_FILE=compose.yaml:docker/tls.yaml\n"
    parts = ("dashboard", "monitoring")
    for project in (
        lambda text: checkout(tls + text),
        lambda text: included(text, parts),
        lambda text: included(parts=parts, own_variables=text),
        lambda text: including(["compose.yaml"], "", text, {}),
    ):
        try:
            project("".join(f"{name}=x\n" for name in names))
            raise AssertionError("the files fix some addresses")
        except ValueError as error:
            named = set(re.findall(r"(?:remove|in place of) (\w+)", str(error)))
        assert len(named) < 20
        lines = [f"{name}='mark $1 #'\n" for name in names - named] + [f"{name}=foreign\n" for name in foreign]
        node = project("".join(lines))["kvorum-2"]["environment"]
        lost = [name for name in names - named if not (node.get(name) or "").endswith("mark $$1 #")]
        assert not lost, lost
        assert "foreign" not in node.values()


def check_restore_source():
    """Goal: a new cluster restores from its backup URL, unless KVORUM_RESTORE_FROM names another one or is empty."""
    for text, source in (
        (URL, "s3://bucket/prefix"),
        (f"{URL}KVORUM_RESTORE_FROM=s3://other", "s3://other"),
        (f"{URL}KVORUM_RESTORE_FROM=", ""),
    ):
        for services in (checkout(text), included(text), included(own_variables=text)):
            assert services["kvorum-2"]["environment"]["KVORUM_CLUSTER__RESTORE_FROM"] == source, text


def check_own_env_file():
    """Goal: no default empties the backup URL, or the keys, of a user's own `env_file`."""
    wanted = {"KVORUM_BACKUP_URL": "s3://own", "KVORUM_BACKUP_KEEP": "99", "AWS_ACCESS_KEY_ID": "id"}
    with tempfile.TemporaryDirectory() as directory:
        variables, override = (pathlib.Path(directory, name) for name in ("own.env", "override.yaml"))
        variables.write_text("".join(f"{key}={value}\n" for key, value in wanted.items()))
        override.write_text(json.dumps({"services": {"kvorum-2": {"env_file": [str(variables)]}}}))
        assert included(overrides=[str(override)])["kvorum-2"]["environment"].items() >= wanted.items()


def check_bucket_directory():
    """Goal: the nodes get all variables of the untracked file and its directory, and nothing from the shell."""
    with tempfile.TemporaryDirectory() as directory:
        wanted = KEYS | {"AWS_CA_BUNDLE": "/bucket/ca.pem"}
        pathlib.Path(directory, "aws.env").write_text("".join(f"{key}='{value}'\n" for key, value in wanted.items()))
        for project in (checkout, included):
            services = project(f"{URL}KVORUM_BUCKET_DIR={directory}", AWS_ACCESS_KEY_ID="x", AWS_SESSION_TOKEN="x")
            assert settings(services, "AWS_") == wanted
            nodes = [one for one in services.values() if "KVORUM_PEER__LISTEN" in one.get("environment", {})]
            assert {mounts(node)["/bucket"] for node in nodes} == {directory}
    subprocess.run(["git", "check-ignore", "--quiet", "bucket/aws.env"], cwd=ROOT, check=True)


def check_keys(variables):
    """Runs the script of the service `backup-keys`, which would idle after its check."""
    command = ["bash", "-c", "exec() { :; }; source docker/bucket/check-keys"]
    return subprocess.run(command, cwd=ROOT, env=variables, capture_output=True, text=True)


def check_bucket_of_include():
    """Goal: `up --wait` names each AWS variable that only the `env_file` of an `include` sets, as no node gets it."""
    names = re.findall(r"(?m)^(AWS_\w+)=", (ROOT / "docker/bucket/aws.env").read_text())
    assert len(names) > len(KEYS)
    for name in names:
        others = {other: "x" for other in names if other != name}
        services = included(URL, own_variables=f"{name}=x", **others)
        done = check_keys(services["kvorum-backup-keys"]["environment"])
        assert done.returncode == 78 and f"do not get {name}," in done.stderr, (name, done)
    services = included(URL, **dict.fromkeys(names, "x"))
    assert check_keys(services["kvorum-backup-keys"]["environment"]).returncode == 0


def check_missing_keys():
    """Goal: only a bucket without any source of credentials fails the service `backup-keys`."""
    for variables, status in (
        ({"AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": ""}, 78),
        (KEYS, 0),
        ({"AWS_EC2_METADATA_DISABLED": "false"}, 0),
        ({"AWS_WEB_IDENTITY_TOKEN_FILE": "/bucket/token"}, 0),
        ({"KVORUM_BACKUP_URL": "file:///backups"}, 0),
        (KEYS | {"KVORUM_BUCKET_DIR": "/own", "GIVEN_VARIABLES": "AWS_SESSION_TOKEN"}, 0),
    ):
        assert check_keys({"KVORUM_BACKUP_URL": "s3://b"} | variables).returncode == status, variables


def check_names():
    """Goal: no profile opens a port in a user's project. The further files leave the user's names alone."""
    assert not any("ports" in one for one in included().values())
    services = included(parts=("dashboard", "monitoring"))
    assert {name for name in services if not name.startswith("kvorum-")} == {*OWN_SERVICES, "redis", "undo"}
    assert {name for name, one in services.items() if one["image"] == "own"} == set(OWN_SERVICES)
    assert [port["host_ip"] for one in services.values() for port in one.get("ports", [])] == ["127.0.0.1"] * 3
    for one in services.values():
        for name in [*mounts(one).values(), *one.get("profiles", [])]:
            assert os.path.exists(name) if os.path.isabs(name) else name.startswith(("kvorum-", "old")), name


def check_proxy():
    """Goal: the proxy waits for no other container to finish or to be healthy."""
    for proxy in (checkout()["proxy"], included()["redis"]):
        assert {one["condition"] for one in proxy.get("depends_on", {}).values()} <= {"service_started"}


def check_waits():
    """Goal: no service depends on the health of a node. From 5.7 on, Compose then fails `up` after a lost quorum."""
    for services in (checkout("COMPOSE_FILE=compose.yaml:docker/tls.yaml"), included()):
        nodes = {name for name, one in services.items() if "KVORUM_PEER__LISTEN" in one.get("environment", {})}
        assert "kvorum-1" in nodes
        for name, one in services.items():
            conditions = {how["condition"] for other, how in one.get("depends_on", {}).items() if other in nodes}
            assert conditions <= {"service_started"}, name


def check_authority():
    """Goal: no container with a network mounts the volume with the key of the CA."""
    services = checkout("COMPOSE_FILE=compose.yaml:docker/tls.yaml")
    volume = mounts(services["certificates"])["/secrets"]
    assert {one.get("network_mode") for one in services.values() if volume in mounts(one).values()} == {"none"}


def check_scale():
    """Goal: each service has the same number of containers if Compose forgets `deploy.replicas`, as 5.3 does."""
    for variables in ("", URL):
        for services in (checkout(variables), included(variables, parts=("dashboard", "monitoring"))):
            for name, one in services.items():
                assert one.get("scale", 1) == one.get("deploy", {}).get("replicas", 1), name


def check_paths_of_metrics():
    """Goal: the bundled Prometheus either scrapes the nodes or receives their metrics, and never does both."""
    bundled, own = "http://kvorum-prometheus:9090/api/v1/otlp/v1/metrics", "https://own.example/v1/metrics"
    for variables, endpoint in (("", ""), ("KVORUM_METRICS=otlp", bundled), (f"KVORUM_METRICS_ENDPOINT={own}", own)):
        projects = {"prometheus": checkout(variables), "kvorum-prometheus": included(variables, ["monitoring"])}
        for name, services in projects.items():
            node, prometheus = services["kvorum-2"]["environment"], services[name]
            assert node["OTEL_EXPORTER_OTLP_METRICS_ENDPOINT"] == endpoint
            assert ("otlp" in node["OTEL_METRICS_EXPORTER"]) == bool(endpoint)
            assert ("--web.enable-otlp-receiver" in prometheus["command"]) == (endpoint == bundled)
            assert any("scrape" in path for path in mounts(prometheus)) == (endpoint != bundled)
    assert included()["kvorum-2"]["environment"]["KVORUM_DEPLOYMENT"] == "shop"


CHECKS = [
    check_paths_of_metrics,
    check_same_variables,
    check_every_setting,
    check_flags_stay_out_of_the_command,
    check_restore_source,
    check_own_env_file,
    check_bucket_directory,
    check_bucket_of_include,
    check_missing_keys,
    check_names,
    check_proxy,
    check_waits,
    check_authority,
    check_scale,
]

if __name__ == "__main__":
    for check in CHECKS:
        check()
