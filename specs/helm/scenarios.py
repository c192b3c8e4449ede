"""The checks of the chart. Each has a namespace of its own. All that have TLS also have authentication."""
import os
import pathlib
import re
import signal
import subprocess

import argocd
from archive import archive
from certmanager import CertManager
from kubernetes import run, wait_for
from release import CHART, ROOT, WAIT

RELEASE_0_7_0 = "09bb9e49"
PROGRAM_0_7_0 = pathlib.Path(
    os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache", "recoverkv/release-0.7.0/recoverkv")
AUTH, ETCD, SPARE = "auth.enabled=true", "etcd.enabled=true", "spareCount=1"
NO_TLS, NO_AUTH = "insecure.withoutTls=true", "insecure.withoutAuth=true"
CERT_MANAGER = "tls.certManager.enabled=true,tls.certManager.issuerRef.name=ca"


def kustomize(namespace, rendered):
    """Passes all objects through Kustomize, as Flux does."""
    (namespace.folder / "kustomization.yaml").write_text("resources: [all.yaml]\n")
    (namespace.folder / "all.yaml").write_text(rendered)
    return run("kubectl", "kustomize", namespace.folder)


def static(release):
    namespace, name = release.namespace, "a" * 53
    for template in pathlib.Path(CHART, "templates").iterdir():
        assert not re.search(r"\b(lookup|rand[A-Z]\w*|uuidv4|now|gen[A-Z]\w*)\b", template.read_text()), template
    for values in [NO_TLS], [
            CERT_MANAGER, AUTH, "replicaCount=9", "spareCount=2", ETCD, "etcd.spaceDomain=kv.test",
            "etcd.spacePorts={2400}", "archive.url=s3://b/p,archive.existingSecret=a,archive.roleArn=arn:role"], [
            "archive.url=s3://b/p,archive.existingSecret=a", NO_AUTH,
            "replicaCount=1", "tls.existingSecret=tls", "sharedSecret.existingSecret=shared", ETCD, "dnsCacheSeconds=0",
            "podAntiAffinity=preferred", "persistence.storageClass=fast", "imagePullSecrets[0].name=pull",
            "nodeSelector.disk=ssd", "tolerations[0].operator=Exists", "priorityClassName=high",
            "podAnnotations.team=a", "listenHost=::"]:
        options = [f"--set={value}" for value in values]
        run("helm", "lint", "--strict", CHART, *options)
        namespace.helm("install", name, CHART, "--dry-run=server", *options)
        rendered = namespace.helm("template", name, CHART, *options)
        assert rendered == namespace.helm("template", name, CHART, "--is-upgrade", *options)
        namespace.kubectl("create", "--dry-run=server", "--validate=strict", "-f", "-", stdin=rendered)
        kustomize(namespace, rendered)
    release.passed("the output is always the same, and helm lint, the API server and Kustomize accept it")
    for value, error in [
            ("replicaCount=0", "schema"), ("replicaCount=10", "schema"), ("replicas=3", "schema"),
            ("tls.clientCertificates=maybe", "schema"), ("dnsCacheSeconds=-1", "schema"), (AUTH, "needs TLS"),
            ("etcd.spaceDomain=kv.test", "need etcd.enabled"), ("archive.url=s3://b", "needs archive.existingSecret"),
            (f"{CERT_MANAGER},tls.existingSecret=tls", "not both"),
            ("tls.certManager.issuerRef.name=ca", "needs tls.certManager.enabled")]:
        assert error in run("helm", "template", CHART, "--set", NO_TLS, "--set", value, fails=True), value
    release.passed("bad values are refused")
    for value, error in [
            ("replicaCount=3", "needs TLS and users"), (NO_AUTH, "needs TLS and users"),
            ("insecure=null", "needs TLS and users"), (CERT_MANAGER, "whether clients need a user"),
            ("tls.existingSecret=tls,auth.enabled=false", "whether clients need a user"),
            (f"{CERT_MANAGER},{NO_TLS}", "contradicts"), (f"{CERT_MANAGER},{AUTH},{NO_AUTH}", "not both")]:
        assert error in run("helm", "template", CHART, "--set", value, fails=True), value
    release.passed("an open cluster needs an explicit choice")


def scaling(release):
    release.start(release.create_certificates(), AUTH, SPARE, dns_cache_seconds=3)
    release.helm(3)
    release.expect(3, "three pods create a cluster")
    release.add_space("a", "node0", "node1", "spare0")
    wait_for("the disruption budget", lambda: "1" == release.namespace.kubectl(
        "get", "pdb", "recoverkv", "-o", "jsonpath={.status.disruptionsAllowed}"))

    for pod in release.pods(3):
        pod.signal(signal.SIGKILL)
    wait_for("the restarts", lambda: all(pod.starts == 2 for pod in release.pods(3)))
    release.expect(3, "all nodes return after kill -9")
    release.recoverkv("pool", "ok-to-stop", "node1")
    release.lose_volumes(1)
    release.expect(3, "a pod that has lost its volume rejoins a cluster that was never scaled")

    first = release.pods(3)
    release.helm(5)
    release.expect(5, "scale to 5")
    release.add_space("b", "node3", "node4", "spare0")
    for count, what in (3, "scale back to 3"), (5, "scale to 5 with the retained volumes"):
        release.helm(count)
        release.expect(count, what)
    release.rollback()
    release.expect(3, "a rollback scales back to 3")
    assert first == release.pods(3), "scaling has replaced a pod"


def template(release):
    namespace = release.namespace
    release.start(release.create_certificates(), AUTH, SPARE, "replicaCount=1", dns_cache_seconds=3)

    def apply(*options):
        rendered = namespace.helm("template", "recoverkv", CHART, *release.values, *options)
        namespace.kubectl("apply", "-f", "-", stdin=kustomize(namespace, rendered))

    apply()
    release.expect(1, "the output of helm template and Kustomize creates a cluster")
    namespace.kubectl("wait", "--for=condition=complete", "--timeout=5m", "jobs", "--all")
    first = release.pod(0)
    apply()
    apply("--no-hooks", "--set=replicaCount=2")
    release.expect(2, "it can be applied again, and scales up without hooks")
    release.add_space("a", "node1", "spare0")
    release.recoverkv("member", "remove", "node1")
    apply("--no-hooks")
    release.expect(1, "it scales down after `member remove`")
    assert first is release.pod(0)


def gitops(release):
    def sync(*values, **options):
        argocd.sync(release.namespace, CHART, [*release.values, *(f"--set={value}" for value in values)], **options)

    CertManager(release.namespace).start()
    release.start(CERT_MANAGER, AUTH, ETCD, SPARE)
    sync()
    release.expect(3, "a sync creates a cluster with cert-manager's Secrets")
    release.add_space("a", "node0", "node1", "spare0")
    first, secret = release.pods(3), release.shared_secret()
    sync("replicaCount=4")
    release.expect(4, "a sync adds a pod with a new certificate")
    sync()
    release.expect(3, "a sync removes it")
    assert (first, secret) == (release.pods(3), release.shared_secret())

    with release.rolling_update():
        sync("config=recoverkv.log-level = INFO")
    release.expect(3, "a rolling update outlasts the DNS cache")
    release.delete_pods([release.spare()])
    wait_for("the spare", lambda: release.spare().is_ready)
    release.recoverkv("pool", "ok-to-stop", "node0")
    release.expect(3, "the spare is restarted afterwards")
    release.lose_volumes(0, 1, 2)
    sync("config=recoverkv.log-level = INFO", becomes_healthy=False)
    release.delete_pods(release.pods(3))
    release.expect_no_cluster(3, "a sync creates no second cluster after the loss of all volumes")


def repair(release):
    release.start(release.create_certificates(), AUTH, dns_cache_seconds=3)
    release.kubelet.missing_images.add("recoverkv:mistyped")
    release.helm(3, "--set=image.tag=mistyped", "--timeout=10s", fails=True)
    wait_for("the pods", lambda: all(release.pods(3)))
    release.values.append(f"--set={SPARE}")
    release.helm(3)
    release.expect(3, "an upgrade repairs an installation with a wrong image")
    release.add_space("a", "node0", "node1", "spare0")

    release.helm(5, "--set=sharedSecret.existingSecret=mistyped", "--timeout=90s", fails=True)
    wait_for("the new pods", lambda: all(release.pods(5)))
    assert len(release.recoverkv("member", "list", "--json").splitlines()) == 5
    # Kubernetes alone would wait for ever for the third pod, which keeps the old revision and has no quorum.
    release.delete_pods(release.pods(2))
    wait_for("the outage", lambda: not any(pod.is_ready for pod in release.member_pods()))
    release.rollback("2")
    release.expect(3, "a rollback repairs a cluster in which four of five pods cannot start, and undoes its scaling")


def timeout(release):
    release.start(release.create_certificates(), AUTH, dns_cache_seconds=3)
    release.kubelet.missing_images.add("recoverkv:late")
    release.helm(1, "--set=image.tag=late", "--timeout=10s", fails=True)
    release.kubelet.missing_images.clear()
    release.expect(1, "a cluster forms after its installation has timed out")
    release.lose_volumes(0)
    release.expect_no_cluster(1, "it creates no second cluster after the loss of its volume")
    release.helm(1, "--timeout=45s", fails=True)
    release.expect_no_cluster(1, "nor does an upgrade")
    release.uninstall()
    release.namespace.kubectl("delete", "pvc", "--all")
    release.kubelet.volume("data-recoverkv-0").rename(release.namespace.folder / "deleted")
    release.writes = 0
    release.helm(1)
    release.expect(1, "a new installation with new volumes starts empty")

    release.helm(2, "--set=config=recoverkv.mistyped = on", "--timeout=45s", fails=True)
    wait_for("the new pod", lambda: release.pod(1))
    release.delete_pods(release.pods(1))
    release.rollback("1")
    release.expect(1, "a rollback repairs a cluster whose nodes all refuse their configuration")


def plain(release):
    release.start(NO_TLS, dns_cache_seconds=3)
    release.helm(1, "--set=config=recoverkv.mistyped = on", "--timeout=10s", fails=True)
    release.values.append(f"--set={SPARE}")
    release.helm(1)
    release.expect(1, "an upgrade repairs a failed installation of one pod")
    release.namespace.kubectl("scale", "statefulset", "recoverkv", "--replicas=3")
    release.expect(3, "new pods add themselves")
    release.add_space("a", "node0", "node1", "spare0")
    release.lose_volumes(0)
    release.expect(3, "the pod that created the cluster rejoins it after it has lost its volume")
    release.uninstall()
    release.helm(3)
    release.expect(3, "a new installation continues from the retained volumes")

    for pod in release.pods(3)[1:]:
        pod.signal(signal.SIGSTOP)
    assert "recoverkv-scale" in release.helm(1, fails=True)
    for pod in release.pods(3)[1:]:
        pod.signal(signal.SIGCONT)
    release.expect(3, "a cluster without a quorum is not scaled down to a minority")
    release.helm(1)
    release.expect(1, "scale down to 1")


def upgrade(release):
    assert PROGRAM_0_7_0.exists(), f"{PROGRAM_0_7_0} is missing; run.sh builds it"
    archive = subprocess.check_output(
        ["git", "-c", f"safe.directory={ROOT}", "-C", ROOT, "archive", RELEASE_0_7_0, "docker/helm"])
    subprocess.run(["tar", "-xC", release.namespace.folder], input=archive, check=True)
    release.start(release.create_certificates(), ETCD)
    release.kubelet.programs["recoverkv:0.7.0"] = PROGRAM_0_7_0
    release.helm(3, chart=release.namespace.folder / "docker/helm/recoverkv")
    release.recoverkv("user", "add", "root", "--no-password")
    release.recoverkv("user", "add", "admin", "--no-password", "--role", "root")
    release.recoverkv("auth", "enable")
    release.expect(3, "the chart of 0.7.0 creates a cluster")
    secret = release.shared_secret()
    wait_for("DNS", lambda: all(release.kubelet.dns.is_known_everywhere(pod.address) for pod in release.pods(3)))
    for options, error in ((), "needs TLS and users"), (("--reuse-values",), "whether clients need a user"):
        assert error in release.namespace.helm("upgrade", "recoverkv", CHART, f"--set={ETCD}", *options, fails=True)
    with release.rolling_update():
        release.namespace.helm("upgrade", "recoverkv", CHART, "--reuse-values", f"--set={AUTH}", *WAIT)
    release.expect(3, "the present chart and program take it over")
    assert secret == release.shared_secret() and "0.7.0" not in release.recoverkv("status", "--json")
    release.lose_volumes(0)
    release.expect(3, "a pod that has lost its volume rejoins it")
    release.rollback("1")
    release.expect(3, "a rollback returns to the chart and the program of 0.7.0")


def closing(release):
    def expect_refusal(what, error, *values):
        first = release.pod(0)
        assert "recoverkv-scale" in release.helm(1, *(f"--set={value}" for value in values), fails=True)
        assert logged(error) and first is release.pod(0)
        release.expect(1, what)

    def logged(text):
        return any(text in log.read_text() for log in release.namespace.folder.glob("pods/*/log"))

    tls = release.create_certificates()
    release.start(dns_cache_seconds=3)
    release.helm(1, f"--set={NO_TLS}")
    release.expect(1, "a cluster without TLS is an explicit choice")
    assert "needs TLS and users" in release.helm(1, fails=True)
    expect_refusal("an upgrade does not switch TLS on", "cannot switch it on", tls, AUTH)
    release.uninstall()
    release.helm(1, f"--set={tls},{AUTH}")
    release.expect(1, "a new installation on the same volumes does, with users")
    expect_refusal("an upgrade does not switch TLS off", "cannot switch it off", NO_TLS)

    release.recoverkv("auth", "disable")
    assert "recoverkv-wait" in release.helm(1, f"--set={tls},{AUTH}", "--timeout=45s", fails=True)
    assert logged("authentication is disabled")
    release.recoverkv("auth", "enable")
    release.helm(1, f"--set={tls},{AUTH}")
    release.expect(1, "with auth.enabled, an upgrade succeeds only while authentication is enabled")


def pool(release):
    CertManager(release.namespace).start()
    release.start(SPARE, CERT_MANAGER, AUTH, dns_cache_seconds=3)
    release.helm(1)
    release.add_space("a", "node0", "spare0")
    release.passed("a key space has a replica on a spare pod")
    spare = release.spare()
    release.helm(1, "--set=spareCount=0", fails=True)
    assert release.kubelet.pod(spare.name) is spare and not spare.ending_since
    release.passed("scaling down is refused while a key space needs the spare")
    release.recoverkv("space", "set", "a", "--replicas=1")
    wait_for("one replica", lambda: re.search(r"state +ready", release.recoverkv("space", "show", "a")))
    if "spare0" not in release.recoverkv("space", "show", "a"):
        release.recoverkv("space", "move", "a", "node0", "spare0")
    release.helm(1, "--set=spareCount=0")
    wait_for("the end of the spare", lambda: not release.kubelet.pod(spare.name))
    release.count_in("a")
    release.passed("scaling down moves the only replica first")


def renewal(release):
    (manager := CertManager(release.namespace)).start()
    release.start(CERT_MANAGER, AUTH, dns_cache_seconds=3)
    release.helm(2)
    manager.renew_ca()
    for name in "node1", "admin", "node0":
        manager.renew(name)
        wait_for("the new files", lambda: all(
            (pod.volumes["tls"] / f"{name}.pem").read_text()
            == release.namespace.data("secrets", f"recoverkv-{name}-tls")["tls.crt"] for pod in release.pods(2)))
        # Only new connections check certificates. The first pod must reload its files.
        release.delete_pods([release.pod(1)])
        release.helm(2)
        release.expect(2, f"the nodes and the hooks work after {name} has got a certificate of the renewed CA")


# The longest come first.
SCENARIOS = {scenario.__name__: scenario for scenario in (
    upgrade, gitops, archive, repair, scaling, timeout, plain, renewal, closing, template, pool, static)}
