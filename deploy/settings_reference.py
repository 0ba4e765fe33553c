#!/usr/bin/env python3
"""Writes what the table of app settings defines: a part of docs/reference/APPS.md, and two schemas of docs/openapi.json.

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
BEGIN = "<!-- deploy/settings_reference.py generates the text from here to the next comment. -->\n"
END = "<!-- End of the generated text. -->\n"


def table(header: list[str], rows: list[list[str]]) -> str:
    """A last cell that would make its line too long continues in further rows."""
    lines = ["| " + " | ".join(header) + " |", "|" + "---|" * len(header)]
    for row in rows:
        *first, last = (cell.replace("|", r"\|") for cell in row)
        parts = textwrap.wrap(last, WIDTH - len(" |"), initial_indent="| " + " | ".join(first) + " | ",
                              subsequent_indent="| " * len(row), break_on_hyphens=False, break_long_words=False)
        lines += [part + " |" for part in parts]
    return "\n".join(lines)


def option(row: Row) -> str:
    forms = {"words": f"-- {row['value_name']}", "state": f"--unset {row['name']}", "flag": f"--{row['name']}"}
    return "`" + forms.get(row["type"], f"--{row['name']} {row['value_name']}") + "`"


def meaning(row: Row) -> str:
    sentences = [row["help"]]
    if row["type"] == "state":
        sentences.append("A deploy with this option ends that")
    if row["program"]["default"] and "default" not in row["help"]:
        sentences.append(f"Default: {row['program']['default']}")
    if row["project"]["default"]:
        sentences.append(f"Default for Compose: {row['project']['default']}")
    return ". ".join(sentences) + "."


def file_key(row: Row, kind: str, prefix: str) -> str:
    if "file" not in row[kind]["refusals"]:
        return f"`{prefix}{row['key']}`"
    return f"`{row[kind]['own_key']}`" if row[kind]["own_key"] else "-"


def keys(row: Row) -> list[str]:
    field = "-" if "api" in row["program"]["refusals"] else f"`{row['api_name']}`"
    return [row["name"], file_key(row, "program", ""), file_key(row, "project", "x-flylight."), field]


def groups(rows: list[Row]) -> list[list[str]]:
    members = {
        "Applies to the app": [row for row in rows if row["scope"] == "app"],
        "Applies to the main process": [row for row in rows if row["scope"] == "main process"],
        "Applies to the main code": [row for row in rows if row["scope"] == "main code"],
        "Applies to each process": [row for row in rows if row["scope"] == "each process"],
        "Not kept by later deploys": [row for row in rows if row["kept"] is None],
        "Kept only by a Compose project": [row for row in rows if row["kept"] == "project"],
        "Not an option of a Compose deploy": [row for row in rows if "deploy" in row["project"]["refusals"]],
        "Not for `apps set`": [row for row in rows if "set" in row["program"]["refusals"]],
        "A change may wait for the next deploy": [row for row in rows if row["needs_source"]],
        "A removal may wait for the next deploy": [row for row in rows if row["detected"]],
    }
    return [[rule, ", ".join(row["name"] for row in group)] for rule, group in members.items()]


def page(rows: list[Row], text: str) -> str:
    lasting = [row for row in rows if row["scope"] != "deploy"]
    settings = [row for row in lasting if row["type"] != "state"]
    tables = [
        "### Options\n" + table(["Option", "Meaning"], [[option(row), meaning(row)] for row in lasting]),
        table(["Rule", "Settings"], groups(settings)),
        "### Keys and fields\n" + table(["Setting", "flylight.toml", "Compose", "HTTP API"], list(map(keys, settings))),
    ]
    return "\n".join([text[:text.index(BEGIN)] + BEGIN, *(each + "\n" for each in tables), text[text.index(END):]])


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
    reference = ROOT / "docs/reference/APPS.md"
    wanted = {reference: page(rows, reference.read_text()), specification: openapi(rows, specification.read_text())}
    outdated = [path for path, text in wanted.items() if path.read_text() != text]
    for path in outdated:
        if "--check" in sys.argv:
            print(f"{path.relative_to(ROOT)} is out of date: run deploy/settings_reference.py {sys.argv[1]}")
        else:
            path.write_text(wanted[path])
    return 1 if outdated and "--check" in sys.argv else 0


if __name__ == "__main__":
    sys.exit(main())
