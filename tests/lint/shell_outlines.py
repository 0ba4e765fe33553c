"""Prepares shell files for ShellCheck, which would otherwise analyse each sourced library again for every script.

    shell_outlines.py DIRECTORY FILE...

DIRECTORY gets a copy of each file. Where the file sources a library, the copy sources an outline of the library: its
options, and those of its functions and variables that the file mentions. A variable that an outline lacks causes a
warning.
"""
import re
import sys
from dataclasses import dataclass
from functools import cache
from pathlib import Path

NAME = r"[A-Za-z_]\w*"
WORD = r"""(?:"[^"\n]*"|'[^'\n]*'|\([^()]*\)|[^\s;"'()|&<>])+"""
COMMAND_START = r"(?m)(?:^|[;&|{()!]|\b(?:then|do|else|if|while|until))[ \t]*"
ASSIGNMENT = rf"{NAME}(?:\[[^]\n]*\])?\+?=(?:{WORD})?"
# The path follows a variable or a command substitution, and is relative to the script's directory or to the root.
SOURCE = re.compile(r'(?m)^([ \t]*)\. "\$(?:\w+|\(.*\))/([\w./-]+)"')


@dataclass
class Outline:
    options: set[str]
    functions: set[str]
    tables: set[str]
    arrays: set[str]
    assigned: set[str]
    read: set[str]


def names_in(words: str) -> set[str]:
    """The variables that a list of assignments or declarations names."""
    return {match[0] for word in re.findall(WORD, words) if (match := re.match(NAME, word))}


def assigned(text: str) -> set[str]:
    names: set[str] = set()
    for words in re.findall(rf"{COMMAND_START}((?:{ASSIGNMENT}[ \t]*)+)", text):
        names |= names_in(words)
    for words in re.findall(rf"{COMMAND_START}(?:local|declare|export|read -r)((?:[ \t]+{WORD})+)", text):
        names |= names_in(words)
    names |= set(re.findall(rf"\bfor (?:\(\()?({NAME})(?:.*\\\n)*.*; do\b", text))
    return names | set(re.findall(rf"\bprintf -v ({NAME})", text))


def declared_with(option: str, text: str) -> set[str]:
    lists = re.findall(rf"\b(?:local|declare) -g?{option}g?((?:[ \t]+{WORD})+)", text)
    return {name for words in lists for name in names_in(words)}


def read(text: str) -> set[str]:
    arithmetic = " ".join(re.findall(r"\(\((.*?)\)\)", text))
    exported = " ".join(re.findall(rf"\bexport((?:[ \t]+{WORD})+)", text))
    return set(re.findall(rf"\$\{{?[#!]?({NAME})", text)) | set(re.findall(NAME, arithmetic)) | names_in(exported)


def locate(script: Path, name: str) -> Path | None:
    return next((path.resolve() for path in (script.parent / name, Path(name)) if path.is_file()), None)


def with_sourced(library: Path, seen: set[Path]) -> str:
    """The text of a library and of all that it sources, without comments."""
    if library in seen:
        return ""
    seen.add(library)
    text = re.sub(r"(?m)(?:^|[ \t])#.*", "", library.read_text(encoding="utf-8"))
    others = [locate(library, name) for _, name in SOURCE.findall(text)]
    return text + "".join(with_sourced(other, seen) for other in others if other is not None)


@cache
def outline_of(library: Path) -> Outline:
    text = with_sourced(library, set())
    tables = declared_with("A", text)
    arrays = declared_with("a", text) | set(re.findall(rf"\b({NAME})(?:\+?=\(|\[[^]\n]*\]=)", text))
    arrays |= set(re.findall(rf"\bmapfile .*?-t ({NAME})", text))
    return Outline(options=set(re.findall(r"(?m)^set -[\w ]+", text)),
                   functions=set(re.findall(rf"(?m)^({NAME})\(\)", text)),
                   tables=tables, arrays=arrays - tables, assigned=assigned(text) - arrays - tables, read=read(text))


def as_commands(outline: Outline, words: set[str]) -> str:
    commands = sorted(outline.options)
    commands += [f"{name}() {{ :; }}" for name in sorted(outline.functions & words)]
    commands += [f"declare -A {name}" for name in sorted(outline.tables & words)]
    commands += [f"{name}=()" for name in sorted(outline.arrays & words)]
    commands += [f"{name}=" for name in sorted(outline.assigned & words)]
    commands += [f': "${name}"' for name in sorted(outline.read & words)]
    return "\n".join(commands) + "\n"


def copy_with_outlines(script: Path, directory: Path) -> None:
    text = script.read_text(encoding="utf-8")
    words = set(re.findall(NAME, text))

    def source_outline(source: re.Match[str]) -> str:
        library = locate(script, source[2])
        if library is None:
            return source[0]
        name = f"{script}.{source.start()}.outline"
        (directory / name).write_text(as_commands(outline_of(library), words), encoding="utf-8")
        return f"{source[1]}. ./{name} {source[0].split(maxsplit=1)[1]}"  # the path may use a variable

    (directory / script).parent.mkdir(parents=True, exist_ok=True)
    (directory / script).write_text(SOURCE.sub(source_outline, text), encoding="utf-8")


if __name__ == "__main__":
    for argument in sys.argv[2:]:
        copy_with_outlines(Path(argument), Path(sys.argv[1]))
