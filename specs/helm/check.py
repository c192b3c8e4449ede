#!/usr/bin/env python3
"""Checks the Helm chart in docker/helm/recoverkv with real Helm, a real API server and real controllers.

Usage: specs/helm/check.py PATH-OF-RECOVERKV [static|tls|plain]...    (default: all)
Needs root, iproute2, etcd, and helm, kubectl, kube-apiserver and kube-controller-manager on the path. Everything runs
in network, mount and process namespaces of its own, and kubelet.py runs the pods.
"""
import json
import os
import pathlib
import secrets
import shutil
import signal
import ssl
import subprocess
import sys
import tempfile
import time
import urllib.error
import urllib.request

sys.dont_write_bytecode = True
from kubelet import Kubelet, ip

CHART = str(pathlib.Path(__file__).resolve().parents[2] / "docker/helm/recoverkv")
SERVER, NAMESPACE, TOKEN = "https://127.0.0.1:24443", "store", secrets.token_hex()
SERVICE = f"recoverkv.{NAMESPACE}.svc.cluster.local"


def run(*command, fails=False, stdin=None):
    done = subprocess.run(command, capture_output=True, text=True, input=stdin)
    assert bool(done.returncode) == fails, f"{command} exited with {done.returncode}:\n{done.stdout}{done.stderr}"
    return done.stderr if fails else done.stdout


def wait_for(what, find):
    deadline = time.monotonic() + 180
    while not find():
        assert time.monotonic() < deadline, f"timed out waiting for {what}"
        time.sleep(0.3)


def passed(what):
    print(f"ok - {what}", flush=True)


def api(method, path, body=None):
    """Calls the core API in the namespace. A resource that is gone is empty."""
    kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
    request = urllib.request.Request(
        f"{SERVER}/api/v1/namespaces/{NAMESPACE}/{path}", body and json.dumps(body).encode(),
        {"Authorization": f"Bearer {TOKEN}", "Content-Type": kind}, method=method)
    try:
        with urllib.request.urlopen(request, context=ssl.create_default_context(cafile="certs/apiserver.crt")) as reply:
            return json.load(reply)
    except urllib.error.HTTPError as error:
        if error.code in (404, 409):
            return {}
        raise


def start_control_plane(work):
    def start(*command):
        with open(f"{command[0]}.log", "w") as log:
            subprocess.Popen(command, stdout=log, stderr=log)

    ip("link set lo up")
    run("mount", "-t", "tmpfs", "tmpfs", "/run")  # `ip netns` keeps its names there.
    os.environ.update(KUBECONFIG=str(work / "kubeconfig"), HOME=str(work), HELM_NAMESPACE=NAMESPACE, no_proxy="*")
    run("openssl", "genrsa", "-out", "accounts.key")
    pathlib.Path("tokens.csv").write_text(f"{TOKEN},admin,1,system:masters\n")
    pathlib.Path("kubeconfig").write_text(json.dumps({
        "apiVersion": "v1", "kind": "Config", "current-context": "check",
        "clusters": [{"name": "check", "cluster": {"server": SERVER, "certificate-authority": "certs/apiserver.crt"}}],
        "users": [{"name": "admin", "user": {"token": TOKEN}}],
        "contexts": [{"name": "check", "context": {"cluster": "check", "user": "admin", "namespace": NAMESPACE}}]}))
    etcd = "http://127.0.0.1:24379"
    start("etcd", "--data-dir=etcd", f"--listen-client-urls={etcd}", f"--advertise-client-urls={etcd}",
          "--listen-peer-urls=http://127.0.0.1:24380")
    start("kube-apiserver", f"--etcd-servers={etcd}", "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1",
          "--secure-port=24443", "--cert-dir=certs", "--token-auth-file=tokens.csv", "--endpoint-reconciler-type=none",
          "--service-account-key-file=accounts.key", "--service-account-signing-key-file=accounts.key",
          "--service-account-issuer=recoverkv", "--service-cluster-ip-range=10.0.0.0/24")
    wait_for("the API server", lambda: not subprocess.run(
        ["kubectl", "get", "--raw", "/readyz"], capture_output=True).returncode)
    start("kube-controller-manager", "--kubeconfig=kubeconfig", "--leader-elect=false", "--secure-port=0",
          "--controllers=statefulset,job,endpoint,disruption,garbagecollector,serviceaccount,pvc-protection")
    run("kubectl", "create", "namespace", NAMESPACE)
    # The API server then refuses every pod that does not meet the strictest Pod Security Standard.
    run("kubectl", "label", "namespace", NAMESPACE, "pod-security.kubernetes.io/enforce=restricted")
    wait_for("the controllers", lambda: api("GET", "serviceaccounts/default"))


