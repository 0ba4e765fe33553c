"""An image registry on loopback, whose images run service.pl."""
import hashlib
import http.server
import io
import json
import os
import re
import ssl
import subprocess
import tarfile
import threading
from pathlib import Path

ADDRESS = "127.0.0.1:5000"
IMAGE_VOLUME = "/m/image"  # the VOLUME of the repository "store"
TAGS = ("1", "2")
PROGRAM = Path(__file__).with_name("service.pl")
MEDIA = "application/vnd.oci.image."


def output_of(*command, env=None):
    ended = subprocess.run(command, capture_output=True, text=True, env=env)
    if ended.returncode != 0:
        raise RuntimeError(f"{command[0]} has failed: {ended.stderr}")
    return ended.stdout


def make_layer():
    files = {path: path for path in ["/usr/bin/perl", *re.findall(r"/\S+", output_of("ldd", "/usr/bin/perl"))]}
    layer = io.BytesIO()
    with tarfile.open(fileobj=layer, mode="w", dereference=True) as archive:
        for name, source in {**files, "/service.pl": PROGRAM}.items():
            archive.add(source, name[1:])
    return layer.getvalue()


def make_marker(text):
    """Images differ by their layers."""
    layer = io.BytesIO()
    with tarfile.open(fileobj=layer, mode="w") as archive:
        archive.addfile(tarfile.TarInfo(text))
    return layer.getvalue()


def make_database_layer():
    """The health check of `flyrpc add postgres`, and the shell of `flyrpc database password`. Both only succeed."""
    layer, script = io.BytesIO(), b"#!/usr/bin/perl\n"
    with tarfile.open(fileobj=layer, mode="w") as archive:
        for name in "pg_isready", "sh":
            info = tarfile.TarInfo(f"usr/bin/{name}")
            info.size, info.mode = len(script), 0o755
            archive.addfile(info, io.BytesIO(script))
    return layer.getvalue()


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_GET(self):
        body = self.server.contents.get(self.path) or self.server.contents.get(self.path.rpartition("/")[2], b"")
        self.send_response(200 if body else 404)
        self.send_header("Content-Type", MEDIA + "manifest.v1+json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


class Registry(http.server.ThreadingHTTPServer):
    """Serves plain:TAG, store:TAG and database:TAG. Programs that this process starts trust its certificate."""

    def __init__(self, directory):
        host, port = ADDRESS.split(":")
        super().__init__((host, int(port)), Handler)
        self.contents = {"/v2/": b"{}"}
        self.platform = {"architecture": output_of("dpkg", "--print-architecture").strip(), "os": "linux"}
        self.add_images()
        key, certificate = directory / "registry.key", directory / "certificates/registry.crt"
        certificate.parent.mkdir()
        output_of("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj",
                  "/CN=registry", "-addext", f"subjectAltName=IP:{host}", "-keyout", key, "-out", certificate)
        os.environ.update(SSL_CERT_FILE=str(certificate), SSL_CERT_DIR=str(certificate.parent),
                          GIT_SSL_CAINFO=str(certificate))
        self.context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.context.load_cert_chain(certificate, key)
        self.socket = self.context.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=self.serve_forever, args=(60,), daemon=True).start()

    def handle_error(self, *_):
        """An interrupted deploy drops its connection."""

    def add(self, kind, data):
        digest = "sha256:" + hashlib.sha256(data).hexdigest()
        self.contents[digest] = data
        return {"mediaType": MEDIA + kind, "digest": digest, "size": len(data)}

    def add_image(self, repository, tag, layers, settings):
        image = {**self.platform, "config": settings,
                 "rootfs": {"type": "layers", "diff_ids": [layer["digest"] for layer in layers]}}
        config = self.add("config.v1+json", json.dumps(image).encode())
        manifest = json.dumps({"schemaVersion": 2, "config": config, "layers": layers}).encode()
        self.add("manifest.v1+json", manifest)
        self.contents[f"/v2/{repository}/manifests/{tag}"] = manifest

    def add_images(self):
        base = self.add("layer.v1.tar", make_layer())
        for repository, volumes in ("plain", {}), ("store", {IMAGE_VOLUME: {}}), ("database", {}):
            for tag in TAGS:
                layers = [base, self.add("layer.v1.tar", make_marker(f"{repository}-{tag}"))]
                layers += [self.add("layer.v1.tar", make_database_layer())] * (repository == "database")
                settings = {"Cmd": ["/usr/bin/perl", "/service.pl", "serve"], "ExposedPorts": {"8080/tcp": {}},
                            "Env": ["PATH=/usr/bin", f"IMAGE={repository}:{tag}"], "Volumes": volumes}
                self.add_image(repository, tag, layers, settings)
