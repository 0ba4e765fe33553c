"""walk_settings.py DIRECTORY IMAGE DASHBOARD - sets each row of DIRECTORY/rows.json through each entry point.

The options of `flyrpc deploy` are the reference. Each other entry point must give the same release, and the next deploy
must keep it. An entry point that refuses a row must give the table's reason. Rows are set together, in a few groups,
because each deploy starts a container.
"""
import json
import os
import platform
import subprocess
import sys
import urllib.error
import urllib.request
from pathlib import Path

HOME, IMAGE, DASHBOARD = Path(sys.argv[1]), sys.argv[2], sys.argv[3]
ROWS = json.loads((HOME / "rows.json").read_text())
# These contradict rows of the first group, which has all others.
APART = [{"private", "http2", "volume"}, {"worker"}]
# These need a repository, a Dockerfile, further files or three peers, and have tests of their own.
ELSEWHERE = {"secret", "protect", "file", "env-file", "profile", "build-target", "runtime", "compose", "copy",
             "subdirectory", "document-root"}


def flyrpc(*words, code=0):
    done = subprocess.run(["flyrpc", *words], capture_output=True, text=True, stdin=subprocess.DEVNULL, check=False)
    assert done.returncode == code, f"flyrpc {words}: exit code {done.returncode}\n{done.stdout}{done.stderr}"
    return done.stdout if code == 0 else done.stderr


def http(path, body=None, status=200):
    request = urllib.request.Request(DASHBOARD + path, json.dumps(body).encode() if body is not None else None, {
        "Authorization": "Bearer " + os.environ["FLYRPC_TOKEN"], "Content-Type": "application/json"})
    try:
        answer = urllib.request.urlopen(request, timeout=300)
    except urllib.error.HTTPError as error:
        answer = error
    text = answer.read().decode()
    assert answer.status == status, f"{path} {body}: {answer.status} {text}"
    return text


def example(row):
    if row["name"] == "arch":
        return {"x86_64": "amd64", "aarch64": "arm64"}[platform.machine()]
    return row["example"] or {"choice": (row["value_name"] or "").split("|")[0], "variables": "A=b"}.get(row["type"], "x")


def options(rows):
    flags = [f"--{row['name']}" if row["type"] == "flag" else f"--{row['name']}={example(row)}"
             for row in rows if row["type"] != "words"]
    return flags + [word for row in rows if row["type"] == "words" for word in ("--", example(row))]


def value(row):
    """As JSON, which is also how TOML and YAML write these values."""
    if row["type"] == "flag":
        return True
    convert = {"number": int, "cores": float, "memory": lambda text: int(text.removesuffix("MB")),
               "list": lambda text: [text], "words": lambda text: [text], "variables": lambda text: {"A": "b"}}
    return convert.get(row["type"], str)(example(row))


class Program:
    kind = "program"

    def __init__(self):
        self.directory = HOME / self.kind
        self.directory.mkdir()
        self.write([])

    def write(self, rows):
        keys = "".join(f"{row['key']} = {json.dumps(value(row))}\n" for row in rows)
        (self.directory / "flylight.toml").write_text(f'{keys}[build]\nimage = "{IMAGE}"\n')

    def source(self):
        return {"image": IMAGE, "pull": "missing"}

    def refusal(self, row, entry):
        return row[self.kind]["refusals"].get(entry)

    def deploy(self, *words, code=0):
        return flyrpc("deploy", str(self.directory), "--name", self.kind, "--json", *words, code=code)

    def destroy(self):
        flyrpc("apps", "destroy", self.kind, "--yes")
        self.write([])

    def release(self):
        """Without what depends on the release's number, its time, or the way in which the settings were given."""
        release = json.loads(subprocess.run(["fly_release", self.kind], capture_output=True, check=True).stdout)
        for process in release["processes"]:
            del process["variables"]
            for part, names in {"record": "digest release slice probe_host", "workload": "release env_commitment"}.items():
                for name in names.split():
                    process[part].pop(name, None)
        return {"public": json.loads(http(f"/v1/apps/{self.kind}"))["public"],
                **{key: release.get(key) for key in ("region", "failover", "processes")}}


