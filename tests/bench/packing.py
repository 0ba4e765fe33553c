"""packing.py machines | packing.py reserve PORT MIX SEED - the workload of tests/bench/packing."""
import http.client
import json
import os
import random
import sys

Size = tuple[int, int, int]  # cores, memory in GB, GPUs

SERVERS: list[Size] = [(96, 384, 8)] * 110 + [(128, 768, 8)] * 20 + [(96, 512, 2)] * 70 + [(48, 192, 4)] * 20
SERVERS += [(16, 128, 2)] * 25 + [(8, 32, 1)] * 5
# The weights of tasks with 0, 1, 2, 4 and 8 GPUs.
MIXES = {"single": (12, 85, 1, 1, 1), "cpu": (30, 67, 1, 1, 1), "large": (12, 72, 6, 5, 5)}


def make_tasks(mix: str, seed: int) -> list[Size]:
    rng = random.Random(seed)
    tasks: list[Size] = []
    left = sum(server[2] for server in SERVERS)
    while left > 0:
        gpus = rng.choices((0, 1, 2, 4, 8), MIXES[mix])[0]
        if gpus > 1:
            cores = gpus * rng.randint(4, 11)
        else:
            cores = rng.choice((2, 4, 4, 6, 8, 10, 12, 12, 16, 20) if gpus else (4, 8, 12, 16, 24, 32))
        tasks.append((cores, cores * rng.randint(1, 4), min(gpus, left)))
        left -= gpus
    return tasks


def best_fit(tasks: list[Size]) -> int:
    free = [list(server) for server in SERVERS]
    allocated = 0
    for task in tasks:
        fitting = [room for room in free if all(has >= needs for has, needs in zip(room, task))]
        if fitting:
            best = min(fitting, key=lambda room: room[0] / 128 + room[2] / 8)
            best[:] = [has - needs for has, needs in zip(best, task)]
            allocated += task[2]
    return allocated


def reserve(tasks: list[Size], port: int) -> int:
    edge = http.client.HTTPConnection("127.0.0.1", port)
    headers = {"Authorization": "Bearer " + os.environ["FLYRPC_TOKEN"], "Content-Type": "application/json"}
    allocated = 0
    for cores, memory, gpus in tasks:
        body = {"reserved": True, "cores": cores, "memory": memory * 10**9, "ttl": "2h", "labels": ["task"]}
        edge.request("POST", "/v1/vms", json.dumps(body | ({"devices": f"gpu={gpus}"} if gpus else {})), headers)
        response = edge.getresponse()
        text = response.read()
        if response.status not in (201, 409):
            sys.exit(f"HTTP {response.status}: {text.decode()}")
        allocated += gpus * (response.status == 201)
    return allocated


def main() -> None:
    if sys.argv[1] == "machines":
        print("name,region,cores,memory_gb,gpus")
        for number, (cores, memory, gpus) in enumerate(SERVERS):
            print(f"m{number},FRA,{cores},{memory},{gpus}")
        return
    port, mix, seed = int(sys.argv[2]), sys.argv[3], int(sys.argv[4])
    tasks = make_tasks(mix, seed)
    total = sum(server[2] for server in SERVERS)
    print(json.dumps({"mix": mix, "seed": seed, "tasks": len(tasks),
                      "gpus_allocated_percent": round(100 * reserve(tasks, port) / total, 2),
                      "best_fit_percent": round(100 * best_fit(tasks) / total, 2)}))


main()