class Release:
    """The chart's release, and the cluster in its pods."""

    def __init__(self, kubelet, *values):
        self.kubelet, self.values, self.writes = kubelet, values, 0

    def pod(self, index):
        return self.kubelet.pod(f"recoverkv-{index}")

    def helm(self, count, *options, fails=False):
        return run("helm", "upgrade", "--install", "recoverkv", CHART, "--set", f"replicaCount={count}", *self.values,
                   "--wait", "--timeout=180s", *options, fails=fails)

    def recoverkv(self, *arguments):
        done = self.pod(0).run("recoverkv", *arguments, "--timeout", "60")
        assert done.returncode == 0, f"{arguments} exited with {done.returncode}:\n{done.stdout}{done.stderr}"
        return done.stdout

    def expect(self, count, what):
        """Waits until exactly the first pods run and are members, then checks that each has every earlier write."""
        names = [f"recoverkv-{i}" for i in range(count)]
        wait_for(what, lambda: names == sorted(pod.name for pod in list(self.kubelet.pods.values()))
                 and all((pod := self.pod(i)) and pod.is_ready and not pod.is_ending for i in range(count)))
        assert all(self.pod(i).probe("livenessProbe") for i in range(count))
        members = [json.loads(line)["node"] for line in self.recoverkv("member", "list", "--json").splitlines()]
        assert sorted(members) == [f"node{i}" for i in range(count)], members
        self.writes += 1
        assert self.recoverkv("incr", "writes", "--contact", SERVICE).strip() == str(self.writes)
        wait_for("equal states", lambda: len({(node["mode"], node["keys"], node["digest"]) for node in json.loads(
            self.recoverkv("status", "--json"))["nodes"] if node["id"] in members}) == 1)
        passed(what)

    def lose_volume(self, index):
        old = self.pod(index)
        old.signal(signal.SIGSTOP)
        self.kubelet.volume(f"data-recoverkv-{index}").rename(old.folder / "lost")
        api("DELETE", f"pods/{old.name}", {"gracePeriodSeconds": 0})
        wait_for("a new pod", lambda: self.pod(index) not in (old, None))

    def uninstall(self):
        run("helm", "uninstall", "recoverkv", "--wait")
        run("kubectl", "delete", "jobs", "--all")
        wait_for("the end of the pods", lambda: not self.kubelet.pods)


def static(_):
    for values in [], ["replicaCount=1", "tls.existingSecret=tls", "sharedSecret.existingSecret=shared",
                       "etcd.enabled=true", "podAntiAffinity=preferred", "persistence.storageClass=fast",
                       "imagePullSecrets[0].name=pull", "nodeSelector.disk=ssd", "tolerations[0].operator=Exists",
                       "priorityClassName=high", "podAnnotations.team=a", "listenHost=::"]:
        options = [f"--set={value}" for value in values]
        run("helm", "lint", "--strict", CHART, *options)
        run("helm", "install", "a" * 53, CHART, "--dry-run=server", *options)
        run("kubectl", "create", "--dry-run=server", "--validate=strict", "-f", "-",
            stdin=run("helm", "template", "a" * 53, CHART, *options))
    passed("helm lint and the server-side dry run")
    for value in "replicaCount=0", "replicaCount=10", "replicas=3", "tls.clientCertificates=maybe":
        assert "schema" in run("helm", "template", CHART, "--set", value, fails=True)
    passed("the schema refuses bad values")