class Project(Program):
    kind = "project"

    def write(self, rows):
        def extension(of_app):
            return {row["key"]: value(row) for row in rows if (row["scope"] in ("app", "deploy")) == of_app}
        web = {"image": IMAGE, "ports": ["80:8080"], "restart": "always", "x-flylight": extension(False),
               "healthcheck": {"test": "true"}}
        (self.directory / "compose.yaml").write_text(json.dumps({"services": {"web": web}, "x-flylight": extension(True)}))

    def source(self):
        return {"source_version": json.loads(http(f"/v1/apps/{self.kind}/source"))["version"]}


def through_file(app, rows):
    app.write(rows)
    app.deploy()


def through_api(app, rows):
    app.deploy()
    http("/v1/apps?wait=4m", {"name": app.kind, **app.source(), **{row["api_name"]: value(row) for row in rows}})


def through_set(app, rows):
    app.deploy()
    flyrpc("apps", "set", app.kind, *options(rows))


def through_api_set(app, rows):
    app.deploy()
    http(f"/v1/apps/{app.kind}/settings?wait=4m", {row["api_name"]: value(row) for row in rows})


def expect_same(found, expected, what):
    assert found == expected, f"{what}:\n{json.dumps(found)}\ninstead of\n{json.dumps(expected)}"


def reference(app, rows, known={}):
    key = (app.kind, *(row["name"] for row in rows))
    if key not in known:
        app.deploy(*options(rows))
        known[key] = app.release()
        assert json.loads(app.deploy())["started"] == 0, f"the next deploy does not keep {key}"
        app.destroy()
    return known[key]


def rename(found, expected):
    """Only a deploy names the main process `worker`."""
    found["processes"][0]["record"]["name"] = expected["processes"][0]["record"]["name"]


def walk_group(app, group):
    plain = reference(app, [])
    for through, entries in ((through_file, ["file"]), (through_api, ["api"]), (through_set, ["set"]),
                             (through_api_set, ["api", "set"])):
        rows = [row for row in group if not any(app.refusal(row, entry) for entry in ["deploy", *entries])]
        if not rows:
            continue
        what = f"{app.kind}, {through.__name__}: {' '.join(row['name'] for row in rows)}"
        print(what, flush=True)
        expected = reference(app, rows)
        assert expected != plain, f"{what}: no effect"
        through(app, rows)
        found = app.release()
        if "set" in entries:
            rename(found, expected)
        expect_same(found, expected, what)
        app.deploy()
        expect_same(app.release(), expected, f"{what}, after the next deploy")
        if through is through_set:
            remove(app, rows, what)
        app.destroy()


def remove(app, rows, what):
    removed = [row for row in rows if not app.refusal(row, "unset")]
    flyrpc("apps", "set", app.kind, *(f"--unset={row['name']}" for row in removed))
    app.deploy()
    found = app.release()
    app.destroy()
    expect_same(found, reference(app, [row for row in rows if row not in removed]), f"{what}, after --unset")
    app.deploy()


def walk_refusals(app):
    """A plan reports what a file must not say. Everything else is an error."""
    app.deploy()
    before = app.release()
    for row in ROWS:
        reasons = row[app.kind]["refusals"]
        said = {}
        if "unset" in reasons:
            said["unset"] = app.deploy("--unset", row["name"], code=64)
        if row["type"] != "state" and "deploy" in reasons:
            said["deploy"] = app.deploy("-f", "compose.yaml", *options([row]), code=64)
        if row["type"] != "state" and row["scope"] != "deploy" and "set" in reasons:
            said["set"] = flyrpc("apps", "set", app.kind, *options([row]), code=64)
        if app.kind == "program" and "api" in reasons:
            said["api"] = http("/v1/apps", {"name": app.kind, "image": IMAGE, row["api_name"]: True}, status=400)
        if "file" in reasons and row["type"] != "variables":
            app.write([row])
            said["file"] = app.deploy("--plan")
            app.write([])
        for entry, text in said.items():
            assert reasons[entry] in text, f"{app.kind}, {entry}: {row['name']} is not refused with its reason: {text}"
    expect_same(app.release(), before, "after the refusals")
    app.destroy()


def main():
    kept = [row for row in ROWS if row["kept"] and row["name"] not in ELSEWHERE]
    for row in kept:
        assert row["example"] or row["type"] == "flag", f"the row {row['name']} needs an example"
    groups = [[row for row in kept if not any(row["name"] in names for names in APART)]]
    groups += [[row for row in kept if row["name"] in names] for names in APART]
    for app in (Program(), Project()):
        walk_refusals(app)
        for group in groups:
            walk_group(app, group)


main()
