#!/usr/bin/env python3
"""Counts the results of the specs under Wine, and exits with 1 if a failure has no excuse.

Usage: verdict.py XUNIT_XML CONTROLS_DLL WINE

A line of gaps.tsv has a control and a regular expression. It excuses the failures that match the expression, provided
that the control passes on Linux, and fails under Wine with an error that matches too.
"""
import re
import subprocess
import sys
from collections import Counter
from pathlib import Path
from xml.etree import ElementTree


def run(*command: str | Path) -> subprocess.CompletedProcess:
    return subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=120, check=False)


def shown_gaps(controls: Path, wine: str) -> dict[str, str]:
    gaps = dict(line.split("\t") for line in Path(__file__).with_name("gaps.tsv").read_text().splitlines())
    for control, error in gaps.items():
        linux, windows = run("dotnet", controls, control), run(wine, controls.with_suffix(".exe"), control)
        if linux.returncode != 0 or windows.returncode == 0 or not re.search(error, windows.stderr, re.DOTALL):
            sys.exit(f"not ok - the control {control} shows no such gap\nLinux: {linux.stderr}\nWine: {windows.stderr}")
        print(f"ok - the control {control} passes on Linux and fails under Wine")
    return gaps


def main(report: str, controls: str, wine: str) -> int:
    gaps = shown_gaps(Path(controls), wine)
    results = ElementTree.parse(report)
    counts = Counter()
    # An error is a failure outside a spec, such as that of a fixture's disposal.
    for test in [*results.iter("test"), *results.iter("error")]:
        name, result = test.get("name"), test.get("result", "Fail")
        if result == "Skip":
            print(f"skipped - {name}: {test.findtext('reason')}")
        elif result != "Pass":
            failure = f"{test.findtext('failure/message')}\n{test.findtext('failure/stack-trace')}"
            gap = next((control for control, error in gaps.items() if re.search(error, failure, re.DOTALL)), None)
            print(f"excused by {gap} - {name}" if gap else f"not ok - {name}\n{failure}")
            result = "Excused" if gap else "Fail"
        counts[result] += 1
    print(f"{counts['Pass']} passed, {counts['Fail']} failed, {counts['Skip']} skipped, {counts['Excused']} excused")
    return 0 if counts["Pass"] and not counts["Fail"] else 1


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
