"""The chart's release in a namespace, and the cluster in its pods."""
import contextlib
import json
import os
import pathlib
import re
import signal
import ssl
import threading
import time
import urllib.request

from kubelet import Kubelet
from kubernetes import run, wait_for

ROOT = pathlib.Path(__file__).resolve().parents[2]
CHART = str(ROOT / "docker/helm/recoverkv")
WAIT = "--wait", "--timeout=10m"


class Release:
    def __init__(self, namespace, program):
        self.namespace, self.program, self.kubelet = namespace, program, None
        self.service = f"recoverkv.{namespace.name}.svc.cluster.local"
        self.values, self.writes, self.began = [], 0, time.monotonic()
        # The number of writes to each key space other than the default one.
        self.spaces = {}

    def passed(self, what):
        print(f"ok - {self.namespace.name}: {what} ({time.monotonic() - self.began:.0f} s)\n", end="", flush=True)

    def start(self, *values, dns_cache_seconds=30):
        """Starts the kubelet. A scenario without a rolling update saves time with a shorter DNS cache."""
        self.values = [f"--set={value}" for value in values]
        if dns_cache_seconds != 30:
            self.values.append(f"--set=dnsCacheSeconds={dns_cache_seconds}")
        self.kubelet = Kubelet(self.namespace, self.program, dns_cache_seconds)
        self.kubelet.start()

    def create_certificates(self):
        """Follows the manual, and returns the value that names the Secret."""
        folder = self.namespace.folder / "tls"
        spare = f"spare0@recoverkv-spare-0.recoverkv-spare-peers.{self.namespace.name}.svc.cluster.local"
        run(self.program, "certs", folder, "--client", "admin", "--node", spare, *(
            f"--node=node{i}@{host}" for i in range(5)
            for host in (f"recoverkv-{i}.recoverkv-peers.{self.namespace.name}.svc.cluster.local", self.service)))
        os.remove(folder / "authority.key")
        self.namespace.kubectl("create", "secret", "generic", "recoverkv-tls", f"--from-file={folder}")
        return "tls.existingSecret=recoverkv-tls"

    def shared_secret(self):
        return self.namespace.data("secrets", "recoverkv-shared")["secret"]

    def pod(self, index):
        return self.kubelet.pod(f"recoverkv-{index}")

    def pods(self, count):
        return [self.pod(i) for i in range(count)]

    def spare(self):
        return self.kubelet.pod("recoverkv-spare-0")

    def member_pods(self):
        return [pod for pod in self.kubelet.nodes() if "-spare-" not in pod.name]

    def helm(self, count, *options, chart=CHART, fails=False):
        return self.namespace.helm("upgrade", "--install", "recoverkv", chart, f"--set=replicaCount={count}",
                                   *self.values, *WAIT, *options, fails=fails)

    def rollback(self, *revision):
        self.namespace.helm("rollback", "recoverkv", *revision, *WAIT)

    def uninstall(self):
        self.namespace.helm("uninstall", "recoverkv", *WAIT)
        wait_for("the end of the pods", lambda: not self.kubelet.nodes())

    def recoverkv(self, *arguments):
        """Runs a command in the first pod, as the user admin if there is TLS."""
        pod = self.pod(0)
        admin = ("--cert", "/tls/admin.pem", "--key", "/tls/admin.key") if "tls" in pod.volumes else ()
        done = pod.run("recoverkv", *arguments, *admin, "--timeout", "60")
        if arguments in (("status",), ("status", "--json")) and done.returncode == 1:
            return done.stdout  # The cluster takes no writes at the moment.
        assert done.returncode == 0, f"{arguments} exited with {done.returncode}:\n{done.stdout}{done.stderr}"
        return done.stdout

    def add_space(self, name, *nodes):
        """Creates a key space on these nodes. From then on, `expect` checks its data."""
        wait_for("the spare", lambda: re.search(r"spare0 .* up ", self.recoverkv("pool", "list")))
        created = self.recoverkv("space", "create", name, f"--replicas={len(nodes)}", "--quota=16MiB")
        placed = set(re.findall(r"(?:node|spare)\d", created))
        for source, target in zip(placed - set(nodes), set(nodes) - placed, strict=True):
            self.recoverkv("space", "move", name, source, target)
        self.spaces[name] = 0
        self.count_in(name)

    def count_in(self, space):
        self.spaces[space] += 1
        count = self.recoverkv("incr", f"writes/{space}", "--space", space, "--contact", self.service)
        assert int(count) == self.spaces[space], f"{space} has {count} of {self.spaces[space]} writes"

    def expect(self, count, what):
        """Waits until exactly the first pods run and are members, then checks that each has every earlier write.
        With TLS, a certificate that is no user's must be refused."""
        wait_for(what, lambda: len(self.member_pods()) == count
                 and all(pod and pod.is_ready and not pod.ending_since for pod in self.pods(count)))
        assert all(pod.get(pod.container["livenessProbe"]) for pod in self.pods(count))
        members = [json.loads(line)["node"] for line in self.recoverkv("member", "list", "--json").splitlines()]
        assert sorted(members) == [f"node{i}" for i in range(count)], members
        if "tls" in self.pod(0).volumes:
            refused = self.pod(0).run("recoverkv", "get", "writes", "--timeout", "60")
            assert refused.returncode == 5, f"authentication is not enabled: {refused}"
        self.writes += 1
        assert self.recoverkv("incr", "writes", "--contact", self.service).strip() == str(self.writes)
        wait_for("equal states", lambda: len({(node["keys"], node["digest"]) for node in json.loads(
            self.recoverkv("status", "--json"))["nodes"] if node["id"] in members}) == 1)
        for space in self.spaces:
            self.count_in(space)
        self.passed(what)

    def expect_no_cluster(self, count, what):
        wait_for(what, lambda: all(pod and "Cannot join the cluster yet" in pod.log() for pod in self.pods(count)))
        time.sleep(10)
        assert not any(pod.was_ready or (pod.volumes["data"] / "initial-members").exists() for pod in self.pods(count))
        self.passed(what)

    def lose_volumes(self, *indexes):
        old = [self.pod(index) for index in indexes]
        for pod in old:
            pod.signal(signal.SIGSTOP)
            pod.volumes["data"].rename(pod.folder / "lost")
        self.delete_pods(old)

    def delete_pods(self, pods):
        for pod in pods:
            self.namespace.api("DELETE", f"pods/{pod.name}", {"gracePeriodSeconds": 0})
        wait_for("new pods", lambda: all(self.kubelet.pod(pod.name) not in (pod, None) for pod in pods))

    @contextlib.contextmanager
    def rolling_update(self):
        """Checks that the body replaces three pods, each when the others can be reached, while writes continue."""
        old, written, failures, done = self.pods(3), [time.monotonic()], [], threading.Event()
        files = old[0].volumes["tls"]
        tls = ssl.create_default_context(cafile=files / "authority.pem")
        tls.check_hostname = False
        tls.load_cert_chain(files / "admin.pem", files / "admin.key")

        def write():
            while not done.wait(1):
                for pod in (pod for pod in self.member_pods() if pod.is_ready and not pod.ending_since):
                    try:
                        urllib.request.urlopen(f"https://{pod.address}:2379/v3/kv/put", b'{"key":"aw=="}',
                                               timeout=5, context=tls).close()
                        written.append(time.monotonic())
                        break
                    except OSError as error:
                        now = time.strftime("%T", time.gmtime())
                        failures.append(f"{now} write {len(written)} at {pod.folder.name}: {error}")

        self.kubelet.unsettled.clear()
        writer = threading.Thread(target=write)
        writer.start()
        try:
            yield
        finally:
            done.set()
            writer.join()
        assert not set(old) & set(self.pods(3)), "a pod has not been replaced"
        assert self.kubelet.unsettled == [[], [], []], f"pods were stopped too early for {self.kubelet.unsettled}"
        pause = max(b - a for a, b in zip(written, [*written[1:], time.monotonic()]))
        assert pause < 15, "\n".join([f"no write succeeded for {pause:.0f} s", *failures])
        self.passed(f"{len(written) - 1} writes during the rolling update, at most {pause:.1f} s apart")
