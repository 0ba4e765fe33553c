"""etcd_load.py put|drain PORT COUNT BYTES - fills the queue "load" over HTTP, or empties it and checks each job."""
import http.client
import os
import random
import sys
from concurrent.futures import ThreadPoolExecutor

CLIENTS = 8
port, count, size = map(int, sys.argv[2:])
job = random.Random(size).randbytes(size)
headers = {"Authorization": "Bearer " + os.environ["FLYRPC_TOKEN"], "Content-Type": "application/octet-stream"}


def call(connection, method, path, body=b""):
    connection.request(method, path, body, headers)
    reply = connection.getresponse()
    data = reply.read()
    assert reply.status < 300, (path, reply.status, data)
    return data, reply.getheader("Location")


def client(number):
    connection = http.client.HTTPConnection("127.0.0.1", port)
    for _ in range(number, count, CLIENTS):
        if sys.argv[1] == "put":
            call(connection, "POST", "/v1/work/load", job)
        else:
            data, result = call(connection, "POST", "/v1/work/load/lease?wait=30s")
            assert data == job, "a job is missing or damaged"
            call(connection, "PUT", result)


list(ThreadPoolExecutor(CLIENTS).map(client, range(CLIENTS)))
