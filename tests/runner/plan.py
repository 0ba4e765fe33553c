"""Prints the build targets that some tests need, one on each line.

    plan.py BUILD [CTEST-ARGUMENT...]

A test needs the programs that its command and its REQUIRED_FILES name. An end-to-end script also needs the test
programs, such as fly_audit, that it names itself or in a script that it sources or runs.
"""
import json
import re
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


def output_of(*command):
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


def text_with_named(script, seen):
    """The script without its comments, and the scripts that it names, each once."""
    if script in seen or not script.is_file():
        return ""
    seen.add(script)
    text = re.sub(r"(?m)^\s*#.*", "", script.read_text())
    for start, name in set(re.findall(r"(tests/e2e|\)\"?)/([\w./]+\.(?:sh|py))\b", text)):
        directory = ROOT / start if start == "tests/e2e" else script.parent
        text += text_with_named((directory / name).resolve(), seen)
    return text


def main():
    build = Path(sys.argv[1]).resolve()
    outputs = re.findall(r"(?m)^(bin/[^:]+):", output_of("ninja", "-C", build, "-t", "targets", "all"))
    programs = {Path(output).name.removesuffix(".so"): output for output in outputs}
    tests = json.loads(output_of("ctest", "--test-dir", build, "--show-only=json-v1", *sys.argv[2:]))["tests"]
    names = set()
    for test in tests:
        words = list(test["command"])
        for each in test["properties"]:
            if each["name"] == "REQUIRED_FILES":
                words += each["value"]
        names.update(re.findall(r"/bin/([\w-]+)", " ".join(words)))
        if test["name"].startswith("e2e."):
            script = Path(test["command"][words.index("bash") + 1 if "bash" in words else -1])
            names.update(re.findall(r"\b(?:fly|bench)_\w+", text_with_named(script, set())))
    for name in sorted(names & programs.keys()):
        print(programs[name])


if __name__ == "__main__":
    main()
