#!/usr/bin/env python3
"""Three nodes in network namespaces, of which n3 receives through `tc tbf`. Needs root and iproute2.

Usage: specs/slow-links.py PROGRAM [too-slow] [upgrade] [copy] [rate]

The first two are checks, and the default. The others measure. `upgrade` needs EARLIER, the program of the last
release, and `rate` compares with the `etcd` on the path.
"""
import base64
import http.client
import json
import os
import re
import shutil
import statistics
import subprocess
import sys
import tempfile
import threading
import time

NET, PORT = "10.79.0", 7300
SHORT_JOURNAL = ["checkpoint.bytes = 16MiB", "log.keep = 0", "log-memory = 1MiB", "history.keep-bytes = 1MiB"]


def sh(line):
    return subprocess.run(line, shell=True, check=True, capture_output=True, text=True).stdout


def until(what, seconds, condition):
    start = time.monotonic()
    while not (result := condition()):
        if time.monotonic() - start > seconds:
            sys.exit(f"not ok - {what} within {seconds} s")
        time.sleep(0.2)
    return result


def limit(rate):
    shaper = f"tbf rate {rate} burst 32kb latency 50ms" if rate else "pfifo"
    sh(f"tc qdisc replace dev port3 root {shaper}")


def received():
    return int(sh("ip netns exec n3 cat /sys/class/net/eth0/statistics/rx_bytes"))


class Writers:
    """Callers that put at n1 and n2 through etcd's JSON API, at most so many bytes per second together."""

    def __init__(self, callers, size, keys, rate=float("inf")):
        self.count, self.longest, self.running = 0, 0.0, True
        self.value, self.keys, self.pause = base64.b64encode(os.urandom(size)).decode(), keys, size * callers / rate
        self.threads = [threading.Thread(target=self.run, args=(i, callers), daemon=True) for i in range(callers)]
        for thread in self.threads:
            thread.start()

    def run(self, number, callers):
        connection = http.client.HTTPConnection(f"{NET}.{1 + number % 2}", 2379, timeout=30)
        while self.running:
            start, key = time.monotonic(), base64.b64encode(b"%d/%d" % (len(self.value), number % self.keys)).decode()
            try:
                connection.request("POST", "/v3/kv/put", f'{{"key":"{key}","value":"{self.value}"}}')
                response = connection.getresponse()
                response.read()
                if response.status == 200:
                    self.count, number = self.count + 1, number + callers
            except (OSError, http.client.HTTPException):
                connection.close()
                time.sleep(0.1)
            self.longest = max(self.longest, time.monotonic() - start)
            time.sleep(max(0.0, start + self.pause - time.monotonic()))

    def stop(self):
        self.running = False
        for thread in self.threads:
            thread.join()

    def rate(self, seconds):
        before = self.count
        time.sleep(seconds)
        return (self.count - before) / seconds


class Cluster:
    def __init__(self, program, settings=()):
        self.program, self.settings, self.nodes = program, settings, {}
        self.folder = tempfile.mkdtemp(prefix="recoverkv-links-")

    def __enter__(self):
        limit(None)
        for node in (1, 2, 3):
            self.start(node)
        try:
            self.put(1)
        except SystemExit:
            self.__exit__(True)
            raise
        return self

    def __exit__(self, failure, *_):
        for node in list(self.nodes):
            self.stop(node)
        if failure:
            print(f"the logs are in {self.folder}")
        else:
            shutil.rmtree(self.folder)

    def arguments(self, node):
        members = ", ".join(f'"n{i}@{NET}.{i}:{PORT}"' for i in (1, 2, 3))
        lines = [f"node = n{node}", f"members = [{members}]", f'data = "{self.folder}/n{node}"', "tls.mode = off",
                 "log-level = INFO", f'etcd {{ enabled = on, tls = off, host = "{NET}.{node}" }}',
                 f'http {{ enabled = on, tls = off, host = "{NET}.{node}", port = 8080 }}', *self.settings]
        with open(f"{self.folder}/n{node}.conf", "w") as file:
            file.write("recoverkv {\n" + "\n".join(lines) + "\n}\n")
        return ["node", "--config", file.name]

    def start(self, node, program=None):
        with open(f"{self.folder}/n{node}.log", "a") as log:
            line = ["ip", "netns", "exec", f"n{node}", program or self.program, *self.arguments(node)]
            self.nodes[node] = subprocess.Popen(line, stdout=log, stderr=log)

    def stop(self, node, gracefully=False):
        process = self.nodes.pop(node)
        process.terminate() if gracefully else process.kill()
        process.wait()

    def put(self, count, size=10):
        writers = Writers(4, size, keys=sys.maxsize)
        until("the data is written", 120, lambda: writers.count >= count)
        writers.stop()

    def run(self, *arguments):
        line = [PROGRAM, *arguments, "--contact", f"{NET}.1:{PORT},{NET}.2:{PORT}"]
        return subprocess.run(line, capture_output=True, text=True).stdout

    def logged(self, event, nodes=(1, 2, 3)):
        return sum(open(f"{self.folder}/n{node}.log").read().count(event) for node in nodes)

    def metrics(self):
        pages = []
        for node in (1, 2):
            connection = http.client.HTTPConnection(f"{NET}.{node}", 8080, timeout=10)
            connection.request("GET", "/metrics")
            pages.append(connection.getresponse().read().decode())
        return "".join(pages)

    def are_equal(self):
        nodes = json.loads(self.run("status", "--json") or '{"nodes": []}')["nodes"]
        return [node["mode"].lower() for node in nodes] == ["alive"] * 3 and len({n["digest"] for n in nodes}) == 1

    def return_with_transfer(self, megabytes, rate):
        self.stop(3)
        self.put(100 * megabytes, size=10_000)
        for node in ("n1", "n2"):
            self.run("checkpoint", node)
        limit(rate)
        before = received()
        self.start(3)
        until("a state transfer", 60, lambda: self.logged("StateTransferStarted"))
        return before


