"""A stand-in for the scheduler and the kubelet, for the pods of one namespace."""
import signal
import threading
import time

from dns import Dns
from kubernetes import ip
from pod import Pod


class Kubelet(threading.Thread):
    def __init__(self, namespace, program, dns_cache_seconds):
        super().__init__(daemon=True)
        self.namespace, self.program, self.dns = namespace, program, Dns(namespace, dns_cache_seconds)
        self.pods, self.missing_images, self.is_stopped = {}, set(), False
        # The images that have another program.
        self.programs = {}
        # For each deleted node, the other pods that were not ready yet, or that some machine could not resolve.
        self.unsettled = []

    def volume(self, claim):
        return self.namespace.folder / "volumes" / claim

    def nodes(self):
        return [pod for pod in list(self.pods.values()) if "readinessProbe" in pod.container]

    def pod(self, name):
        return next((pod for pod in self.nodes() if pod.name == name), None)

    def run(self):
        while not self.is_stopped:
            self.dns.publish()
            self.sync({pod["metadata"]["uid"]: pod for pod in self.namespace.api("GET", "pods")["items"]})
            time.sleep(0.7)
        self.sync({})

    def sync(self, resources):
        for uid in self.pods.keys() - resources.keys():
            pod = self.pods.pop(uid)
            pod.signal(signal.SIGKILL)
            ip(f"link delete {pod.network}")
        for uid, resource in resources.items():
            if uid not in self.pods:
                self.namespace.api(
                    "POST", f"pods/{resource['metadata']['name']}/binding",
                    {"metadata": {"name": resource["metadata"]["name"]}, "target": {"name": "machine"}})
                self.pods[uid] = Pod(self, resource)
            pod = self.pods[uid]
            if "deletionTimestamp" not in resource["metadata"]:
                pod.sync()
                continue
            if not pod.ending_since and pod in self.nodes():
                self.unsettled.append([
                    other.name for other in self.nodes() if other is not pod and (
                        other.ending_since or not other.was_ready or not self.dns.is_known_everywhere(other.address))])
            pod.end()
