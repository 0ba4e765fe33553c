"""uploader.py DIR - uploads through each of three edges until DIR/enough exists, and prints the acknowledged names."""
import http.client
import itertools
import os
import sys
import threading
import time


def upload_through(edge):
    for number in itertools.count():
        if os.path.exists(f"{sys.argv[1]}/enough"):
            return
        name = f"{edge}-{number}"
        connection = http.client.HTTPConnection(f"10.74.0.{edge}", 7480, timeout=2)
        try:
            connection.request("GET", f"/put/{name}", headers={"Host": "shop.localhost"})
            if connection.getresponse().read() == f"{name}\n".encode():
                os.write(1, f"{name}\n".encode())
        except (OSError, http.client.HTTPException):
            pass
        connection.close()
        time.sleep(0.4)


for each in (1, 2, 3):
    threading.Thread(target=upload_through, args=(each,)).start()
