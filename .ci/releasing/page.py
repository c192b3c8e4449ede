"""The page of results. It and the messages of the commits are the only state of a release."""
import re
from pathlib import Path
from typing import NamedTuple

from . import rules
from .repository import PAGE, explanations, head, version_at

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
## Open failures

A failure stays here until its check has passed. One of safety also needs a commit that explains it.

| Attempt | Commit | Seed | Failing line |
|---|---|---|---|
"""
PASSED, CARRIED, OUTDATED = "passed", "carried over", "**outdated**"
FAILED, INTERRUPTED, NOT_RUN = "**failed**", "**interrupted**", "**not run**"


class Result(NamedTuple):
    outcome: str = NOT_RUN
    minutes: str = ""
    commit: str = ""

    def holds(self) -> bool:
        return self.outcome.startswith((PASSED, CARRIED))


class Attempt(NamedTuple):
    commit: str
    seed: str
    line: str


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
    """The page as it applies to HEAD."""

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
            self.attempts[row["Attempt"]] = Attempt(row["Commit"], row["Seed"], row["Failing line"])
        elif (check := row["Check"]) in self.results:
            self.results[check] = self.judged(check, Result(row["Outcome"], row["Minutes"], row["Commit"]))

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
        explained = explanations(self.commit)
        return [name for name in self.attempts_of(check) if self.reference(name) not in explained]

    def reference(self, name: str) -> str:
        """How a commit names an attempt. The name alone is used again once the attempt has left the page."""
        return f"{name} at {self.attempts[name].commit}"

    def add(self, check: str, attempt: Attempt) -> str:
        name = f"{check}.{max((int(name.split('.')[1]) for name in self.attempts_of(check)), default=0) + 1}"
        self.attempts[name] = attempt
        return name

    def drop_settled(self) -> None:
        """An explained attempt stays until its check passes, because the repeat needs its seed."""
        for check, result in self.results.items():
            if result.holds():
                for name in self.attempts_of(check).keys() - self.unexplained(check):
                    del self.attempts[name]

    def write(self) -> None:
        self.drop_settled()
        text = TITLE + self.version + RESULTS + table(self.results)
        if self.attempts:
            text += ATTEMPTS + table(self.attempts)
        # The rename keeps the page whole if this process is killed.
        page = Path(PAGE).resolve()
        page.with_suffix(".new").write_text(text, encoding="utf-8")
        page.with_suffix(".new").replace(page)
