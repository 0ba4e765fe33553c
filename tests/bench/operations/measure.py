"""Fills two clusters, and measures the operations of table.py in both. `run` starts it.

A sample is one operation on a new connection, and a round has one sample of each interface in each cluster, in random
order. The nodes' timers add bursts of work to some samples, so a CPU time is the lower quartile, less the nodes' use in
the quietest pause of those rounds. A wall time is the median.
"""
import argparse
import json
import random
import re
import statistics
import time
import traceback
from concurrent.futures import ThreadPoolExecutor

import grpc
from cluster import Cluster
from table import HOUR_S, OPERATIONS, WHOLE, reserve, tomorrow

SETTLE_S = 0.02  # the other nodes learn of a change after its reply


def book_half(cluster, names):
    """At the time that the operations ask for. Concurrent calls share their log entries."""
    def book(name):
        cluster.grpc("Edge/Launch", **WHOLE, candidates=[name], starts_at_ms=start_ms, ttl_s=24 * HOUR_S)

    start_ms = tomorrow()[0] - 12 * HOUR_S * 1000
    cluster.taken = names[::2]
    cluster.free = names[1::2]
    book(cluster.taken[0])  # opens the channel
    with ThreadPoolExecutor(64) as pool:
        list(pool.map(book, cluster.taken[1:]))


def fill(cluster, is_booked):
    """Reserves or books half of the machines, and notes the rest."""
    names = [f"m-{i}" for i in range(cluster.machines - 1)]
    cluster.cleaned = f"m-{cluster.machines - 1}"
    if is_booked:
        book_half(cluster, names)
        return
    for left in range(cluster.machines // 2, 0, -1000):
        reserve(cluster, count=min(left, 1000), where=f"name!={cluster.cleaned}", labels="standing")
    taken, after = set(), None
    while after != 0:
        page = cluster.grpc("Edge/List", after=after, limit=1000)
        taken |= {vm.machine for vm in page.vms}
        after = page.next
    assert len(taken) == cluster.machines // 2
    cluster.taken, cluster.free = sorted(taken), [name for name in names if name not in taken]


def observe(cluster, action):
    cluster.disconnect()
    time.sleep(SETTLE_S)
    before_ms, began = cluster.cpu_ms(), time.monotonic()
    action()
    cluster.disconnect()
    ended = time.monotonic()
    time.sleep(SETTLE_S)
    return {"cpu_ms": cluster.cpu_ms() - before_ms, "window_s": time.monotonic() - began,
            "wall_ms": 1000 * (ended - began)}


def sample(cluster, operation, interface, seed):
    steps = operation(cluster, random.Random(seed))
    found = observe(cluster, next(steps)[operation.interfaces.index(interface)])
    next(steps, None)
    return found


def measure(clusters, operation, rounds, rng):
    samples = {(size, way): [] for size in clusters for way in ("command", "grpc", "http", "idle")}
    for _ in range(rounds):
        for size, way in rng.sample(list(samples), len(samples)):
            cluster = clusters[size]
            if way == "idle":
                samples[size, way].append(observe(cluster, lambda: time.sleep(SETTLE_S)))
            elif way in operation.interfaces:
                samples[size, way].append(sample(cluster, operation, way, rng.random()))
    row = {"operation": operation.__name__, "on_one": operation.on_one}
    for size in clusters:
        idle = min(each["cpu_ms"] / each["window_s"] for each in samples[size, "idle"])
        row[size] = {"idle_cpu_ms_per_s": round(idle)}
        for way in operation.interfaces:
            found = samples[size, way]
            row[size][way] = {
                "cpu_ms": round(sorted(each["cpu_ms"] - idle * each["window_s"] for each in found)[rounds // 4], 2),
                "wall_ms": round(statistics.median(each["wall_ms"] for each in found), 1)}
    return row


def add_ratios(row, interfaces):
    def ratio(a, b):
        return round(a["cpu_ms"] / b["cpu_ms"], 2) if b["cpu_ms"] > 0 else None

    row["large_to_small"] = {way: ratio(row["large"][way], row["small"][way]) for way in interfaces}
    row["to_command"] = {f"{size}_{way}": ratio(row[size][way], row[size]["command"])
                         for size in ("small", "large") for way in interfaces[1:] if interfaces[0] == "command"}
    return row


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("small", type=Cluster)
    parser.add_argument("large", type=Cluster)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--only", default="")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--booked", action="store_true")
    options = parser.parse_args()
    clusters = {"small": options.small, "large": options.large}
    rng = random.Random(options.seed)
    for cluster in clusters.values():
        fill(cluster, options.booked)
    failed = []
    for operation in OPERATIONS:
        if not re.search(options.only, operation.__name__):
            continue
        try:
            row = measure(clusters, operation, options.rounds, rng)
            print(json.dumps(add_ratios(row, operation.interfaces)), flush=True)
        except (AssertionError, grpc.RpcError):
            traceback.print_exc(limit=-2)
            failed.append(operation.__name__)
    assert not failed, failed


if __name__ == "__main__":
    main()
