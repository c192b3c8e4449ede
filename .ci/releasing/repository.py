"""What the release checks read from git."""
import functools
import re
import subprocess
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PAGE = "docs/internals/results.md"
EXPLAINS = re.compile(r"^Explains: *(.*)$", re.MULTILINE)


class Refusal(Exception):
    pass


def output(*command: str) -> str:
    done = subprocess.run(command, stdout=subprocess.PIPE, encoding="utf-8", check=False)
    if done.returncode:
        raise Refusal(f"`{' '.join(command)}` exited with {done.returncode}")
    return done.stdout.strip()


def head() -> str:
    return output("git", "rev-parse", "HEAD")[:8]


def clean_commit() -> str:
    if changes := output("git", "status", "--porcelain", "--", f":!{PAGE}"):
        raise Refusal(f"a result belongs to a commit, so commit these changes first:\n{changes}")
    return head()


@functools.cache
def text_at(commit: str, path: str) -> str:
    return output("git", "show", f"{commit}:{path}")


@functools.cache
def explanations(commit: str) -> set[str]:
    """What follows `Explains:` in the messages up to a commit. Such a line counts only if the body says more."""
    found = set()
    for message in output("git", "log", "-z", "--format=%B", "--grep=^Explains:", commit, "--").split("\0"):
        body = message.partition("\n")[2]
        if EXPLAINS.sub("", body).strip():
            found.update(EXPLAINS.findall(body))
    return found


def version_at(commit: str) -> str:
    return re.findall("<Version>(.*)</Version>", text_at(commit, "Directory.Build.props"))[0]


@functools.cache
def changed_files(old: str, new: str) -> set[str] | None:
    """None if the clone lacks the old commit, as after a rebase."""
    done = subprocess.run(["git", "diff", "--name-only", "--no-renames", "-z", old, new, "--"],
                          capture_output=True, encoding="utf-8", check=False)
    return None if done.returncode else set(done.stdout.split("\0")) - {"", PAGE}
