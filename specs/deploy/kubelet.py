#!/usr/bin/python3
"""A stand-in for the kubelet, which runs the commands of the static pods as processes, and for crictl."""
import os
import pathlib
import re
import signal
import subprocess
import sys
import time

import yaml

MANIFESTS, RUNNING = pathlib.Path("/etc/kubernetes/manifests"), pathlib.Path("/run/pods")


def kubelet() -> None:
    RUNNING.mkdir()
    pods: dict[str, subprocess.Popen] = {}
    while True:
        for name, process in list(pods.items()):
            if process.poll() is not None:
                (RUNNING / name).unlink()
                del pods[name]
            elif not (MANIFESTS / f"{name}.yaml").exists():
                process.terminate()
        for manifest in MANIFESTS.glob("*.yaml"):
            if manifest.stem not in pods and (pod := yaml.safe_load(manifest.read_text())):
                pods[manifest.stem] = subprocess.Popen(pod["spec"]["containers"][0]["command"])
                (RUNNING / manifest.stem).write_text(str(pods[manifest.stem].pid))
        time.sleep(0.1)


def crictl(*arguments: str) -> None:
    match arguments:
        case "ps", "-q", "--name", pattern:
            print("".join(f"{pod.name}\n" for pod in RUNNING.iterdir() if re.search(pattern, pod.name)), end="")
        case "stop", name:
            try:
                os.kill(int((RUNNING / name).read_text()), signal.SIGKILL)
            except (FileNotFoundError, ProcessLookupError):
                return
            while (RUNNING / name).exists():
                time.sleep(0.02)
        case _:
            sys.exit(f"crictl: this stand-in does not know: {arguments}")


if sys.argv[0].endswith("crictl"):
    crictl(*sys.argv[1:])
else:
    kubelet()
