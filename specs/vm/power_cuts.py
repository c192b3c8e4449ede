"""Cuts the power of all nodes during one operation after another, and checks what was acknowledged.

Usage: power_cuts.py GUEST FILE-SYSTEM CUTS
"""
import itertools
import json
import os
import random
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator

from cluster import NODES, Cluster, run, wait_for

cluster, system, numbers = Cluster(*sys.argv[1:3]), sys.argv[2], itertools.count()

# The acknowledged keys of each space. The space "moved" has one replica, so no peer can hide a loss.
stored: dict[str, dict[str, str]] = {"default": {}, "moved": {}}

# An operation runs up to its `yield`, where the power is cut. It continues after the next boot.
Operation = Iterator[None]


def kv(*arguments: str) -> str:
    return run(*cluster.command(*arguments))


def keep_writing(space: str, pause: float) -> None:
    """Puts one key after another until the cut, and returns after the first few."""
    key, value, before = "", "", len(stored[space])

    def put_next(response: str) -> None:
        nonlocal key, value
        # Each put has one uid or one error. Its other lines, such as the hint for a revert, are no response.
        if not re.match("$|uid |recoverkv: (?!warning)", response):
            return
        if response.startswith("uid "):
            stored[space][key] = value
        time.sleep(pause)
        key, value = f"key/{next(numbers)}", random.randbytes(random.choice([8, 100, 3000])).hex()
        print("put", key, value, file=shell.stdin)

    shell = cluster.start(*cluster.command("shell", "--space", space), on_line=put_next)
    put_next("")
    wait_for(f"writes to {space}", lambda: len(stored[space]) > before + 1)


def fill() -> None:
    """Overwrites 3 MB."""
    run(*cluster.command("load", "-"), stdin="".join(f"fill/{i}\t{os.urandom(5000).hex()}\n" for i in range(300)))


def interrupt(
        next_command: Callable[[], list[str]], done: Callable[[], None] = lambda: None, begun: str = "") -> None:
    """Runs a command once to time it, and then until one is in progress at a random share of that time. The time
    counts from when a node logs that it has begun."""
    duration = None
    for _ in range(20):
        since, process = len(cluster.logs), cluster.start(*next_command())
        wait_for("the command", lambda: not begun or cluster.has_logged(begun, since) or process.poll() is not None)
        began = time.monotonic()
        try:
            if process.wait(duration and random.uniform(0.1, 1) * duration) == 0:
                duration = time.monotonic() - began
                done()
            else:
                time.sleep(5)
        except subprocess.TimeoutExpired:
            return
    raise AssertionError("the command keeps failing")


def writes(_: int) -> Operation:
    for space in "default", "default", "moved":
        keep_writing(space, pause=0)
    time.sleep(random.uniform(1, 4))
    yield


def checkpoints(_: int) -> Operation:
    fill()
    interrupt(lambda: cluster.command("checkpoint"))
    yield


def state_transfer(_: int) -> Operation:
    away = random.choice([node for node in json.loads(kv("status", "--json"))["nodes"] if not node["isSequencer"]])
    run(*cluster.ssh(f"kill -STOP {away['pid']}"))
    for node in [*NODES, *NODES]:
        if node != away["id"]:
            fill()
            wait_for("a checkpoint", lambda: cluster.succeeds("checkpoint", node), 2)
    since = len(cluster.logs)
    run(*cluster.ssh(f"kill -CONT {away['pid']}"))
    wait_for("the transfer", lambda: cluster.has_logged("StateTransferStarted", since))
    time.sleep(random.uniform(0, 2))
    assert not cluster.has_logged("in-sync node1 node2 node3", since), "the transfer has ended before the cut"
    yield


