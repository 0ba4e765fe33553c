"""small_images.py DIRECTORY [PROGRAM] - writes an OCI layout with images that hold one static program.

The program is both /bin/app and /bin/sh. Without PROGRAM it only waits for a signal, runs only on x86-64, and the
images are the same on every machine. The tag `bare` has only a command, and `full` has every setting of an image.
"""
import hashlib
import io
import json
import platform
import struct
import sys
import tarfile
from pathlib import Path

SECOND = 10**9
CONFIGS = {
    "bare": {"Cmd": ["/bin/app"]},
    "full": {
        "Entrypoint": ["/bin/app", "entry"], "Cmd": ["serve", "all"], "Env": ["PATH=/bin", "MODE=image", "FLY_X=1"],
        "ExposedPorts": {"80/tcp": {}, "9090/tcp": {}}, "WorkingDir": "/bin", "User": "7:7", "StopSignal": "SIGINT",
        "Volumes": {"/store": {}},
        "Healthcheck": {"Test": ["CMD-SHELL", "check"], "Interval": 7 * SECOND, "StartPeriod": 600 * SECOND,
                        "Retries": 4},
    },
}
WAIT_FOR_A_SIGNAL = bytes.fromhex(
    "6aff" "4889e6" "31ff" "31d2" "41ba08000000" "b80e000000" "0f05"  # rt_sigprocmask(SIG_BLOCK, all, NULL, 8)
    "4889e7" "31f6" "b880000000" "0f05"                               # rt_sigtimedwait(all, NULL, NULL, 8)
    "31ff" "b83c000000" "0f05")                                       # exit(0)


def executable(code):
    base, headers = 0x400000, 64 + 56
    size = headers + len(code)
    return (b"\x7fELF\2\1\1" + bytes(9) + struct.pack("<HHIQQQIHHHHHH", 2, 62, 1, base + headers, 64, 0, 0, 64, 56, 1, 0, 0, 0)
            + struct.pack("<IIQQQQQQ", 1, 5, 0, base, base, size, size, 4096) + code)


def layer_of(program):
    archive = io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w", format=tarfile.USTAR_FORMAT) as tar:
        directory = tarfile.TarInfo("bin")
        directory.type, directory.mode = tarfile.DIRTYPE, 0o755
        tar.addfile(directory)
        for name in ("bin/app", "bin/sh"):
            entry = tarfile.TarInfo(name)
            entry.size, entry.mode = len(program), 0o755
            tar.addfile(entry, io.BytesIO(program))
    return archive.getvalue()


def store(layout, kind, data):
    data = data if isinstance(data, bytes) else json.dumps(data).encode()
    digest = hashlib.sha256(data).hexdigest()
    (layout / "blobs/sha256" / digest).write_bytes(data)
    return {"mediaType": f"application/vnd.oci.image.{kind}", "digest": f"sha256:{digest}", "size": len(data)}


def main():
    layout = Path(sys.argv[1])
    (layout / "blobs/sha256").mkdir(parents=True)
    program = Path(sys.argv[2]).read_bytes() if len(sys.argv) > 2 else executable(WAIT_FOR_A_SIGNAL)
    layer = store(layout, "layer.v1.tar", layer_of(program))
    architecture = {"x86_64": "amd64", "aarch64": "arm64"}[platform.machine()]
    manifests = []
    for tag, settings in CONFIGS.items():
        config = store(layout, "config.v1+json", {"architecture": architecture, "os": "linux", "config": settings,
                                                  "rootfs": {"type": "layers", "diff_ids": [layer["digest"]]}})
        manifest = store(layout, "manifest.v1+json", {
            "schemaVersion": 2, "mediaType": "application/vnd.oci.image.manifest.v1+json", "config": config,
            "layers": [layer]})
        manifests.append({**manifest, "annotations": {"org.opencontainers.image.ref.name": tag}})
    (layout / "index.json").write_text(json.dumps({"schemaVersion": 2, "manifests": manifests}))
    (layout / "oci-layout").write_text('{"imageLayoutVersion": "1.0.0"}')


main()
