"""The images of the table: app.pl with psql, and Debian's PostgreSQL, which stands in for two major versions."""
import io
import os
import re
import tarfile
from pathlib import Path

from registry import ADDRESS, output_of

TOOLS = "sh cat chmod chown cksum cp df du env grep head id ls mkdir mktemp mv rm sed setpriv sleep stat sync tail tr"
VERSIONS = range(1, 30)  # of the app, and minor versions of the server
ENTRYPOINT = """#!/bin/sh -e
[ "$1" = postgres ] || exec "$@"
if [ "$(id -u)" = 0 ]; then
    chown postgres "$PGDATA" /var/run/postgresql
    chmod 700 "$PGDATA"
    exec setpriv --reuid 999 --regid 999 --clear-groups "$0" "$@"
fi
if [ ! -e "$PGDATA/PG_VERSION" ]; then
    echo "$POSTGRES_PASSWORD" >/tmp/password
    initdb --username "$POSTGRES_USER" --pwfile /tmp/password --auth trust --no-sync --wal-segsize 1
    echo 'host all all all scram-sha-256' >>"$PGDATA/pg_hba.conf"
    echo "listen_addresses = '*'" >>"$PGDATA/postgresql.conf"
    echo "create database $POSTGRES_DB strategy file_copy" | postgres --single postgres
fi
exec "$@"
"""


def major():
    return int(os.environ["FLY_POSTGRES_VERSION"])


def postgres_bin():
    return f"/usr/lib/postgresql/{major()}/bin"


def program():
    return Path(__file__).with_name("app.pl").read_text().replace("@PSQL@", postgres_bin() + "/psql")


def app_image(version):
    return f"{ADDRESS}/app:{version}"


def postgres_image(version):
    return f"{ADDRESS}/postgres:{version}"


def with_libraries(files):
    # The image has no ld.so.conf, which here may prefer GCC's own libstdc++.
    debian = os.environ | {"LD_LIBRARY_PATH": f"/lib/{os.uname().machine}-linux-gnu"}
    libraries = re.findall(r"(/\S+) \(0x", output_of("ldd", *files.values(), env=debian))
    return files | {path: path for path in libraries}


def make_layer(files=None, texts=None, directories=()):
    layer = io.BytesIO()
    with tarfile.open(fileobj=layer, mode="w", dereference=True) as archive:
        for name, source in (files or {}).items():
            archive.add(source, name[1:], filter=lambda info: None if "/man/" in info.name else info)
        for name, text in (texts or {}).items():
            info = tarfile.TarInfo(name[1:])
            info.size, info.mode = len(text), 0o755
            archive.addfile(info, io.BytesIO(text.encode()))
        for name in directories:
            info = tarfile.TarInfo(name[1:])
            info.type, info.mode = tarfile.DIRTYPE, 0o1777
            archive.addfile(info)
    return layer.getvalue()


def add_images(registry):
    def layer(*contents):
        return registry.add("layer.v1.tar", make_layer(*contents))

    def of_server(*paths):
        unpacked = os.environ["FLY_POSTGRES_ROOT"]
        return {path: unpacked + path if os.path.exists(unpacked + path) else path for path in paths}
    programs = [f"/usr/bin/{name}" for name in [*TOOLS.split(), "perl"]] + ["/bin/sh", f"{postgres_bin()}/psql"]
    shared = with_libraries({path: path for path in programs})
    base = layer(shared, {"/etc/passwd": "root:x:0:0::/:/bin/sh\npostgres:x:999:999::/:/bin/sh\n"}, ["/tmp"])
    path = f"PATH=/usr/bin:{postgres_bin()}"
    for version in *VERSIONS, "broken":
        code = layer({}, {"/app/app.pl": program(), "/app/version": str(version), "/app/files": "/store"}, ["/store"])
        registry.add_image("app", version, [base, code], {
            "Cmd": ["perl", "app.pl", "serve"], "WorkingDir": "/app", "ExposedPorts": {"8080/tcp": {}}, "Env": [path]})

    names = "bin/postgres bin/initdb bin/pg_ctl bin/pg_isready bin/pg_dump bin/pg_dumpall bin/vacuumdb " \
            "bin/reindexdb lib/plpgsql.so lib/dict_snowball.so"
    files = with_libraries(of_server(*(f"/usr/lib/postgresql/{major()}/{name}" for name in names.split())))
    files = {name: source for name, source in files.items() if name not in shared}
    server = layer(files | of_server(f"/usr/share/postgresql/{major()}"),
                   {"/usr/bin/docker-entrypoint.sh": ENTRYPOINT},
                   ["/usr/share/zoneinfo", "/var/run/postgresql", "/var/lib/postgresql/data"])
    for version in (f"{each}.{minor}" for each in (major() - 1, major()) for minor in VERSIONS):
        registry.add_image("postgres", version, [base, server, layer({}, {"/version": version})], {
            "Entrypoint": ["docker-entrypoint.sh"], "Cmd": ["postgres"], "StopSignal": "SIGINT",
            "ExposedPorts": {"5432/tcp": {}}, "Volumes": {"/var/lib/postgresql/data": {}},
            "Env": [path, f"PG_VERSION={version}", "PGDATA=/var/lib/postgresql/data"]})
