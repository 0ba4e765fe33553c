"""faulty_registry.py DIRECTORY PORT - a registry that wants a token, as Docker Hub does.

It serves the OCI layout DIRECTORY/oci under every repository name, and lists each image in an index. It appends
"METHOD PATH" to DIRECTORY/requests before it answers. Repositories below private/ need the login ada:secret.
Those below cdn/ redirect to another host name for blobs, which refuses a request with a token.
Files in DIRECTORY cause faults:

  limited   every manifest gets the answer 429; the file may hold the seconds for Retry-After
  down      every request gets the answer 503
  cut       the next layer ends halfway; the registry then deletes the file
  garbled   the same for a layer with the right size and wrong bytes
  busy      the same for one download of a manifest that gets the answer 429
  altered   every manifest that is requested by its digest has other bytes
  variant   every index names the variant that the file holds
"""
import base64
import hashlib
import json
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

HOME = Path(sys.argv[1])
INDEX = "application/vnd.oci.image.index.v1+json"
MANIFEST = "application/vnd.oci.image.manifest.v1+json"
LOGIN = "Basic " + base64.b64encode(b"ada:secret").decode()


def blob(digest):
    return (HOME / "oci/blobs" / digest.replace(":", "/")).read_bytes()


def index_of(tag):
    listed = json.loads((HOME / "oci/index.json").read_text())["manifests"]
    entry = {one.pop("annotations")["org.opencontainers.image.ref.name"]: one for one in listed}[tag]
    config = json.loads(blob(json.loads(blob(entry["digest"]))["config"]["digest"]))
    entry["platform"] = {"os": "linux", "architecture": config["architecture"]}
    if (HOME / "variant").exists():
        entry["platform"]["variant"] = (HOME / "variant").read_text().strip()
    return json.dumps({"schemaVersion": 2, "mediaType": INDEX, "manifests": [entry]}).encode()


def take_fault(name):
    try:
        (HOME / name).unlink()
    except FileNotFoundError:
        return False
    return True


class Registry(BaseHTTPRequestHandler):
    def answer(self, status, body, headers=None, cut=False):
        self.send_response(status)
        for name, value in {"Content-Type": "application/json", "Content-Length": len(body), **(headers or {})}.items():
            self.send_header(name, value)
        self.end_headers()
        if self.command == "GET":
            self.wfile.write(body[:len(body) // 2] if cut else body)

    def refuse(self, status, code, headers=None):
        self.answer(status, json.dumps({"errors": [{"code": code, "message": "as the test wants"}]}).encode(), headers)

    def serve(self):
        kind, name = self.path.split("/")[-2:]
        if kind == "blobs" and "/cdn/" in self.path:
            self.answer(307, b"", {"Location": f"http://localhost:{sys.argv[2]}/storage/blobs/{name}"})
        elif kind == "blobs":
            body = blob(name)
            sends_layer = self.command == "GET" and body[:1] != b"{"
            cut = sends_layer and take_fault("cut")
            if sends_layer and take_fault("garbled"):
                body = body[::-1]
            self.answer(200, body, {"Content-Type": "application/octet-stream"}, cut)
        elif (HOME / "limited").exists():
            self.refuse(429, "TOOMANYREQUESTS", {"Retry-After": (HOME / "limited").read_text().strip() or "0"})
        elif self.command == "GET" and take_fault("busy"):
            self.refuse(429, "TOOMANYREQUESTS", {"Retry-After": "1"})
        else:
            body, media = (blob(name), MANIFEST) if name.startswith("sha256:") else (index_of(name), INDEX)
            digest = "sha256:" + hashlib.sha256(body).hexdigest()
            if media == MANIFEST and (HOME / "altered").exists():
                body += b" "
            self.answer(200, body, {"Content-Type": media, "Docker-Content-Digest": digest})

    def do_GET(self):
        with open(HOME / "requests", "a") as log:
            print(self.command, self.path, file=log)
        given = self.headers.get("Authorization")
        if (HOME / "down").exists():
            self.answer(503, b"")
        elif self.path.startswith("/token"):
            self.answer(200, json.dumps({"token": "ada" if given == LOGIN else "anybody"}).encode())
        elif self.path.startswith("/storage/") and given:
            self.refuse(400, "UNSUPPORTED")
        elif self.path.startswith("/storage/"):
            self.serve()
        elif given != "Bearer ada" and (given != "Bearer anybody" or "/private/" in self.path):
            challenge = f'Bearer realm="http://{self.headers["Host"]}/token",service="test"'
            self.refuse(401, "UNAUTHORIZED", {"WWW-Authenticate": challenge})
        else:
            try:
                self.serve()
            except (KeyError, FileNotFoundError):
                self.refuse(404, "MANIFEST_UNKNOWN")

    do_HEAD = do_GET


ThreadingHTTPServer(("127.0.0.1", int(sys.argv[2])), Registry).serve_forever()
