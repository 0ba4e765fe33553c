"""A web app that needs its database for every page, and its visitors.

serve               answers each request after PostgreSQL at `db` has answered a new connection
visit STOP EDGE...  requests the page of `shop` at each edge until the file STOP exists, with one client that keeps its
                    connection and one that does not. Prints a line for each request, and repeats none.
"""
import http.client
import http.server
import os
import socket
import struct
import sys
import threading
import time

SSL_REQUEST = struct.pack("!II", 8, 80877103)


class Page(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        with socket.create_connection(("db", 5432), timeout=60) as database:
            database.sendall(SSL_REQUEST)
            refuses_tls = database.recv(1) == b"N"
        self.send_response(200 if refuses_tls else 500)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_):
        pass


def visit(stop, edge, keeps):
    connection = http.client.HTTPConnection(edge, 7480, timeout=60)
    while not os.path.exists(stop):
        try:
            connection.request("GET", "/", headers={"Host": "shop.localhost"})
            response = connection.getresponse()
            response.read()
            outcome = response.status
        except (OSError, http.client.HTTPException) as error:
            outcome = repr(error)
        os.write(1, f"{outcome} {edge} {time.strftime('%X')}\n".encode())
        if outcome != 200 or not keeps:
            connection.close()
        time.sleep(0.1)


if sys.argv[1] == "serve":
    http.server.ThreadingHTTPServer(("", int(os.environ["PORT"])), Page).serve_forever()
for address in sys.argv[3:]:
    for keep in (True, False):
        threading.Thread(target=visit, args=(sys.argv[2], address, keep)).start()
