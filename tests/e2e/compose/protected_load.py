"""The customers of the project in protected/, and the judge of what they were told.

protected_load.py write DIRECTORY         sends five orders a second through the hosts that DIRECTORY/edges lists, until
                                          DIRECTORY/enough exists. Each result is a line of DIRECTORY/requests.
protected_load.py judge DIRECTORY FROM TO compares the requests of that period with the shop's state on standard input.
"""
import collections
import contextlib
import http.client
import itertools
import json
import pathlib
import sys
import threading
import time

directory = pathlib.Path(sys.argv[2])


def post(host, order):
    began = time.time()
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
    with open(directory / "requests", "a", encoding="utf-8") as file:
        file.write(json.dumps(request) + "\n")


def write():
    for count in itertools.count():
        if (directory / "enough").exists():
            return
        hosts = (directory / "edges").read_text().split()
        threading.Thread(target=post, args=[hosts[count % len(hosts)], f"o{count}"]).start()
        time.sleep(0.2)


def judge(since, until):
    state = json.load(sys.stdin)
    requests = [json.loads(line) for line in (directory / "requests").read_text().splitlines()]
    requests = [request for request in requests if request["ended"] <= until]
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
    }))


if sys.argv[1] == "write":
    write()
else:
    judge(float(sys.argv[3]), float(sys.argv[4]))