def restore(turn: int) -> Operation:
    """Cuts while the command writes, and in every other turn just after it has reported success."""
    expected, backup, target = {space: dict(keys) for space, keys in stored.items()}, f"{system}{turn}", f"new{turn}"
    wait_for("a backup", lambda: shutil.rmtree(backup, True) or cluster.succeeds("pool", "backup", backup), 2)
    run("scp", "-r", backup, f"root@{cluster.host}:/run/backup")
    cluster.start(*cluster.ssh(f"""{{ recoverkv pool restore /run/backup {target} && echo finished; }} &
        until find {target} -name store.db 2> /dev/null | grep -q .; do sleep 0.3; done; echo writing; wait"""))
    wait_for("the restore", lambda: cluster.has_logged("^finished" if turn % 2 else "^writing"))
    time.sleep(0 if turn % 2 else random.uniform(0, 1))
    is_finished = cluster.has_logged("^finished")
    yield
    # A copy of what the cut has left starts much faster outside the guest.
    with tempfile.TemporaryDirectory(dir=".") as copy:
        run("sh", "-c", f"{shlex.join(cluster.ssh(f'mkdir -p {target}; tar -cC {target} .'))} | tar -xC {copy}")
        if not is_finished and not all(os.path.exists(f"{copy}/{node}/identity") for node in NODES):
            run("recoverkv", "pool", "restore", backup, copy)
        port = str(5000 + 10 * int(cluster.number))
        up = cluster.start("recoverkv", "up", "--data", copy, "--port", port, "--no-grpc")
        wait_for("the restored cluster", lambda: cluster.has_logged("^cluster ready"), 1)
        for space, keys in expected.items():
            dump = run("recoverkv", "dump", "--space", space, "--contact", f"127.0.0.1:{port}", "--timeout", "120")
            assert {f"{key}\t{value}" for key, value in keys.items()} <= set(dump.splitlines())
        up.terminate()
        up.wait()
        assert not run("find", copy, "-name", "retired-*", "-o", "-name", "damaged-*")


def space_creation(_: int) -> Operation:
    names: list[str] = []

    def create() -> list[str]:
        names.append(f"new{next(numbers)}")
        return cluster.command("space", "create", names[-1], "--quota", "16MiB")

    def created() -> None:
        kv("put", "key/first", "value", "--space", names[-1])
        stored[names[-1]] = {"key/first": "value"}

    interrupt(create, created, begun="founding on")
    yield
    # The interrupted one is either completed, or can be created again.
    wait_for("the last space", lambda: cluster.succeeds("space", "create", names[-1], "--quota", "16MiB")
             or re.search(r"state +ready", kv("space", "show", names[-1])), 3)
    created()
    for name in stored.keys() & names:
        kv("space", "delete", name, "--confirm", name)
        del stored[name]


def space_move(_: int) -> Operation:
    def hosts() -> set[str]:
        return set(re.findall(r"node\d", kv("space", "show", "moved")))

    interrupt(lambda: cluster.command("space", "move", "moved", hosts().pop()), begun="space moved: .*ReplicaStarted")
    yield
    wait_for("the end of the move", lambda: len(hosts()) == 1, 2)


def lost(space: str, *options: str) -> int:
    return len(stored[space].items() - cluster.dump("--prefix", "key/", "--space", space, *options).items())


def verify() -> None:
    assert not any(missing := [lost(space) for space in stored]), f"keys lost in {list(stored)}: {missing}"
    for node in NODES:
        wait_for(f"the keys of {node}", lambda: not lost("default", "--stale", "--node", node), 2)
    assert not cluster.has_logged("DataMissing|DataDamaged|StartingOver|Quarantined|Differ"), "a replica lost data"


def control() -> None:
    """The same writes must get lost when the nodes do not sync."""
    cluster.cut()
    cluster.boot("eatmydata")
    run(*cluster.ssh("sync"))
    keep_writing("default", pause=0)
    time.sleep(2)
    cluster.cut()
    cluster.boot()
    assert (count := lost("default")), "the control lost nothing, so the cuts prove nothing"
    print(f"ok - {system}: the control without syncs lost {count} acknowledged writes", flush=True)


def main() -> None:
    operations = [writes, checkpoints, state_transfer, restore, space_creation, space_move]
    # Together, the two runs have as many cuts of each kind.
    first = 3 if system == "xfs" else 0
    cluster.boot()
    wait_for("the pool", lambda: kv("pool", "list").count(" up ") == 3, 2)
    kv("space", "create", "moved", "--replicas", "1", "--quota", "64MiB")
    for cut in range(int(sys.argv[3])):
        began, operation = time.monotonic(), operations[(first + cut) % len(operations)]
        for space in "default", "moved":
            keep_writing(space, pause=1)
        for _ in operation(cut // len(operations)):
            cluster.cut()
            cluster.boot()
            verify()
        print(f"ok - {system}: cut {cut + 1} during {operation.__name__.replace('_', ' ')} kept all "
              f"{sum(map(len, stored.values()))} writes ({time.monotonic() - began:.0f} s)", flush=True)
    control()


try:
    main()
except BaseException:
    print(*cluster.logs[-60:], f"not ok - {system}", sep="\n", flush=True)
    raise
finally:
    cluster.cut()
