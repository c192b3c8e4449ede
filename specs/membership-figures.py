#!/usr/bin/env python3
"""Measures the write pauses of membership changes.

PROGRAM is a published `recoverkv`. Uses 100 ports on loopback, from --port.
"""
import argparse
import contextlib
import http.client
import itertools
import json
import pathlib
import signal
import statistics
import subprocess
import sys
import tempfile
import threading
import time

KILL = "kill -9 of the sequencer"


def wait_for(what, find, interval=0.01):
    deadline = time.monotonic() + 120
    while not find():
        assert time.monotonic() < deadline, f"timed out waiting for {what}"
        time.sleep(interval)


def call(port, path, body=None, timeout=60):
    """The JSON or text of a successful response, or else None."""
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=timeout)) as connection:
        with contextlib.suppress(OSError, http.client.HTTPException):
            connection.request("GET" if body is None else "POST", path, None if body is None else json.dumps(body))
            response = connection.getresponse()
            if response.status == 200:
                return json.load(response) if "json" in response.getheader("Content-Type", "") else response.read()


def summary(values, digits):
    return f"{statistics.median(values):.{digits}f} ({min(values):.{digits}f} to {max(values):.{digits}f})"


class Cluster(contextlib.AbstractContextManager):
    """Three nodes at first. Each node has a number that is never used again, and ports that follow from it."""

    def __init__(self, port):
        self.port, self.processes, self.members, self.numbers = port, {}, [1, 2, 3], itertools.count(4)
        self.directory = tempfile.TemporaryDirectory(prefix="recoverkv-figures-")
        self.folder = pathlib.Path(self.directory.name)

    def __enter__(self):
        for node in self.members:
            self.start(node)
        return self

    def __exit__(self, failure, *_):
        for node in list(self.processes):
            self.stop(node, signal.SIGKILL)
        for log in sorted(self.folder.glob("*.log")) if failure else []:
            print(f"--- {log.name}", *log.read_text().splitlines()[-5:], sep="\n")
        self.directory.cleanup()

    def peer_port(self, node):
        return self.port + node % 30

    def etcd_port(self, node):
        return self.peer_port(node) + 30

    def address(self, node):
        return f"127.0.0.1:{self.peer_port(node)}"

    def new_node(self):
        return next(new for new in self.numbers if self.peer_port(new) not in map(self.peer_port, self.members))

    def start(self, node):
        with open(self.folder / f"n{node}.log", "a") as log:
            self.processes[node] = subprocess.Popen(self.command(node), stdout=log, stderr=log)

    def stop(self, node, number=signal.SIGTERM):
        process = self.processes.pop(node)
        process.send_signal(number)
        process.wait()

    def serves(self, node, timeout):
        """The response to a linearizable read, if the node gives one. A read that comes too early may hang."""
        return call(self.etcd_port(node), "/v3/kv/range", {"key": "a2V5"}, timeout)

    def await_members(self):
        wait_for("the nodes", lambda: all(self.serves(node) for node in self.members))


class RecoverKV(Cluster):
    def __init__(self, port, program):
        super().__init__(port)
        self.program = program

    def http_port(self, node):
        return self.peer_port(node) + 60

    def contact(self):
        return ",".join(map(self.address, self.members))

    def command(self, node):
        peers = (f"members = {json.dumps([f'n{i}@{self.address(i)}' for i in (1, 2, 3)])}" if node <= 3 else
                 f'address = "{self.address(node)}", join = {json.dumps(self.contact().split(","))}')
        config = self.folder / f"n{node}.conf"
        config.write_text(f"""recoverkv {{
          node = n{node}, data = "{self.folder}/n{node}", secret = "only for this measurement"
          {peers}
          etcd {{ enabled = on, port = {self.etcd_port(node)} }}
          http {{ enabled = on, port = {self.http_port(node)} }}
        }}""")
        return [self.program, "node", "--config", config]

    def run(self, *arguments):
        subprocess.run([self.program, *arguments, "--contact", self.contact(), "--timeout", "60"],
                       check=True, stdout=subprocess.DEVNULL)

    def serves(self, node, timeout=10):
        return call(self.http_port(node), "/readyz") and super().serves(node, timeout)

    def sequencer(self):
        statuses = {node: call(self.http_port(node), "/status") or {} for node in self.members}
        return next((node for node, status in statuses.items() if status.get("isSequencer")), None)

    def follower(self):
        sequencer = self.sequencer()
        return next(node for node in self.members if node != sequencer)

    def add(self):
        node = self.new_node()
        self.start(node)
        self.members.append(node)

    def remove(self, node):
        self.run("member", "remove", f"n{node}")
        self.members.remove(node)

    def remove_and_stop(self, node):
        self.remove(node)
        self.stop(node)

    def replace(self, old):
        new = self.new_node()
        self.start(new)
        self.run("member", "replace", f"n{old}", f"n{new}", self.address(new))
        wait_for("the replacement", lambda: self.serves(new) and not self.serves(old))
        self.members = [*(node for node in self.members if node != old), new]
        self.stop(old)

    def restart(self, node, number=signal.SIGTERM):
        self.stop(node, number)
        if number == signal.SIGKILL:
            wait_for("the election", self.sequencer, interval=0.1)
        self.start(node)


