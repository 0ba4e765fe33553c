"""The measurements of cluster/wear.sh, in kB.

  wear.py sample ROUND STATE...   prints a JSON line for each state directory and the processes that use it
  wear.py judge FILE              prints the peaks of each quarter of those lines, and fails if the last is higher
"""
import json
import os
import re
import subprocess
import sys
from pathlib import Path

# The share and the kB by which a peak may exceed those of the quarters before.
TOLERANCES = {
    "node_memory": (0, 1024),  # it rises and falls by about half of that
    "state": (0, 1024),  # HAProxy's log grows to 1 MB, and is then emptied
    "etcd_memory": (0.15, 0),  # it depends on the garbage collector
    "etcd_database": (0.1, 1024),  # it grows until the next compaction
}


def anonymous_memory(pid):
    return int(re.search(r"RssAnon:\s*(\d+)", Path(f"/proc/{pid}/status").read_text())[1])


def find_etcd(state):
    for process in Path("/proc").glob("[0-9]*"):
        try:
            if (process / "comm").read_text() == "etcd\n" and os.readlink(process / "cwd") == str(state / "etcd"):
                return process.name
        except OSError:
            continue
    sys.exit(f"no etcd runs in {state}")


def sample(round_number, state):
    """etcd's write-ahead log is left out: etcd allocates it in files of 64 MB, and keeps five."""
    listing = subprocess.run(["du", "-xak", "--max-depth=1", "--exclude=wal", "."], cwd=state, text=True,
                             capture_output=True).stdout
    parts = {name.removeprefix("./"): int(size) for size, name in (line.split("\t") for line in listing.splitlines())}
    return {"round": round_number, "host": state.parent.name,
            "node_memory": anonymous_memory((state / "lock").read_text().split()[0]),
            "state": parts.pop(".") - parts["etcd"], "etcd_memory": anonymous_memory(find_etcd(state)),
            "etcd_database": sum(file.stat().st_size for file in state.glob("etcd/*/member/snap/db")) // 1024,
            "parts": {name: size for name, size in sorted(parts.items()) if size > 8}}


def judge(samples):
    rounds, is_level = max(each["round"] for each in samples), True
    for figure, (share, slack) in TOLERANCES.items():
        for host in sorted({each["host"] for each in samples}):
            peaks = [max(each[figure] for each in samples
                         if each["host"] == host and (each["round"] - 1) * 4 // rounds == quarter)
                     for quarter in range(4)]
            level = 0 < peaks[3] <= max(peaks[:3]) * (1 + share) + slack
            print(json.dumps({"figure": figure, "host": host, "peaks_kb": peaks, "level": level}))
            is_level &= level
    return is_level


if sys.argv[1] == "sample":
    for directory in sys.argv[3:]:
        print(json.dumps(sample(int(sys.argv[2]), Path(directory).resolve())))
else:
    sys.exit(not judge([json.loads(line) for line in Path(sys.argv[2]).read_text().splitlines()]))
