"""Checks that the chart is a good tenant: of a namespace with rules, of a parent chart, and of GitOps."""

import json
import pathlib
import re
import subprocess
import tempfile
import textwrap

import yaml

import chart
from chart import CHART, NAMESPACE, ROOT, SOUND, containers_of, helm, merged, pods_of, render
from chart_shards import against, claims, dry_run, followed, rejection, sharded
from undo import node_of


def jobs(objects):
    return sorted(name for kind, name in objects if kind == "Job")


def test_a_default_release_runs_no_job():
    """Goal: neither with nor without a cluster. The overrides that chart 0.7.0 accepts stay valid."""
    upgrade = render(SOUND, "--is-upgrade")
    assert jobs(against({})) == jobs(render(SOUND)) == jobs(upgrade) == []
    assert render(SOUND | {"overrides": {"settingsJob": {}, "keepKeysJob": {}, "loginCheckJob": {}}}) == render(SOUND)


def test_only_a_version_before_0_7_is_rejected() -> None:
    """Goal: the chart fails on a tag that names such a version, also beside a digest. Any other image installs."""
    digest = "sha256:" + "05" * 32
    for tag in ("0.1.0", "v0.4", "0.5", "0.6.0", "v0.6", "0.6.1-rc", "0.6-debug", f"0.6.0@{digest}"):
        assert f"image.tag is {tag}, but this chart needs Kvorum 0.7" in rejection({}, image={"tag": tag})
    assert "needs Kvorum 0.7" in rejection({}, image={"tag": "0.6.0", "digest": digest})
    versions = ("0.7.0", "v0.7", "0.10.0", "0.60.0", "1.0.6", "10.6.0")
    others = ("latest", "test", "05a1c3e", "2026-05-01", "2026.05.01", "0.0.0-dev")
    for tag in (*versions, *others):
        objects = sharded(1, image={"tag": tag})
        assert node_of(objects)["image"].endswith(f":{tag}") and jobs(objects) == [], tag
    assert node_of(sharded(1, image={"digest": digest}))["image"].endswith(f"@{digest}")


def test_the_file_that_the_nodes_follow():
    """Goal: it has the values, and no change of it restarts a node."""
    store = {"maxBytes": "300MiB", "eviction": "allkeys-lfu", "redeliverPops": False, "announceCluster": True}
    limits = {"keep_keys": True, "max_bytes": 300 << 20, "max_keys": 0, "eviction": "lfu", "shards": 2}
    limits["needs_stateful_set"] = True
    objects = sharded(2, store=store)
    assert followed(objects) == limits | {"redeliver_pops": False, "announce_cluster": True}
    assert followed(objects, "kvorum-shard-1") == limits
    allowed, off = (sharded(1, settingsJob=values) for values in ({"allowEviction": True}, {"enabled": False}))
    assert followed(allowed)["keep_keys"] is False and followed(off) == {"paused": True}
    for name in ("kvorum", "kvorum-shard-1"):
        carried = objects["StatefulSet", name]["metadata"]["annotations"]["kvorum-settings"]
        assert carried == objects["ConfigMap", name]["data"]["store.toml"]
    specs = [one["StatefulSet", "kvorum"]["spec"] for one in (objects, allowed, off, render(SOUND))]
    assert len(set(map(json.dumps, specs))) == 1
    # The first upgrade after a restore changes the file.
    assert render(SOUND)["ConfigMap", "kvorum"] != render(SOUND, "--is-upgrade")["ConfigMap", "kvorum"]
    restore = SOUND | {"restore": {"enabled": True, "file": "latest", "volume": {"emptyDir": {}}}}
    assert followed(render(restore)) == {"paused": True} and "max_bytes" in followed(render(restore, "--is-upgrade"))