class Writer(threading.Thread):
    """One native client that sends each put as soon as the previous one is acknowledged."""

    def __init__(self, cluster):
        super().__init__(daemon=True)
        self.acknowledged, self.failure = [], None
        self.shell = subprocess.Popen(
            [cluster.program, "shell", "--contact", cluster.contact()], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, text=True, bufsize=1)

    def run(self):
        with contextlib.suppress(BrokenPipeError):
            while self.failure is None:
                self.shell.stdin.write("put key value --json\n")
                if not (line := self.shell.stdout.readline()).startswith("{"):
                    self.failure = line
                self.acknowledged.append(time.monotonic())

    def longest_pause(self, cluster, action):
        """The longest time between two acknowledgements, in ms, from the action until 1.5 s after all nodes serve."""
        first = len(self.acknowledged) - 1
        action()
        cluster.await_members()
        time.sleep(1.5)
        last = len(self.acknowledged)
        wait_for("a write", lambda: len(self.acknowledged) > last or self.failure is not None)
        assert self.failure is None, f"a write has failed: {self.failure}"
        return 1000 * max(b - a for a, b in itertools.pairwise(self.acknowledged[first:last + 1]))


def pauses(options):
    with RecoverKV(options.port, options.program) as cluster:
        # Each sequence begins and ends with three nodes.
        sequences = [
            [("no change", lambda: time.sleep(1))],
            [("add a node", cluster.add), ("remove a follower", lambda: cluster.remove_and_stop(cluster.follower()))],
            [("add a node", cluster.add),
             ("remove the sequencer", lambda: cluster.remove_and_stop(cluster.sequencer()))],
            [("replace a follower", lambda: cluster.replace(cluster.follower()))],
            [("move the sequencer", lambda: cluster.run("sequencer", "move", f"n{cluster.follower()}"))],
            [("restart a follower", lambda: cluster.restart(cluster.follower()))],
            [("restart the sequencer", lambda: cluster.restart(cluster.sequencer()))],
            [(KILL, lambda: cluster.restart(cluster.sequencer(), signal.SIGKILL))],
        ]
        results = {name: [] for sequence in sequences for name, _ in sequence}
        cluster.await_members()
        writer = Writer(cluster)
        try:
            writer.start()
            wait_for("the first writes", lambda: len(writer.acknowledged) > 2000 or writer.failure is not None)
            for run in range(options.rounds):
                for name, action in itertools.chain(*sequences[::-1 if run % 2 else 1]):
                    results[name].append(writer.longest_pause(cluster, action))
                    print(f"round {run + 1}, {name}: {results[name][-1]:.0f} ms", file=sys.stderr)
        finally:
            writer.shell.kill()
    print(f"Longest write pause in ms, median (range), and the median's share of that after kill -9; "
          f"{len(writer.acknowledged)} writes, none failed")
    for name, values in results.items():
        print(f"  {name}: {summary(values, 0)}, {statistics.median(values) / statistics.median(results[KILL]):.2f}")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", metavar="PROGRAM")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--port", type=int, default=24600)
    arguments = parser.parse_args()
    if arguments.rounds < 1:
        parser.error("--rounds must be at least 1")
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    pauses(arguments)
