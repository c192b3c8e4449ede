#!/usr/bin/env python3
"""Measures puts through etcd's API while one of three nodes is far away, loses packets, pauses or is killed.

Usage: specs/progress-figures.py RECOVERKV [RECOVERKV...]    Needs root, iproute2, /dev/net/tun and a C compiler.
FAULTS, a list with commas, selects among the faults below.
Each node runs in a network namespace of its own. One caller writes at a healthy node, and pauses 10 ms between puts.
"""
import http.client
import json
import os
import signal
import statistics
import subprocess
import sys
import tempfile
import threading
import time

NODES, PORT, ETCD_PORT = (1, 2, 3), 4051, 2379
HEALTHY, SETTLING, MEASURED, STALL = 4, 10, 12, 0.25  # seconds
FAULTS = ("lossy sequencer", "pausing follower", "far follower", "far sequencer", "killed follower", "killed sequencer")


def ip(*arguments):
    subprocess.run(["ip", *arguments], check=True)


def host(node):
    return f"10.77.4.{node}"


class Cluster:
    """Three nodes on a bridge in the namespace of this process."""

    def __init__(self, program, directory):
        self.program, self.nodes = program, {}
        members = ", ".join(f'"n{n}@{host(n)}:{PORT}"' for n in NODES)
        for n in NODES:
            config = f"{directory}/n{n}.conf"
            with open(config, "w", encoding="utf-8") as file:
                file.write(f'recoverkv {{ node = n{n}, members = [{members}], data = "{directory}/n{n}", tls.mode = off,'
                           f' secret = "0123456789abcdef0123", log-level = ERROR, etcd {{ enabled = on, tls = off,'
                           f' host = "{host(n)}", port = {ETCD_PORT} }} }}')
            self.nodes[n] = subprocess.Popen(["ip", "netns", "exec", namespace(n), program, "node", "--config", config],
                                             stdout=subprocess.DEVNULL)

    def sequencer(self):
        """Waits until all nodes are ALIVE."""
        for _ in range(60):
            command = [self.program, "status", "--json", "--contact", f"{host(1)}:{PORT}"]
            nodes = json.loads(subprocess.run(command, capture_output=True, check=False).stdout or "{}").get("nodes", [])
            if sum(node["mode"] == "ALIVE" for node in nodes) == len(NODES):
                return next(int(node["id"][1:]) for node in nodes if node["isSequencer"])
            time.sleep(0.5)
        sys.exit("the cluster did not start")

    def stop(self):
        for process in self.nodes.values():
            process.kill()
            process.wait()


def namespace(node):
    return f"rkv-figures-{os.getpid()}-{node}"


def call(node, path, seconds):
    """The durations of the calls that begin within this time."""
    connection, durations = http.client.HTTPConnection(host(node), ETCD_PORT, timeout=30), []
    body = '{"key": "aw==", "value": "dg=="}' if path == "put" else '{"key": "dQ=="}'
    end = time.monotonic() + seconds
    while (start := time.monotonic()) < end:
        while True:
            connection.request("POST", f"/v3/kv/{path}", body)
            response = connection.getresponse()
            response.read()
            if response.status == 200 or time.monotonic() > end + 30:
                break
        durations.append(time.monotonic() - start)
        time.sleep(0.01)
    return durations


def degrade(badlink, node, milliseconds, percent):
    link = subprocess.Popen([badlink, "in", "out", str(milliseconds), str(percent)], stdin=subprocess.PIPE,
                            stdout=subprocess.PIPE)
    link.stdout.readline()
    ip("link", "set", "in", "master", "br1", "up")
    ip("link", "set", "out", "master", "br0", "up")
    ip("link", "set", f"port{node}", "master", "br1")

    def mend():
        ip("link", "set", f"port{node}", "master", "br0")
        link.communicate()
    return mend


def pause(process):
    ended = threading.Event()

    def run():
        while True:
            process.send_signal(signal.SIGSTOP)
            time.sleep(0.7)
            process.send_signal(signal.SIGCONT)
            if ended.wait(2.3):
                return
    thread = threading.Thread(target=run)
    thread.start()
    return lambda: (ended.set(), thread.join())


def measure(cluster, fault, badlink):
    sequencer = cluster.sequencer()
    writer, follower = (n for n in NODES if n != sequencer)
    victim = sequencer if fault.endswith("sequencer") else follower
    call(writer, "put", HEALTHY)
    healthy = statistics.median(call(writer, "put", HEALTHY))
    if fault.startswith("killed"):
        cluster.nodes[victim].kill()
        return f"longest put {max(call(writer, 'put', 3)):.2f} s"
    mend = (pause(cluster.nodes[victim]) if fault.startswith("pausing")
            else degrade(badlink, victim, *((40, 0) if fault.startswith("far") else (0, 20))))
    try:
        call(writer, "put", SETTLING)
        puts = call(writer, "put", MEASURED)
        gets = call(writer, "range", 1)
    finally:
        mend()
    return (f"stalled {sum(put for put in puts if put > STALL) / MEASURED:.0%}, median put "
            f"{1000 * statistics.median(puts):.1f} ms, {statistics.median(puts) / healthy:.2f} times the healthy one, "
            f"median get {1000 * statistics.median(gets):.1f} ms")


def main(programs):
    ip("link", "add", "br0", "up", "type", "bridge")
    ip("link", "add", "br1", "up", "type", "bridge")
    ip("addr", "add", f"{host(254)}/24", "dev", "br0")
    for n in NODES:
        ip("netns", "add", namespace(n))
        ip("link", "add", f"port{n}", "up", "master", "br0", "type", "veth", "peer", "name", "eth0", "netns", namespace(n))
        ip("-n", namespace(n), "addr", "add", f"{host(n)}/24", "dev", "eth0")
        ip("-n", namespace(n), "link", "set", "eth0", "up")
        ip("-n", namespace(n), "link", "set", "lo", "up")
    with tempfile.TemporaryDirectory() as tools:
        source = os.path.join(os.path.dirname(os.path.abspath(__file__)), "RecoverKV.Chaos", "badlink.c")
        subprocess.run(["cc", "-O2", "-o", f"{tools}/badlink", source], check=True)
        for fault in os.environ.get("FAULTS", ",".join(FAULTS)).split(","):
            for program in programs:
                with tempfile.TemporaryDirectory() as directory:
                    cluster = Cluster(program, directory)
                    try:
                        print(f"{fault}, {program}: {measure(cluster, fault, f'{tools}/badlink')}", flush=True)
                    finally:
                        cluster.stop()


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    if "RECOVERKV_FIGURES_INSIDE" not in os.environ:
        # The bridge, and the names of the nodes' namespaces, end with this process.
        os.environ["RECOVERKV_FIGURES_INSIDE"] = "1"
        os.makedirs("/run/netns", exist_ok=True)
        os.execvp("unshare", ["unshare", "--net", "--mount", "sh", "-c", 'mount -t tmpfs none /run/netns && exec "$@"',
                              "sh", sys.executable, *sys.argv])
    main(sys.argv[1:])
