"""etcd_load.py put|drain PORT COUNT BYTES - fills the queue "load" over HTTP, or empties it and checks each job."""
import http.client
import os
import random
import sys
import time
import uuid
from concurrent.futures import ThreadPoolExecutor

CLIENTS = 8
PATIENCE_S = 180
port, count, size = map(int, sys.argv[2:])
job = random.Random(size).randbytes(size)
headers = {"Authorization": "Bearer " + os.environ["FLYRPC_TOKEN"], "Content-Type": "application/octet-stream"}


def call(connection, method, path, body=b"", repeat_on=(503,)):
    """A change of leader gives 503, and the request may have taken effect. The key makes a repeated put harmless."""
    key = {"Idempotency-Key": uuid.uuid4().hex}
    deadline = time.monotonic() + PATIENCE_S
    repeated = False
    while True:
        connection.request(method, path, body, headers | key)
        reply = connection.getresponse()
        data = reply.read()
        if reply.status not in repeat_on:
            break
        assert time.monotonic() < deadline, (path, reply.status, data)
        repeated = True
        time.sleep(0.2)
    finished_before = repeated and method == "PUT" and reply.status == 404  # results expire after a second
    assert reply.status < 300 or finished_before, (path, reply.status, data)
    return data, reply.getheader("Location")


def client(number):
    connection = http.client.HTTPConnection("127.0.0.1", port)
    for _ in range(number, count, CLIENTS):
        if sys.argv[1] == "put":
            call(connection, "POST", "/v1/work/load", job)
        else:
            # 204: a job whose lease was answered with 503 returns when that lease expires
            data, result = call(connection, "POST", "/v1/work/load/lease?wait=30s", repeat_on=(204, 503))
            assert data == job, "a job is missing or damaged"
            call(connection, "PUT", result)


list(ThreadPoolExecutor(CLIENTS).map(client, range(CLIENTS)))