def test_all_pods_get_the_rules_of_a_namespace():
    affinity = {"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": []}}
    values = {"resources": {"limits": {"cpu": 2}}, "annotations": {"mesh": "off"}, "affinity": affinity}
    own = {"restore": {"enabled": True, "file": "latest", "volume": {"emptyDir": {}}}, "backup": {"enabled": True}}
    everything = {"shards": 2, "placement": [{"mode": "split"}], "readReplicas": {"enabled": True}}
    for further in (own, everything):
        objects = against({}, allPods=values, podLabels={"team": "a"}, nodeSelector={"pool": "b"}, **further)
        undo = json.loads(objects["ConfigMap", "kvorum-undo"]["data"]["0"])
        for name, pod in [*pods_of(objects), ("undo", undo)]:
            assert pod["metadata"]["annotations"]["mesh"] == "off" and pod["metadata"]["labels"]["team"] == "a", name
            assert pod["spec"]["nodeSelector"] == {"pool": "b"}, name
            # That pod has only one machine.
            assert name == "undo" or "nodeAffinity" in pod["spec"]["affinity"], name
            for container in containers_of(pod):
                limits, requests = (container["resources"][kind] for kind in ("limits", "requests"))
                assert limits["cpu"] == 2 and limits["memory"] and requests["cpu"], (name, container["name"])
    objects = sharded(1, allPods=values, podAnnotations={"mesh": "on"}, resources={"limits": {"cpu": 4}})
    assert objects["StatefulSet", "kvorum"]["spec"]["template"]["metadata"]["annotations"]["mesh"] == "on"
    assert node_of(objects)["resources"]["limits"] == {"cpu": 4, "memory": "1Gi"}


def test_the_wait_of_a_rollout():
    """Goal: it ends in time for a clean stop. A hung node does not get the whole grace period."""

    def seconds(**values):
        objects = sharded(1, **values)
        node = node_of(objects)
        wait = next(one["value"] for one in node["env"] if one["name"] == "KVORUM_QUORUM_WAIT_S")
        grace = objects["StatefulSet", "kvorum"]["spec"]["template"]["spec"]["terminationGracePeriodSeconds"]
        return int(wait), grace, node["livenessProbe"]["terminationGracePeriodSeconds"]

    assert seconds() == seconds(extraContainers=[{"name": "a"}]) == (270, 300, 60)
    assert seconds(terminationGracePeriodSeconds=60) == (30, 60, 60)
    assert seconds(terminationGracePeriodSeconds=600) == (570, 600, 60)
    assert seconds(lifecycle={"waitSeconds": 600}) == (600, 630, 630)


def test_extra_variables_combine_with_those_of_the_chart():
    """Goal: each name is there once, and each variable stands after those that it uses."""
    host = {"name": "HOST_IP", "valueFrom": {"fieldRef": {"fieldPath": "status.hostIP"}}}
    extra = [host, {"name": "COLLECTOR", "value": "$(HOST_IP):4317"}]
    extra += [{"name": "OTEL_RESOURCE_ATTRIBUTES", "value": "pod=$(POD_NAME),release=$(KVORUM_DEPLOYMENT)"}]
    variables = node_of(sharded(1, telemetry={"endpoint": "http://$(COLLECTOR)"}, extraEnv=extra))["env"]
    names = [one["name"] for one in variables]
    assert len(set(names)) == len(names) and all(one in variables for one in extra)
    for at, one in enumerate(variables):
        assert set(re.findall(r"\$\((\w+)\)", one.get("value", ""))) <= set(names[:at]), one


def test_an_ingress_has_only_the_given_paths():
    hosts = [{"host": "a", "paths": [{"path": "/v1/kv"}, {"path": "/v1/batch", "pathType": "Exact"}]}, {"host": "b"}]
    rules = sharded(1, ingress={"enabled": True, "hosts": hosts})["Ingress", "kvorum"]["spec"]["rules"]
    paths = [[(one["path"], one["pathType"]) for one in rule["http"]["paths"]] for rule in rules]
    assert paths == [[("/v1/kv", "Prefix"), ("/v1/batch", "Exact")], [("/", "Prefix")]]


def matches(selector, labels):
    for term in re.findall(r"[^,(]+(?:\(.*?\))?", selector):
        key, *values = re.split(r"=| in \(|,|\)", term)
        if key not in labels or values and labels[key] not in values:
            return False
    return True


