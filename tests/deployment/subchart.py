"""Checks the values that a parent chart sets: users, names of Secrets, the storage class and small pods."""

import base64
import json
import re
import tempfile

import yaml

import api_server
from chart import CASES, NAMESPACE, SOUND, HelmError, merged, pods_of, render
from chart_shards import against, hooks_of


def check_templated_names():
    """Goal: each name of an existing object can be a template."""

    def objects(name):
        secret = {"existingSecret": name}
        values = {
            "auth": secret | {"tokensSecret": name, "users": {"app": secret}},
            "clusterSecret": secret,
            "tls": {"peer": secret | {"authoritiesSecret": name}, "clients": secret},
            "backup": {"existingClaim": name},
            "serviceAccount": {"name": name},
            "imagePullSecrets": [name],
        }
        return json.dumps(
            list(render(merged(yaml.safe_load((CASES / "everything.yaml").read_text()), values)).values())
        )

    text = objects("{{ .Release.Name }}-own")
    assert ".Release" not in text and text.count("kvorum-own") == objects("kvorum-own").count("kvorum-own")


def check_credentials():
    """Goal: one error names each missing secret. Values replace them all, and appear only in a Secret."""
    try:
        error = render({"auth": {"users": {"default": {}}}})
    except HelmError as failure:
        error = str(failure)
    assert all(f"set {path}.existingSecret" in error for path in ("auth", "clusterSecret", "auth.users.default"))
    password = 'private: {{ "text" }}'
    auth = {"password": password, "users": {"my_app": {"password": password}}}
    objects = render({"auth": auth, "clusterSecret": {"value": password}, "shards": 2})
    data = objects["Secret", "kvorum-credentials"]["data"]
    assert data == dict.fromkeys(("admin", "cluster", "user-my_app"), base64.b64encode(password.encode()).decode())
    assert "private:" not in str(objects)
    # No client may write to a shard before it is added.
    assert "my_app" in str(objects["StatefulSet", "kvorum"])
    assert "my_app" not in str(objects["StatefulSet", "kvorum-shard-1"])


def check_user_secret():
    """Goal: a password from the values is in the Secret that would hold a generated one, with and without a cluster."""
    name = "Secret", "kvorum-user-my--app"
    assert list(against({}, auth={"users": {"my_app": {}}})[name]["data"]) == ["password"]
    values = {"auth": {"users": {"my_app": {"password": "from-the-values"}}}}
    offline, online = render(merged(SOUND, values))[name], against({}, **values)[name]
    assert offline["data"] == online["data"] == {"password": base64.b64encode(b"from-the-values").decode()}
    assert hooks_of(online) and not hooks_of(offline)
    assert name not in render(merged(SOUND, {"auth": {"users": {"my_app": {"existingSecret": "own"}}}}))


def user_files(values):
    """The names in the directory that a node reads its users from, or None if the chart mounts none."""
    objects = render(merged(SOUND, values))
    pod = objects["StatefulSet", "kvorum"]["spec"]["template"]["spec"]
    directories = [one["value"] for one in pod["containers"][0]["env"] if one["name"] == "KVORUM_USERS_DIR"]
    mounted = [one["name"] for one in pod["containers"][0]["volumeMounts"] if one["mountPath"] in directories]
    if not mounted:
        assert ("ConfigMap", "kvorum-users") not in objects and "/secrets/users" not in directories
        return None
    (volume,) = (one for one in pod["volumes"] if one["name"] in mounted)
    files = set()
    for ((kind, source),) in map(dict.items, volume["projected"]["sources"]):
        for item in source["items"]:
            assert kind == "secret" or item["key"] in objects["ConfigMap", source["name"]]["data"]
            files.add(item["path"])
    return files


def check_users_directory():
    """Goal: the directory is not empty without users, so the nodes turn the last one off too."""
    assert user_files({}) == {"README"}
    assert user_files({"auth": {"users": {"app": {"password": "a"}}}}) == {"README", "app.acl", "app.password"}
    assert user_files({"auth": {"enabled": False}}) is None
    assert user_files({"config": {"auth": {"users_dir": "/own"}}}) is None
    assert user_files({"extraEnv": [{"name": "KVORUM_USERS_DIR", "value": "/own"}]}) is None


def classes(objects):
    (data,) = objects["StatefulSet", "kvorum"]["spec"]["volumeClaimTemplates"]
    return [
        claim["spec"].get("storageClassName") for claim in (data, objects["PersistentVolumeClaim", "kvorum-backup"])
    ]


def check_storage_class():
    """Goal: the global class applies, unless a claim has its own or exists already."""
    plain = SOUND | {"backup": {"enabled": True}}
    values = plain | {"global": {"storageClass": "fast"}}
    installed = render(values)
    assert classes(installed) == classes(against(installed, **values)) == ["fast", "fast"]
    assert classes(against(render(plain), **values)) == [None, None]
    own = {"global": {"defaultStorageClass": "fast"}, "persistence": {"storageClass": "own"}}
    assert classes(render(plain | own)) == ["own", "fast"]


def check_small_pod():
    """Goal: a store may take half of a small pod, and its unit ignores case."""
    objects = render(SOUND | {"store": {"maxBytes": "128mib"}, "resources": {"limits": {"memory": "256Mi"}}})
    assert f"max_bytes = {128 << 20}\n" in objects["ConfigMap", "kvorum"]["data"]["kvorum.toml"]


def check_openshift():
    """Goal: no pod names an id there, unless the user has chosen it."""

    def ids(values, has_cluster=False):
        values = SOUND | {"shards": 2, "backup": {"enabled": True}} | values
        server = api_server.namespace_with(NAMESPACE, [], {"security.openshift.io/v1": ["SecurityContextConstraint"]})
        with server as kubeconfig, tempfile.NamedTemporaryFile("w") as file:
            print(kubeconfig, file=file, flush=True)
            flags = ["--dry-run=server", "--kubeconfig", file.name] if has_cluster else []
            objects = render(values, "--api-versions=security.openshift.io/v1", *flags)
        pods = [pod for _, pod in pods_of(objects)] + [json.loads(objects["ConfigMap", "kvorum-undo"]["data"]["0"])]
        contexts = [pod["spec"]["securityContext"] for pod in pods]
        assert all(context["runAsNonRoot"] for context in contexts)
        return set(re.findall(r"\d+", str(contexts)))

    # Argo CD passes the API versions, but cannot see which ids the running nodes have.
    assert ids({}) == ids({"openShift": False}, has_cluster=True) == {"65532"}
    assert ids({}, has_cluster=True) == ids({"openShift": True}) == set()
    assert ids({"podSecurityContext": {"runAsUser": 1000}}, has_cluster=True) == {"1000"}


if __name__ == "__main__":
    check_openshift()
    check_users_directory()
    for check in (check_templated_names, check_credentials, check_user_secret, check_storage_class, check_small_pod):
        check()
