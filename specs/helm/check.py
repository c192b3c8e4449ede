#!/usr/bin/env python3
"""Checks the Helm chart in docker/helm/recoverkv with real Helm, a real API server and real controllers.

Usage: specs/helm/check.py PATH-OF-RECOVERKV [SCENARIO]...    scenarios.py lists them.
Needs root, iproute2, etcd, curl, openssl, weed, helm, kubectl, kube-apiserver and kube-controller-manager on the path.
Everything runs in network, mount and process namespaces of its own. Scenarios mostly wait, so four run at once.
"""
import concurrent.futures
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import traceback

sys.dont_write_bytecode = True
from certmanager import define_certificates
from kubernetes import Namespace, start_control_plane
from release import ROOT, Release
from scenarios import SCENARIOS


def run_scenario(name, program):
    release = Release(Namespace(name), program)
    try:
        SCENARIOS[name](release)
        return True
    except Exception:
        lines = [f"not ok - {name}", traceback.format_exc()]
        for log in sorted(release.namespace.folder.glob("pods/*/log"), key=os.path.getmtime)[-8:]:
            lines += [f"--- {log.parent.name}", *log.read_text().splitlines()[-15:]]
        print("\n".join(lines), file=sys.stderr, flush=True)
        return False
    finally:
        if release.kubelet:
            release.kubelet.is_stopped = True


def run_scenarios(work, program, names):
    os.chdir(work)
    start_control_plane()
    define_certificates()
    with concurrent.futures.ThreadPoolExecutor(4) as threads:
        return 0 if all(list(threads.map(lambda name: run_scenario(name, program), names))) else 1


def isolate(program, names):
    """Runs this script as the first process of new namespaces, so that all that it starts ends with it."""
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with tempfile.TemporaryDirectory(prefix="recoverkv-helm-") as work:
        code = subprocess.call(["unshare", "--net", "--mount-proc", "--pid", "--fork", "--kill-child",
                                sys.executable, __file__, "--isolated", work, program, *names])
        if code:
            subprocess.call([ROOT / ".ci/keep", work])
        return code


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["--isolated", work, program, *names]:
            sys.exit(run_scenarios(work, pathlib.Path(program), names))
        case [program, *names] if os.path.isfile(program) and SCENARIOS.keys() >= set(names):
            sys.exit(isolate(os.path.realpath(program), dict.fromkeys(names) or SCENARIOS))
        case _:
            sys.exit(__doc__)
