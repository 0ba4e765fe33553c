"""customers.py ADDRESS DIRECTORY PHASE - sends slow POSTs until DIRECTORY/enough exists, for 15 minutes at most.

Appends each order to DIRECTORY/acknowledged or DIRECTORY/failed.
"""
import contextlib
import http.client
import pathlib
import sys
import threading
import time

address, directory, phase = sys.argv[1], pathlib.Path(sys.argv[2]), sys.argv[3]
deadline = time.monotonic() + 900


def post(order):
    with contextlib.closing(http.client.HTTPConnection(address, timeout=60)) as connection:
        connection.request("POST", "/", order[:2], {"Host": "shop.localhost", "Content-Length": len(order)})
        time.sleep(0.5)
        connection.send(order[2:])
        response = connection.getresponse()
        response.read()
        return response.status


def customer(number):
    time.sleep(number / 4)
    for count in range(2000):
        if (directory / "enough").exists() or time.monotonic() > deadline:
            return
        order = f"{phase}-{number}-{count}"
        try:
            status = post(order.encode())
        except (OSError, http.client.HTTPException) as error:
            status = repr(error)
        with open(directory / ("acknowledged" if status == 200 else "failed"), "a") as file:
            file.write(f"{order}\n" if status == 200 else f"{order} {status}\n")


for each in range(4):
    threading.Thread(target=customer, args=[each]).start()
