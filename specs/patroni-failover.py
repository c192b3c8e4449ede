#!/usr/bin/python3
"""Runs three Patroni members with PostgreSQL on three RecoverKV nodes, and kills primaries and sequencers.

Usage: specs/patroni-failover.py PATH-OF-RECOVERKV
Needs Debian's packages: apt-get install patroni python3-etcd postgresql
Patroni keeps its default timeouts, so a run takes several minutes.
"""
import contextlib
import glob
import itertools
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time

import psutil
import psycopg2

TTL, LOOP_WAIT = 30, 10  # Patroni's defaults, in seconds
USER = "postgres" if os.geteuid() == 0 else None  # PostgreSQL refuses to run as root.


def is_free(port):
    with socket.socket() as probe, contextlib.suppress(OSError):
        probe.bind(("127.0.0.1", port))
        return True


# These are below the range of outgoing connections, so a killed process finds its port free again.
PORTS = filter(is_free, range(15000 + os.getpid() % 200 * 20, 20000))


def wait_for(what, find):
    deadline = time.monotonic() + 180
    while not (found := find()):
        assert time.monotonic() < deadline, f"timed out waiting for {what}"
        time.sleep(0.2)
    return found


class Server:
    """A process that can be killed and started again."""

    def __init__(self, name, folder, command, user=None):
        self.name, self.folder, self.command, self.user = name, folder, command, user
        self.log, self.process = folder / f"{name}.log", None

    def start(self):
        with open(self.log, "a") as log:
            self.process = subprocess.Popen(
                self.command, cwd=self.folder, user=self.user, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                env={**os.environ, "HOME": str(self.folder)}, start_new_session=True)

    def kill(self):
        if self.process and self.process.poll() is None:
            os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()


class Cluster:
    """Three RecoverKV nodes. A node that is killed stays down until it is started again."""

    def __init__(self, program, folder):
        self.program = program
        self.addresses, self.endpoints = ([f"127.0.0.1:{next(PORTS)}" for _ in range(3)] for _ in range(2))
        members, advertise = (
            [f"node{i}@{address}" for i, address in enumerate(addresses, 1)]
            for addresses in (self.addresses, self.endpoints))
        self.nodes = []
        for i, endpoint in enumerate(self.endpoints, 1):
            etcd = {"enabled": "on", "port": int(endpoint.split(":")[1]), "advertise": advertise}
            config = folder / f"node{i}.conf"
            config.write_text(json.dumps(
                {"recoverkv": {"node": f"node{i}", "members": members, "data": f"node{i}", "etcd": etcd}}, indent=2))
            self.nodes.append(Server(f"node{i}", folder, [program, "node", "--config", config]))

    def sequencer(self):
        """Waits until all nodes are in service."""
        def find():
            command = [self.program, "status", "--json", "--contact", ",".join(self.addresses)]
            status = subprocess.run(command, capture_output=True, timeout=60)
            states = json.loads(status.stdout)["nodes"] if status.returncode == 0 else []
            if all(state["mode"] == "ALIVE" for state in states):
                return next((node for node, state in zip(self.nodes, states) if state["isSequencer"]), None)
        return wait_for("all RecoverKV nodes", find)

    def node_of(self, member):
        """The node that a Patroni member uses."""
        endpoint = re.findall(r"Selected new etcd server http://(\S+)", member.log.read_text())[-1]
        return self.nodes[self.endpoints.index(endpoint)]


class Member(Server):
    """Patroni and its PostgreSQL server."""

    def __init__(self, name, folder, endpoints):
        super().__init__(name, folder, ["patroni", folder / f"{name}.yml"], USER)
        self.port, self.data = next(PORTS), folder / name
        api, address = f"127.0.0.1:{next(PORTS)}", f"127.0.0.1:{self.port}"
        self.command[1].write_text(json.dumps({
            "scope": "demo",
            "name": name,
            "etcd3": {"hosts": endpoints},
            "restapi": {"listen": api, "connect_address": api},
            "bootstrap": {"dcs": {"postgresql": {"use_pg_rewind": True}}, "initdb": ["data-checksums", "no-sync"]},
            "postgresql": {
                "listen": address,
                "connect_address": address,
                "data_dir": str(self.data),
                "bin_dir": os.path.dirname(max(glob.glob("/usr/lib/postgresql/*/bin/postgres"))),
                "authentication": {"superuser": {"username": "postgres"}, "replication": {"username": "replicator"}},
                "parameters": {"unix_socket_directories": str(folder)},
            },
            "watchdog": {"mode": "off"},
        }))

    def connect(self):
        connection = psycopg2.connect(host="127.0.0.1", port=self.port, user="postgres", connect_timeout=10)
        connection.autocommit = True
        return contextlib.closing(connection)

    def query(self, sql):
        """The first value of the result, or None if the server cannot answer."""
        with contextlib.suppress(psycopg2.Error), self.connect() as connection, connection.cursor() as cursor:
            cursor.execute(sql)
            return cursor.fetchone()[0]

    def is_primary(self):
        return self.query("select not pg_is_in_recovery()")

    def kill(self):
        """Kills Patroni and all processes of PostgreSQL, as the failure of their machine would."""
        super().kill()
        with contextlib.suppress(FileNotFoundError, psutil.NoSuchProcess):
            postmaster = psutil.Process(abs(int((self.data / "postmaster.pid").read_text().split()[0])))
            if postmaster.cwd() == str(self.data):
                postmaster.suspend()
                for process in *postmaster.children(), postmaster:
                    with contextlib.suppress(psutil.NoSuchProcess):
                        process.kill()


