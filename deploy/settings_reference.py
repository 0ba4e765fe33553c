#!/usr/bin/env python3
"""Writes what the table of app settings defines: docs/reference/APP-SETTINGS.md, and two schemas of docs/openapi.json.

    deploy/settings_reference.py BIN [--check]      BIN: the directory of fly_settings; --check only compares
"""
import json
import re
import shlex
import subprocess
import sys
import textwrap
from pathlib import Path
from typing import Any

Row = dict[str, Any]

ROOT = Path(__file__).resolve().parent.parent
WIDTH = 120
INTRODUCTION = """<!-- deploy/settings_reference.py generates this page from client/lib/app_setting_rows.h. -->
# App settings

Give a setting as an option of `flyrpc deploy` or `flyrpc apps set`, or write it into the app's files. Later deploys
[keep an option](APPS.md#kept-settings) until `--unset NAME`, unless its entry says otherwise. [Apps](APPS.md#settings)
shows where each kind of key goes, and [Commands](CLI.md) has the options that affect only one deploy, such as `--plan`.
"""
SCOPES = {"app": "the whole app", "main process": "the main process", "each process": "each process",
          "main code": "each process without an image of its own"}
TYPE_DEFAULTS = {"flag": "off", "list": "none", "variables": "none"}
# A row's help must fit a terminal and a form. The page adds these details and links.
# For rows whose default value does not explain itself.
DEFAULTS = {"failover": "the cluster replaces web replicas after 15 seconds", "spread": "replicas are spread"}
DETAILS = {
    "name": "See [Names](APPS.md#names).",
    "memory": "The size is also the limit. `shared:2GB` sets only a limit. See [Sizes](APPS.md#sizes).",
    "cores": "See [Sizes](APPS.md#sizes).",
    "machine": "See [Machines](APPS.md#machines).",
    "failover": "With `default`, a host that is only cut off keeps running its replica beside the replacement. "
                "See [Failover](APPS.md#failover).",
    "protect": "A second host then keeps a copy of the app's volumes, and [takes over](../guides/FAILOVER.md).",
    "protect-sync": "A failover then [loses no synced write](../guides/FAILOVER.md#lose-no-synced-write).",
    "command": "See [what Flylight detects](../guides/BUILDS.md#what-flylight-detects).",
    "env-file": "See [the file's syntax](CONTAINERS.md#environment-variables).",
    "secret": "NAME alone passes your shell's value. See [Variables and secrets](APPS.md#variables-and-secrets).",
    "stop-timeout": "See [Graceful shutdown](CONTAINERS.md#graceful-shutdown).",
    "stop-first": "Compose's own `deploy.update_config.order: stop-first` does the same. "
                  "See [Stopping first](APPS.md#stopping-first).",
    "health": "See [Health checks](APPS.md#health-checks).",
    "sleep": "See [Sleep](APPS.md#sleep).",
    "sticky": "See [Sticky sessions](NETWORK.md#sticky-sessions).",
    "publish": "See [Stable and published ports](NETWORK.md#stable-and-published-ports).",
    "public": "See [Audiences](NETWORK.md#audiences).",
    "link": "See [Links](NETWORK.md#links).",
    "network": "See [Relayed connections](NETWORK.md#relayed-connections).",
    "disk": "The disk is deleted with its replica. A Compose service gets 20 GB by default.",
    "volume": "See [Volumes](STORAGE.md#volumes).",
    "disposable": "See [Written files](STORAGE.md#written-files).",
    "file": "Without one, a deploy [may choose](BUILDS.md#beside-a-compose-file) the directory's `compose.yaml`.",
    "runtime": "See [Runtime](BUILDS.md#runtime).",
}


def wrap(text: str, indent: str = "") -> str:
    """Keeps each link and each piece of code on one line."""
    joined = re.sub(r"`[^`]*`|\[[^\]]*\]\(", lambda found: found[0].replace(" ", "\0"), text)
    return textwrap.fill(joined, WIDTH, subsequent_indent=indent, break_on_hyphens=False,
                         break_long_words=False).replace("\0", " ")


def markdown(message: str) -> str:
    """Formats the commands, options and keys in a text that was written for a terminal."""
    code = r"(?<!\w)'([^']+)'|(--[a-z]+(?: (?!takes)\w+)?|\$PORT|\b[a-z]+[._][a-z]{3,}|(?<=set )\w+(?= in its file))"
    return re.sub(code, lambda found: f"`{found[1] or found[2]}`", message)


def option(row: Row, value: str) -> str:
    forms = {"words": f"-- {value}", "state": f"--unset {row['name']}", "flag": f"--{row['name']}"}
    return forms.get(row["type"], f"--{row['name']} {value}")


def example(row: Row) -> str:
    if not row["example"] and row["type"] not in ("flag", "state"):
        sys.exit(f"the row {row['name']} needs an example")
    return f"`flyrpc deploy {option(row, shlex.quote(row['example'] or ''))}`"


def default(row: Row) -> str:
    usual = DEFAULTS.get(row["name"]) or row["program"]["default"] or TYPE_DEFAULTS.get(row["type"])
    if not usual:
        sys.exit(f"the row {row['name']} needs a program_default")
    return f"{usual}; in Compose, {row['project']['default']}" if row["project"]["default"] else usual


