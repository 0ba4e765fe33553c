"""Compares every number in a page of limits with the source.

    limits.py PAGE      in the root of the tree

Each number is a link to a C file. The link's title is a constant that the file defines or includes, or an expression
without parentheses:

    [376 KiB](../../proto/model/env.h "ENV_BYTES_MAX")
    [63](../../proto/model/placement.h "FLY_NAME_SIZE-1")

For a number that the file has only within a string, the title is that text, with # for the number: "-i#". A row needs
no link if the limit is not Flylight's, and the row says so: "set by Linux". Outside the column of limits, `code` may
contain digits.
"""
import ast
import functools
import operator
import os
import re
import sys
from fractions import Fraction
from pathlib import Path

LINK = re.compile(r'\[([^\]]*)\]\((\S+) "([^"]+)"\)')
FOREIGN = re.compile(r"\bset by (Linux|systemd)\b")
# A time is compared in milliseconds.
UNITS = {"": 1, "bytes": 1, "KiB": 2**10, "MiB": 2**20, "GiB": 2**30, "KB": 10**3, "MB": 10**6, "GB": 10**9,
         "TB": 10**12, "s": 1000, "minutes": 60_000, "hour": 3_600_000, "hours": 3_600_000, "days": 86_400_000}
OPERATORS = {ast.Add: operator.add, ast.Sub: operator.sub, ast.Mult: operator.mul, ast.Div: operator.floordiv,
             ast.LShift: operator.lshift}


class Fault(Exception):
    pass


@functools.cache
def read_source(path):
    if not os.path.isfile(path):
        raise Fault(f"{path}: there is no such file")
    return re.sub(r'("(?:\\.|[^"\\\n])*")|/\*.*?\*/', lambda found: found[1] or "", Path(path).read_text(), flags=re.S)


def find_definition(path, name):
    """Returns the file that defines `name`, which is `path` or one that it includes, and the definition."""
    files = [path]
    for each in files:
        text = read_source(each)
        if found := re.search(rf"(?m)^#define {name} +(.+)|\b{name} =\s([^,;}}]+)", text):
            return each, found[1] or found[2]
        files += [header for header in re.findall(r'(?m)^#include "(.+)"', text)
                  if header not in files and os.path.isfile(header)]
    raise Fault(f"{path} does not define {name}")


def evaluate(path, expression):
    def value(node):
        if isinstance(node, ast.Constant) and isinstance(node.value, int):
            return node.value
        if isinstance(node, ast.Name):
            return evaluate(*find_definition(path, node.id))
        if isinstance(node, ast.BinOp) and type(node.op) in OPERATORS:
            return OPERATORS[type(node.op)](value(node.left), value(node.right))
        raise SyntaxError

    try:
        return value(ast.parse(re.sub(r"\bU?INT\d+_C\b", "", f"({expression})"), mode="eval").body)
    except SyntaxError:
        raise Fault(f"cannot compute {expression.strip()} in {path}") from None


def source_value(path, title):
    if "#" in title:
        if found := re.search(r"(\d+)".join(map(re.escape, title.split("#"))), read_source(path)):
            return int(found[1])
        raise Fault(f"{path} does not contain {title}")
    if not re.search(r"\b[A-Z]", title):
        raise Fault(f"{title} names no constant")
    return evaluate(path, title)


def check_link(page, text, target, title):
    stated = re.fullmatch(r"(\d[\d,]*(?:\.\d+)?) ?(\w*)", text)
    if not stated or stated[2] not in UNITS:
        raise Fault(f"{text} is not a number with a known unit")
    path = os.path.normpath(page.parent / target)
    actual = source_value(path, title)
    if Fraction(stated[1].replace(",", "")) * UNITS[stated[2]] != actual:
        raise Fault(f"the page says {text}, but {title} in {path} is {actual}")


def line_faults(page, line, is_row):
    links = LINK.findall(line)
    for link in links:
        try:
            check_link(page, *link)
        except Fault as fault:
            yield str(fault)
    if is_row and not links:
        if not FOREIGN.search(line):
            yield 'the row names no constant, and does not say "set by Linux" or "set by systemd"'
        return
    rest = re.sub(r"\]\([^)]*\)", "]", LINK.sub("", line))
    limit = rest.split("|")[2] if is_row else ""
    for number in dict.fromkeys(re.findall(r"(?<![\w/])\d+(?:[,.]\d+)*", re.sub("`[^`]*`", "", rest) + " " + limit)):
        yield f"{number} does not link to a constant"


def faults(page):
    lines = page.read_text().splitlines()
    for number, (line, following) in enumerate(zip(lines, lines[1:] + [""]), 1):
        is_row = line.startswith("|") and not line.startswith("|-") and not following.startswith("|-")
        for fault in line_faults(page, line, is_row):
            yield f"{page}:{number}: {fault}"


def main():
    found = list(faults(Path(sys.argv[1])))
    for line in found:
        print(line)
    return bool(found)


if __name__ == "__main__":
    sys.exit(main())
