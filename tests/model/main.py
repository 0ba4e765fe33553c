"""Plays random sequences of user operations on real nodes, and compares each result with a reference model."""
import argparse
import collections
import json
import os
import shutil
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from shrink import shrink
from variants import VARIANTS

HERE = Path(__file__).resolve().parent
ISOLATE = HERE.parent / "runner/isolate"
SKIPPED = 77


def parse_arguments():
    parser = argparse.ArgumentParser(prog="tests/model/run", description=__doc__,
                                     epilog="FLY_BIN names the directory of the programs.")
    parser.add_argument("--seed", type=int, default=1, help="the first seed (default: 1)")
    parser.add_argument("--seeds", type=int, default=1, help="how many seeds to play (default: 1)")
    parser.add_argument("--length", type=int, default=40, help="operations for each seed (default: 40)")
    parser.add_argument("--variant", choices=VARIANTS, default="plain",
                        help="outages: faults that last a minute; hosts: three hosts with etcd; "
                             "volume-hosts: volumes on three hosts that stop, die and are removed; "
                             "sources: git, credentials, domains and databases; clocks, host-clocks: wrong clocks "
                             "and years, on one or three hosts; entrances: three users who link, share and reuse names "
                             "(default: plain)")
    parser.add_argument("--jobs", type=int, default=4, help="sequences at a time (default: 4)")
    parser.add_argument("--shrink", type=int, default=60, metavar="N",
                        help="shorten the first failure with at most N replays (default: 60)")
    parser.add_argument("--replay", nargs="+", type=Path, metavar="FILE", help="play these sequences instead")
    parser.add_argument("--save", type=Path, metavar="DIRECTORY", help="write failing sequences there")
    parser.add_argument("--verbose", action="store_true", help="print the commands of all sequences")
    return parser.parse_args()


def find_etcd():
    """As the end-to-end scripts do, because Debian's package would start a service."""
    script = 'root=$0; skip() { exit 1; }; fail() { exit 1; }; . "$root/tests/unpacked.sh"; unpacked etcd etcd-server'
    return subprocess.run(["bash", "-c", script + '; printf %s "$program"', HERE.parents[1]], text=True,
                          capture_output=True).stdout


def missing_requirement(variants):
    if os.geteuid() != 0:
        return "root"
    probe = subprocess.run([os.environ["FLY_BIN"] + "/flynode", "probe"], capture_output=True, text=True)
    if probe.returncode == 1:
        return "containers: " + probe.stdout.strip()
    has_hosts = any(VARIANTS[name or "plain"].hosts > 1 for name in variants)
    if has_hosts and not os.environ.setdefault("FLY_ETCD", find_etcd()):
        return "etcd"
    for program in ["crun", "slirp4netns", "mke2fs", "skopeo", "restic", "openssl", "perl", "haproxy", "curl", "git",
                    *["nft"] * (has_hosts or "outages" in variants), *["qemu-storage-daemon"] * has_hosts]:
        if not shutil.which(program, path="/usr/sbin:/usr/bin"):
            return program
    with tempfile.TemporaryDirectory() as directory:
        probe = subprocess.run([ISOLATE, "sh", "-c", '[ -n "$FLY_ISOLATED" ] && mount -t tmpfs probe "$0"', directory])
    return "namespaces" if probe.returncode != 0 else None


def play(order):
    played = subprocess.run([ISOLATE, sys.executable, "-B", HERE / "player.py", json.dumps(order)], text=True,
                            capture_output=True)
    if played.returncode != 0:
        return {"variant": "plain", **order, "steps": [], "lines": [], "operations": [], "summaries": 0,
                "rule": "the cluster has not started", "details": [played.stderr]}
    return json.loads(played.stdout)


def as_file(report):
    lines = ",\n".join("  " + json.dumps(step) for step in report["steps"])
    return f'{{"seed": {report["seed"]}, "variant": "{report["variant"]}", "steps": [\n{lines}\n]}}\n'


def show(report, title):
    print(f"\nseed {report['seed']}, {title}:", *report["lines"], sep="\n  ")
    if "rule" in report:
        print(f"violated: {report['rule']}", *report["details"], sep="\n  ")
    if report.get("output"):
        print("the last command's output:", *report["output"].splitlines(), sep="\n  ", flush=True)


def explain(report, arguments, shortens):
    def replay_all(sequences):
        for first in range(0, len(sequences), arguments.jobs):
            with ThreadPoolExecutor(arguments.jobs) as pool:
                yield from pool.map(play, [{"seed": report["seed"], "variant": report["variant"], "steps": steps}
                                           for steps in sequences[first:first + arguments.jobs]])
    short = shrink(report, replay_all, arguments.shrink) if shortens and arguments.shrink else report
    show(short, f"{len(short['steps'])} of {len(report['steps'])} steps")
    if arguments.verbose:
        print("the end of the host's log:", *short.get("log", []), sep="\n  ")
    if arguments.save:
        arguments.save.mkdir(parents=True, exist_ok=True)
        (arguments.save / f"{report['seed']}.json").write_text(as_file(short))
    else:
        print("as a file for --replay:", as_file(short), sep="\n")
    if not arguments.replay:
        print(f"the whole sequence: tests/model/run --seed {report['seed']} --length {arguments.length}",
              f"--variant {arguments.variant}")


def main():
    arguments = parse_arguments()
    os.environ["FLY_BIN"] = os.path.abspath(os.environ.get("FLY_BIN", HERE.parents[1] / "build/release/bin"))
    os.environ.pop("FLY_CPU_LOG", None)
    orders = [json.loads(file.read_text()) for file in arguments.replay or ()] or [
        {"seed": arguments.seed + i, "length": arguments.length, "variant": arguments.variant}
        for i in range(arguments.seeds)]
    missing = missing_requirement({order.get("variant") for order in orders})
    if missing:
        print(f"model: skipped: needs {missing}")
        return SKIPPED
    reports = []
    with ThreadPoolExecutor(arguments.jobs) as pool:
        for report in pool.map(play, orders):
            if report.get("skipped"):
                report.update(rule="a recorded step no longer applies", details=[json.dumps(report["skipped"][0])])
            print(f"seed {report['seed']}: {len(report['operations'])} operations,", report.get("rule", "ok"),
                  flush=True)
            if arguments.verbose and "rule" not in report:
                show(report, "all steps")
            reports.append(report)
    failed = [report for report in reports if "rule" in report]
    for report in failed:
        explain(report, arguments, report is failed[0] and "skipped" not in report)
    counts = collections.Counter(name for report in reports for name in report["operations"])
    print("\n" + ", ".join(f"{name} {count}" for name, count in sorted(counts.items())))
    print(f"{counts.total()} operations, {sum(report['summaries'] for report in reports)} summaries checked,",
          f"{len(failed)} of {len(reports)} sequences failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
