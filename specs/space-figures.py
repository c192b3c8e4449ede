#!/usr/bin/env python3
"""Measures key spaces on three nodes, on loopback. It needs Linux.

Usage: specs/space-figures.py RECOVERKV many|kill|restore|etcd|flood
       specs/space-figures.py RECOVERKV dense [SPACES]
       specs/space-figures.py RECOVERKV default RECOVERKV_WITHOUT_SPACES"""
import concurrent.futures
import http.client
import itertools
import json
import os
import pathlib
import shutil
import statistics
import subprocess
import sys
import tempfile
import threading
import time
import uuid
import zlib

PROGRAM, PORT, SPACES, KEYS = sys.argv[1], 19300, 100, 1_000_000
work = pathlib.Path(tempfile.mkdtemp(prefix="recoverkv-figures-"))
processes = []


def spawn(*arguments):
    with open(work / "log", "a") as log:
        processes.append(subprocess.Popen(list(map(str, arguments)), stdout=log, stderr=log))
    return processes[-1]


def run(*arguments, port=PORT):
    contact = ",".join(f"127.0.0.1:{port + i}" for i in range(3))
    command = [PROGRAM, *map(str, arguments), "--contact", contact]
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


def node(i, port=PORT, program=PROGRAM, settings=""):
    members, config = [f"n{n}@127.0.0.1:{port + n}" for n in range(3)], work / f"{port + i}.conf"
    domain = ", space-domain = kv.test" if program == PROGRAM else ""
    config.write_text(
        f'recoverkv {{ node = n{i}, members = {json.dumps(members)}, data = "{work}/{port + i}"\n'
        f"etcd {{ enabled = on, port = {port + 5 + i}{domain} }}\n{settings} }}")
    return spawn(program, "node", "--config", config)


def pool(port=PORT, program=PROGRAM, settings=""):
    nodes = [node(i, port, program, settings) for i in range(3)]
    run("put", "ready", "yes", "--timeout", 60, port=port)
    time.sleep(2)
    return nodes


def put(space, port=PORT + 5):
    """Writes through etcd's API, and tries again until that succeeds."""
    end = time.monotonic() + 60
    while time.monotonic() < end:
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=20)
        try:
            connection.request("POST", "/v3/kv/put", '{"key": "aw==", "value": "dg=="}', {"Host": f"{space}.kv.test"})
            if connection.getresponse().status == 200:
                return
        except OSError:
            pass
        finally:
            connection.close()
        time.sleep(0.05)
    raise TimeoutError(space)


def idle(label, group, scale=1):
    def field(process, file, index):
        return int(pathlib.Path(f"/proc/{process.pid}/{file}").read_text().split()[index])

    def cpu():
        return sum(field(p, "stat", 13) + field(p, "stat", 14) for p in group) / os.sysconf("SC_CLK_TCK")

    time.sleep(15)
    begun = cpu()
    time.sleep(10)
    # Without the pages of files, which processes share.
    memory = sum(field(p, "statm", 1) - field(p, "statm", 2) for p in group) * os.sysconf("SC_PAGE_SIZE")
    print(f"{label}: {scale * (cpu() - begun) / 10:.2f} cores, {scale * memory >> 20} MiB", flush=True)


def fail_over(nodes, victim, spaces):
    port = PORT + 5 + (1 if victim == 0 else 0)
    with concurrent.futures.ThreadPoolExecutor(len(spaces)) as threads:
        list(threads.map(lambda space: put(space, port), spaces))
        nodes[victim].kill()
        begun = time.monotonic()
        list(threads.map(lambda space: put(space, port), spaces))
    print(f"kill -9: {len(spaces)} take writes after {time.monotonic() - begun:.2f} s", flush=True)


def create(space, quota="16MiB"):
    begun = time.monotonic()
    run("space", "create", space, "--quota", quota)
    put(space)
    return time.monotonic() - begun