class Etcd(Cluster):
    def arguments(self, node):
        peers, url = ",".join(f"n{i}=http://{NET}.{i}:2380" for i in (1, 2, 3)), f"http://{NET}.{node}"
        # n3 must not lead, because it is stopped.
        return [f"--name=n{node}", f"--data-dir={self.folder}/n{node}", f"--initial-cluster={peers}",
                f"--listen-peer-urls={url}:2380", f"--initial-advertise-peer-urls={url}:2380",
                f"--listen-client-urls={url}:2379", f"--advertise-client-urls={url}:2379",
                f"--election-timeout={5000 if node == 3 else 1000}", "--quota-backend-bytes=8000000000"]


def too_slow():
    with Cluster(PROGRAM, SHORT_JOURNAL) as cluster:
        cluster.return_with_transfer(20, "8mbit")
        bulk, small = Writers(16, 100_000, 64, rate=8e6), Writers(1, 10, 1, rate=100)
        pattern = r"n3 cannot catch up: its link carries \S+ MB/s, and clients write \S+ MB/s"
        print(until("status names n3", 60, lambda: re.search(pattern, " ".join(cluster.run("status").split())))[0])
        until("the metric", 10, lambda: re.search(r'slow_member_link_bytes_per_second{.*"n3"', cluster.metrics()))
        until("the sender gives up", 120, lambda: cluster.logged("StateTransferGivenUp"))
        time.sleep(10)
        bulk.stop()
        small.stop()
        if max(bulk.longest, small.longest) >= 1 or cluster.logged("StateTransferStarted") > 1:
            sys.exit(f"not ok - a write took {max(bulk.longest, small.longest):.2f} s, or n3 did not pause")
        until("n3 catches up after the writes", 120, cluster.are_equal)
        print(f"ok - too-slow: the longest write took {max(bulk.longest, small.longest):.2f} s")


def upgrade():
    for order in ((3, 1, 2), (1, 2, 3)):
        with Cluster(os.environ["EARLIER"], SHORT_JOURNAL) as cluster:
            cluster.return_with_transfer(45, "8mbit")
            writers = Writers(2, 10_000, 64, rate=200_000)
            for node in order:
                time.sleep(5)
                if cluster.logged("CheckpointLoaded", [3]):
                    sys.exit("not ok - the transfer ended before the upgrade")
                cluster.stop(node, gracefully=True)
                cluster.start(node, PROGRAM)
                count = writers.count
                until("writes after an upgrade", 30, lambda: writers.count > count + 10)
            until("n3 installs its copy", 180, lambda: cluster.logged("CheckpointLoaded", [3]))
            writers.stop()
            until("the nodes are equal", 120, cluster.are_equal)
            print(f"ok - upgrade in the order {order}: {cluster.logged('StateTransferRestarted')} restarts of the copy")


def copy():
    for rate, megabytes in (("1mbit", 4), ("8mbit", 30), ("100mbit", 200)):
        with Cluster(PROGRAM, SHORT_JOURNAL) as cluster:
            before, start = cluster.return_with_transfer(megabytes, rate), time.monotonic()
            status = json.loads(cluster.run("status", "--json"))["nodes"][0]
            until("n3 installs its copy", 300, lambda: cluster.logged("CheckpointLoaded", [3]))
            data = status["keys"] * 10_000
            print(f"{rate}: {data / 1e6:.0f} MB in {time.monotonic() - start:.0f} s, "
                  f"{(received() - before) / data:.2f} times as much on the link")


def rate():
    for name, make in (("RecoverKV", lambda: Cluster(PROGRAM)), ("etcd", lambda: Etcd("etcd"))):
        with make() as cluster:
            cluster.stop(3)
            limit("8mbit")
            writers, ratios = Writers(8, 10_000, 1000), []
            time.sleep(5)
            for _ in range(3):
                stopped = writers.rate(5)
                cluster.start(3)
                time.sleep(3)
                ratios.append(writers.rate(10) / stopped)
                cluster.stop(3)
            writers.stop()
            print(f"{name}: {statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f}) of "
                  f"{stopped:.0f} puts per second")


if len(sys.argv) < 2:
    sys.exit(__doc__)
PROGRAM = os.path.abspath(sys.argv[1])
if "RECOVERKV_OWN_NETWORK" not in os.environ:
    own = {**os.environ, "RECOVERKV_OWN_NETWORK": "1", "RECOVERKV_SECRET": os.urandom(16).hex()}
    os.execvpe("unshare", ["unshare", "--net", "--mount", sys.executable, "-u", *sys.argv], own)
sh(f"mount -t tmpfs none /run && ip link add hub up type bridge && ip address add {NET}.100/24 dev hub")
for n in (1, 2, 3):
    sh(f"ip netns add n{n} && ip link add port{n} up master hub type veth peer name eth0 netns n{n}")
    sh(f"ip -n n{n} address add {NET}.{n}/24 dev eth0 && ip -n n{n} link set eth0 up && ip -n n{n} link set lo up")
for part in sys.argv[2:] or ["too-slow", "upgrade"]:
    {"too-slow": too_slow, "upgrade": upgrade, "copy": copy, "rate": rate}[part]()
