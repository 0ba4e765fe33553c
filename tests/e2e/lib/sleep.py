"""Clients for the tests of sleeping programs.

sleep.py crowd ADDRESS HOST COUNT  makes COUNT requests at once, and prints each different response once
sleep.py hold ADDRESS FILE         makes a request, and keeps its connection open until FILE exists
"""
import http.client
import os
import sys
import threading
import time


def get(connection, host):
    connection.request("GET", "/", headers={"Host": host})
    response = connection.getresponse()
    return f"{response.status} {response.read().decode().strip()}"


def crowd(address, host, count):
    barrier = threading.Barrier(int(count))
    responses = set()
    # They stay open, so that the program is not idle before the last thread has had its turn.
    connections = [http.client.HTTPConnection(address, timeout=100) for _ in range(int(count))]

    def visit(connection):
        barrier.wait()
        try:
            responses.add(get(connection, host))
        except (OSError, http.client.HTTPException) as error:
            responses.add(repr(error))

    threads = [threading.Thread(target=visit, args=[connection]) for connection in connections]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    print("\n".join(sorted(responses)))


def hold(address, release):
    connection = http.client.HTTPConnection(address, timeout=100)
    print(get(connection, "localhost"), flush=True)
    while not os.path.exists(release):
        time.sleep(0.05)
    print(get(connection, "localhost"))


{"crowd": crowd, "hold": hold}[sys.argv[1]](*sys.argv[2:])
