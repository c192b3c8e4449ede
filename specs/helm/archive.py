"""The checks of the chart's archive, against SeaweedFS behind TLS with a private CA."""
import configparser
import http.server
import json
import os
import re
import shlex
import shutil
import ssl
import subprocess
import threading
import time

from kubernetes import HOST, run, wait_for
from release import CHART, ROOT

CHAOS = ROOT / "specs/RecoverKV.Chaos/bin/Release/net10.0/recoverkv-chaos.dll"
S3_PORT, IDENTITY_PORT = 24900, 24901


def start_s3(release):
    """Returns its access key and its secret key."""
    folder = release.namespace.folder
    run(release.program, "certs", folder / "s3", "--node", f"s3@{HOST}")
    run(release.program, "archive", "keygen", folder / "keys")
    # It runs while its input is open.
    release.s3 = subprocess.Popen(
        ["dotnet", CHAOS, "s3", f"{HOST}:{S3_PORT}", folder / "credentials", "--certificate", folder / "s3/s3.pem"],
        stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, env={**os.environ, "TMPDIR": str(folder)})
    file = configparser.ConfigParser()
    wait_for("S3", lambda: file.read(folder / "credentials") and "default" in file)
    common = f"--from-file={folder}/keys", f"--from-file=ca.crt={folder}/s3/authority.pem"
    release.namespace.kubectl("create", "secret", "generic", "keys", *common)
    release.namespace.kubectl("create", "secret", "generic", "archive", *common, f"--from-file={folder}/credentials")
    return file["default"]["aws_access_key_id"], file["default"]["aws_secret_access_key"]


def start_identity_service(folder, access_key, secret_key):
    """A stand-in for STS and for the agent of EKS Pod Identity. Returns its URL."""
    fields = {"AccessKeyId": access_key, "SecretAccessKey": secret_key, "Expiration": "2100-01-01T00:00:00Z"}

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.respond(json.dumps(fields))

        def do_POST(self):
            assert b"WebIdentityToken=ey" in self.rfile.read(int(self.headers["Content-Length"]))
            text = "".join(f"<{name}>{value}</{name}>" for name, value in fields.items())
            for name in "Credentials", "AssumeRoleWithWebIdentityResult", "AssumeRoleWithWebIdentityResponse":
                text = f"<{name}>{text}</{name}>"
            self.respond(text)

        def respond(self, text):
            self.wfile.write(f"HTTP/1.0 200 OK\r\nContent-Length: {len(text)}\r\n\r\n{text}".encode())

    server, tls = http.server.HTTPServer((HOST, IDENTITY_PORT), Handler), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(folder / "s3/s3.pem", folder / "s3/s3.key")
    server.socket = tls.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return f"https://{HOST}:{IDENTITY_PORT}"


def delete_volumes(release):
    wait_for("the end of the pods", lambda: not release.kubelet.nodes())
    shutil.rmtree(release.namespace.folder / "volumes")


def follow_manual(release):
    """Runs the page's commands. A function stands in for `kubectl exec`, which needs a kubelet."""
    page = (ROOT / "docs/operate/kubernetes.md").read_text().split("## Restore from the archive")[1].split("\n## ")[0]
    commands = "".join(re.findall(r"```sh\n(.*?)```", page, re.S)).replace("docker/helm/recoverkv", CHART)
    for command in re.split(r"\n(?! |done)", commands.replace("-n store", f"-n {release.namespace.name}").strip()):
        cases = "".join(
            f'exec*[/\\ ]{pod.name}\\ --*) env -i COMMAND="${{all#* -- }}" ' + shlex.join([
                *map("=".join, pod.variables.items()), *pod.in_container(pod.container, ["sh", "-c", "$COMMAND"])])
            + ";;\n" for pod in release.kubelet.nodes())
        (script := release.namespace.folder / "step.sh").write_text(
            f'cd {release.namespace.folder}\n'
            f'kubectl() {{ local all=$*; case $all in {cases} *) command kubectl "$@";; esac; }}\n{command}')
        run("bash", "-eo", "pipefail", script)
        if "delete pvc" in command:
            delete_volumes(release)


def wait_for_archive(release):
    wait_for("the archive", lambda: "restorable to" in release.recoverkv("status"))


def archive(release):
    keys = start_s3(release)
    release.start(
        release.create_certificates(), "auth.enabled=true,spareCount=1,archive.url=s3://backups/kv",
        f"archive.endpoint=https://{HOST}:{S3_PORT},archive.existingSecret=archive,archive.caKey=ca.crt",
        dns_cache_seconds=3)
    release.helm(2)
    release.add_space("a", "node1", "spare0")
    wait_for_archive(release)
    release.expect(2, "a cluster archives to a store with a private CA")
    time.sleep(20)
    follow_manual(release)
    wait_for_archive(release)
    release.expect(2, "the manual's commands restore it with its users and its key space, and it archives again")

    identity = start_identity_service(release.namespace.folder, *keys)
    for kind, value, variables in [
            ("variables", "region=eu-west-1", dict(zip(["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"], keys))),
            ("web-identity", "roleArn=arn:aws:iam::123456789012:role/kv", {"AWS_ENDPOINT_URL_STS": identity}),
            ("pod-identity", "metadataCredentials=true", {"AWS_CONTAINER_CREDENTIALS_FULL_URI": identity})]:
        release.uninstall()
        delete_volumes(release)
        variables["AWS_EC2_METADATA_DISABLED"] = "true"
        release.helm(
            1, f"--set=spareCount=0,archive.existingSecret=keys,archive.url=s3://backups/{kind},archive.{value}",
            "--set-json=extraEnv=" + json.dumps([{"name": name, "value": text} for name, text in variables.items()]))
        wait_for_archive(release)
        release.passed(f"it archives with credentials from {kind}")
