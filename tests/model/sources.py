"""The users' working copies of the three apps, and the releases that they describe."""
import io
import json
import shutil
import tarfile
from copy import deepcopy
from dataclasses import dataclass

from model import FILLED, UPLOADS, Release, Service, derived_volume, empty
from registry import ADDRESS, IMAGE_VOLUME, PROGRAM

PORTS = {"shop": (9001, 9002, 9003), "cache": (9011, 9012), "site": (9021, 9022)}
PROFILE = "extra"
CONFIG = "/m/config"  # the read-only mount of the project's file ./config


def first_services():
    return {"web": Service("plain:1", mounts={UPLOADS: derived_volume("shop_dir/uploads")}, ports={9001: "public"}),
            "db": Service("plain:1", mounts={"/m/rows": "shop_rows"})}


@dataclass
class Sources:
    """shop is a Compose project, cache is an image, and site is a directory with a Procfile."""
    services: dict = empty(first_services)
    uploads: dict = empty(lambda: {"a": "first-a", "b": "first-b"})
    config: str = "first"
    version: str = "first"
    has_worker: bool = False

    def project_release(self, profile):
        services = {name: deepcopy(each) for name, each in self.services.items() if profile or not each.optional}
        for name, service in services.items():
            service.uploads = dict(self.uploads) if UPLOADS in service.mounts else {}
            service.files = {path: self.config for path in service.files}
            if service.image.startswith("store"):
                service.mounts[IMAGE_VOLUME] = derived_volume(f"shop_{name}_{IMAGE_VOLUME}")
        return Release(services, profile, sources=deepcopy(self))

    def project_files(self, crashing=None, is_first=False):
        """The variables are in the override file. The service `crashing` exits two seconds after its start."""
        services, overrides, volumes = {}, {}, {}
        for name, service in self.services.items():
            named = {path: volume.removeprefix("shop_") for path, volume in service.mounts.items() if path != UPLOADS}
            volumes.update(dict.fromkeys(named.values()))
            services[name] = {
                "image": f"{ADDRESS}/{service.image}",
                "volumes": [f"{named.get(path, './uploads')}:{path}" for path in service.mounts] +
                           [f"./config:{path}:ro" for path in service.files],
                "ports": [f"{'127.0.0.1:' * (who == 'local')}{port}:8080" for port, who in service.ports.items()],
                "profiles": [PROFILE] * service.optional}
            overrides[name] = {"environment": {"WHO": name, **service.environment,
                                               **({FILLED: "db://${TOKEN:-none}"} if service.fills else {}),
                                               **({"CRASH": "late"} if name == crashing else {})}}
            if name == crashing and is_first:  # without a check, a first deploy would succeed
                overrides[name]["healthcheck"] = {"test": ["CMD", "perl", "-e", "exit 1"]}
        extension = {"min_uptime": "1m" if crashing else "1s"}  # no result depends on the load, and no step waits long
        return {"compose.yaml": json.dumps({"services": services, "volumes": volumes, "x-flylight": extension}),
                "compose.override.yaml": json.dumps({"services": overrides}), "config": self.config,
                **{f"uploads/{path}": text for path, text in self.uploads.items()}}

    def site_files(self):
        processes = ["web", "worker"][:1 + self.has_worker]
        return {"Procfile": "".join(f"{name}: exec perl service.pl serve\n" for name in processes),
                "service.pl": PROGRAM.read_text(), "version": self.version}


def check_out(directory, files):
    shutil.rmtree(directory, ignore_errors=True)
    for path, text in files.items():
        (directory / path).parent.mkdir(parents=True, exist_ok=True)
        (directory / path).write_text(text)


def pack(directory):
    data = io.BytesIO()
    with tarfile.open(fileobj=data, mode="w") as archive:
        archive.add(directory, ".")
    return data.getvalue()
