"""A Kubernetes cluster, a release of the chart in it, and a load on that.

Everything goes through the API server that KUBECONFIG names, so any cluster will do. Variables name the commands for steps
outside of the API: see `run`.
"""

import base64
import importlib.metadata
import json
import os
import pathlib
import subprocess
import tempfile
import time
import zipfile

HERE = pathlib.Path(__file__).parent
CHART = HERE.parent.parent / "helm/kvorum"
PATIENCE_S = 180

# Small enough for a laptop, and the volumes for the local ones of a test cluster.
SMALL = {
    "image": {"tag": "test", "pullPolicy": "IfNotPresent"},
    "resources": {"requests": {"cpu": "50m", "memory": "128Mi"}, "limits": {"memory": "1Gi"}},
    "persistence": {"size": "900Mi"},
    # Three machines that are one, and share its processors with a whole Kubernetes.
    "config": {"raft": {"heartbeat_ms": 200, "election_min_ms": 1000, "election_max_ms": 2000}},
}


def kubectl(*arguments, text=None, check=True, patience_s=PATIENCE_S):
    """Runs kubectl and gives what it printed."""
    done = subprocess.run(["kubectl", *arguments], input=text, capture_output=True, text=True, timeout=patience_s)
    if check and done.returncode != 0:
        raise RuntimeError(f"kubectl {' '.join(arguments)}: {done.stderr.strip()}")
    return done.stdout.strip()


def lends(variable):
    """Whether the variable names a command."""
    return bool(os.environ.get(variable))


def lent(variable, *arguments):
    """Runs a command that the makers of the cluster lend."""
    subprocess.run([*os.environ[variable].split(), *arguments], check=True, capture_output=True, text=True)


def eventually(what, look, patience_s=PATIENCE_S):
    """Waits until `look` gives something, and gives it."""
    deadline, last = time.monotonic() + patience_s, None
    while True:
        try:
            if found := look():
                return found
        except RuntimeError as error:
            last = error
        assert time.monotonic() < deadline, f"waited in vain for {what}: {last or 'no'}"
        time.sleep(0.3)


def merged(below, above):
    """Values over others, as Helm joins them."""
    if not isinstance(below, dict) or not isinstance(above, dict):
        return above
    return {key: merged(below.get(key), above[key]) if key in above else below[key] for key in {**below, **above}}


def recycle_volumes():
    """Makes the volumes of deleted claims available again, where nobody provisions new ones."""
    if lends("KVORUM_FRESH_VOLUMES"):
        lent("KVORUM_FRESH_VOLUMES")


def machines_of_the_api_server():
    """The machines that run the API server. No test may cut them off."""
    subsets = json.loads(kubectl("get", "endpoints", "kubernetes", "--namespace=default", "-o", "json"))["subsets"]
    addresses = {address["ip"] for subset in subsets for address in subset["addresses"]}
    nodes = json.loads(kubectl("get", "nodes", "-o", "json"))["items"]
    return {node["metadata"]["name"] for node in nodes if addresses & {known["address"] for known in node["status"]["addresses"]}}


def is_ready(pod):
    return any(condition["type"] == "Ready" and condition["status"] == "True" for condition in pod["status"].get("conditions", []))


