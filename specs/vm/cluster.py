"""Three nodes in one guest, with their data on a disk of its own. The clients run outside, and outlive a power cut."""
import contextlib
import os
import pathlib
import re
import subprocess
import threading
import time
from collections.abc import Callable

NODES = ["node1", "node2", "node3"]
PATIENCE = 600  # Seconds.

# The guest runs only SSH, which saves the time that systemd takes to boot.
INIT = ("/etc/rc.local; mkdir /run/sshd /data; mount -r /dev/vdb /opt; mount /dev/vdc /data; "
        "/usr/sbin/sshd -D -oUsePAM=no")

# The guest's clock counts instructions, so the nodes' timeouts hold however slow the emulation is.
CLOCK = "-icount", "shift=0"

# A journal so short that a node which was away must copy a checkpoint.
SETTINGS = """tls.mode = off, secret = "that of the power cuts", log-level = INFO
  lease = 3s, silence-limit = 3s, heartbeat-interval = 500ms, tolerated-delay = 3s
  checkpoint.bytes = 2MiB, log.keep = 0, log-memory = 1MiB"""


def run(*command: str, stdin: str = "") -> str:
    done = subprocess.run(command, input=stdin, capture_output=True, text=True)
    assert done.returncode == 0, f"{command} exited with {done.returncode}: {done.stderr}"
    return done.stdout


def wait_for(what: str, condition: Callable[[], object], pause: float = 0.02) -> None:
    deadline = time.monotonic() + PATIENCE
    while not condition():
        assert time.monotonic() < deadline, f"timed out waiting for {what}"
        time.sleep(pause)


class Cluster:
    def __init__(self, number: str, system: str) -> None:
        self.number, self.host, self.disk = number, f"10.0.0.{number}", f"{system}.img"
        self.addresses = [f"{self.host}:{4051 + i}" for i in range(3)]
        self.connection = ["--contact", ",".join(self.addresses), "--timeout", "180"]
        self.processes: list[subprocess.Popen[str]] = []
        self.logs: list[str] = []
        self.readers: list[threading.Thread] = []
        run("truncate", "-s", "4G", self.disk)
        run(f"mkfs.{system}", "-q", self.disk)

    def log(self, line: str) -> None:
        self.logs.append(line)
        with open(f"nodes{self.number}.log", "a") as file:
            print(time.strftime("%T"), line, file=file)

    def start(self, *command: str, on_line: Callable[[str], None] | None = None) -> subprocess.Popen[str]:
        """Starts a process that ends with the next cut."""
        process = subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, bufsize=1)

        def read() -> None:
            with contextlib.suppress(BrokenPipeError):
                for line in process.stdout or []:
                    (on_line or self.log)(line.rstrip())

        self.processes.append(process)
        self.readers.append(threading.Thread(target=read, daemon=True))
        self.readers[-1].start()
        return process

    def ssh(self, script: str) -> list[str]:
        return ["ssh", f"root@{self.host}",
                f"export PATH=/opt/bin:$PATH {os.environ['emulated']}; cd /data; {script}"]

    def command(self, *arguments: str) -> list[str]:
        return ["recoverkv", *arguments, *self.connection]

    def succeeds(self, *arguments: str) -> bool:
        return subprocess.run(self.command(*arguments), capture_output=True).returncode == 0

    def dump(self, *options: str) -> dict[str, str]:
        return dict(line.split("\t") for line in run(*self.command("dump", *options)).splitlines())

    def has_logged(self, pattern: str, since: int = 0) -> bool:
        return any(re.search(pattern, line) for line in self.logs[since:])

    def boot(self, wrapper: str = "") -> None:
        """Starts each node once. Nothing restarts one that exits."""
        self.logs.clear()
        pathlib.Path(f"guest{self.number}.qcow2").unlink(missing_ok=True)
        self.start(f"{os.environ['here']}/boot.sh", self.number, f'init=/bin/sh -- -c "{INIT}"', *CLOCK,
                   "-drive", "file=program.img,format=raw,if=virtio,readonly=on",
                   "-drive", f"file={self.disk},format=raw,if=virtio,cache=unsafe")
        wait_for("the guest", lambda: not subprocess.run(self.ssh("mountpoint ."), capture_output=True).returncode, 1)
        members = ", ".join(f'"{node}@{address}"' for node, address in zip(NODES, self.addresses))
        self.start(*self.ssh(f"""echo 'recoverkv {{ members = [{members}], {SETTINGS} }}' > /run/node.conf
            for node in {" ".join(NODES)}; do
              {{ {wrapper} recoverkv node --config /run/node.conf --name $node --data /data/$node; echo exited; }} \\
                2>&1 | sed -u "s/^/$node /" &
            done; wait"""))
        wait_for("a sequencer", lambda: self.has_logged("SequencerElected| exited$"), 1)
        for node in NODES:
            wait_for(node, lambda: self.has_logged(" exited$") or self.succeeds("status", node), 3)
        assert not self.has_logged(" exited$"), "a node has exited"

    def cut(self) -> None:
        """Kills the emulator, whose memory holds all that the guest has not written to its disk."""
        for process in self.processes:
            process.kill()
            process.wait()
            # A response that has left the guest counts as acknowledged.
            time.sleep(0.3 if process is self.processes[0] else 0)
        for reader in self.readers:
            reader.join()
        self.processes, self.readers = [], []
