"""A stand-in for cert-manager with a CA issuer. It writes the Secret that each Certificate of a namespace asks for."""
import json
import threading
import time

from kubernetes import run

USAGES = {"server auth": "serverAuth", "client auth": "clientAuth"}


def define_certificates():
    run("kubectl", "create", "-f", "-", stdin=json.dumps({
        "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
        "metadata": {"name": "certificates.cert-manager.io"},
        "spec": {"group": "cert-manager.io", "scope": "Namespaced",
                 "names": {"kind": "Certificate", "plural": "certificates"},
                 "versions": [{"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": {
                     "type": "object", "x-kubernetes-preserve-unknown-fields": True}}}]}}))


class CertManager(threading.Thread):
    def __init__(self, namespace):
        super().__init__(daemon=True)
        self.namespace = namespace
        self.renew_ca()

    def renew_ca(self):
        """Keeps the name and changes the key, as cert-manager does by default. No certificate is issued again."""
        self.ca, self.ca_key = self.create(
            "ca", "ca", "-addext", "basicConstraints=critical,CA:TRUE", "-addext", "keyUsage=critical,keyCertSign")

    def create(self, name, common_name, *options):
        certificate, key = self.namespace.folder / f"{name}.crt", self.namespace.folder / f"{name}.key"
        run("openssl", "ecparam", "-name", "prime256v1", "-genkey", "-noout", "-out", key)
        run("openssl", "req", "-config", "/dev/null", "-new", "-x509", "-key", key, "-subj", f"/CN={common_name}",
            "-days", "90", "-out", certificate, *options)
        return certificate, key

    def renew(self, name):
        spec = self.namespace.api("GET", f"certificates/recoverkv-{name}", group="apis/cert-manager.io/v1")["spec"]
        self.issue(spec, "PATCH", f"secrets/{spec['secretName']}")

    def issue(self, spec, method="POST", path="secrets"):
        names = [f"URI:{uri}" for uri in spec.get("uris", [])] + [f"DNS:{name}" for name in spec.get("dnsNames", [])]
        extensions = ["basicConstraints=critical,CA:FALSE", "keyUsage=critical,digitalSignature",
                      "extendedKeyUsage=" + ",".join(USAGES[usage] for usage in spec["usages"] if usage in USAGES)]
        if names:
            extensions.append("subjectAltName=" + ",".join(names))
        certificate, key = self.create(spec["secretName"], spec["commonName"], "-CA", self.ca, "-CAkey", self.ca_key,
                                       *(part for extension in extensions for part in ("-addext", extension)))
        self.namespace.api(method, path, {
            "metadata": {"name": spec["secretName"]}, "type": "kubernetes.io/tls",
            "stringData": {"ca.crt": self.ca.read_text(), "tls.crt": certificate.read_text(),
                           "tls.key": key.read_text()}})

    def run(self):
        while True:
            for resource in self.namespace.api("GET", "certificates", group="apis/cert-manager.io/v1").get("items", []):
                if self.namespace.data("secrets", resource["spec"]["secretName"]) is None:
                    self.issue(resource["spec"])
            time.sleep(5)
