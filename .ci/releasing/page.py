"""The page of results, which is the only state of a release."""
import re
from pathlib import Path
from typing import NamedTuple

from . import rules
from .repository import PAGE, head, version_at

TITLE = "# Results of the release checks for "
RESULTS = """

`.ci/release` writes this page, and [Testing](testing.md) explains the checks. A check runs at its commit, and its
processes are those of the packages, which have the same product code. The gate, `managed`, `lowest`, `vm-container` and
`vm-arm64` compile that code themselves, as do the simulations, the fuzzer and the specs with nodes in their process.

A *passed* check ran on this release's product code. One that is *carried over* passed on earlier code, and its own
inputs have not changed since. An *outdated* one passed before its inputs changed.

| Check | Outcome | Minutes | Commit |
|---|---|---|---|
"""
ATTEMPTS = """
## Attempts that did not pass

| Attempt | Commit | Seed | Failing line | Cause |
|---|---|---|---|---|
"""
PASSED, CARRIED, OUTDATED = "passed", "carried over", "**outdated**"
FAILED, INTERRUPTED, NOT_RUN = "**failed**", "**interrupted**", "**not run**"
UNKNOWN = "unknown"


class Result(NamedTuple):
    outcome: str = NOT_RUN
    minutes: str = ""
    commit: str = ""

    def holds(self) -> bool:
        return self.outcome.startswith((PASSED, CARRIED))


class Attempt(NamedTuple):
    commit: str
    seed: str = ""
    line: str = "interrupted"
    cause: str = ""

    def lacks_cause(self) -> bool:
        return self.line != "interrupted" and self.cause.lower() in (UNKNOWN, "")


def rows_of(text: str) -> list[dict[str, str]]:
    """The rows of all tables, by the names of their columns."""
    rows, columns = [], []
    for line in text.splitlines():
        cells = [cell.strip() for cell in re.split(r"(?<!\\)\|", line)[1:-1]]
        if line.startswith("| `"):
            rows.append(dict(zip(columns, [cells[0].strip("`"), *cells[1:]])))
        elif line.startswith("| "):
            columns = cells
    return rows


def table(rows: dict[str, Result] | dict[str, Attempt]) -> str:
    return "".join(f"| `{name}` | {' | '.join(row)} |\n" for name, row in rows.items())


class Page:
    """The page as it applies to HEAD. Read it again for each change, because a cause may be recorded at any time."""

    def __init__(self, checks: list[str]):
        self.commit = head()
        self.version = version_at(self.commit)
        self.results = dict.fromkeys(checks, Result())
        self.attempts: dict[str, Attempt] = {}
        text = Path(PAGE).read_text(encoding="utf-8") if Path(PAGE).exists() else ""
        for row in rows_of(text):
            self.read(row)
        if not text.startswith(f"{TITLE}{self.version}\n"):
            self.begin_release()

    def read(self, row: dict[str, str]) -> None:
        if "Attempt" in row:
            self.attempts[row["Attempt"]] = Attempt(row["Commit"], row["Seed"], row["Failing line"], row["Cause"])
        elif (check := row["Check"]) in self.results:
            self.results[check] = self.judged(check, Result(row["Outcome"], row["Minutes"], row["Commit"]))
            # The page of 0.6.0 has this column in place of the second table.
            for outcome, commit in re.findall(r"(\w+) at (\w+)", row.get("Earlier attempts", "")):
                failure = Attempt(commit, "", "not recorded", UNKNOWN)
                self.add(check, failure if outcome == "failed" else Attempt(commit))

    def judged(self, check: str, result: Result) -> Result:
        if not result.holds() and result.outcome != OUTDATED:
            return result
        if rules.inputs_have_changed(check, result.commit, self.commit):
            return result._replace(outcome=OUTDATED)
        if (version := version_at(result.commit)) != self.version:
            return result._replace(outcome=f"{CARRIED} from {version}")
        is_earlier_code = rules.have_changed(rules.PRODUCT, result.commit, self.commit)
        return result._replace(outcome=CARRIED if is_earlier_code else PASSED)

    def begin_release(self) -> None:
        for check, result in self.results.items():
            if not result.holds() or self.unexplained(check):
                self.results[check] = Result()
        self.attempts.clear()

    def attempts_of(self, check: str) -> dict[str, Attempt]:
        return {name: attempt for name, attempt in self.attempts.items() if name.startswith(f"{check}.")}

    def unexplained(self, check: str) -> list[str]:
        """The attempts that block the release."""
        if rules.is_among(check, rules.NOT_SAFETY):
            return []
        return [name for name, attempt in self.attempts_of(check).items() if attempt.lacks_cause()]

    def add(self, check: str, attempt: Attempt) -> str:
        name = f"{check}.{max((int(name.split('.')[1]) for name in self.attempts_of(check)), default=0) + 1}"
        self.attempts[name] = attempt
        return name

    def reopen(self, check: str, result: Result = Result()) -> None:
        """Replaces a result before another attempt. A failure is among the attempts already."""
        if self.results[check].outcome == INTERRUPTED:
            self.add(check, Attempt(self.results[check].commit))
        self.results[check] = result

    def write(self) -> None:
        text = TITLE + self.version + RESULTS + table(self.results)
        if self.attempts:
            text += ATTEMPTS + table(self.attempts)
        # The rename keeps the page whole if this process is killed.
        page = Path(PAGE).resolve()
        page.with_suffix(".new").write_text(text, encoding="utf-8")
        page.with_suffix(".new").replace(page)
