"""The load of archive.sh, in the administrator's home directory.

write         puts numbered keys through each node until that node is gone, and records when each was acknowledged
compare DUMP  checks a dump against that record, and prints the figures
"""
import base64
import concurrent.futures
import http.client
import json
import pathlib
import ssl
import sys
import time

RECORD, PROMISED_SECONDS, FROZEN_SECONDS = pathlib.Path("acknowledged.json"), 5, 5


def write(node: int) -> list[float]:
    tls = ssl.create_default_context(cafile="cluster/authority.pem")
    tls.load_cert_chain("cluster/admin/admin.pem", "cluster/admin/admin.key")
    connection = http.client.HTTPSConnection(f"10.0.0.{node + 1}", 2379, context=tls, timeout=30)
    times: list[float] = []
    while True:
        text = base64.b64encode(f"w{node}/{len(times)}".encode()).decode()
        try:
            connection.request("POST", "/v3/kv/put", json.dumps({"key": text, "value": text}))
            response = connection.getresponse()
            body = response.read()
        except (OSError, http.client.HTTPException):
            return times
        assert response.status == 200, body
        times.append(time.monotonic())
        time.sleep(0.01)


def compare(file: str) -> None:
    dump = dict(line.split("\t") for line in pathlib.Path(file).read_text().splitlines())
    writers: list[list[float]] = json.loads(RECORD.read_text())
    end = max(times[-1] for times in writers)
    lost: list[float] = []
    for node, times in enumerate(writers):
        assert end - times[-1] < PROMISED_SECONDS < end - times[0], f"writer {node} ended early"
        kept = sum(key.startswith(f"w{node}/") for key in dump)
        assert all(dump[f"w{node}/{i}"] == f"w{node}/{i}" for i in range(kept))
        lost += times[kept:]
    seconds = end - min(lost, default=end)
    pause = max(later - earlier for times in writers for earlier, later in zip(times, times[1:]))
    print(f"{len(dump)} keys restored; {len(lost)} of {sum(map(len, writers))} writes lost, those of the last "
          f"{seconds:.2f} s; longest pause of a writer {pause:.2f} s")
    assert seconds < PROMISED_SECONDS, seconds
    assert pause < FROZEN_SECONDS, pause


if sys.argv[1] == "write":
    RECORD.write_text(json.dumps(list(concurrent.futures.ThreadPoolExecutor(3).map(write, range(3)))))
else:
    compare(sys.argv[2])
