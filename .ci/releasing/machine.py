"""Runs one check at a time, on an idle machine, and leaves none of its processes."""
import contextlib
import fcntl
import os
import signal
import subprocess
import tempfile
import time
import uuid
from pathlib import Path

from .repository import Refusal

SIGNALS = [signal.SIGINT, signal.SIGTERM, signal.SIGHUP]
INTERRUPTED_CODE = 130
# The processes of a check inherit this variable, even those that leave its process group or lose their parent.
MARK = f"RECOVERKV_RELEASE_{uuid.uuid4().hex}"
# A chaos run needs time to remove its namespaces and mounts.
GRACE_SECONDS = 120
SAMPLE_SECONDS = 3


def exclude_other_runs() -> None:
    """The lock is the same for all clones, and ends with this process."""
    path = Path(tempfile.gettempdir(), "recoverkv-release.lock")
    try:
        fcntl.flock(os.open(path, os.O_RDONLY | os.O_CREAT, 0o644), fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        raise Refusal(f"another .ci/release is running on this machine, and holds {path}") from None


def cpu_seconds() -> dict[str, float]:
    """By process, with its children that have ended. In a container, /proc/stat would describe the host."""
    seconds = {}
    for process in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            name, _, fields = (process / "stat").read_text(errors="replace").rpartition(")")
            seconds[f"{name})"] = sum(map(int, fields.split()[11:15])) / os.sysconf("SC_CLK_TCK")
    return seconds


def wait_until_idle(check: str, max_load: float, minutes: float) -> None:
    deadline, is_announced = time.monotonic() + 60 * minutes, False
    while max_load < (os.cpu_count() or 1):
        before = cpu_seconds()
        time.sleep(SAMPLE_SECONDS)
        loads = {name: (seconds - before.get(name, 0)) / SAMPLE_SECONDS for name, seconds in cpu_seconds().items()}
        if (load := sum(loads.values())) <= max_load:
            return
        busiest = ", ".join(sorted(filter(loads.get, loads), key=loads.get, reverse=True)[:3])
        reason = f"{check} measures time, but other processes use {load:.1f} CPUs, above all {busiest}"
        if time.monotonic() >= deadline:
            raise Refusal(reason)
        if not is_announced:
            print(f"{time.strftime('%T')} {reason}; waiting for up to {minutes:g} minutes", flush=True)
            is_announced = True


def signal_started(number: int) -> int:
    """Signals the processes that this run has started, and counts them."""
    count = 0
    for process in Path("/proc").glob("[0-9]*"):
        # A process may have ended, or belong to another user.
        with contextlib.suppress(OSError):
            if MARK.encode() in (process / "environ").read_bytes():
                os.kill(int(process.name), number)
                count += 1
    return count


def stop_started() -> None:
    """Leaves no process that would take ports or CPU time from the next attempt."""
    deadline = time.monotonic() + GRACE_SECONDS
    signal_started(signal.SIGTERM)
    while signal_started(signal.SIGCONT) and time.monotonic() < deadline:
        time.sleep(0.2)
    signal_started(signal.SIGKILL)


def interrupt(*_: object) -> None:
    # A signal often arrives twice, and the second must not end the clean-up.
    for number in SIGNALS:
        signal.signal(number, signal.SIG_IGN)
    raise KeyboardInterrupt


def run_logged(path: Path, command: list[str], variables: dict[str, str]) -> bool:
    if path.exists():
        path.rename(path.with_suffix(f".{len(list(path.parent.glob(f'{path.stem}.*.log'))) + 1}.log"))
    print(f"{time.strftime('%T')} {path.stem}, with its output in {path}", flush=True)
    with open(path, "w", encoding="utf-8") as log:
        # On an interruption, subprocess.run would kill the command before it has cleaned up.
        code = subprocess.Popen(command, env=os.environ | variables | {MARK: "1"}, stdin=subprocess.DEVNULL, stdout=log,
                                stderr=subprocess.STDOUT).wait()
    if -code in SIGNALS or code == INTERRUPTED_CODE:
        interrupt()
    return code == 0