class Release:
    """An installation of the chart."""

    def __init__(self, chart, namespace, name="kvorum"):
        self.chart, self.namespace, self.name, self.values = str(chart), namespace, name, SMALL

    def helm(self, *arguments):
        """Runs the `helm` command, with the values on its standard input."""
        command = ["helm", *arguments, "--namespace", self.namespace, f"--timeout={2 * PATIENCE_S}s"]
        done = subprocess.run(command, input=json.dumps(self.values), capture_output=True, text=True)
        if done.returncode != 0:
            raise RuntimeError(f"{' '.join(command)}: {done.stderr.strip()}\n{done.stdout.strip()}")
        return done.stdout + done.stderr

    def kubectl(self, *arguments, **options):
        return kubectl("--namespace", self.namespace, *arguments, **options)

    def install(self, **values):
        self.values = merged(SMALL, values)
        self.helm("install", self.name, self.chart, "--values=-", "--wait")

    def upgrade(self, wait=True, **values):
        self.values = merged(self.values, values)
        self.helm("upgrade", self.name, self.chart, "--values=-", *(["--wait"] if wait else []))

    def rollback(self):
        self.helm("rollback", self.name, "--wait")

    def test(self):
        return self.helm("test", self.name)

    def uninstall(self):
        self.helm("uninstall", self.name)
        eventually("the pods are gone", lambda: not self.pods())

    def pods(self):
        """The pods of the nodes, by name."""
        labels = f"app.kubernetes.io/instance={self.name},app.kubernetes.io/component=node"
        return {pod["metadata"]["name"]: pod for pod in json.loads(self.kubectl("get", "pods", "-l", labels, "-o", "json"))["items"]}

    def container_status(self, number):
        """The status of a node's container. It is empty while the pod is being replaced."""
        return self.pods().get(self.pod(number), {}).get("status", {}).get("containerStatuses", [{}])[0]

    def uids(self):
        """The uid of each pod. A successor of the same name has another."""
        return {name: pod["metadata"]["uid"] for name, pod in self.pods().items()}

    def replace(self, number):
        """Deletes a pod, and waits until its successor is a member."""
        pod, count = self.pod(number), len(self.pods())
        old = self.uids()[pod]
        self.kubectl("delete", "pod", pod)

        def is_back():
            found = self.pods().get(pod)
            return found and found["metadata"]["uid"] != old and is_ready(found)

        eventually(f"{pod} is back", is_back)
        self.await_whole(count, number=(number + 1) % count)

    def lose_volume(self, number, delete=None):
        """Takes a pod's volume away, with `delete` if that is given. The pod comes back with a new one."""
        claim, pod = f"data-{self.pod(number)}", self.pod(number)

        def claims():
            return {item["metadata"]["name"]: item["metadata"]["uid"] for item in json.loads(self.kubectl("get", "pvc", "-o", "json"))["items"]}

        old = claims()[claim]
        if delete:
            delete()
        else:
            self.kubectl("delete", "pvc", claim, "--wait=false")
            self.kubectl("delete", "pod", pod)
        eventually("the volume is gone", lambda: claims().get(claim) != old)
        # A pod that was made before that waits for the old claim: Kubernetes makes a new one for the next pod.
        if claim not in claims():
            self.kubectl("delete", "pod", pod, check=False)

    def secret(self, name, key):
        """A text in a secret."""
        return base64.b64decode(json.loads(self.kubectl("get", "secret", name, "-o", "json"))["data"][key]).decode()

    def change_secret(self, name, directory, texts):
        """Changes a secret, and waits until each node has it. Kubernetes takes up to two minutes to bring it to the volumes."""
        self.kubectl("patch", "secret", name, "-p", json.dumps({"stringData": texts}))
        for number in range(len(self.pods())):
            for key, text in texts.items():
                self.await_file(number, f"{directory}/{key}", text)
        # They look at their files each second.
        time.sleep(3)

    def await_file(self, number, file, text):
        """The image has no shell to look at a file with, but the program can store it."""

        def arrived():
            self.run(number, "set", "file", "--file", file)
            return self.run(number, "get", "file").strip() == text.strip()

        eventually(f"{file} on node {number}", arrived)

    def pod(self, number):
        return f"{self.name}-{number}"

    def run(self, number, *command, **options):
        """Runs a client command in the pod of a node, over the socket that needs no login."""
        return self.exec(number, *command, "--data-dir", "/data", **options)

    def exec(self, number, *command, **options):
        """Runs the program in the pod of a node."""
        return self.kubectl("exec", self.pod(number), "-c", "kvorum", "--", "kvorum", *command, **options)

    def cluster(self, number=0):
        """A node's view of the cluster."""
        return json.loads(self.run(number, "cluster", "status", "--json"))

    def members(self, number=0):
        """The members by the names of their pods; two of the same name are two."""
        return [(member["name"].split(".")[0], member) for member in self.cluster(number)["members"]]

    def settings(self, number=0):
        return json.loads(self.run(number, "cluster", "settings", "--json"))

    def await_settings(self, **wanted):
        """Kubernetes takes up to two minutes to bring a changed file to the nodes."""
        eventually(f"the settings {wanted}", lambda: wanted.items() <= self.settings().items())

    def leader(self, number=0):
        """The number of the leader's pod."""
        names = [name for name, member in self.members(number) if member["role"] == "leader"]
        return int(names[0].rsplit("-", 1)[1]) if names else None

    def is_whole(self, voters, number=0):
        """Whether exactly these pods vote, all of them well."""
        members = self.members(number)
        names = sorted(name for name, _ in members)
        well = all(member["state"] == "ok" and member["role"] in ("leader", "voter") for _, member in members)
        return names == sorted(map(self.pod, voters)) and well

    def await_whole(self, count, number=0, patience_s=PATIENCE_S):
        eventually(f"{count} voters and no other member", lambda: self.is_whole(range(count), number), patience_s)


