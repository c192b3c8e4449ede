#!/usr/bin/env python3
"""Measures what an archive costs, and how long a restore takes. Usage: specs/archive-figures.py RECOVERKV [puts|restore]

All processes run on loopback, and the archive is an encrypted one in SeaweedFS, whose `weed` must be on the PATH."""
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time

PROGRAM, PORT, MILLION = sys.argv[1], 25300, 1_000_000
work = pathlib.Path(tempfile.mkdtemp(prefix="recoverkv-figures-"))
processes = []
S3 = f"127.0.0.1:{PORT + 20}"
os.environ.update(AWS_ENDPOINT_URL_S3=f"http://{S3}", AWS_SHARED_CREDENTIALS_FILE=f"{work}/credentials",
                  AWS_ACCESS_KEY_ID="", AWS_WEB_IDENTITY_TOKEN_FILE="", AWS_PROFILE="default")


def run(*arguments):
    check = arguments[0] != "status"  # It is polled, and fails while the cluster takes no writes.
    return subprocess.run([PROGRAM, *map(str, arguments)], check=check, capture_output=True, text=True).stdout


def start(name, port, count, archived, settings=""):
    members = [f"n{i}@127.0.0.1:{port + i}" for i in range(count)]
    archive = f'archive {{ url = "s3://backups/{name}", key-file = "{work}/keys", s3.endpoint = "http://{S3}" }}'
    for i in range(count):
        config = work / f"{name}{i}.conf"
        config.write_text(
            f'recoverkv {{ node = n{i}, members = {json.dumps(members)}, data = "{work}/{name}{i}"\n'
            f"{archive if archived else ''}\n{settings} }}")
        processes.append(subprocess.Popen([PROGRAM, "node", "--config", config], stderr=subprocess.DEVNULL))
    run("put", "ready", "yes", "--contact", f"127.0.0.1:{port}", "--timeout", 60)


def stop():
    while processes:
        processes[-1].kill()
        processes.pop().wait()


def timed(action):
    begun = time.monotonic()
    action()
    return round(time.monotonic() - begun, 1)


def puts():
    ports = {"without": PORT, "with": PORT + 10}
    for name, port in ports.items():
        start(name, port, 3, name == "with")
    for turn in range(5):
        for name, port in ports.items():
            run("bench", "mixed", "--callers", 256, "--reads", 0, "--distribution", "uniform", "--keys", 20000,
                "--warmup", 2, "--duration", 6, "--contact", f"127.0.0.1:{port}", "--json", work / "report.json")
            print(name, turn or "warm-up", rate(json.loads((work / "report.json").read_text())), "puts/s", flush=True)
    print(run("archive", "list", "s3://backups/with"))


def rate(report):
    return round(max(figures["perSecond"] for figures in report["operations"]))


def restore():
    (work / "data.tsv").write_text("".join(f"key{i * 7919 % MILLION:09}\t{i:032x}\n" for i in range(MILLION)))
    contact = ["--contact", f"127.0.0.1:{PORT}"]

    def write(times):
        for _ in range(times):
            run("load", work / "data.tsv", *contact)
        time.sleep(3)
        stop()

    def restores():
        shutil.rmtree(work / "restored", ignore_errors=True)
        return timed(lambda: run("restore", "s3://backups/one", work / "restored", "--key-file", work / "keys"))

    # The archive's only snapshot has the keys. The node also starts from that checkpoint, and replays the same writes.
    start("one", PORT, 1, False)
    write(1)
    start("one", PORT, 1, True, "checkpoint { writes = 1000000000, bytes = 100GiB }")
    while "restorable to" not in run("status", *contact):
        time.sleep(1)
    write(1)
    for _ in range(3):
        restart = timed(lambda: start("one", PORT, 1, False, "checkpoint.writes = 1000000000"))
        stop()
        print(f"1,000,000 writes: restart {restart} s, restore {restores()} s", flush=True)
    start("one", PORT, 1, True)
    write(9)
    print(f"10,000,000 writes: restore {restores()} s")
    print(run("archive", "list", "s3://backups/one"))


s3 = subprocess.Popen(
    ["dotnet", "run", "--project", pathlib.Path(__file__).parent / "RecoverKV.Chaos", "-c", "Release", "--",
     "s3", S3, work / "credentials", "--reliable"], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
try:
    assert s3.stdout.readline().startswith(b"{"), "the S3 server did not start"
    run("archive", "keygen", work / "keys")
    for part in sys.argv[2:] or ["puts", "restore"]:
        {"puts": puts, "restore": restore}[part]()
        stop()
finally:
    stop()
    s3.communicate()
    shutil.rmtree(work)
