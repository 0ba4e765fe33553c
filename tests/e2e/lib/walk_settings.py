"""walk_settings.py DIRECTORY IMAGE DASHBOARD - sets each row of DIRECTORY/rows.json through each entry point.

The options of `flyrpc deploy` are the reference. Each other entry point must give the same release, and the next deploy
must keep it. An entry point that refuses a row must give the table's reason. Rows are set together, in a few groups,
because each deploy starts a container. A row that shows only in a special source has a walk of its own.
"""
import io
import json
import os
import platform
import shutil
import subprocess
import sys
import tarfile
import urllib.error
import urllib.request
from pathlib import Path

HOME, IMAGE, DASHBOARD = Path(sys.argv[1]), sys.argv[2], sys.argv[3]
ROWS = json.loads((HOME / "rows.json").read_text())
# These contradict rows of the first group, which has all others.
APART = [{"private", "http2", "volume"}, {"worker", "protect", "protect-sync"}]
# These need a backup, a repository or PHP, and have tests of their own. Only their refusals are walked here.
ELSEWHERE = {"copy", "subdirectory", "submodules", "private-submodule", "document-root"}
# The manual's examples need programs that the test image lacks, or more time and space than a test should take.
VALUES = {"memory": "100MB", "failover": "off", "command": "/bin/app", "entrypoint": "/bin/sh", "stop-timeout": "3s",
          "port": "8081", "health-cmd": "true", "health-header": "X-Check: 1", "health-interval": "2s",
          "health-start-period": "40s", "min-uptime": "1s", "publish": "18053:53/udp", "unpublish": "18053/udp",
          "disk": "30MB", "volume": "data:/store:10MB"}


def flyrpc(*words, code=0):
    done = subprocess.run(["flyrpc", *words], capture_output=True, text=True, stdin=subprocess.DEVNULL, check=False)
    assert done.returncode == code, f"flyrpc {words}: exit code {done.returncode}\n{done.stdout}{done.stderr}"
    return done.stdout if code == 0 else done.stderr


MACHINE = json.loads(flyrpc("machines", "--json"))[0]["name"]


def http(path, body=None, status=200):
    """Bytes are an upload."""
    uploads = isinstance(body, bytes)
    data = body if uploads or body is None else json.dumps(body).encode()
    request = urllib.request.Request(DASHBOARD + path, data, method="PUT" if uploads else None, headers={
        "Authorization": "Bearer " + os.environ["FLYRPC_TOKEN"],
        "Content-Type": "application/x-tar" if uploads else "application/json"})
    try:
        answer = urllib.request.urlopen(request, timeout=300)
    except urllib.error.HTTPError as error:
        answer = error
    text = answer.read().decode()
    assert answer.status == status, f"{path} {str(body):.500}: {answer.status} {text}"
    return text