def many(with_idle=True):
    nodes, spaces = pool(), [f"s{i}" for i in range(SPACES)]
    times = [create(spaces[0])]
    victim = int(run("space", "list").split("*")[0][-1])
    fail_over(nodes, victim, spaces[:1])
    nodes[victim] = node(victim)
    put(spaces[0], PORT + 5 + victim)
    time.sleep(2)
    times += [create(space) for space in spaces[1:]]
    print(f"create and write: median {statistics.median(times):.2f} s, maximum {max(times):.2f} s", flush=True)
    if with_idle:
        idle(f"{SPACES} spaces", nodes)
    else:
        time.sleep(10)
    print(run("pool", "list"))
    fail_over(nodes, 2, spaces)
    if with_idle:
        idle("with a dead node", nodes[:2])


def put_all(label, spaces):
    """Writes to each space, 32 at a time. It begins no write after 150 s."""
    def write(space):
        if time.monotonic() - begun > 150:
            return 0
        put(space)
        return 1

    begun = time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(32) as threads:
        count = sum(threads.map(write, spaces))
    print(f"{label}: {count} of {len(spaces)} have taken a write after {time.monotonic() - begun:.1f} s", flush=True)


def kill_under_load(nodes, spaces):
    """One space in 20 gets up to five writes a second."""
    def load(space):
        while not done.wait(0.2):
            put(space)

    done = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(len(spaces)) as threads:
        loads = threads.map(load, spaces[::20])
        try:
            time.sleep(5)
            nodes[2].kill()
            put_all("kill -9", spaces)
        finally:
            done.set()
        list(loads)


def multiply(spaces, originals):
    """Adds copies of the first spaces to the stopped nodes, because creating a thousand takes many minutes."""
    roots = [work / f"{PORT + i}" / "spaces" for i in range(3)]
    copies = [json.loads((root / "catalogue").read_text().split("\n", 1)[1]) for root in roots]
    catalogue = max(copies, key=lambda copy: copy["version"])
    catalogue["version"] += 1
    records = [record for record in catalogue["records"] if record["name"] in spaces[:originals]]
    for name, old in zip(spaces[originals:], itertools.cycle(records)):
        new = dict(old, id=str(uuid.uuid4()), name=name, version=catalogue["version"])
        catalogue["records"].append(new)
        for root in roots:
            shutil.copytree(*(root / f"{one['name']}.{uuid.UUID(one['id']).hex[:12]}" for one in (old, new)))
    text = json.dumps(catalogue) + "\n"
    for root in roots:
        (root / "catalogue").write_text(f"recoverkv catalogue 1 {zlib.crc32(text.encode()):08x}\n{text}")
    os.sync()


def dense():
    spaces = [f"s{i:04}" for i in range(int(sys.argv[3]) if sys.argv[3:] else 1000)]
    # The limit has to cover 4 MiB for each replica.
    settings = f"max-replicas = {len(spaces)}, memory-limit = 12GiB"
    nodes = pool(settings=settings)
    for space in spaces[:3]:
        create(space)
    time.sleep(4)
    for process in nodes:
        process.kill()
        process.wait()
    multiply(spaces, 3)
    nodes = [node(i, settings=settings) for i in range(3)]
    put_all("cold start", spaces)
    idle(f"{len(spaces)} spaces", nodes)
    print(run("pool", "list") + f"space list: {len(run('space', 'list').splitlines())} lines", flush=True)
    kill_under_load(nodes, spaces)


def lose(nodes):
    for i, process in enumerate(nodes):
        process.kill()
        process.wait()
        shutil.rmtree(work / f"{PORT + i}")


