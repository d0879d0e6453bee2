"""The bucket of the manual, in a pod beside the release."""

import json
import re
import shutil
import subprocess

from cluster import HERE, PATIENCE_S, eventually

URL = "s3://my-bucket/kvorum"
SELF_SIGNED = """openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout - -subj /CN=bucket
    -addext basicConstraints=CA:FALSE -addext"""
RECEIVE = """
import os, shutil, sys
with open("/tmp/weed", "wb") as file:
    shutil.copyfileobj(sys.stdin.buffer, file)
os.chmod("/tmp/weed", 0o755)
"""


class Bucket:
    def __init__(self, release):
        self.release, self.keys = release, []
        release.kubectl("apply", "-f", str(HERE / "bucket.yaml"))
        release.kubectl("wait", "--for=jsonpath={.status.phase}=Running", "pod/bucket", "--timeout=120s")
        inside = ["exec", "-i", "bucket", "--"]
        self.address = release.kubectl("get", "pod/bucket", "-o", "jsonpath={.status.podIP}")
        pem = subprocess.check_output([*SELF_SIGNED.split(), f"subjectAltName=IP:{self.address}"], text=True)
        self.certificate = pem[pem.index("-----BEGIN CERTIFICATE") :]
        release.kubectl(*inside, "python3", "-c", "open('/tmp/tls.pem', 'w').write(open(0).read())", text=pem)
        with open(shutil.which("weed"), "rb") as program:
            command = ["kubectl", "--namespace", release.namespace, *inside, "python3", "-c", RECEIVE]
            subprocess.run(command, stdin=program, check=True, timeout=PATIENCE_S)
        release.kubectl("wait", "--for=condition=Ready", "pod/bucket", "--timeout=120s")
        create = "s3.bucket.create -name my-bucket\n"
        release.kubectl(*inside, "/tmp/weed", "shell", "-master=127.0.0.1:9333", text=create)

    def variables(self, tls=False):
        """The endpoint and the keys, as the lines of an environment file."""
        pod = json.loads(self.release.kubectl("get", "pod/bucket", "-o", "json"))
        keys = "".join(f"{one['name']}={one['value']}\n" for one in pod["spec"]["containers"][0]["env"])
        endpoint = f"https://{self.address}:8334" if tls else f"http://{self.address}:8333"
        return f"{keys}AWS_ENDPOINT_URL={endpoint}\n"

    def back_up(self):
        """Writes further keys, and waits for a scheduled backup that has them. Returns the line of that backup."""
        for _ in range(4):
            self.keys.append(key := f"key:{len(self.keys)}")
            self.release.run(0, "set", key, key)

        def current():
            newest = re.search(r"kvorum-\w+-(\w{16})\.backup", self.release.exec(0, "backup", "--list", URL))
            verified = newest and json.loads(self.release.exec(0, "snapshot", "verify", f"{URL}/{newest[0]}", "--json"))
            return verified and verified["keys"] == len(self.keys) and newest[1]

        return eventually("a current backup", current)

    def assert_restored(self):
        assert [self.release.run(2, "get", key) for key in self.keys] == self.keys