def example(row):
    if row["name"] == "arch":
        return {"x86_64": "amd64", "aarch64": "arm64"}[platform.machine()]
    if row["name"] == "machine":
        return MACHINE
    if row["name"] in VALUES:
        return VALUES[row["name"]]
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
               "list": lambda text: [text], "words": lambda text: [text],
               "variables": lambda text: dict([text.split("=")])}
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
        app = json.loads(http(f"/v1/apps/{self.kind}"))
        return {"public": app["public"], "protection": app["protection"],
                "secrets": json.loads(flyrpc("secrets", "list", self.kind, "--json")),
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


def planned(app, *words):
    """The changes, and the names of the settings whose change the plan cannot know."""
    found = json.loads(app.deploy("--plan", *words))
    return ([entry for entry in found["change_summary"] if entry["action"] != "ignored"],
            [name for limit in found["change_summary_limits"] for name in limit.partition(": ")[2].split(", ") if name])


def expect_no_plan(app):
    expect_same(planned(app), ([], []), f"the plan of an unchanged {app.kind}")


def reference(app, rows, known={}):
    key = (app.kind, *(row["name"] for row in rows))
    if key not in known:
        app.deploy(*options(rows))
        known[key] = app.release()
        expect_no_plan(app)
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
        if row["scope"] != "deploy" and "set" in reasons:
            words = ["--unset", row["name"]] if row["type"] == "state" else options([row])
            said["set"] = flyrpc("apps", "set", app.kind, *words, code=64)
        if app.kind == "program" and "api" in reasons:
            said["api"] = http("/v1/apps", {"name": app.kind, "image": IMAGE, row["api_name"]: True}, status=400)
        if app.kind == "program" and row["name"] in ("publish", "link", "volume", "command"):
            text = http(f"/v1/apps/{app.kind}/settings", {row["api_name"]: [], "stop_timeout": "4s"}, status=400)
            assert "would remove nothing" in text, text
            http("/v1/apps/plan?wait=5m", {"name": app.kind, "image": IMAGE, row["api_name"]: []},
                 status=200 if row["has_field"] else 400)
        if "file" in reasons and row["type"] != "variables":
            app.write([row])
            said["file"] = app.deploy("--plan")
            app.write([])
        for entry, text in said.items():
            assert reasons[entry] in text, f"{app.kind}, {entry}: {row['name']} is not refused with its reason: {text}"
    expect_same(app.release(), before, "after the refusals")
    app.destroy()


def walk_plans(app, rows):
    """The plan for a live app shows each row's change, or names the row as one of its limits."""
    app.deploy()
    expect_no_plan(app)
    for row in rows:
        if not app.refusal(row, "deploy"):
            needed = ["--health=/up"] if row["name"] == "health-header" else []
            changes, unknown = planned(app, *needed, *options([row]))
            if row["name"] in VALUES:
                app.deploy("--plan", *needed, "--" if row["type"] == "words" else f"--{row['name']}", row["example"])
            assert (changes and not needed) or row["name"] in unknown, f"{app.kind}: the plan omits {row['name']}"
    app.destroy()


def make_directory(name, files):
    directory = HOME / name
    directory.mkdir()
    for path, text in files.items():
        (directory / path).write_text(text)
    return directory


def upload(route, directory, fields):
    archive = io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w") as tar:
        tar.add(directory, ".")
    started = http(route, {"name": directory.name, "archive_size": len(archive.getvalue()), **fields}, status=202)
    change = json.loads(http(f"/v1/changes/{json.loads(started)['change']}/archive?wait=4m", archive.getvalue()))
    assert change["state"] == "succeeded", change
    return change["result"]


def plan(directory, *words):
    return json.loads(flyrpc("deploy", str(directory), "--name", directory.name, "--plan", "--json", *words))


def walk_build(directory, name, other, built, in_file, shown):
    """The plan shows how the next deploy builds, so one build with the value `built` is enough."""
    row = next(row for row in ROWS if row["name"] == name)
    plain, expected = shown(plan(directory)), shown(plan(directory, f"--{name}={other}"))
    assert expected != plain, f"--{name} has no effect"
    expect_same(shown(upload("/v1/apps/plan", directory, {row["api_name"]: other})), expected, f"{name} in the API")
    (directory / "flylight.toml").write_text(in_file)
    expect_same(shown(plan(directory)), expected, f"{name} in flylight.toml")
    (directory / "flylight.toml").unlink()
    flyrpc("deploy", str(directory), "--name", directory.name, "--worker", "--stop-timeout=1s", f"--{name}={built}")
    assert f"--{name} {built}" in plan(directory)["kept"], f"the next deploy does not keep --{name}"
    assert any(limit.endswith(f": {name}") for limit in plan(directory, f"--unset={name}")["change_summary_limits"])
    settings = f"/v1/apps/{directory.name}/settings?wait=4m"
    for change, wanted in ((lambda: flyrpc("apps", "set", directory.name, "--unset", name), plain),
                           (lambda: http(settings, {row["api_name"]: other}), expected),
                           (lambda: http(settings, {"unset": [row["api_name"]]}), plain),
                           (lambda: flyrpc("apps", "set", directory.name, f"--{name}={other}"), expected)):
        change()
        expect_same(shown(plan(directory)), wanted, f"{name} without the source")
    flyrpc("apps", "destroy", directory.name, "--yes")


def walk_build_target():
    directory = make_directory("stages", {
        "Dockerfile": 'FROM scratch AS first\nCOPY app /app\nCMD ["/app"]\nFROM first\nENV STAGE=last\n'})
    shutil.copy(shutil.which("fly_responder"), directory / "app")
    walk_build(directory, "build-target", "first", "first", '[build]\nbuild-target = "first"\n',
               lambda found: found["build_target"])


def walk_runtime():
    """No registry has the official image, so only plans use it."""
    directory = make_directory("python", {"main.py": "import time\ntime.sleep(1000)\n"})
    walk_build(directory, "runtime", "image", "host", 'runtime = "image"\n',
               lambda found: (found["runtime"] or {}).get("kind") == "image")


def walk_project_files():
    """--file, --profile and --env-file choose what a deploy reads, and --unset compose ends the project."""
    def project(word, profile):
        return json.dumps({"services": {"web": {"image": IMAGE, "environment": {"WORD": f"${{WORD:-{word}}}"}},
                                        "extra": {"image": IMAGE, "profiles": [profile]}}})

    directory = make_directory("chosen", {"one.yaml": project("one", "first"), "two.yaml": project("two", "second"),
                                          "words": "WORD=given\n"})

    def deploy(*words):
        return json.loads(flyrpc("deploy", str(directory), "--name", "chosen", "--json", *words))

    def state():
        release = json.loads(subprocess.run(["fly_release", "chosen"], capture_output=True, check=True).stdout)
        return {process["record"]["name"]: process["variables"].get("WORD") for process in release["processes"]}

    deploy("--file", str(directory / "one.yaml"), "--profile", "first", "--env-file", str(directory / "words"))
    assert deploy()["started"] == 0, "the next deploy does not keep --file, --profile and --env-file"
    expect_same(state(), {"web": "given", "extra": None}, "--file, --profile and --env-file")
    upload("/v1/apps", directory, {"compose_files": ["two.yaml"], "profiles": ["second"], "unset": ["env_file"]})
    assert deploy()["started"] == 0, "the next deploy does not keep compose_files and profiles"
    expect_same(state(), {"web": "two", "extra": None}, "compose_files, profiles and unset in the API")
    deploy("--unset", "profile")
    expect_same(state(), {"web": "two"}, "--unset profile")
    flyrpc("deploy", IMAGE, "--name", "chosen", "--worker", code=64)
    flyrpc("deploy", IMAGE, "--name", "chosen", "--worker", "--unset", "compose")
    flyrpc("deploy", IMAGE, "--name", "chosen")
    expect_same(state(), {"worker": None}, "--unset compose")
    flyrpc("apps", "destroy", "chosen", "--yes")


def walk_advice():
    """A terminal gets an option, and a form gets the label of its field, whether a node or the client advises."""
    flyrpc("deploy", IMAGE, "--name=holder", "--publish=18099:8080", "--secret=REDIS_URL=other")
    assert "--publish OTHER:PORT" in flyrpc("deploy", IMAGE, "--name=second", "--publish=18099:8080", code=64)
    assert "another --variable" in flyrpc("add", "redis", "--to=holder", code=1)
    flyrpc("deploy", IMAGE, "--name=second")
    for path, body, label in (("second/settings", {"publish": ["18099:8080"]}, "Published ports"),
                              ("holder/databases", {"kind": "redis"}, "Secret for its URL")):
        text = http(f"/v1/apps/{path}?wait=4m", body, status=422)
        assert label in text and " --" not in text, text
    for name in ("holder", "second"):
        flyrpc("apps", "destroy", name, "--yes")


OWN_WALKS = {"build-target": walk_build_target, "runtime": walk_runtime, "file": walk_project_files,
             "profile": walk_project_files, "env-file": walk_project_files, "compose": walk_project_files}


def main():
    walk_advice()
    for walk in dict.fromkeys(OWN_WALKS.values()):
        print(walk.__name__, flush=True)
        walk()
    kept = [row for row in ROWS if row["kept"] and row["name"] not in {*OWN_WALKS, *ELSEWHERE}]
    for row in kept:
        assert row["example"] or row["type"] in ("flag", "variables"), f"the row {row['name']} needs an example"
    groups = [[row for row in kept if not any(row["name"] in names for names in APART)]]
    groups += [[row for row in kept if row["name"] in names] for names in APART]
    for app in (Program(), Project()):
        walk_plans(app, kept)
        walk_refusals(app)
        for group in groups:
            walk_group(app, group)


main()
