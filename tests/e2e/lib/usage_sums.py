"""Checks a usage report against the reservations that a script has made itself, without any event.

usage_sums.py LAUNCHES ENDS SINCE UNTIL < REPORT

LAUNCHES has one `reserve --json` in each line, and ENDS the `id` and `ended_ms` of those that have ended. SINCE and
UNTIL are in seconds since 1970. A machine has the one label that its name begins with.
"""
import collections
import datetime
import json
import sys


def seconds(text):
    return datetime.datetime.fromisoformat(text.replace("Z", "+00:00")).timestamp()


def lines(path):
    with open(path, encoding="utf-8") as file:
        return [json.loads(line) for line in file]


def main():
    report = json.load(sys.stdin)
    ends = {vm["id"]: vm["ended_ms"] / 1000 for vm in lines(sys.argv[2])}
    since, until = float(sys.argv[3]), float(sys.argv[4])
    expected = collections.Counter()
    for vm in lines(sys.argv[1]):
        hours = (min(ends.get(vm["id"], until), until) - max(seconds(vm["created_at"]), since)) / 3600
        names = {"user": [vm["subject"]], "machine": [vm["machine"]], "label": vm.get("labels", [None]),
                 "machine-label": [vm["machine"].split("-")[0]]}[report["by"]]
        for name in [*names, "(total)"] if hours > 0 else []:
            expected[name, "reservations"] += 1
            expected[name, "running"] += vm["id"] not in ends
            expected[name, "machine_hours"] += hours * vm["whole_machine"]
            expected[name, "core_hours"] += hours * vm.get("reserved_millicores", 1000 * vm["cores"]) / 1000
            for kind, numbers in vm.get("devices", {}).items():
                expected[name, kind] += hours * len(numbers)
    found = collections.Counter()
    for row in [*report["rows"], {**report["total"], "name": "(total)"}]:
        sums = {key: row[key] for key in ("reservations", "running", "machine_hours", "core_hours")}
        for key, value in {**sums, **row["device_hours"]}.items():
            found[row["name"], key] += value
    wrong = [f"{key}: {found[key]} instead of {expected[key]}" for key in {*expected, *found}
             if abs(found[key] - expected[key]) > 1e-5]
    if (seconds(report["since"]), seconds(report["until"])) != (since, until):
        wrong.append(f"the period is {report['since']} to {report['until']}")
    sys.exit("\n".join(wrong) if wrong or not expected else 0)


main()
