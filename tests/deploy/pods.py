"""A stand-in for Kubernetes. Runs the pods of a StatefulSet in podman with the arguments,
variables, user, limits and readiness probe of its template.
"""

from tools import TARGET, address_of, attempt, run, succeeds, until

NETWORK = "bookshop-test"
# Not "localhost", which would be contacted without TLS.
REGISTRY_HOST = "registry.test"


class Pod:
    def __init__(self, stateful_set, ordinal, folders):
        """`folders` maps volume names to the content of secrets and config maps."""
        self.name = f"{stateful_set['metadata']['name']}-{ordinal}"
        self.alias = f"{self.name}.{stateful_set['spec']['serviceName']}"
        self.spec = stateful_set["spec"]["template"]["spec"]
        [self.host] = self.spec["containers"]
        self.container = f"{NETWORK}-{self.name}"
        self.volumes = {"data": self.container, **folders}

    def pull(self):
        """Caches the application on the volume with a `run` for a host that does not exist.

        That command fetches and unpacks the application, then exits. The test's registry listens on
        loopback only, so the pod itself always sees the registry as down.
        """
        network = ["--network=host", f"--add-host={REGISTRY_HOST}:127.0.0.1"]
        stderr = attempt("podman", "run", "--rm", *network, *self._arguments(self.host)[:-1], "nobody").stderr
        assert "no host nobody" in stderr, stderr

    def start(self):
        self.pull()
        network = [f"--network={NETWORK}", f"--network-alias={self.alias}"]
        memory = self.host["resources"]["limits"]["memory"].removesuffix("i")
        run("podman", "run", "--detach", f"--name={self.container}", f"--memory={memory}", *network, *self._arguments(self.host))

    def ready(self):
        """Waits for the readiness probe. Returns the pod's HTTP address."""
        probe = self.host["readinessProbe"]["exec"]["command"]
        until(f"{self.name} is ready", lambda: succeeds("podman", "exec", self.container, *probe))
        return self.address()

    def address(self):
        [port] = [port["containerPort"] for port in self.host["ports"] if port["name"] == "http"]
        return f"{address_of(self.container)}:{port}"

    def command(self, *arguments):
        return run("podman", "exec", self.container, "/bookshop-host", *arguments)

    def stop(self):
        run("podman", "stop", f"--time={self.spec['terminationGracePeriodSeconds']}", self.container)
        assert run("podman", "inspect", "--format={{.State.ExitCode}}", self.container) == "0"
        self.kill()

    def kill(self):
        with open(TARGET / "pods.log", "a") as log:
            log.write(attempt("podman", "logs", self.container).stderr)
        attempt("podman", "rm", "--force", "--time=0", self.container)

    def destroy(self):
        self.kill()
        attempt("podman", "volume", "rm", self.container)

    def disconnect(self):
        run("podman", "network", "disconnect", NETWORK, self.container)

    def connect(self):
        run("podman", "network", "connect", f"--alias={self.alias}", NETWORK, self.container)

    def _arguments(self, container):
        user, security = self.spec["securityContext"], container["securityContext"]
        words = [f"--user={user['runAsUser']}:{user['runAsGroup']}", f"--read-only={security['readOnlyRootFilesystem']}", "--read-only-tmpfs=false"]
        words += [f"--cap-drop={capability}" for capability in security["capabilities"]["drop"]]
        words += [f"--env={it['name']}={it.get('value', self.name)}" for it in container["env"]]
        words += [f"--volume={self.volumes[it['name']]}:{it['mountPath']}:{'ro' if it.get('readOnly') else 'rw'}" for it in container["volumeMounts"]]
        return [word.replace("$(HOST)", self.name) for word in [*words, container["image"], *container["args"]]]