class Scenario:
    def __init__(self, cluster, members):
        self.cluster, self.members = cluster, members
        self.rows, self.samples = 0, []

    def run(self):
        for node in self.cluster.nodes:
            node.start()
        self.cluster.sequencer()
        threading.Thread(target=self.sample_primaries, daemon=True).start()
        for member in self.members:
            member.start()
        with self.primary().connect() as connection:
            connection.cursor().execute("create table numbers (n int primary key)")
        self.wait_for_replicas()

        self.keep_primary("the sequencer", self.cluster.sequencer())
        self.keep_primary("the node that it used", self.cluster.node_of(self.primary()))
        self.fail_over("the primary is killed")
        self.fail_over("the primary and the sequencer are killed", self.cluster.sequencer())

        assert max(map(len, self.samples)) == 1, f"primaries: {[names for names, _ in itertools.groupby(self.samples)]}"
        print(f"ok - no second primary in {len(self.samples)} samples", flush=True)

    def sample_primaries(self):
        while True:
            self.samples.append([member.name for member in self.members if member.is_primary()])
            time.sleep(0.2)

    def primary(self):
        return wait_for("a primary", lambda: next(filter(Member.is_primary, self.members), None))

    def insert(self, connection):
        self.rows += 1
        connection.cursor().execute("insert into numbers values (%s)", [self.rows])

    def wait_for_replicas(self):
        wait_for("all rows on all members", lambda: all(
            member.query("select count(*) from numbers") == self.rows for member in self.members))

    def keep_primary(self, role, node):
        # A demotion restarts PostgreSQL, which would break this connection.
        primary = self.primary()
        with primary.connect() as connection:
            node.kill()
            end = time.monotonic() + TTL + LOOP_WAIT
            while time.monotonic() < end:
                self.insert(connection)
                time.sleep(0.2)
        assert self.cluster.node_of(primary) is not node
        node.start()
        self.cluster.sequencer()
        self.wait_for_replicas()
        print(f"ok - the primary takes writes for {TTL + LOOP_WAIT} s without {role} ({node.name})", flush=True)

    def fail_over(self, event, *nodes):
        old, start = self.primary(), time.monotonic()
        for server in old, *nodes:
            server.kill()
        new = self.primary()
        seconds, rows = time.monotonic() - start, self.rows
        assert new is not old
        assert new.query("select count(*) from numbers") == rows, "replicated rows are missing"
        with new.connect() as connection:
            self.insert(connection)
        for server in old, *nodes:
            server.start()
        self.wait_for_replicas()
        print(f"ok - {event}: {new.name} takes over after {seconds:.0f} s with all {rows} rows, and {old.name} rejoins",
              flush=True)


def main(program):
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    with tempfile.TemporaryDirectory(prefix="recoverkv-patroni-") as path:
        folder = pathlib.Path(path).resolve()
        if USER:
            shutil.chown(folder, USER)
        cluster = Cluster(os.path.abspath(program), folder)
        members = [Member(f"pg{i}", folder, cluster.endpoints) for i in (1, 2, 3)]
        try:
            Scenario(cluster, members).run()
        except Exception:
            for log in sorted(folder.glob("*.log")):
                print(f"--- {log.name}", *log.read_text().splitlines()[-40:], sep="\n", file=sys.stderr)
            subprocess.call([pathlib.Path(__file__).resolve().parents[1] / ".ci/keep", folder])
            raise
        finally:
            for server in members + cluster.nodes:
                server.kill()


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(sys.argv[1])
