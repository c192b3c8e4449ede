"""Runs a pod without a container engine.

Each pod gets a network namespace with a new address, and each container a read-only root with this machine's /usr, the
program under /app and its volumes. Commands, variables, user and probes come from the pod as the API server has it.
"""
import contextlib
import itertools
import os
import pathlib
import re
import shlex
import shutil
import signal
import ssl
import subprocess
import time
import urllib.request

from kubernetes import HOST, PORT, ip

numbers = itertools.count()


class Missing(Exception):
    """A container cannot start yet, because it lacks its image, a Secret or a ConfigMap."""


class Pod:
    """A pod with init containers and one other container."""

    def __init__(self, kubelet, resource):
        self.kubelet, self.api = kubelet, kubelet.namespace.api
        self.metadata, self.spec = resource["metadata"], resource["spec"]
        self.name, self.container = self.metadata["name"], self.spec["containers"][0]
        self.index = int(self.metadata["labels"].get("apps.kubernetes.io/pod-index", 0))
        number = next(numbers)
        self.network, self.address = f"pod{number}", f"10.66.{number // 250 + 1}.{number % 250 + 1}"
        self.folder = kubelet.namespace.folder / "pods" / f"{self.name}.{number}"
        self.pending = [*self.spec.get("initContainers", []), self.container]
        self.process = self.prober = self.status = self.token = self.ending_since = None
        self.variables, self.starts, self.failed_probes = {}, 0, 0
        self.next_start = self.next_probe = self.next_mount = 0
        self.is_ready = self.was_ready = False
        self.volumes = {
            volume["name"]: kubelet.volume(volume["persistentVolumeClaim"]["claimName"])
            if "persistentVolumeClaim" in volume else self.folder / volume["name"] for volume in self.spec["volumes"]}
        for folder in self.volumes.values():
            folder.mkdir(parents=True, exist_ok=True)
            os.chown(folder, 0, self.spec["securityContext"]["fsGroup"])
            folder.chmod(0o2775)
        ip(f"netns add {self.network}")
        ip(f"link add {self.network} type veth peer name eth0 netns {self.network}")
        ip(f"link set {self.network} master pods up")
        for command in f"address add {self.address}/16 dev eth0", "link set eth0 up", "link set lo up":
            ip(f"-n {self.network} {command}")

    @property
    def is_running(self):
        return self.process is not None and self.process.poll() is None

    def log(self):
        return (self.folder / "log").read_text() if (self.folder / "log").exists() else ""

    def files_of(self, source):
        """The files of one source of a volume."""
        if "serviceAccountToken" in source:
            self.token = self.token or self.api(
                "POST", f"serviceaccounts/{self.spec['serviceAccountName']}/token", {"spec": {}})["status"]["token"]
            return {source["serviceAccountToken"]["path"]: self.token}
        kind, reference = ("secrets", source["secret"]) if "secret" in source else ("configmaps", source["configMap"])
        data = self.kubelet.namespace.data(kind, reference.get("secretName") or reference["name"])
        if data is None and not reference.get("optional"):
            raise Missing(reference)
        if data and "items" in reference:
            return {item["path"]: data[item["key"]] for item in reference["items"]}
        return data or {}

    def mount(self):
        """Brings the volumes of Secrets and ConfigMaps up to date."""
        self.next_mount = time.monotonic() + 20
        for volume in self.spec["volumes"]:
            if not (options := volume.get("projected") or volume.get("secret") or volume.get("configMap")):
                continue
            folder, files = self.volumes[volume["name"]], {}
            for source in options.get("sources", [volume]):
                files.update(self.files_of(source))
            for name in set(os.listdir(folder)) - files.keys():
                (folder / name).unlink()
            for name, text in files.items():
                (folder / ".new").write_text(text)
                (folder / ".new").chmod(options["defaultMode"])
                (folder / ".new").replace(folder / name)

    def environment(self, container):
        variables = {"KUBERNETES_SERVICE_HOST": HOST, "KUBERNETES_SERVICE_PORT": str(PORT)}
        for variable in container["env"]:
            source = variable.get("valueFrom", {})
            if not source:
                value = re.sub(
                    r"\$\((\w+)\)", lambda match: variables.get(match[1], match[0]), variable.get("value", ""))
            elif "fieldRef" in source:
                value = self.metadata["labels"][source["fieldRef"]["fieldPath"].split("'")[1]]
            else:
                kind = "secrets" if "secretKeyRef" in source else "configmaps"
                reference, = source.values()
                value = (self.kubelet.namespace.data(kind, reference["name"]) or {}).get(reference["key"])
                if value is None and not reference.get("optional"):
                    raise Missing(reference)
            if value is not None:
                variables[variable["name"]] = value
        return {"PATH": "/app:/usr/bin:/usr/sbin", "HOME": "/home/app", "DOTNET_ROOT": "/dotnet", **variables}

    def in_container(self, container, command):
        """The command line that runs a command as the container would."""
        root, dotnet = self.folder / f"root-{container['name']}", pathlib.Path(shutil.which("dotnet")).resolve().parent
        program = self.kubelet.programs.get(container["image"], self.kubelet.program)
        mounts = [("/usr", "/usr", True), (self.kubelet.dns.etc(self.index), "/etc", True), (dotnet, "/dotnet", True),
                  (program.parent, "/app", True), ("/dev", "/dev", True), ("/proc", "/proc", False)]
        mounts += [(self.volumes[mount["name"]], mount["mountPath"], mount.get("readOnly", False))
                   for mount in container["volumeMounts"]]
        if not root.exists():
            for _, path, _ in mounts:
                (root / path[1:]).mkdir(parents=True)
            for name in "bin", "lib", "lib64", "sbin":
                (root / name).symlink_to(f"usr/{name}")
        context = self.spec["securityContext"]
        steps = [["mount", "--bind", "-o", "ro", root, root]]
        steps += [["mount", "--bind", "-o", "ro" if is_read_only else "rw", source, f"{root}{path}"]
                  for source, path, is_read_only in mounts]
        steps += [["exec", "chroot", f"--userspec={context['runAsUser']}:{context['runAsGroup']}",
                   f"--groups={context['fsGroup']}", root, *command]]
        return ["ip", "netns", "exec", self.network, "unshare", "--mount-proc", "--pid", "--fork",
                "sh", "-ec", "\n".join(shlex.join(map(str, step)) for step in steps)]

    def run(self, *command):
        """As `kubectl exec`."""
        return subprocess.run(
            self.in_container(self.container, command), env=self.variables, capture_output=True, text=True, timeout=120)

    def first_process(self):
        """The id of the container's first process; None if there is none."""
        with contextlib.suppress(OSError, ValueError):
            return self.process and int(
                pathlib.Path(f"/proc/{self.process.pid}/task/{self.process.pid}/children").read_text())

    def signal(self, number):
        with contextlib.suppress(OSError):
            if process := self.first_process():
                os.kill(process, number)

    def get(self, probe):
        """Runs an HTTP probe."""
        get = probe["httpGet"]
        port, = (port["containerPort"] for port in self.container["ports"] if port["name"] == get["port"])
        url = f"{get['scheme'].lower()}://{self.address}:{port}{get['path']}"
        try:
            # A kubelet neither verifies the certificate nor presents one.
            urllib.request.urlopen(url, timeout=5, context=ssl._create_unverified_context()).close()
            return True
        except OSError:
            return False

    def probe_readiness(self, probe):
        if self.prober and self.prober.poll() is not None:
            self.count_probe(probe, self.prober.returncode == 0)
        elif self.prober or time.monotonic() < self.next_probe:
            return
        elif "httpGet" in probe:
            self.count_probe(probe, self.get(probe))
        elif process := self.first_process():
            context = self.spec["securityContext"]
            with open(self.folder / "probe", "w") as log:
                self.prober = subprocess.Popen(
                    ["nsenter", f"--target={process}", "--mount", "--net", "--root", "--wd",
                     f"--setuid={context['runAsUser']}", f"--setgid={context['runAsGroup']}",
                     *probe["exec"]["command"]],
                    env=self.variables, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def count_probe(self, probe, has_succeeded):
        self.prober, self.next_probe = None, time.monotonic() + probe["periodSeconds"]
        self.failed_probes = 0 if has_succeeded else self.failed_probes + 1
        self.is_ready = has_succeeded or (self.is_ready and self.failed_probes < probe["failureThreshold"])
        self.was_ready |= self.is_ready

    def start(self, container):
        self.next_start = time.monotonic() + 2
        if container["image"] in self.kubelet.missing_images:
            raise Missing(container["image"])
        self.mount()
        self.variables = self.environment(container)
        self.starts += container is self.container
        self.next_start += 8  # The back-off after a crash.
        with open(self.folder / "log", "a") as log:
            self.process = subprocess.Popen(self.in_container(container, container["command"]), env=self.variables,
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def advance(self):
        """Starts, restarts or probes the present container, and returns the pod's phase."""
        if self.process and not self.is_running:
            if self.spec["restartPolicy"] == "Never":
                return "Failed" if self.process.returncode else "Succeeded"
            if len(self.pending) > 1 and self.process.returncode == 0:
                self.pending, self.next_start = self.pending[1:], 0
            self.process, self.is_ready = None, False
        with contextlib.suppress(Missing):
            if not self.process and time.monotonic() >= self.next_start:
                self.start(self.pending[0])
            elif self.process and time.monotonic() >= self.next_mount:
                self.mount()
        if self.process and "readinessProbe" in self.pending[0]:
            self.probe_readiness(self.container["readinessProbe"])
        return "Running" if self.starts else "Pending"

    def end(self):
        if not self.is_running:
            self.api("DELETE", f"pods/{self.name}",
                     {"gracePeriodSeconds": 0, "preconditions": {"uid": self.metadata["uid"]}})
        elif not self.ending_since:
            self.signal(signal.SIGTERM)
        elif time.monotonic() - self.ending_since > self.spec["terminationGracePeriodSeconds"]:
            self.signal(signal.SIGKILL)
        self.ending_since = self.ending_since or time.monotonic()

    def sync(self):
        status = {"phase": self.advance(), "podIP": self.address,
                  "conditions": [{"type": "Ready", "status": str(self.is_ready)}]}
        if status != self.status:
            self.api("PATCH", f"pods/{self.name}/status", {"status": status})
            self.status = status
