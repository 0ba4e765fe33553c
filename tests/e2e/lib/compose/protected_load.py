"""The customers of the project in protected/, and the judge of what they were told.

protected_load.py write DIRECTORY         sends five orders a second through the hosts that DIRECTORY/edges lists, until
                                          DIRECTORY/enough exists. Each result is a line of DIRECTORY/requests.
                                          While the orders through a host have failed for a minute, an observer runs
                                          `flyrpc doctor`. Each result is a line of DIRECTORY/diagnoses.
protected_load.py judge DIRECTORY FROM TO compares the requests of that period with the shop's state on standard input.
"""
import collections
import contextlib
import http.client
import itertools
import json
import pathlib
import re
import subprocess
import sys
import threading
import time

REPORTED_AFTER_S = 60

directory = pathlib.Path(sys.argv[2])
failing_since = {}  # for each host, the time of the first order since the last acknowledgement


def append(name, entry):
    with open(directory / name, "a", encoding="utf-8") as file:
        file.write(json.dumps(entry) + "\n")


def read(name):
    return [json.loads(line) for line in (directory / name).read_text().splitlines()]


def post(host, order):
    began = time.time()
    failing_since.setdefault(host, began)
    try:
        with contextlib.closing(http.client.HTTPConnection(f"10.74.0.{host}", 7480, timeout=30)) as connection:
            connection.request("POST", f"/{order}", headers={"Host": "shop.localhost"})
            response = connection.getresponse()
            status, body = str(response.status), response.read()
    except (OSError, http.client.HTTPException) as error:
        status, body = type(error).__name__, b""
    request = {"order": order, "host": host, "began": began, "ended": time.time(), "status": status}
    if status == "500":
        request["error"] = body.decode()
    if status == "200":
        failing_since.pop(host, None)
    append("requests", request)


def observe():
    while True:
        time.sleep(1)
        began = time.time()
        overdue = {host: since for host, since in failing_since.copy().items() if began - since >= REPORTED_AFTER_S}
        if not overdue:
            continue
        doctor = subprocess.run(["flyrpc", "doctor"], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                                check=False)
        if overdue.items() & failing_since.copy().items():  # the outage has outlasted the command
            named = re.search(r"^WRONG +apps .*\bshop\b", doctor.stdout, re.MULTILINE) is not None
            append("diagnoses", {"began": began, "reported": doctor.returncode == 1 and named,
                                 "output": doctor.stdout + doctor.stderr})
            time.sleep(5)


def write():
    threading.Thread(target=observe, daemon=True).start()
    for count in itertools.count():
        if (directory / "enough").exists():
            return
        hosts = (directory / "edges").read_text().split()
        for host in failing_since.copy().keys() - hosts:
            failing_since.pop(host, None)
        if hosts:
            threading.Thread(target=post, args=[hosts[count % len(hosts)], f"o{count}"]).start()
        time.sleep(0.2)


def judge(since, until):
    state = json.load(sys.stdin)
    requests = [request for request in read("requests") if request["ended"] <= until]
    diagnoses = [diagnosis for diagnosis in read("diagnoses") if diagnosis["began"] > since]
    acknowledged = [request for request in requests if request["status"] == "200"]
    times = [since] + sorted(request["ended"] for request in acknowledged if request["ended"] > since)
    failed = collections.Counter(r["status"] for r in requests if r["ended"] > since and r["status"] != "200")
    stored = set(state["rows"]) & set(state["keys"])
    lost = {request["order"] for request in acknowledged} - stored
    known = directory / "lost"
    before = set(known.read_text().split()) if known.exists() else set()
    known.write_text("\n".join(lost | before))
    print(json.dumps({
        "outage_s": round(max(b - a for a, b in zip(times, times[1:] + [until])), 1),
        "acknowledged": len(times) - 1,
        "failed": failed,
        "lost": len(lost - before),
        "rows_without_uploads": len(state["missing"]),
        "shipped": state["shipped"],
        "diagnoses": len(diagnoses),
        "unreported": sum(not diagnosis["reported"] for diagnosis in diagnoses),
    }))


if sys.argv[1] == "write":
    write()
else:
    judge(float(sys.argv[3]), float(sys.argv[4]))
