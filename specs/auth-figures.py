#!/usr/bin/env python3
"""Measures puts and gets by 256 callers without authentication, with it, and for a user with 1,000 roles.

PROGRAM is a published `recoverkv`. Three clusters run side by side, and are loaded in turn. Uses 30 ports on loopback,
from --port.
"""
import argparse
import base64
import contextlib
import json
import os
import statistics
import subprocess
import tempfile
import time
import urllib.request

PASSWORD = "only for this measurement"
CASES = {"disabled": 0, "one role": 1, "1,000 roles": 1000}


@contextlib.contextmanager
def cluster(program, port):
    with tempfile.TemporaryDirectory(prefix="recoverkv-figures-") as directory:
        command = [program, "up", "--data", directory, "--port", str(port), "--etcd-port", str(port + 5), "--no-grpc"]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as up:
            try:
                assert any(line.strip() == "cluster ready" for line in up.stdout), "the cluster has not started"
                yield
            finally:
                up.terminate()
                up.communicate()


def add_user(port, roles):
    """The user's first role has the keys of the load. Each other role has a prefix of its own, some before those keys
    and some after them."""
    def call(path, **body):
        urllib.request.urlopen(f"http://127.0.0.1:{port + 5}/v3/auth/{path}", json.dumps(body).encode()).close()

    def encode(text):
        return base64.b64encode(text.encode()).decode()

    for user in "root", "bench":
        call("user/add", name=user, password=PASSWORD)
    call("user/grant", user="root", role="root")
    for number in range(roles):
        role = f"role-{number}"
        call("role/add", name=role)
        for prefix in ["bench", "warm-"] if number == 0 else [f"{'az'[number % 2]}-team-{number}"]:
            call("role/grant", name=role,
                 perm={"permType": "READWRITE", "key": encode(prefix + "/"), "range_end": encode(prefix + "0")})
        call("user/grant", user="bench", role=role)
    call("enable")


def measure(program, port, roles, count, warmup):
    command = [program, "bench", "multi", "--callers", "256", "--count", str(count), "--warmup", str(warmup),
               "--contact", f"127.0.0.1:{port}", "--json", *(["--user", "bench"] if roles else [])]
    report = subprocess.run(
        command, check=True, capture_output=True, env={**os.environ, "RECOVERKV_PASSWORD": PASSWORD})
    # The checkpoints that follow a load must not fall into the next one.
    time.sleep(3)
    return [operation["perSecond"] for operation in json.loads(report.stdout)["operations"][:2]]


def summary(values, digits):
    return f"{statistics.median(values):,.{digits}f} ({min(values):,.{digits}f} to {max(values):,.{digits}f})"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", metavar="PROGRAM")
    parser.add_argument("--rounds", type=int, default=6)
    parser.add_argument("--count", type=int, default=400_000)
    parser.add_argument("--port", type=int, default=13000)
    options = parser.parse_args()
    ports = {name: options.port + 10 * index for index, name in enumerate(CASES)}
    results = {name: [] for name in CASES}
    with contextlib.ExitStack() as clusters:
        for name, roles in CASES.items():
            clusters.enter_context(cluster(options.program, ports[name]))
            if roles:
                add_user(ports[name], roles)
            measure(options.program, ports[name], roles, options.count, warmup=15)
        for turn in range(options.rounds):
            for name in (list(CASES) * 2)[turn % len(CASES):][:len(CASES)]:
                results[name].append(measure(options.program, ports[name], CASES[name], options.count, warmup=5))
    print("| Authentication | puts/s | Ratio | gets/s | Ratio |\n|---|---|---|---|---|")
    for name, rounds in results.items():
        cells = []
        for kind in 0, 1:
            ratios = [mine[kind] / plain[kind] for mine, plain in zip(rounds, results["disabled"])]
            cells += [summary([mine[kind] for mine in rounds], 0), summary(ratios, 2) if CASES[name] else ""]
        print(f"| {name.capitalize()} | {' | '.join(cells)} |")


if __name__ == "__main__":
    main()
