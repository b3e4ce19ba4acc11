"""Tests that the Helm chart renders valid manifests and that its pods serve through disruptions."""

import json
import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import yaml
from customers import AT_ONCE, Customers
from pods import NETWORK, REGISTRY_HOST, Pod
from tools import PROGRAM, ROOT, load_image, run, start, succeeds, until

REGISTRY_PORT = 27500
MANIFESTS = ROOT / "config/kubernetes/shop.yaml"


def rendered(*values):
    text = run("helm", "template", "shop", ROOT / "config/kubernetes/chart", *(f"--set={value}" for value in values))
    return list(yaml.safe_load_all(text))


class Manifests(unittest.TestCase):
    def test_they_are_what_the_chart_gives_and_fit_the_schemas(self):
        self.assertEqual(rendered(), list(yaml.safe_load_all(MANIFESTS.read_text())))
        run(Path(sys.executable).with_name("kubernetes-validate"), "--strict", MANIFESTS)

    def test_pull_secrets_variables_and_the_metrics_port_reach_the_pod(self) -> None:
        values = ["imagePullSecrets[0].name=private", "env[0].name=REGION", "env[0].value=north", "ports.metrics=9200"]
        [stateful_set] = [it for it in rendered(*values) if it["kind"] == "StatefulSet"]
        pod = stateful_set["spec"]["template"]["spec"]
        [host] = pod["containers"]
        env = {it["name"]: it.get("value") for it in host["env"]}
        self.assertEqual(pod["imagePullSecrets"], [{"name": "private"}])
        self.assertIn("private", [it.get("secret", {}).get("secretName") for it in pod["volumes"]])
        self.assertEqual(env["REGISTRY_AUTH_FILE"], "/registry/.dockerconfigjson")
        self.assertEqual((env["REGION"], env["BOOKSHOP_METRICS_ADDRESS"]), ("north", "0.0.0.0:9200"))
        self.assertEqual(host["livenessProbe"]["httpGet"], {"path": "/livez", "port": "metrics"})


class Pods(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        run("podman", "network", "create", NETWORK)
        self.addCleanup(run, "podman", "network", "rm", NETWORK)
        self.start_registry()
        self.publish(3)
        values = [f"image={load_image()}", f"application={REGISTRY_HOST}:{REGISTRY_PORT}/bookshop:1", "authority=registry"]
        [stateful_set] = [it for it in rendered(*values) if it["kind"] == "StatefulSet"]
        folders = {"certificates": self.folder / "secret", "authority": self.folder / "authority"}
        pods = [Pod(stateful_set, ordinal, folders) for ordinal in range(5)]
        for pod in pods:
            self.addCleanup(pod.destroy)
        self.pods, self.further = pods[:3], pods[3:]
        for pod in self.pods:
            pod.start()
        self.addresses = [pod.ready() for pod in self.pods]

    def start_registry(self):
        """Starts two registry servers on one directory: with TLS for the pods, and without for
        `push`.
        """
        certificate, key = self.folder / "authority/ca.crt", self.folder / "registry.key"
        certificate.parent.mkdir()
        names = ["-subj", f"/CN={REGISTRY_HOST}", "-addext", f"subjectAltName=DNS:{REGISTRY_HOST}", "-addext", "basicConstraints=CA:FALSE"]
        run("openssl", "req", "-x509", "-nodes", "-newkey", "rsa:2048", "-keyout", key, "-out", certificate, *names)
        for port, tls in [(REGISTRY_PORT, {"certificate": str(certificate), "key": str(key)}), (REGISTRY_PORT + 1, {})]:
            storage = {"filesystem": {"rootdirectory": str(self.folder / "registry")}}
            file = self.folder / f"{port}.yml"
            file.write_text(yaml.dump({"version": 0.1, "storage": storage, "http": {"addr": f"127.0.0.1:{port}", "tls": tls}}))
            start(self, "docker-registry", "serve", file, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
            until("the registry listens", lambda port=port: succeeds("curl", "--noproxy", "*", f"127.0.0.1:{port}"))

    def publish(self, hosts):
        """Sets up the prerequisites that values.yaml lists."""
        archive, secret = self.folder / "bookshop.tar", self.folder / "secret"
        machines = ",".join(f"shop-{ordinal}.shop" for ordinal in range(hosts))
        run(PROGRAM, "pack", "config/cluster.toml", "--machines", machines, "--output", archive, cwd=ROOT)
        run(PROGRAM, "push", archive, f"localhost:{REGISTRY_PORT + 1}/bookshop:1")
        run(PROGRAM, "certs", "init", archive, "--missing", "--data", self.folder / "made")
        secret.mkdir(exist_ok=True)
        for file in (self.folder / "made/certs").glob("*.pem"):
            if file.name != "authority-key.pem" and not (secret / file.name).exists():
                copy = shutil.copy(file, secret)
                os.chown(copy, 0, 65532)
                os.chmod(copy, 0o440)

    def test_orders_go_on_while_pods_are_killed_cut_off_replaced_and_restarted(self):
        first, second, third = self.pods
        events = [
            ("killed", first, Pod.kill, Pod.start),
            ("cut off", second, Pod.disconnect, Pod.connect),
            ("replaced", third, Pod.destroy, Pod.start),
        ]
        events += [("restarted", pod, Pod.stop, Pod.start) for pod in self.pods]
        with Customers(self.addresses) as customers:
            customers.go_on("at first")
            for what, pod, leave, come_back in events:
                customers.remove(pod.address())
                leave(pod)
                # An unreachable host looks slow until `probe-timeout` expires, which can delay two
                # orders per customer.
                customers.go_on(f"while {pod.name} is {what}", late_max=2 * AT_ONCE if what == "cut off" else 0)
                come_back(pod)
                customers.add(pod.ready())
                customers.go_on(f"after {pod.name} was {what}")

    def test_orders_go_on_from_three_pods_to_five_and_back(self):
        with Customers(self.addresses) as customers:
            self.publish(5)
            for pod in self.further:
                pod.start()
            self.apply()
            for pod in self.further:
                customers.add(pod.ready())
            customers.go_on("on five")
            self.publish(3)
            for pod in self.further:
                customers.remove(pod.address())
            self.apply()
            for pod in self.further:
                pod.stop()
            customers.go_on("on three again")
            # If the control group still had five voters, two hosts would not be a majority.
            customers.remove(self.pods[2].address())
            self.pods[2].stop()
            self.assertEqual(json.loads(self.pods[0].command("revisions", "--json"))["current"]["revision"], 3)

    def apply(self):
        self.pods[0].pull()
        self.pods[0].command("apply", "/data/cluster.toml", "--yes")
