"""A real API server with real controllers, and a client for one of its namespaces."""
import base64
import http.client
import json
import os
import pathlib
import secrets
import ssl
import subprocess
import threading
import time

HOST, PORT, TOKEN = "10.66.0.1", 24443, secrets.token_hex()
PATIENCE = 300  # Seconds.
connections = threading.local()


def run(*command, fails=False, stdin=None):
    done = subprocess.run(command, capture_output=True, text=True, input=stdin)
    assert bool(done.returncode) == fails, f"{command} exited with {done.returncode}:\n{done.stdout}{done.stderr}"
    return done.stderr if fails else done.stdout


def ip(arguments):
    run("ip", *arguments.split())


def wait_for(what, find):
    deadline = time.monotonic() + PATIENCE
    while not find():
        assert time.monotonic() < deadline, f"timed out waiting for {what}"
        time.sleep(0.5)


def start_control_plane():
    """Starts it in the working directory, on the bridge to which the pods connect."""
    def start(*command):
        with open(f"{command[0]}.log", "w") as log:
            subprocess.Popen(command, stdout=log, stderr=log)

    # Without a MAC address of its own, a bridge takes one from a pod, and changes it when that pod is deleted.
    bridge = "link add pods address 02:00:00:00:00:01 type bridge"
    for command in "link set lo up", bridge, f"address add {HOST}/16 dev pods", "link set pods up":
        ip(command)
    run("mount", "-t", "tmpfs", "tmpfs", "/run")  # `ip netns` keeps its names there.
    os.environ.update(KUBECONFIG=os.path.abspath("kubeconfig"), HOME=os.getcwd(), no_proxy="*")
    run("openssl", "genrsa", "-out", "accounts.key")
    pathlib.Path("tokens.csv").write_text(f"{TOKEN},admin,1,system:masters\n")
    cluster = {"server": f"https://{HOST}:{PORT}", "certificate-authority": "certs/apiserver.crt"}
    pathlib.Path("kubeconfig").write_text(json.dumps({
        "apiVersion": "v1", "kind": "Config", "current-context": "check",
        "clusters": [{"name": "check", "cluster": cluster}],
        "users": [{"name": "admin", "user": {"token": TOKEN}}],
        "contexts": [{"name": "check", "context": {"cluster": "check", "user": "admin"}}]}))
    etcd = "http://127.0.0.1:24379"
    start("etcd", "--data-dir=etcd", f"--listen-client-urls={etcd}", f"--advertise-client-urls={etcd}",
          "--listen-peer-urls=http://127.0.0.1:24380")
    start("kube-apiserver", f"--etcd-servers={etcd}", f"--bind-address={HOST}", f"--advertise-address={HOST}",
          f"--secure-port={PORT}", "--cert-dir=certs", "--token-auth-file=tokens.csv", "--authorization-mode=RBAC",
          "--endpoint-reconciler-type=none", "--service-account-key-file=accounts.key",
          "--service-account-signing-key-file=accounts.key", "--service-account-issuer=recoverkv",
          "--service-cluster-ip-range=10.0.0.0/24")
    wait_for("the API server", lambda: not subprocess.run(
        ["kubectl", "get", "--raw", "/readyz"], capture_output=True).returncode)
    start("kube-controller-manager", "--kubeconfig=kubeconfig", "--leader-elect=false", "--secure-port=0",
          "--root-ca-file=certs/apiserver.crt", "--controllers=statefulset,job,endpoint,disruption,garbagecollector,"
          "serviceaccount,pvc-protection,root-ca-cert-publisher")


class Namespace:
    def __init__(self, name):
        self.name, self.folder = name, pathlib.Path("namespaces", name).absolute()
        self.folder.mkdir(parents=True)
        run("kubectl", "create", "namespace", name)
        # The API server then refuses every pod that does not meet the strictest Pod Security Standard.
        run("kubectl", "label", "namespace", name, "pod-security.kubernetes.io/enforce=restricted")
        wait_for("the controllers", lambda: self.api("GET", "serviceaccounts/default"))

    def kubectl(self, *arguments, **options):
        return run("kubectl", f"--namespace={self.name}", *arguments, **options)

    def helm(self, *arguments, **options):
        return run("helm", f"--namespace={self.name}", *arguments, **options)

    def api(self, method, path, body=None, group="api/v1"):
        """Calls the API. A resource that is gone is empty."""
        if time.monotonic() - getattr(connections, "used", float("-inf")) > 30:  # The server closes idle ones.
            connections.server = http.client.HTTPSConnection(
                HOST, PORT, context=ssl.create_default_context(cafile="certs/apiserver.crt"))
        connections.used = time.monotonic()
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        connections.server.request(method, f"/{group}/namespaces/{self.name}/{path}", body and json.dumps(body),
                                   {"Authorization": f"Bearer {TOKEN}", "Content-Type": kind})
        reply = connections.server.getresponse()
        text = reply.read()
        assert reply.status < 300 or reply.status in (404, 409), f"{method} {path}: {text}"
        return json.loads(text) if reply.status < 300 else {}

    def data(self, kind, name):
        """The data of a Secret or a ConfigMap; None if it does not exist."""
        resource = self.api("GET", f"{kind}/{name}")
        return {key: base64.b64decode(value).decode() if kind == "secrets" else value
                for key, value in resource.get("data", {}).items()} if resource else None