class Applied(Release):
    """The same without cluster access, as a GitOps tool applies it."""

    def manifest(self):
        command = ["helm", "template", self.name, self.chart, "--skip-tests", "--namespace", self.namespace, "--values=-"]
        return subprocess.check_output(command, input=json.dumps(self.values), text=True)

    def install(self, **values):
        self.values = SMALL
        self.upgrade(**values)

    def upgrade(self, wait=True, **values):
        self.values = merged(self.values, values)
        self.kubectl("apply", "-f", "-", text=self.manifest())
        if wait:
            self.kubectl("rollout", "status", f"statefulset/{self.name}", patience_s=2 * PATIENCE_S)

    def uninstall(self):
        self.kubectl("delete", "-f", "-", text=self.manifest())
        eventually("the pods are gone", lambda: not self.pods())


def pack(path, *packages):
    """Writes installed packages into an archive that Python can import. Pods cannot reach a package index."""
    with zipfile.ZipFile(path, "w", zipfile.ZIP_DEFLATED) as archive:
        for file in (file for package in packages for file in importlib.metadata.files(package)):
            if file.suffix == ".py" or file.name == "METADATA":
                archive.write(file.locate(), file)
    return path


class Load:
    """The client of load.py, in a pod of the release's namespace."""

    def __init__(self, release):
        self.release = release
        # A machine that runs a node: others may be closed to pods.
        machine = release.pods()[release.pod(0)]["spec"]["nodeName"]
        with tempfile.TemporaryDirectory() as directory:
            packages = pack(f"{directory}/packages.zip", "redis", "async-timeout")
            release.kubectl("create", "configmap", "load", f"--from-file={HERE / 'load.py'}", f"--from-file={packages}")
        text = (HERE / "load.yaml").read_text().replace("MACHINE", machine).replace("HOST", release.name)
        has_accounts = release.values.get("auth", {}).get("enabled", True)
        token = release.run(0, "token", "create", "load", "--user", "admin", "--role", "editor") if has_accounts else ""
        release.kubectl("apply", "-f", "-", text=text.replace("SECRET", token))
        release.kubectl("wait", "--for=condition=Ready", "pod/load", "--timeout=120s")
        self.machine = machine

    def ask(self, path):
        return json.loads(kubectl("get", "--raw", f"/api/v1/namespaces/{self.release.namespace}/pods/load:8000/proxy/{path}"))

    def connect_to(self, addresses):
        """Reconnects through the service until the node at each of these addresses has a Redis client."""

        def has_all():
            self.ask("reconnect")
            return set(addresses) <= set(eventually("all clients are connected", lambda: all(nodes := self.ask("nodes")) and nodes))

        eventually(f"clients at {addresses}", has_all)

    def assert_nothing_lost(self):
        found = self.ask("verify")
        assert not found["lost"], found["lost"]
        return found["keys"]


class Step:
    """Something that happens under load: its figures are printed, and a planned one costs no request."""

    def __init__(self, load, name, planned=True):
        self.load, self.name, self.planned = load, name, planned

    def __enter__(self):
        self.load.ask("begin")
        return self

    def __exit__(self, kind, *_):
        figures = self.load.ask("figures")
        faults = figures.pop("faults")
        print(f"\n{self.name}: {figures}", *faults[:8], sep="\n    ", flush=True)
        if kind is None and self.planned:
            assert figures["failed"] == 0, f"{self.name}: {figures['failed']} requests failed: {faults}"
