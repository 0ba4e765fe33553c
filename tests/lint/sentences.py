"""Checks the source tree in the current directory against sentences.table."""

import re
import sys
from collections.abc import Iterator
from pathlib import Path

FIELD = r"(?:->|\.)(?:message|hint|cause|notes?|copies|summary|why|what|detail|failure|warning|reason|error)\b"
TEXT = r"\b(?:error|event|failed|cause|why|refusal|reply|history\[\w+\]|problems\[\w+\])(?:->|\.)text\b"
VARIABLE = r"(?<=\()(?:message|hint|cause|note|why|error|fault)"
MESSAGE = rf"(?:[\w.>()*\[\] -]*?(?:{FIELD}|{TEXT})(?:\[\w+\])?|{VARIABLE})"
SEARCHERS = r"str(?:case)?str|strn?(?:case)?cmp|memmem|sscanf|starts_with|begins_with|ends_with"
# Comparing two messages is harmless, so the second argument must be a literal, a macro or a typical constant.
C_SEARCH = re.compile(rf'\b(?:{SEARCHERS})\({MESSAGE},\s*(?:"|[A-Z_]{{4}}|(?:prefix|words|start)\b)')
WEB_MESSAGE = r"\b(?:error|failed|failure|message|hint|cause|note|why|what)"
WEB_SEARCH = re.compile(
    rf"{WEB_MESSAGE}\??\.(?:includes|startsWith|endsWith|match|search|indexOf)\(['`/]"
    rf"|\.(?:test|exec)\([\w.]*{WEB_MESSAGE}\)"
)
COMMENT = re.compile(r"/\* .*?\*/", re.DOTALL)
LITERAL_JOINT = re.compile(r'"[\s\\]+"')


def sources() -> Iterator[tuple[Path, re.Pattern[str]]]:
    for directory in ("client", "node", "proto", "gossip", "dash/api", "dash/platform", "dash/live", "dash/web/src"):
        for path in sorted(Path(directory).rglob("*")):
            if path.suffix in (".c", ".h"):
                yield path, C_SEARCH
            elif path.suffix in (".ts", ".svelte"):
                yield path, WEB_SEARCH


def find_searches(allowed: set[str]) -> Iterator[str]:
    unused = set(allowed)
    for path, pattern in sources():
        text = path.read_text()
        for match in pattern.finditer(text):
            unused.discard(str(path))
            if str(path) not in allowed:
                line = text.count("\n", 0, match.start()) + 1
                yield f"{path}:{line}: searches a message: decide on a field instead"
    for name in sorted(unused):
        yield f"{name}: searches no message: remove its row from sentences.table"


def has_words(name: str, words: str) -> bool:
    path = Path(name)
    return path.exists() and words in LITERAL_JOINT.sub("", COMMENT.sub("", path.read_text()))


def main() -> int:
    lines = Path(sys.argv[1]).read_text().splitlines()
    rows = [line.split(maxsplit=2) for line in lines if line and not line.startswith("#")]
    faults = list(find_searches({name for kind, name, _ in rows if kind == "searches"}))
    for kind, name, words in rows:
        if kind == "keeps" and not has_words(name, words.strip("|")):
            faults.append(f"{name}: must keep {words}: see sentences.table")
    for fault in faults:
        print(fault)
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
