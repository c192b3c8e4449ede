"""The client of PythonEtcd3Spec. Usage: python_etcd3.py PORT PORT PORT

It writes, watches and renews in the background. For each line of input, it checks its lock and that it still makes
progress, and prints "ok". At the end of input, it checks the whole run and prints "passed".
"""
import itertools
import sys
import threading
import time

import etcd3
import grpc

TTL = 10
UNREACHABLE = (etcd3.exceptions.ConnectionFailedError, etcd3.exceptions.ConnectionTimeoutError)


def connect():
    # The library takes one host and one port. It joins them to a gRPC target, which can list several addresses.
    host, port = ("ipv4:" + ",".join(f"127.0.0.1:{port}" for port in sys.argv[1:])).rsplit(":", 1)
    return etcd3.client(host, port, timeout=30, grpc_options=[("grpc.enable_http_proxy", 0)])


def wait_until(condition, what):
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline, f"timed out waiting for {what}"
        time.sleep(0.02)


def write():
    for i in itertools.count():
        if stop_writing.wait(0.01):
            return
        try:
            acknowledged.append((client.put(f"k/{i}", "v").header.revision, f"k/{i}".encode()))
        except UNREACHABLE:
            pass  # The put may or may not be applied.


def watch():
    while True:
        try:
            for event in client.watch_prefix("k/", start_revision=events[-1][0] + 1 if events else 1)[0]:
                events.append((event.mod_revision, event.key))
        except (*UNREACHABLE, grpc.RpcError) as error:
            broken_watches.append(error)  # The library does not resume a watch.
            time.sleep(0.1)


def renew():
    while True:
        try:
            renewals.extend(response.TTL for response in lease.refresh() + lock.refresh())
        except UNREACHABLE:
            pass  # The next round reaches another node.
        time.sleep(0.5)


def check_progress():
    puts, renewed = len(acknowledged), len(renewals)
    wait_until(lambda: len(acknowledged) >= puts + 20 and len(renewals) > renewed, "puts and renewals")
    assert client.get("leased")[0] == b"v"
    assert lock.is_acquired()
    assert not rival().acquire(timeout=0)


def rival():
    return connect().lock("mutex", TTL)


client = connect()
acknowledged, events, broken_watches, renewals = [], [], [], []
stop_writing = threading.Event()
lease, lock = client.lease(TTL), client.lock("mutex", TTL)
client.put("leased", "v", lease)
assert lock.acquire(timeout=0)
client.put("abandoned", "v", client.lease(TTL))
writer, *others = [threading.Thread(target=target, daemon=True) for target in (write, watch, renew)]
for thread in writer, *others:
    thread.start()

for _ in sys.stdin:
    check_progress()
    print("ok", flush=True)

wait_until(lambda: client.get("abandoned")[0] is None, "the lease that is not renewed to expire")
check_progress()
assert set(renewals) == {TTL}, renewals
assert lock.release() and rival().acquire(timeout=0)

stop_writing.set()
writer.join()
stored = sorted((item.mod_revision, item.key) for _, item in client.get_prefix("k/"))
assert set(acknowledged) <= set(stored), set(acknowledged) - set(stored)
wait_until(lambda: events[-1] == stored[-1], "the last event")
assert events == stored, (events, stored)
assert broken_watches, "the watch was never interrupted"
print("passed", flush=True)
