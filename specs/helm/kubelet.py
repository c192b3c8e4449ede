"""A stand-in for the scheduler, the kubelet and the cluster's DNS, which runs pods without a container engine.

Each pod gets a network namespace with a new address, and a read-only root with this machine's /usr, the program under
/app and the pod's volumes. Its command, variables, user and probes come from the pod as the API server has it.
"""
import base64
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
import threading
import time
import urllib.request

DNS_DELAY = 3  # A pod's name does not resolve for this many seconds.


def ip(arguments):
    subprocess.run(["ip", *arguments.split()], check=True)


class Pod:
    """A pod with one container."""

    def __init__(self, kubelet, number, resource):
        self.kubelet, self.metadata, self.spec = kubelet, resource["metadata"], resource["spec"]
        self.name, self.container = self.metadata["name"], self.spec["containers"][0]
        self.namespace, self.address = f"pod{number}", f"10.66.0.{number}"
        self.folder = kubelet.work / "pods" / f"{self.name}.{number}"
        self.created, self.starts, self.is_ready = time.monotonic(), 0, False
        self.process, self.status, self.is_ending, self.was_ready = None, None, False, False
        self.folder.mkdir(parents=True)
        ip(f"netns add {self.namespace}")
        ip(f"link add {self.namespace} type veth peer name eth0 netns {self.namespace}")
        ip(f"link set {self.namespace} master pods up")
        for command in f"address add {self.address}/24 dev eth0", "link set eth0 up", "link set lo up":
            ip(f"-n {self.namespace} {command}")
        self.volumes = {volume["name"]: self.make_volume(volume) for volume in self.spec["volumes"]}

    def make_volume(self, volume):
        claim = volume.get("persistentVolumeClaim")
        folder = self.kubelet.volume(claim["claimName"]) if claim else self.folder / volume["name"]
        folder.mkdir(parents=True, exist_ok=True)
        files, source = {}, volume.get("secret") or volume.get("configMap") or {}
        if source:
            files = self.kubelet.data(*(("secrets", source["secretName"]) if "secret" in volume
                                        else ("configmaps", source["name"])))
        if "items" in source:
            files = {item["path"]: files[item["key"]] for item in source["items"]}
        group = self.spec["securityContext"]["fsGroup"]
        for name, text in files.items():
            (folder / name).write_text(text)
            (folder / name).chmod(source["defaultMode"])
            os.chown(folder / name, 0, group)
        os.chown(folder, 0, group)
        folder.chmod(0o2775)
        return folder

    def environment(self):
        variables = {}
        for variable in self.container["env"]:
            source = variable.get("valueFrom", {})
            if not source:
                value = re.sub(r"\$\((\w+)\)", lambda match: variables.get(match[1], match[0]), variable["value"])
            elif "fieldRef" in source:
                value = self.metadata["labels"][source["fieldRef"]["fieldPath"].split("'")[1]]
            else:
                kind = "secrets" if "secretKeyRef" in source else "configmaps"
                reference, = source.values()
                value = self.kubelet.data(kind, reference["name"]).get(reference["key"])
                assert value is not None or reference.get("optional"), f"{self.name} lacks {reference}"
            if value is not None:
                variables[variable["name"]] = value
        return {"PATH": "/app:/usr/bin:/usr/sbin", "HOME": "/home/app", "DOTNET_ROOT": "/dotnet", **variables}

    def in_container(self, command):
        """The command line that runs a command as the container would."""
        root, dotnet = self.folder / "root", pathlib.Path(shutil.which("dotnet")).resolve().parent
        mounts = [("/usr", "/usr", True), (self.kubelet.work / "etc", "/etc", True), (dotnet, "/dotnet", True),
                  (self.kubelet.program.parent, "/app", True), ("/dev", "/dev", True), ("/proc", "/proc", False)]
        mounts += [(self.volumes[mount["name"]], mount["mountPath"], mount.get("readOnly", False))
                   for mount in self.container["volumeMounts"]]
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
        return ["ip", "netns", "exec", self.namespace, "unshare", "--mount-proc", "--pid", "--fork",
                "sh", "-ec", "\n".join(shlex.join(map(str, step)) for step in steps)]

    def run(self, *command):
        """As `kubectl exec`."""
        return subprocess.run(
            self.in_container(command), env=self.environment(), capture_output=True, text=True, timeout=120)

    def signal(self, number):
        with contextlib.suppress(OSError):
            for child in pathlib.Path(f"/proc/{self.process.pid}/task/{self.process.pid}/children").read_text().split():
                os.kill(int(child), number)

    def probe(self, kind):
        get = self.container[kind]["httpGet"]
        port, = (port["containerPort"] for port in self.container["ports"] if port["name"] == get["port"])
        url = f"{get['scheme'].lower()}://{self.address}:{port}{get['path']}"
        try:
            # A kubelet neither verifies the certificate nor presents one.
            urllib.request.urlopen(url, timeout=5, context=ssl._create_unverified_context()).close()
            return True
        except OSError:
            return False

    def sync(self, resource):
        path, is_running = f"pods/{self.name}", self.process is not None and self.process.poll() is None
        if "deletionTimestamp" in resource["metadata"]:
            if not is_running:
                self.kubelet.api(
                    "DELETE", path, {"gracePeriodSeconds": 0, "preconditions": {"uid": self.metadata["uid"]}})
            elif not self.is_ending:
                self.signal(signal.SIGTERM)
            self.is_ending = True
            return
        phase = "Running"
        if not is_running and self.process and self.spec["restartPolicy"] == "Never":
            phase = "Failed" if self.process.returncode else "Succeeded"
        elif not is_running:
            self.starts, self.is_ready = self.starts + 1, False
            with open(self.folder / "log", "a") as log:
                self.process = subprocess.Popen(
                    self.in_container(self.container["command"]), env=self.environment(), stdin=subprocess.DEVNULL,
                    stdout=log, stderr=log)
        elif "readinessProbe" in self.container:
            self.is_ready = self.probe("readinessProbe")
            self.was_ready |= self.is_ready
        status = {"phase": phase, "podIP": self.address,
                  "conditions": [{"type": "Ready", "status": str(self.is_ready)}]}
        if status != self.status:
            self.kubelet.api("PATCH", f"{path}/status", {"status": status})
            self.status = status


