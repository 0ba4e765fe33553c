"""webhook_receiver.py PORT FILE - accepts every POST on every address, and appends its body to the file as a line."""
import http.server
import sys


class Hook(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        with open(sys.argv[2], "ab") as file:
            file.write(self.rfile.read(int(self.headers["Content-Length"])) + b"\n")
        self.send_response(204)
        self.end_headers()


http.server.HTTPServer(("", int(sys.argv[1])), Hook).serve_forever()
