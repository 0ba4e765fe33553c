#!/usr/bin/env python3
"""Writes what the table of app settings defines: docs/reference/APP-SETTINGS.md, and two schemas of docs/openapi.json.

    deploy/settings_reference.py BIN [--check]      BIN: the directory of fly_settings; --check only compares
"""
import json
import subprocess
import sys
import textwrap
from pathlib import Path
from typing import Any

Row = dict[str, Any]

ROOT = Path(__file__).resolve().parent.parent
WIDTH = 120
INTRODUCTION = """\
# App settings

This page is generated from the table in `client/lib/app_setting_rows.h`. [Configuration](../apps/CONFIG.md) is the
guide, and [Limits](LIMITS.md) has the ranges. Unless a setting's entry says otherwise, all of these take it:

| Entry point | Example |
|---|---|
| `flyrpc deploy` | `--health-retries 5` |
| `flyrpc apps set`, without the app's source | `--health-retries 5` or `--unset health-retries` |
| [flylight.toml](FLYLIGHT-TOML.md), above the first table | `health_retries = 5` |
| A [Compose file](COMPOSE-KEYS.md) | `x-flylight: {health_restart_after: 10m}` |
| `POST /v1/apps` and `POST /v1/apps/{name}/settings` | `{"health_retries": 5}` |

Later deploys keep a setting, and `--unset NAME` removes it. In the [HTTP API](HTTP.md), `false` also removes a flag. A
kept option overrides the app's files. If the files state a count, a size, `failover`, `network` or `public`, each
deploy applies that value again.

| A setting applies to | In a single program | In a Compose project |
|---|---|---|
| The app | The whole app | The whole app; use the project's `x-flylight` |
| The main process | The main process | One service; use its `x-flylight` |
| The main code | Each process without an image of its own | One service, likewise |
| Each process | Each process | One service, likewise; an option goes to every service |

An option for one service goes to the main service, which has the app's address. `flyrpc apps set APP/SERVICE` chooses
another one.
"""
SCOPES = {"app": "the app", "main process": "the main process", "main code": "the main code",
          "each process": "each process"}
KEEPING = {None: "Later deploys do not keep it.", "project": "Only a Compose project keeps it."}


def bullet(text: str) -> str:
    return textwrap.fill(text, WIDTH, initial_indent="- ", subsequent_indent="  ", break_on_hyphens=False)


def exceptions(row: Row) -> list[str]:
    program, project = row["program"]["refusals"], row["project"]["refusals"]
    lines = []
    if row["program"]["default"]:
        service = f" For a Compose service: {row['project']['default']}." if row["project"]["default"] else ""
        lines.append(f"Default: {row['program']['default']}.{service}")
    if "deploy" in project:
        also = "" if "set" in project else " `flyrpc apps set` changes it for a service."
        lines.append(f"Not for a deploy of a Compose project: {project['deploy']}.{also}")
    if "file" in program and row["scope"] != "deploy" or row["program"]["own_key"] and "file" in program:
        lines.append(f"Not in `flylight.toml` as `{row['key']}`: {program['file']}.")
    if "file" in project and "deploy" not in project and (row["scope"] != "deploy" or row["project"]["own_key"]):
        lines.append(f"Not in `x-flylight`: {project['file']}.")
    if "set" in program:
        lines.append(f"Not for `flyrpc apps set`: {program['set']}.")
    elif row["needs_source"]:
        lines.append("If the running release cannot take a change, `flyrpc apps set` records it for the next deploy, "
                     "and says so.")
    elif row["detected"]:
        lines.append("If only the source says what applies without it, `flyrpc apps set` records its removal for the "
                     "next deploy, and says so.")
    if "unset" in program and row["kept"]:
        lines.append(f"Instead of `--unset`, {program['unset']}.")
    if "api" in program:
        lines.append(f"Not in the HTTP API: {program['api']}.")
    elif row["api_name"] != row["key"]:
        lines.append(f"In the HTTP API: `{row['api_name']}`.")
    if row["minor"] > 13:
        lines.append(f"Every node needs version 0.{row['minor']}.0.")
    return lines


def entry(row: Row) -> str:
    forms = {"words": f"-- {row['value_name']}", "state": f"--unset {row['name']}", "flag": f"--{row['name']}"}
    title = forms.get(row["type"], f"--{row['name']} {row['value_name']}")
    text = row["help"] + "."
    if row["type"] == "state":
        lines = ["Only a deploy can remove this state."]
    else:
        lines = exceptions(row)
        if row["scope"] != "deploy":
            text = f"{text} It applies to {SCOPES[row['scope']]}. {KEEPING.get(row['kept'], '')}"
    return "\n".join([f"### `{title}`", textwrap.fill(text, WIDTH, break_on_hyphens=False), *map(bullet, lines)])


def page(rows: list[Row]) -> str:
    settings = [entry(row) for row in rows if row["scope"] != "deploy"]
    options = [entry(row) for row in rows if row["scope"] == "deploy"]
    return "\n\n".join([INTRODUCTION + "\n## Settings of an app", *settings,
                        "## Options of one command\nLater deploys do not keep these, and files do not have them.",
                        *options]) + "\n"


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
    wanted = {ROOT / "docs/reference/APP-SETTINGS.md": page(rows), specification: openapi(rows, specification.read_text())}
    outdated = [path for path, text in wanted.items() if not path.exists() or path.read_text() != text]
    for path in outdated:
        if "--check" in sys.argv:
            print(f"{path.relative_to(ROOT)} is out of date: run deploy/settings_reference.py {sys.argv[1]}")
        else:
            path.write_text(wanted[path])
    return 1 if outdated and "--check" in sys.argv else 0


if __name__ == "__main__":
    sys.exit(main())