class Kubelet(threading.Thread):
    def __init__(self, api, work, program, namespace):
        super().__init__(daemon=True)
        self.api, self.work, self.program, self.namespace = api, work, program, namespace
        self.pods, self.numbers = {}, itertools.count(2)
        # The fewest pods that had become ready and were not being deleted, since the caller has set it.
        self.min_ready = 0
        for command in "link add pods type bridge", "address add 10.66.0.1/24 dev pods", "link set pods up":
            ip(command)
        (work / "etc/recoverkv").mkdir(parents=True)
        (work / "etc/nsswitch.conf").write_text("hosts: files\n")
        (work / "etc/host.conf").write_text("multi on\n")
        (work / "etc/hosts").touch()

    def volume(self, claim):
        return self.work / "volumes" / claim

    def pod(self, name):
        return next((pod for pod in list(self.pods.values()) if pod.name == name), None)

    def data(self, kind, name):
        data = self.api("GET", f"{kind}/{name}").get("data", {})
        return {key: base64.b64decode(value).decode() if kind == "secrets" else value for key, value in data.items()}

    def run(self):
        while True:
            resources = {pod["metadata"]["uid"]: pod for pod in self.api("GET", "pods")["items"]}
            for uid in self.pods.keys() - resources.keys():
                pod = self.pods.pop(uid)
                pod.signal(signal.SIGKILL)
                ip(f"link delete {pod.namespace}")
            for uid, resource in resources.items():
                if uid not in self.pods:
                    self.api("POST", f"pods/{resource['metadata']['name']}/binding",
                             {"metadata": {"name": resource["metadata"]["name"]}, "target": {"name": "machine"}})
                    self.pods[uid] = Pod(self, next(self.numbers), resource)
                self.pods[uid].sync(resource)
            self.min_ready = min(self.min_ready, sum(pod.was_ready and not pod.is_ending for pod in self.pods.values()))
            self.publish_names()
            time.sleep(0.4)

    def publish_names(self):
        """The name of a service resolves to its endpoints, which stands in for its cluster IP address."""
        lines = ["127.0.0.1 localhost"]
        known = {pod.address for pod in self.pods.values() if time.monotonic() - pod.created > DNS_DELAY}
        for service in self.api("GET", "endpoints")["items"]:
            domain = f"{service['metadata']['name']}.{self.namespace}.svc.cluster.local"
            for subset in service.get("subsets", []):
                for address in (address for address in subset.get("addresses", []) if address["ip"] in known):
                    lines.append(f"{address['ip']} {domain}")
                    if "hostname" in address:
                        lines.append(f"{address['ip']} {address['hostname']}.{domain}")
        (self.work / "etc/hosts.new").write_text("\n".join(lines) + "\n")
        (self.work / "etc/hosts.new").replace(self.work / "etc/hosts")
