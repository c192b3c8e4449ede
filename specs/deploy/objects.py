"""The load of kubeadm.sh, in the administrator's home directory.

ready           waits until all API servers are ready
fill MEGABYTES  creates ConfigMaps of 100 kB
write           creates ConfigMaps through each API server while the file `writing` exists, and records the responses
compare         checks that each API server has all of them with their resourceVersion, and prints the figures
"""
import base64
import concurrent.futures
import http.client
import json
import os
import pathlib
import ssl
import sys
import time

import yaml

PATH, RECORD, WRITING = "/api/v1/namespaces/default/configmaps", pathlib.Path("record.json"), pathlib.Path("writing")
METADATA = {"Accept": "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1"}
config = yaml.safe_load(pathlib.Path("kubeconfig").read_text())
tls = ssl.create_default_context(
    cadata=base64.b64decode(config["clusters"][0]["cluster"]["certificate-authority-data"]).decode())
identity = pathlib.Path(f"user-{os.getpid()}.pem")
identity.write_bytes(b"".join(map(base64.b64decode, config["users"][0]["user"].values())))
tls.load_cert_chain(identity)
servers = [http.client.HTTPSConnection(f"10.0.0.{i}", 6443, context=tls, timeout=30) for i in (1, 2, 3)]


def call(server: int, method: str, path: str, body: object = None, headers: dict | None = None) -> bytes | None:
    try:
        servers[server].request(method, path, body and json.dumps(body), headers or {})
        response = servers[server].getresponse()
        text = response.read()
        return text if response.status < 300 else None
    except (OSError, http.client.HTTPException):
        servers[server].close()
        return None


def create(server: int, data: str) -> tuple[str, str, float] | None:
    body = {"metadata": {"name": f"c-{os.urandom(8).hex()}"}, "data": {"value": data}}
    if not (text := call(server, "POST", PATH, body, {"Content-Type": "application/json"})):
        return None
    metadata = json.loads(text)["metadata"]
    return metadata["name"], metadata["resourceVersion"], time.monotonic()


def ready(server: int) -> list:
    end = time.monotonic() + 180
    while not (call(server, "GET", "/readyz") and call(server, "GET", "/api/v1/namespaces/default")):
        assert time.monotonic() < end, f"API server {server + 1} is not ready"
        time.sleep(0.5)
    return []


def fill(server: int) -> list:
    created = [create(server, os.urandom(50_000).hex()) for _ in range(server, int(sys.argv[2]) * 10, 3)]
    assert all(created)
    return [(name, version, None) for name, version, _ in created]


def write(server: int) -> list:
    created, end = [create(server, "first")], time.monotonic() + 600
    WRITING.touch()
    while WRITING.exists() and time.monotonic() < end:
        created.append(create(server, "value"))
        time.sleep(0.1)
    created.append(create(server, "last"))
    assert created[0] and created[-1]
    return list(filter(None, created))


def compare(server: int) -> list:
    items = json.loads(call(server, "GET", PATH, headers=METADATA))["items"]
    found = {(item["metadata"]["name"], item["metadata"]["resourceVersion"]) for item in items}
    assert not (lost := [entry for entry in record if (entry[0], entry[1]) not in found]), lost[:5]
    return []


record = json.loads(RECORD.read_text()) if RECORD.exists() else []
action = {"ready": ready, "fill": fill, "write": write, "compare": compare}[sys.argv[1]]
added = sum(concurrent.futures.ThreadPoolExecutor(3).map(action, range(3)), [])
if added:
    RECORD.write_text(json.dumps([(name, version, None) for name, version, _ in record] + added))
if action is compare:
    times = sorted(at for _, _, at in record if at)
    pause = max(later - earlier for earlier, later in zip(times, times[1:]))
    print(f"{len(record)} objects, none lost; the API took no write for {pause:.1f} s")