def test_selectors_match_only_this_chart():
    """Goal: no documented or printed command selects a neighbour, even one with the name of the chart's alias."""
    pages = [*(ROOT / "docs").rglob("*.md"), *CHART.glob("*.md")]
    texts = [page.read_text() for page in pages]
    texts += [dry_run({}, persistence={"enabled": is_on})["info"]["notes"] for is_on in (True, False)]
    three = against({}, shards=3)
    try:
        against(claims(three), shards=2)
    except chart.HelmError as error:
        texts.append(str(error))
    selectors = [found.strip("'`") for text in texts for found in re.findall(r"--selector[ =]('.*?'|\S+)", text)]
    assert len(selectors) > 10
    for selector in selectors:
        for release in ("kvorum", "again"):
            for component in ("node", "master", "settings"):
                labels = {"name": "kvorum", "instance": release, "component": component}
                assert not matches(selector, {f"app.kubernetes.io/{key}": labels[key] for key in labels}), selector
    volumes = claims(against({}, shards=2, readReplicas={"enabled": True})).values()
    printed = re.findall(r"delete pvc --selector (\S+)", texts[-3])
    assert all(any(matches(selector, claim["metadata"]["labels"]) for selector in printed) for claim in volumes)


def test_the_subchart_example():
    """Goal: the application finds its Secret and its Service under any release name, and under an alias."""
    page = (ROOT / "docs/deploy/gitops.md").read_text()
    dependency, values, variables = re.findall(r"```yaml\n(.*?)```", page, re.DOTALL)
    dependency = dependency.replace("../kvorum/helm/kvorum", str(CHART))
    for release, alias in (("shop", "kvorum"), ("shop-review-feature-checkout-flow-1234-and-more", "redis")):
        with tempfile.TemporaryDirectory() as scratch:
            parent = pathlib.Path(scratch)
            about = "apiVersion: v2\nname: shop\nversion: 1.0.0\n" + dependency.replace(
                "{name", f"{{alias: {alias}, name"
            )
            (parent / "Chart.yaml").write_text(about)
            (parent / "values.yaml").write_text(values.replace("kvorum:", f"{alias}:"))
            (parent / "templates").mkdir()
            text = textwrap.indent(variables.replace("Subcharts.kvorum", f"Subcharts.{alias}"), "  ")
            (parent / "templates/app.yaml").write_text(
                "apiVersion: v1\nkind: App\nmetadata: {name: app}\nspec:\n" + text
            )
            subprocess.run(["helm", "dependency", "update", parent], check=True, capture_output=True)
            given = merged(SOUND, {"auth": {"users": {"default": {"password": "from-the-values"}}}})
            parts = filter(None, yaml.safe_load_all(helm("template", release, parent, values={alias: given})))
        objects = {(part["kind"], part["metadata"]["name"]): part for part in parts}
        password, url = objects["App", "app"]["spec"]["env"]
        secret = password["valueFrom"]["secretKeyRef"]
        assert secret["key"] in objects["Secret", secret["name"]]["data"]
        service = re.search(rf"@([^.]+)\.{NAMESPACE}\.svc\.cluster\.local:6379$", url["value"])[1]
        assert objects["Service", service]["spec"]["selector"]["app.kubernetes.io/name"] == alias


def test_the_gitops_examples():
    """Goal: their values fit the chart, and Argo CD's need no cluster access."""
    examples = CHART / "examples/gitops"
    application = yaml.safe_load((examples / "argocd.yaml").read_text())["spec"]["source"]
    source, release = (part["spec"] for part in yaml.safe_load_all((examples / "flux.yaml").read_text()))
    assert jobs(render(application["helm"]["valuesObject"])) == jobs(against({}, **release["values"])) == []
    assert ROOT / application["path"] == ROOT / release["chart"]["spec"]["chart"] == CHART
    version = yaml.safe_load((CHART / "Chart.yaml").read_text())["version"]
    assert application["targetRevision"] == source["ref"]["tag"] == f"v{version}"


if __name__ == "__main__":
    for name, test in list(globals().items()):
        if name.startswith("test_"):
            test()
