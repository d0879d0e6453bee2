"""The manual's parent chart gives its application `redis://:PASSWORD@host`. The tests follow one release, in order."""

import json
import re
import shutil
import subprocess
import textwrap

import pytest

from cluster import CHART, SMALL, Release, eventually, merged, pack
from manual import PAGES

pytestmark = pytest.mark.short

DEPENDENCY, VALUES, ENV = re.findall(r"```yaml\n(.*?)```", (PAGES / "kubernetes.md").read_text(), re.DOTALL)

TEMPLATES = """
apiVersion: v1
kind: Secret
metadata: {name: "{{ .Release.Name }}-passwords"}
stringData: {reports: {{ .Values.reports }}, root: password-of-the-admin}
---
apiVersion: v1
kind: Pod
metadata: {name: app}
spec:
  terminationGracePeriodSeconds: 1
  securityContext: {runAsNonRoot: true, runAsUser: 65532, seccompProfile: {type: RuntimeDefault}}
  volumes: [{name: packages, configMap: {name: packages}}]
  containers:
    - name: app
      image: python:3.13-slim-bookworm
      command: [python3, -c, "import signal; signal.pause()"]
      securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
      resources: {requests: {cpu: 250m}}
      volumeMounts: [{name: packages, mountPath: /packages}]
"""

CLIENT = """
import os, sys
sys.path.append("/packages/packages.zip")
import redis
url = sys.argv[1] or os.environ["REDIS_URL"]
try:
    print(redis.from_url(url, decode_responses=True, socket_timeout=60).execute_command(*sys.argv[2:]))
except redis.RedisError as error:
    print(type(error).__name__)
"""


@pytest.fixture(scope="module")
def shop(tmp_path_factory, namespace):
    chart = tmp_path_factory.mktemp("parent") / "shop"
    (chart / "templates").mkdir(parents=True)
    shutil.copytree(CHART, chart.parent / "kvorum/helm/kvorum")
    (chart / "Chart.yaml").write_text("apiVersion: v2\nname: shop\nversion: 1.0.0\n" + DEPENDENCY)
    (chart / "values.yaml").write_text(VALUES)
    (chart / "templates/app.yaml").write_text(TEMPLATES + textwrap.indent(ENV, " " * 6))
    subprocess.run(["helm", "dependency", "update", "--skip-refresh", chart], check=True)
    release = Release(chart, namespace, "shop")
    packages = pack(chart.parent / "packages.zip", "redis", "async-timeout")
    release.kubectl("create", "configmap", "packages", f"--from-file={packages}")
    return release


def deploy(shop, **values):
    shop.values = merged(shop.values, values)
    shop.helm("upgrade", "--install", shop.name, shop.chart, "--values=-", "--wait")


def send(shop, command, login=None, host="shop-kvorum"):
    url = f"redis://{login}@{host}" if login else ""
    return shop.kubectl("exec", "app", "--", "python3", "-c", CLIENT, url, *command.split())


def test_one_install(shop):
    """Goal: when Helm returns, each user can log in and has only its rights. Nodes of 256 MiB are enough."""
    shop.values = {"kvorum": SMALL, "reports": "first-password"}
    auth = {"existingSecret": "{{ .Release.Name }}-passwords", "existingSecretKey": "root"}
    deploy(shop, kvorum={"auth": auth, "store": {"maxBytes": "64mb"}, "resources": {"limits": {"memory": "256Mi"}}})
    assert send(shop, "SET report:1 value") == "True"
    assert send(shop, "ACL SETUSER other") == "NoPermissionError"
    assert send(shop, "GET report:1", ":wrong-password") == "AuthenticationError"
    assert send(shop, "GET report:1", "reports:first-password") == "value"
    assert send(shop, "DEL report:1", "reports:first-password") == "NoPermissionError"
    assert send(shop, "GET other", "reports:first-password") == "NoPermissionError"
    shop.test()


def test_changes(shop):
    """Goal: an upgrade changes a password and rules, and keeps the generated password."""
    deploy(shop, reports="second-password", kvorum={"auth": {"users": {"reports": {"rules": "on ~* +@all -@admin"}}}})
    eventually("the changes", lambda: send(shop, "SET other value", "reports:second-password") == "True")
    assert send(shop, "GET other", "reports:first-password") == "AuthenticationError"
    assert send(shop, "GET other") == "value"


def test_without_cluster_access(shop):
    """Goal: values alone suffice for a tool that applies the output of `helm template`, as Argo CD does."""
    auth = {"password": "password-of-the-admin", "users": {"default": {"password": "from-the-values"}}}
    values = SMALL | {"replicaCount": 1, "auth": auth, "clusterSecret": {"value": "a secret of the cluster"}}
    command = ["helm", "template", "kvorum", CHART, "--skip-tests", "--namespace", shop.namespace, "--values=-"]
    shop.kubectl("apply", "-f", "-", text=subprocess.check_output(command, input=json.dumps(values), text=True))
    eventually("a write", lambda: send(shop, "SET key value", ":from-the-values", "kvorum") == "True")