def tls(kubelet):
    hosts = [f"--node=node{i}@{host}" for i in range(5)
             for host in (f"recoverkv-{i}.recoverkv-peers.{NAMESPACE}.svc.cluster.local", SERVICE)]
    run(kubelet.program, "certs", "tls", *hosts, "--client", "admin")
    os.remove("tls/authority.key")
    run("kubectl", "create", "secret", "generic", "recoverkv-tls", "--from-file=tls")
    release = Release(kubelet, "--set=tls.existingSecret=recoverkv-tls,etcd.enabled=true")
    release.helm(3)
    release.expect(3, "three pods create a cluster with TLS")
    assert not api("GET", "configmaps/recoverkv-bootstrap")
    wait_for("the disruption budget", lambda: "1" == run(
        "kubectl", "get", "pdb", "recoverkv", "-o", "jsonpath={.status.disruptionsAllowed}"))

    for i in range(3):
        release.pod(i).signal(signal.SIGKILL)
    wait_for("the restarts", lambda: all(release.pod(i).starts == 2 for i in range(3)))
    release.expect(3, "all nodes return after kill -9")
    release.lose_volume(1)
    release.expect(3, "a pod that has lost its volume rejoins a cluster that was never scaled")

    first = [release.pod(i) for i in range(3)]
    for count, what in (5, "scale to 5"), (3, "scale back to 3"), (5, "scale to 5 with the retained volumes"):
        release.helm(count)
        release.expect(count, what)
    run("helm", "rollback", "recoverkv", "--wait", "--timeout=180s")
    release.expect(3, "a rollback scales back to 3")
    assert first == [release.pod(i) for i in range(3)], "scaling has replaced a pod"

    kubelet.min_ready = 3
    release.helm(3, "--set=config=recoverkv.log-level = INFO")
    wait_for("the rolling update", lambda: not any(release.pod(i) in first for i in range(3)))
    release.expect(3, "a rolling update gives every pod a new address")
    assert kubelet.min_ready == 2, f"only {kubelet.min_ready} pods were ready during the rolling update"
    release.uninstall()


def plain(kubelet):
    release = Release(kubelet)
    release.helm(1, "--set=config=recoverkv.mistyped = on", "--timeout=10s", fails=True)
    release.helm(1)
    release.expect(1, "an upgrade repairs a failed installation of one pod without TLS")
    run("kubectl", "scale", "statefulset", "recoverkv", "--replicas=3")
    release.expect(3, "new pods add themselves")
    release.lose_volume(0)
    release.expect(3, "the pod that created the cluster rejoins it after it has lost its volume")
    release.uninstall()
    release.helm(3)
    release.expect(3, "a new installation continues from the retained volumes")

    for i in 1, 2:
        release.pod(i).signal(signal.SIGSTOP)
    assert "recoverkv-scale" in release.helm(1, fails=True)
    for i in 1, 2:
        release.pod(i).signal(signal.SIGCONT)
    run("kubectl", "delete", "job", "recoverkv-scale")
    release.expect(3, "a cluster without a quorum is not scaled down")
    release.helm(1)
    release.expect(1, "scale down to 1")
    release.uninstall()


CHECKS = {check.__name__: check for check in (static, tls, plain)}


def run_checks(work, program, names):
    os.chdir(work)
    start_control_plane(work)
    kubelet = Kubelet(api, work, program, NAMESPACE)
    kubelet.start()
    for name in names:
        CHECKS[name](kubelet)
        run("kubectl", "delete", "pvc", "--all")
        shutil.rmtree("volumes", ignore_errors=True)


def isolate(program, names):
    """Runs this script as the first process of new namespaces, so that all that it starts ends with it."""
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with tempfile.TemporaryDirectory(prefix="recoverkv-helm-") as work:
        code = subprocess.call(["unshare", "--net", "--mount-proc", "--pid", "--fork", "--kill-child",
                                sys.executable, __file__, "--isolated", work, program, *names])
        if code:
            for log in sorted(pathlib.Path(work).glob("pods/*/log"), key=os.path.getmtime)[-10:]:
                print(f"--- {log.parent.name}", *log.read_text().splitlines()[-15:], sep="\n", file=sys.stderr)
        return code


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["--isolated", work, program, *names]:
            run_checks(pathlib.Path(work), pathlib.Path(program), names)
        case [program, *names] if os.path.isfile(program) and CHECKS.keys() >= set(names):
            sys.exit(isolate(os.path.realpath(program), names or CHECKS))
        case _:
            sys.exit(__doc__)