def restore_of(count, quota):
    """Archives KEYS keys in so many spaces. Returns the times of the command, and until all spaces take writes."""
    archive, spaces, data = work / f"archive{count}", [f"s{i}" for i in range(count)], work / "data.tsv"
    archive.mkdir()
    data.write_text("".join(f"key/{i:012}\t{os.urandom(50).hex()}\n" for i in range(KEYS // count)))
    nodes = pool(settings=f'archive {{ url = "{archive}", key-file = "{work}/keys" }}')
    for space in spaces:
        run("space", "create", space, "--quota", quota)
        run("load", data, "--space", space)
    time.sleep(15)
    lose(nodes)

    members = ",".join(f"n{n}@127.0.0.1:{PORT + n}" for n in range(3))
    command = [PROGRAM, "pool", "restore", archive, work, "--key-file", work / "keys", "--nodes", members, "--json"]
    times = []
    for _ in range(3):
        begun = time.monotonic()
        lines = subprocess.check_output(command).splitlines()
        written = time.monotonic() - begun
        assert [json.loads(line)["source"]["keys"] for line in lines[1:]] == [KEYS // count] * count
        for i in range(3):
            (work / f"n{i}").rename(work / f"{PORT + i}")
        nodes = [node(i) for i in range(3)]
        for space in spaces:
            put(space)
        times.append((written, time.monotonic() - begun))
        print(f"{KEYS} keys in {count}: restored in {written:.1f} s, serving after {times[-1][1]:.1f} s", flush=True)
        lose(nodes)
    return map(statistics.median, zip(*times))


def restore():
    subprocess.check_call([PROGRAM, "archive", "keygen", work / "keys"])
    ratios = [several / one for one, several in zip(restore_of(1, "1GiB"), restore_of(SPACES, "16MiB"))]
    print(f"{SPACES} spaces against one: {ratios[0]:.2f} for the command, {ratios[1]:.2f} until all take writes")


def etcd():
    def url(port):
        return f"http://127.0.0.1:{port}"

    for port in range(PORT + 100, PORT + 200, 10):
        for i in range(3):
            spawn("etcd", "--name", i, "--data-dir", work / f"{port + i}",
                  "--listen-peer-urls", url(port + i), "--initial-advertise-peer-urls", url(port + i),
                  "--listen-client-urls", url(port + 5 + i), "--advertise-client-urls", url(port + 5 + i),
                  "--initial-cluster", ",".join(f"{n}={url(port + n)}" for n in range(3)))
        put("etcd", port + 5)
    idle("10 etcd clusters, times 10", processes, 10)
    for process in processes[2::3]:
        process.kill()
    idle("with a dead node", processes[0::3] + processes[1::3], 10)


def bench(*options, keys=1000, seconds=4, port=PORT):
    report = run("bench", "mixed", "--keys", keys, "--warmup", 1, "--duration", seconds, "--json", "-", *options,
                 port=port)
    return max(json.loads(report)["operations"], key=lambda figures: figures["perSecond"])


def flood():
    def quiet():
        return bench("--space", "quiet", "--reads", 0, "--callers", 1, keys=10)["latency"]["p99"]

    pool()
    for space in "quiet", "noisy":
        create(space, "256MiB")
    with concurrent.futures.ThreadPoolExecutor() as threads:
        for turn in range(4):
            alone = quiet()
            noisy = threads.submit(bench, "--space", "noisy", "--reads", 0, "--callers", 1024, seconds=7)
            time.sleep(1)
            beside, rate = quiet(), noisy.result()["perSecond"]
            epoch = json.loads(run("status", "--space", "quiet", "--json"))["nodes"][0]["epoch"]
            print(turn or "warm-up", f"p99 {alone} alone, {beside} beside {rate:.0f} puts/s; epoch {epoch}", flush=True)


def default():
    pool()
    pool(PORT + 10, sys.argv[3])
    for turn in range(4):
        for reads in 0, 1:
            rates = [round(bench("--reads", reads, port=port)["perSecond"]) for port in (PORT, PORT + 10)]
            print(turn or "warm-up", "gets" if reads else "puts", rates, f"{rates[0] / rates[1]:.2f}", flush=True)


try:
    {"many": many, "kill": lambda: many(with_idle=False), "restore": restore,
     "dense": dense, "etcd": etcd, "flood": flood, "default": default}[sys.argv[2]]()
except Exception:
    print((work / "log").read_text()[-4000:], file=sys.stderr)
    raise
finally:
    for started in processes:
        started.kill()
        started.wait()
    shutil.rmtree(work)
