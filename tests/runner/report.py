"""Summarises ctest's JUnit files.

    report.py FILE              lists the tests that were skipped, by reason, and those that failed
    report.py --count FILE...   prints the totals

A test that passed is listed as partly skipped if it printed a line with "skipped:".
"""
import re
import sys
import textwrap
from collections import Counter, defaultdict
from xml.etree import ElementTree

SKIP = re.compile(r"(?m)^(?:\S+: )?skipped: (.+)")
FAILURE = re.compile(r"(?m)^.*(?:: FAILED: |ERROR: \w+Sanitizer|runtime error: |\[ +(?:ERROR|LINE) +\] --- ).*")


def outcome(case):
    """ctest also calls a test skipped if its program is missing, which is a failure."""
    if case.get("status") == "run":
        return "passed"
    return "failed" if case.find("skipped[@message='SKIP_RETURN_CODE=77']") is None else "skipped"


def print_totals(paths):
    count = Counter(outcome(case) for path in paths for case in ElementTree.parse(path).iter("testcase"))
    print(f"{count['passed']} passed, {count['failed']} failed, {count['skipped']} skipped")


def print_lists(path):
    skipped = defaultdict(list)
    failed = []
    for case in ElementTree.parse(path).iter("testcase"):
        name, output = case.get("name"), case.findtext("system-out") or ""
        reasons = SKIP.findall(output)
        if outcome(case) == "passed":
            for reason in dict.fromkeys(reasons):
                skipped[f"partly skipped: {reason}"].append(name)
        elif outcome(case) == "skipped":
            skipped["skipped: " + (reasons[-1] if reasons else "the test gave no reason")].append(name)
        else:
            cause = FAILURE.search(output)
            failed.append((name, cause[0] if cause else (output.strip().splitlines() or ["no output"])[-1]))
    for reason, names in sorted(skipped.items()):
        print(f"{reason} ({len(names)})")
        print(textwrap.fill(" ".join(sorted(names)), 120, initial_indent="    ", subsequent_indent="    "))
    for name, cause in failed:
        print(f"failed: {name}\n    {cause.strip()[:200]}")


if __name__ == "__main__":
    if sys.argv[1] == "--count":
        print_totals(sys.argv[2:])
    else:
        print_lists(sys.argv[1])
