"""Finds the failure in the output of a check, and makes text fit for the manual."""
import re

from .repository import ROOT

LONGEST_LINE = 240
# The first of these that occurs is the failure. Without any, it is the last line.
FAILURES = [
    r"^ *Failed (?:RecoverKV\.(?:\w+\.)*(?=\w+\.\w))?(.+) \[.*\]\n *Error Message:\n((?:(?! *Stack Trace:).*\n){1,4})",
    r"^ *((?:VIOLATION|NOT RUN): .*)",
    r"^(not ok - .*)(?:\nTraceback.*\n(?: .*\n)+(.*))?",
    r"^(Unhandled exception.*)",
    r"^(.*: error \w+: .*?)(?: \[.*\])?$",
    # The simulators.
    r"^(seed \d+: .*)",
    # etcd's suite, and Go's tests.
    r"^((?:FAILED\t|--- FAIL: ).*)",
    r"\*\*(a difference was found)\*\*(?:.*\n)*?```\n(.*(?:\n[^`\n].*){0,2})",
    r"^\| Outcome \| \*\*(.*)\*\*",
]


def cell(text: str) -> str:
    """One line without the directories and hosts of this machine, which cannot end a cell of a table."""
    text = re.sub(r"\b\w+://\S+", "URL", text.replace(f"{ROOT}/", ""))
    text = re.sub(r"""(?<![\w.*])/(?:[^\s/'"`()]+/)+|\b[A-Z]:\\(?:[^\s\\]+\\)*""", "", text)
    return re.sub(r"\\*\|", r"\\|", " ".join(re.sub(r"[\x00-\x1f\x7f]", " ", text).split()))


def failure_in(log: str) -> tuple[str, str]:
    """The seed, if the check has one, and the failing line as a code span."""
    log = re.sub(r"\x1b\[[0-9;?]*[a-zA-Z]", "", log)
    found = next(filter(None, (re.search(pattern, log, re.MULTILINE) for pattern in FAILURES)), None)
    line = ": ".join(filter(None, found.groups())) if found else log.strip().rpartition("\n")[2]
    line = cell(line).replace("`", "'") or "no output"
    seeds = re.findall(r"^seed (\d+)\b", log[:found.end()] if found else log, re.MULTILINE)
    return "".join(seeds[-1:]), f"`{line[:LONGEST_LINE]}{'...' * (len(line) > LONGEST_LINE)}`"
