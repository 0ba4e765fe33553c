"""Lists the tests that were skipped, by reason, and those that failed, from ctest's JUnit file.

    report.py FILE

A test that passed is listed as partly skipped if it printed a line with "skipped:".
"""
import re
import sys
import textwrap
from collections import defaultdict
from xml.etree import ElementTree

SKIP = re.compile(r"(?m)^(?:\S+: )?skipped: (.+)")
FAILURE = re.compile(r"(?m)^.*(?:: FAILED: |ERROR: \w+Sanitizer|runtime error: |\[ +(?:ERROR|LINE) +\] --- ).*")


def main():
    skipped = defaultdict(list)
    failed = []
    for case in ElementTree.parse(sys.argv[1]).iter("testcase"):
        name, output = case.get("name"), case.findtext("system-out") or ""
        reasons = SKIP.findall(output)
        skip = case.find("skipped")
        if case.get("status") == "run":
            for reason in dict.fromkeys(reasons):
                skipped[f"partly skipped: {reason}"].append(name)
        elif skip is not None and skip.get("message") == "SKIP_RETURN_CODE=77":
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
    main()
