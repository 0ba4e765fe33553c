"""Divides tests into eight parts of similar cost, and prints one part as the argument of ctest's option -I.

    parts.py PART BUILD [CTEST-ARGUMENT...]

The division depends only on the tests' names, labels and costs, so one commit has the same parts on every machine.
"""
import json
import re
import subprocess
import sys
from typing import NamedTuple

# Part 8 also builds and tests with TSan.
SHARES = {**dict.fromkeys(range(1, 8), 1.0), 8: 0.4}


class Test(NamedTuple):
    name: str
    labels: list[str]
    cost: float


def estimated_seconds(test: Test) -> float:
    """The CPU time. A test's own cost is closer to its duration, most of which it waits."""
    if "slow" in test.labels:
        return 12 + test.cost / 4
    return 4 + test.cost / 4 if "e2e" in test.labels else 1


def divide(tests: list[Test]) -> dict[int, list[Test]]:
    parts: dict[int, list[Test]] = {part: [] for part in SHARES}
    load = dict.fromkeys(SHARES, 0.0)
    for test in sorted(tests, key=lambda each: (-estimated_seconds(each), each.name)):
        lightest = min(load, key=lambda part: load[part])
        parts[lightest].append(test)
        load[lightest] += estimated_seconds(test) / SHARES[lightest]
    return parts


def ctest(build: str, *arguments: str) -> str:
    command = ["ctest", "--test-dir", build, *arguments]
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


def read_tests(build: str, arguments: list[str]) -> list[Test]:
    # With more than one job, ctest would add the durations of earlier runs as costs.
    listing = json.loads(ctest(build, "--show-only=json-v1", "-j", "1", *arguments))
    tests = []
    for test in listing["tests"]:
        properties = {each["name"]: each["value"] for each in test["properties"]}
        tests.append(Test(test["name"], properties.get("LABELS", []), properties.get("COST", 0)))
    return tests


def main() -> None:
    part, build, *arguments = sys.argv[1:]
    tests = read_tests(build, arguments)
    chosen = {test.name for test in divide(tests)[int(part)]}
    # -I counts among the tests that the other arguments select, in the order of their definition.
    names = re.findall(r"(?m)^ *Test +#\d+: (\S+)", ctest(build, "-N", *arguments))
    print(",".join(["0,0,0", *(str(number) for number, name in enumerate(names, 1) if name in chosen)]))


if __name__ == "__main__":
    main()
