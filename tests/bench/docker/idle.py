"""Measures the processes in the network namespace of each machine. The apps have namespaces of their own."""
import argparse
import json
import os
import re
import subprocess
import time
from collections import Counter, defaultdict
from pathlib import Path

BARE_SYSTEM = re.compile(r"systemd.*|sshd.*|dbus-daemon|agetty|\(sd-pam\)|unshare|boot_container")


def field(text, name):
    return int(re.search(rf"^{name}:\s+(\d+)", text, re.M)[1])


def read_process(process, counts):
    """A process's children that have ended count as the thread "(children)"."""
    name = (process / "comm").read_text().strip()
    if BARE_SYSTEM.fullmatch(name):
        return 0, 0
    for task in (process / "task").iterdir():
        counts[name, (task / "comm").read_text().strip(), task.name] = Counter(
            cpu_ns=int((task / "schedstat").read_text().split()[0]),
            wakeups=field((task / "status").read_text(), "voluntary_ctxt_switches"))
    stat = (process / "stat").read_text().rpartition(") ")[2].split()
    counts[name, "(children)", process.name] = Counter(
        cpu_ns=(int(stat[13]) + int(stat[14])) * 10**9 // os.sysconf("SC_CLK_TCK"),
        written=field((process / "io").read_text(), "write_bytes"))
    memory = (process / "smaps_rollup").read_text()
    return field(memory, "Rss"), field(memory, "Pss_Anon")


def read_machine(namespace):
    counts, memory = {}, Counter()
    for pid in subprocess.check_output(["ip", "netns", "pids", namespace], text=True).split():
        try:
            resident_kb, anonymous_kb = read_process(Path("/proc", pid), counts)
            memory.update(resident=resident_kb, anonymous=anonymous_kb)
        except (OSError, TypeError):  # it has ended
            pass
    return counts, memory


def rates(used, seconds):
    return {"cpu_percent": round(used["cpu_ns"] / seconds / 1e7, 3),
            "wakeups_per_s": round(used["wakeups"] / seconds, 1),
            "written_mb_per_h": round(used["written"] / seconds * 3600 / 1e6, 1)}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--threads", action="store_true")
    parser.add_argument("seconds", type=int)
    parser.add_argument("machines", nargs="+", metavar="NAME=NAMESPACE")
    options = parser.parse_args()
    machines = dict(each.split("=") for each in options.machines)
    before = {name: (read_machine(namespace)[0], time.monotonic()) for name, namespace in machines.items()}
    time.sleep(options.seconds)
    for name, namespace in machines.items():
        counts, memory = read_machine(namespace)
        earlier, began = before[name]
        seconds, threads = time.monotonic() - began, defaultdict(Counter)
        for key, count in counts.items():
            threads[f"{key[0]}/{key[1]}"] += count - earlier.get(key, Counter())
        print(json.dumps({"machine": name, **rates(sum(threads.values(), Counter()), seconds),
                          "resident_mb": round(memory["resident"] * 1.024 / 1000),
                          "anonymous_mb": round(memory["anonymous"] * 1.024 / 1000)}))
        for thread, used in sorted(threads.items()) if options.threads else []:
            if used:
                print(json.dumps({"machine": name, "thread": thread, **rates(used, seconds)}))


main()