def file_key(use: Row, key: str) -> str:
    if instead := use["refusals"].get("deploy"):
        return f"{markdown(instead)}. A project's deploy refuses the option."
    if "file" not in use["refusals"]:
        return f"`{key}`"
    return f"`{use['own_key']}`" if use["own_key"] else f"no key: {markdown(use['refusals']['file'])}"


def exceptions(row: Row) -> list[str]:
    refusals = row["program"]["refusals"]
    sentences = [
        (row["kept"] is None and not row["alias_of"], "Later deploys do not keep the option."),
        (row["kept"] == "project", "Only a Compose project keeps the option."),
        ("set" in refusals, f"`apps set` does not take it: {markdown(refusals.get('set', ''))}."),
        (row["removal"], f"To undo it, {markdown(row['removal'] or '')}."),
        (row["needs_source"], "A change by `apps set` may wait for the next deploy."),
        (row["detected"], "Its removal by `apps set` may wait for the next deploy."),
    ]
    return [sentence for applies, sentence in sentences if applies]


def entry(row: Row) -> str:
    meaning = markdown(re.sub(r" \(default[^)]*\)$", "", row["help"])) + "."
    if row["type"] == "state":
        return f"### {row['label']}\n" + wrap(f"{meaning} {example(row)} ends that.") + "\n"
    facts = {
        "Default": default(row),
        "Option": f"`{option(row, row['value_name'])}`",
        "flylight.toml": file_key(row["program"], row["key"]),
        "Compose": file_key(row["project"], f"x-flylight.{row['key']}"),
        "HTTP API": "no field" if "api" in row["program"]["refusals"] else f"`{row['api_name']}`",
        "Applies to": SCOPES[row["scope"]],
        "Example": example(row),
    }
    text = " ".join(filter(None, [meaning, DETAILS.get(row["name"]), *exceptions(row)]))
    items = [wrap(f"- **{name}:** {fact}", "  ") for name, fact in facts.items()]
    return "\n".join([f"### {row['label']}", wrap(text), "", *items, ""])


def page(rows: list[Row]) -> str:
    if unknown := DETAILS.keys() - {row["name"] for row in rows}:
        sys.exit(f"DETAILS names settings that do not exist: {unknown}")
    groups: dict[str, list[Row]] = {}
    for row in sorted(rows, key=lambda row: row["group"]):
        if row["scope"] != "deploy":
            groups.setdefault(row["group_title"], []).append(row)
    index, sections = [], []
    for title, group in groups.items():
        links = (f"[{row['name']}](#{row['label'].lower().replace(' ', '-').replace('/', '')})" for row in group)
        index.append(wrap(f"- **{title}:** {', '.join(links)}", "  "))
        sections.append(f"## {title}\n" + "\n".join(map(entry, group)))
    return "\n".join([INTRODUCTION, *index, "", *sections])


def schema(row: Row) -> Row:
    texts = {"type": "array", "items": {"type": "string"}}
    types: dict[str, Row] = {
        "flag": {"type": "boolean"}, "list": texts, "words": texts,
        "variables": {"type": "object", "additionalProperties": {"type": "string"}},
        "number": {"type": "integer", "minimum": 1, "maximum": row["max"]},
        "choice": {"type": "string", "enum": (row["value_name"] or "").split("|")},
    }
    removes = " `false` removes it." if row["type"] == "flag" and row["kept"] == "option" else ""
    return {**types.get(row["type"], {"type": "string"}),
            "description": f"{row['help']}, as with `--{row['name']}`.{removes}"}


def openapi(rows: list[Row], text: str) -> str:
    """The fields that StartDeployRequest has too keep their own descriptions."""
    document = json.loads(text)
    schemas = document["components"]["schemas"]
    deploy = schemas["DeployRequest"]["properties"]
    taken = [row for row in rows if "api" not in row["program"]["refusals"]]
    deploy.update({row["api_name"]: schema(row) for row in taken if not row["has_field"]})
    schemas["SettingsRequest"]["properties"] = {
        "process": {"type": "string", "description": "The process or service to change. Default: the main one."},
        **{row["api_name"]: deploy[row["api_name"]] for row in taken if "set" not in row["program"]["refusals"]}}
    settings = schemas["SettingsRequest"]["properties"]
    for name in ("cores", "memory_mb"):
        settings[name] = {"oneOf": [settings[name], {"type": "string", "pattern": "^shared"}],
                          "description": "A text ends the reservation, as `shared` does on the command line."}
    return json.dumps(document, indent=2, ensure_ascii=False) + "\n"


def main() -> int:
    rows = json.loads(subprocess.run([Path(sys.argv[1], "fly_settings")], capture_output=True, check=True).stdout)
    specification = ROOT / "docs/openapi.json"
    reference = ROOT / "docs/reference/APP-SETTINGS.md"
    wanted = {reference: page(rows), specification: openapi(rows, specification.read_text())}
    outdated = [path for path, text in wanted.items() if path.read_text() != text]
    for path in outdated:
        if "--check" in sys.argv:
            print(f"{path.relative_to(ROOT)} is out of date: run deploy/settings_reference.py {sys.argv[1]}")
        else:
            path.write_text(wanted[path])
    return 1 if outdated and "--check" in sys.argv else 0


if __name__ == "__main__":
    sys.exit(main())
