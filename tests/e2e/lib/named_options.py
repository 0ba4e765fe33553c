"""Checks that texts name only options that their command accepts.

named_options.py files FILE...         command lines in Markdown pages and in C strings
named_options.py help                  the help of every flyrpc command
named_options.py output FILE ARG...    FILE is what `flyrpc ARG...` printed

The programs on PATH say which options exist. Prints each mistake, and exits 1 if there is one.
"""
import functools
import re
import subprocess
import sys

OPTION = re.compile(r"(?<![\w-])--[a-z][a-z0-9-]*")
# A command line ends at a closing quote, a shell operator, punctuation or the next command.
LINE = re.compile(
    r"\b(flyrpc|flynode) ([a-z][a-z-]*)((?: [a-z][a-z-]*\b){0,2})"
    r"((?: '[^'\n]*'(?= )| \"(?!\$\(fly)[^\"\n]*\"|"
    r"(?!fly(?:rpc|node) | -- |[.,:] | \| | #)[^\n`'\";&()])*)"
)
STRING = r'"(?:[^"\\\n]|\\.)*"'
C_TOKEN = re.compile(rf"/\*.*?\*/|'(?:[^'\\]|\\.)+'|((?:{STRING}\s*)+)", re.S)


@functools.cache
def help_of(*words):
    done = subprocess.run([*words, "--help=all"], stdin=subprocess.DEVNULL, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
    return done.stdout


def subcommands(*command):
    text = help_of(*command)
    listed = re.findall(r"^  ([a-z][a-z-]*) +[A-Za-z]", text, re.M)
    return listed if re.search(r"^Usage: .* COMMAND ", text, re.M) else []


def resolve(program, *words):
    """The command that the words select, or None if they are prose."""
    words = words if program == "flyrpc" else words[:1]
    usage = re.search(rf"^Usage: ({program}( [a-z][a-z-]*)+)", help_of(program, *words), re.M)
    return tuple(usage[1].split()) if usage else None


def accepts(command, option):
    if re.search(rf"^ +(-\w, )?{option}(?![\w-])(\S*  |\S*$|=)", help_of(*command), re.M):
        return True
    # Aliases are not in the help. The option may consume the first --help as its value.
    return not re.search(r"unknown (option|command)|unrecognized option|is ambiguous",
                         help_of(*command, option, "--help"))


def named(text, printed_by=None):
    """Yields (command, option). Options outside a command line belong to `printed_by`."""
    for program, first, second, rest in LINE.findall(text):
        options = OPTION.findall(rest)
        command = options and resolve(program, first, *second.split())
        if command:
            yield from ((command, option) for option in options)
    if printed_by:
        yield from ((printed_by, option) for option in OPTION.findall(LINE.sub("", text)))


def read(path):
    with open(path, encoding="utf-8") as file:
        text = file.read().replace("\\\n", " ")
    if path.endswith(".md"):
        # A page may show a deliberate mistake, marked with the exit code for usage errors.
        text = re.sub(r"^.*# exit 64$", "", text, flags=re.M)
        return re.sub(r"`fly(rpc|node)\s[^`]*`", lambda span: " ".join(span[0].split()), text)
    if not path.endswith((".c", ".h")):
        return text
    strings = ("".join(part[1:-1] for part in re.findall(STRING, group))
               for group in C_TOKEN.findall(text))
    return re.sub(r"\\[nv]", "\n", "\n".join(strings))


def texts(mode, *arguments):
    if mode == "files":
        yield from ((path, read(path), None) for path in arguments)
    elif mode == "output":
        yield "output", read(arguments[0]), resolve("flyrpc", *arguments[1:4])
    else:
        commands = [("flyrpc",)]
        for command in commands:
            commands += [(*command, word) for word in subcommands(*command)]
            yield "help", " ".join(help_of(*command).split()), command


def main():
    found = {(where, *pair) for where, text, by in texts(*sys.argv[1:]) for pair in named(text, by)}
    wrong = sorted(one for one in found if not accepts(*one[1:]))
    for where, command, option in wrong:
        print(f"{where}: {' '.join(command)} rejects {option}")
    print(f"checked {len(found)} options")
    return 1 if wrong else 0


sys.exit(main())
