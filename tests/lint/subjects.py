"""Checks the includes and calls between subjects, private headers, and names that are defined twice.

    subjects.py TABLE BUILD      in the root of the tree
"""
import json
import re
import subprocess
import sys
from collections import defaultdict
from pathlib import Path

PRODUCT = ("node", "client", "dash", "gossip", "proto")
PRIVATE = re.compile(r"(parts|internal|feature_state|shared_state)\.h$")
# Every program has a main, and the journal wraps libc's syscall.
SHARED_NAMES = {"main", "syscall"}
PLATFORM_PROGRAMS = {"node/flynode.c", "node/flyagent.c"}
# The platform's hooks receive the node, whose members the loop declares.
SHARED_PRIVATE = {("node/platform", "node/loop/node_parts.h")}


def in_platform(path: str) -> bool:
    return path in PLATFORM_PROGRAMS or path.startswith("node/platform/")


def depth_of(path: str) -> int:
    """How many directories name the subject. The platform's own files are one subject, above its directories."""
    return 3 if in_platform(path) and path.count("/") > 2 else 2


def subject_of(path):
    """None for a file outside the subjects. A program's top-level files belong to the subject that runs it."""
    if path in PLATFORM_PROGRAMS:
        return "node/platform"
    parts = path.split("/")
    if parts[0] not in ("node", "client"):
        return None
    if len(parts) == 2:
        return {"node": "node/loop", "client": "client/command"}[parts[0]]
    return "/".join(parts[:depth_of(path)])


def role_of(order: list[str], path: str) -> str | None:
    """Returns the file's directory if the table lists that below its subject, and otherwise the subject."""
    role = "/".join(path.split("/")[:depth_of(path) + 1])
    return role if role in order else subject_of(path)


def is_core(path):
    return path.split("/")[depth_of(path):][:1] == ["core"]


def read_includes():
    return {str(path): re.findall(r'(?m)^#\s*include "([^"]+)"', path.read_text())
            for top in ("node", "client") for path in sorted(Path(top).rglob("*.[ch]"))
            if path.parts[1] != "examples"}


def read_symbols(build):
    """Returns the sources that define each name, and the names that each source uses."""
    sources = {}
    for entry in json.loads((build / "compile_commands.json").read_text()):
        source = Path(entry["directory"], entry["file"]).resolve()
        output = Path(entry["directory"], re.search(r" -o (\S+)", entry["command"])[1])
        if source.is_relative_to(Path.cwd()) and output.exists():
            source = source.relative_to(Path.cwd())
            if source.parts[0] in PRODUCT:
                sources[str(output)] = str(source)
    if not sources:
        sys.exit(f"{build} has no objects: is this a release build?")
    definitions, uses = defaultdict(set), defaultdict(set)
    listing = subprocess.run(["nm", "-A", "-g", *sources], check=True, capture_output=True, text=True).stdout
    for output, kind, name in re.findall(r"(?m)^(.*?):[0-9a-f ]+ (\w) (\S+)$", listing):
        if name not in SHARED_NAMES and kind == "U":
            uses[sources[output]].add(name)
        elif name not in SHARED_NAMES:
            definitions[name].add(sources[output])
    return definitions, uses


def direction_fault(order, user, used):
    above, below = subject_of(user), subject_of(used)
    if above not in order or below not in order:
        return None
    if above.startswith("node/") and in_platform(used) and not in_platform(user):
        return "the RPC cluster must not use the app platform"
    if is_core(used):
        return None
    if is_core(user):
        return "a core may use only cores"
    if above == below:
        above, below = role_of(order, user), role_of(order, used)
    if user.split("/")[0] == used.split("/")[0] and order.index(below) < order.index(above):
        return f"{below} is above {above} in subjects.table"
    return None


def private_headers(includes, header):
    """The private headers among `header` and those that it includes from its own subject."""
    seen, waiting = set(), [header]
    while waiting:
        each = waiting.pop()
        if each not in seen and subject_of(each) == subject_of(header):
            seen.add(each)
            waiting += includes.get(each, [])
    return sorted(filter(PRIVATE.search, seen))


def faults(order, includes, definitions, uses):
    for subject in sorted({subject_of(path) for path in includes} - set(order)):
        yield f"{subject}: not in subjects.table"
    for path, headers in includes.items():
        for header in headers:
            if fault := direction_fault(order, path, header):
                yield f"{path}: includes {header}, but {fault}"
            if role_of(order, header) in (None, role_of(order, path)) or (subject_of(path), header) in SHARED_PRIVATE:
                continue
            for private in private_headers(includes, header):
                if subject_of(private) != subject_of(path) or not private.endswith("/shared_state.h"):
                    yield f"{path}: includes the private header {private}" + (
                        f" through {header}" if private != header else "")
    for name, homes in sorted(definitions.items()):
        if len(homes) > 1:
            yield f"{name} is defined twice: {' and '.join(sorted(homes))}"
    for path, names in sorted(uses.items()):
        for name in sorted(names):
            for home in definitions.get(name, ()):
                if fault := direction_fault(order, path, home):
                    yield f"{path}: uses {name} of {home}, but {fault}"


def main():
    order = re.findall(r"(?m)^\w\S*", Path(sys.argv[1]).read_text())
    found = list(faults(order, read_includes(), *read_symbols(Path(sys.argv[2]))))
    for line in found:
        print(line)
    return bool(found)


if __name__ == "__main__":
    sys.exit(main())
