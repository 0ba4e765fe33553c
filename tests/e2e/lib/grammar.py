"""Walks flyrpc's tables of commands, as its help prints them, and checks their grammar.

It runs in an app's directory, with an admin's token. Prints each mistake, and exits 1 if there is one.
"""
import functools
import json
import re
import subprocess
import sys

WITHOUT_PLURAL = {"follow", "notify", "rpc", "trash", "work"}
NOUNS_WITHOUT_TABLE = {"releases": (), "candidates": ("--memory", "1MB", "--cores", "1")}
OTHER_SPELLINGS = {
    "add": "databases add", "replicas": "cluster store", "cluster members": "members", "dashboard": "dash",
    "whoami": "context list", "apps restart": "restart",
    **{word: f"users {word}" for word in ("invite", "quota")},
    **{word: f"machines {word}" for word in ("cordon", "uncordon", "drain")},
    **{word: f"cluster {word}" for word in ("audience", "join-token", "keys", "slice", "store")}}
mistakes = []


def expect(holds, command, text):
    if not holds:
        mistakes.append(f"flyrpc {command} {text}")


@functools.cache
def run(command, *options):
    return subprocess.run(["flyrpc", *command.split(), *options], stdin=subprocess.DEVNULL, text=True,
                          capture_output=True, check=False)


def help_of(command):
    return run(command, "--help=all").stdout


def subcommands(command):
    text = help_of(command)
    return re.findall(r"(?m)^  ([a-z][a-z-]*) +[A-Z]", text) if re.match(r"Usage: [a-z -]+ COMMAND ", text) else []


def options_of(command):
    return re.findall(r"(?m)^ {2,6}(?:-\w, )?(--[\w-]+)", help_of(command))


def taught(command):
    found = re.search(r"This is the same as 'flyrpc (.*)'", help_of(command))
    return found[1] if found else command


def shape(value):
    """Ages and loads differ between two calls."""
    if isinstance(value, dict):
        return sorted(value)
    return [shape(each) for each in value] if isinstance(value, list) else value


def answer(command, *options):
    done = run(command, *options, "--json")
    expect(done.returncode == 0, command, f"exits {done.returncode}: {done.stderr}")
    return shape(json.loads(done.stdout)), len(done.stderr.splitlines())


def check_same(spelling, command):
    expect(re.match(rf"Usage: flyrpc {spelling}\s", help_of(spelling)), spelling, "is not named by its help")
    expect(taught(spelling) == command, spelling, f"is {taught(spelling)}, and not {command}")
    runs = "backup list" if spelling == "backups" else command
    expect(options_of(spelling) == options_of(runs), spelling, "has other options")
    for word in subcommands(command):
        check_same(f"{spelling} {word}", f"{command} {word}")


def check_noun(noun, *options):
    forms = [noun]
    if noun not in WITHOUT_PLURAL:
        forms.append(noun.removesuffix("s") if noun.endswith("s") else noun + "s")
        check_same(forms[1], noun)
    if noun == "follow":  # the app follows no branch
        expect(taught("follow ls") == "follow status" and run(noun).returncode == run("follow status").returncode,
               noun, "does not show its status")
        return
    for spelling in (form + verb for form in forms for verb in ("", " list", " ls")):
        meant = "backup status" if spelling == "backup" else f"{noun} list"
        expect(answer(spelling, *options) == answer(meant, *options), spelling, f"differs from {meant}")


def walk(parent):
    for word in subcommands(parent):
        command = f"{parent} {word}".strip()
        yield command
        yield from walk(command)


def main():
    commands = list(walk(""))
    nouns = [command for command in commands if subcommands(command)]
    for command in commands:
        expect(taught(command) == command, command, f"is in the help, but so is {taught(command)}")
    for noun in nouns:
        check_noun(noun)
        expect(run(f"{noun} nonsense").returncode == 64, noun, "accepts an unknown command")
        if "remove" in subcommands(noun):
            check_same(f"{noun} rm", f"{noun} remove")
        else:
            expect(run(f"{noun} rm x").returncode == run(f"{noun} remove x").returncode == 64, noun, "accepts rm")
    for noun, options in NOUNS_WITHOUT_TABLE.items():
        check_noun(noun, *options)
    for spelling, command in OTHER_SPELLINGS.items():
        check_same(spelling, command)
        if command in nouns:
            expect(answer(spelling) == answer(command), spelling, f"differs from {command}")
    for command in ("regions", "candidates", "launch", "watch", "members"):
        expect(command in commands, command, "is not at the top")
    table = run("", "--help").stdout.split("\n\n")[1].splitlines()[2:]
    groups = [line for line in table if line.endswith(":")]
    expect(groups == ["The cluster:", "Sharing machines:", "Apps:"], "--help", f"has the groups {groups}")
    for line in (line for line in table if line not in groups):
        expect(re.fullmatch(r"  [a-z-]+ +[A-Z].+", line), "--help", f"has no description in: {line}")
    expect(len(nouns) >= 20 and len(commands) >= 150, "--help=all", "leads to too few commands")
    print(*mistakes, f"checked {len(commands)} commands, of which {len(nouns)} are nouns", sep="\n")
    return 1 if mistakes else 0


sys.exit(main())
