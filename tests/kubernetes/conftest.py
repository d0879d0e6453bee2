"""One release for all tests of a file, with a load on it, in a namespace of its own."""

import pytest

import cluster

pytest.register_assert_rewrite("tenant")


@pytest.fixture(scope="module")
def namespace(request):
    """Goes with everything in it, and with the data in its volumes."""
    name = request.module.__name__.removeprefix("test_").replace("_", "-")
    cluster.kubectl("create", "namespace", name)
    # Kubernetes 1.25 and newer then refuse every pod that breaks this profile.
    cluster.kubectl("label", "namespace", name, "pod-security.kubernetes.io/enforce=restricted")
    yield name
    if request.session.testsfailed:
        show(name)
    # Kubernetes looks at a namespace again only minutes later, if it has found pods with a long grace period.
    cluster.kubectl("--namespace", name, "delete", "statefulsets", "--all", "--cascade=foreground", check=False)
    cluster.kubectl("delete", "namespace", name, "--timeout=120s", check=False)
    cluster.recycle_volumes()


def show(namespace):
    """Prints objects, events and logs after a failure."""
    for question in (["get", "pods,pvc,jobs", "-o", "wide"], ["get", "events", "--sort-by=.lastTimestamp"]):
        print("\n$ kubectl", *question, "\n" + cluster.kubectl("--namespace", namespace, *question, check=False)[-6000:])
    for pod in cluster.kubectl("--namespace", namespace, "get", "pods", "-o", "name", check=False).split():
        for which in ("--previous", "--tail=40"):
            text = cluster.kubectl("--namespace", namespace, "logs", "--tail=40", which, pod, "--all-containers", check=False)
            print(f"\n{pod} {which}\n{text}" if text else "", end="")


@pytest.fixture(scope="module")
def release(namespace):
    return cluster.Release(cluster.CHART, namespace)


@pytest.fixture(scope="module")
def load(release):
    """Starts with the first test that asks for it, when the nodes serve."""
    load = cluster.Load(release)
    yield load


@pytest.fixture
def step(load):
    """Something that happens under load."""
    return lambda name, planned=True: cluster.Step(load, name, planned)
