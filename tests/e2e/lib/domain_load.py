"""domain_load.py ROOT STOP URL EDGE... - requests URL at each edge until the file STOP exists.

Each edge gets one client that keeps its connection and one that makes a new connection for every request. Clients
trust only the certificate in ROOT, follow a redirect to HTTPS, and never repeat a request. Prints the result as JSON.
"""
import hashlib
import http.client
import json
import os
import socket
import ssl
import sys
import threading
import time
import urllib.parse

root, stop, url, *edges = sys.argv[1:]
context = ssl.create_default_context(cafile=root)
lock = threading.Lock()
result = {"requests": 0, "redirects": 0, "failures": [], "certificates": {edge: [] for edge in edges}}


def connect(edge, target):
    secure = target.scheme == "https"
    connection = http.client.HTTPConnection(target.hostname)
    connection.auto_open = 0
    connection.sock = socket.create_connection((edge, 443 if secure else 80), timeout=30)
    if secure:
        connection.sock = context.wrap_socket(connection.sock, server_hostname=target.hostname)
        fingerprint = hashlib.sha256(connection.sock.getpeercert(True)).hexdigest()
        with lock:
            if fingerprint not in result["certificates"][edge]:
                result["certificates"][edge].append(fingerprint)
    return connection


def request(edge, keeps):
    target = urllib.parse.urlsplit(url)
    connection = None
    while not os.path.exists(stop):
        try:
            connection = connection or connect(edge, target)
            connection.request("GET", "/")
            response = connection.getresponse()
            body = response.read()
            moved = response.status == 308 and target.scheme == "http"
            if moved:
                target = urllib.parse.urlsplit(response.getheader("location"))
            elif response.status != 200 or b"this is" not in body:
                raise ValueError(f"status {response.status}")
            if moved or response.will_close or not keeps:
                connection.close()
                connection = None
            with lock:
                result["requests"] += 1
                result["redirects"] += moved
        except (OSError, ValueError, http.client.HTTPException) as error:
            result["failures"].append(f"{time.strftime('%X')} {edge}: {error!r}")
            connection = None
        time.sleep(0.002 if keeps else 0.02)  # other tests need the processor too


threads = [threading.Thread(target=request, args=(edge, keeps)) for edge in edges for keeps in (True, False)]
for thread in threads:
    thread.start()
while result["requests"] < len(threads) and not result["failures"] and not os.path.exists(stop):
    time.sleep(0.05)
print("started", file=sys.stderr, flush=True)
for thread in threads:
    thread.join()
print(json.dumps(result))
