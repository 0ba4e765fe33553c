"""Changes each setting of each manifest in the given app directory, and prints the number of changes.

After each change, `flyrpc deploy --plan` must show another plan, or name the file and line.
"""
import json
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

TOML = {"fly.toml", "flylight.toml", "shipwreck.toml"}
LINES = {"Procfile", "Staticfile", "heroku.yml", "CHECKS", "compose.yaml", "docker-compose.yaml"}
JSON = {"app.json", "captain-definition"}
# Different values of these keys ask for what Flylight does anyway.
SAME_EFFECT = {
    "auto_start_machines",  # while replicas never stop
    "strategy",
}


def other_value(value):
    """Returns a different value of the same type."""
    if value in ("true", "false"):
        return "false" if value == "true" else "true"
    if re.search(r"\d", value):
        return re.sub(r"\d(?=\D*$)", lambda digit: str((int(digit[0]) + 1) % 10), value)
    if value == "[]":
        return '["x"]'
    return re.sub(r"""(["']\]?)$""", r"x\1", value)


def changes(name, line):
    """Returns the lines to try instead of this one."""
    if name in TOML:
        setting = re.match(r"""\s*([\w.-]+)\s*=\s*("[^"]*"|'[^']*'|\[.*\]|[^\s#"'\[{]+)\s*(#.*)?$""", line)
        if not setting:
            return []
        key, value = setting[1], setting[2]
        lines = [f"{key} = [1, 2]", f"{key} = {{ a = 1 }}", f"x{key} = {value}"]
        if key in SAME_EFFECT:
            return lines + [f'{key} = "x"']
        return lines + [f"{key} = {other_value(value)}"]
    if name in JSON:
        return [line.replace('":', 'x":', 1)] if '":' in line else []
    return [line + "x"] if name in LINES and re.match(r"\s*[^#\s]", line) else []


def plan(app):
    """Returns the plan without its notes (None if it is refused), and all messages."""
    result = subprocess.run(["flyrpc", "deploy", "--plan", "--json", app], capture_output=True, text=True, check=False)
    if result.returncode not in (0, 64):
        sys.exit(f"{app}: exit code {result.returncode}: {result.stderr}")
    if result.returncode != 0:
        return None, result.stdout + result.stderr
    shown = json.loads(result.stdout)
    shown.pop("upload", None)  # its size follows every edit
    return shown, "\n".join(shown.pop("notes")) + result.stderr


def is_named(messages, name, number):
    places = re.findall(rf"(?<![\w.]){re.escape(name)}:(\d+)(?:-(\d+))?", messages)
    return any(int(first) <= number <= int(last or first) for first, last in places)


def complete(app):
    """Adds the program that a manifest alone lacks."""
    if (app / "Staticfile").exists():
        for directory in ("pages", "pagesx", "site", "sitex"):
            (app / directory).mkdir(exist_ok=True)
            (app / directory / "index.html").touch()
    elif not (app / "Procfile").exists():
        (app / ("index.html" if (app / "shipwreck.toml").exists() else "Dockerfile")).write_text("FROM scratch\n")


def check(source, scratch):
    """Returns the number of changes, and those that went unnoticed."""
    app = scratch / source.name
    shutil.copytree(source, app, copy_function=shutil.copyfile)
    app.chmod(0o700)
    complete(app)
    before, messages = plan(app)
    if before is None:
        return 0, [] if re.search(r"\w:\d+: ", messages) else [f"{source}: refused without a line: {messages}"]
    count, silent = 0, []
    for path in sorted(path for path in app.iterdir() if path.name in TOML | LINES | JSON):
        lines = path.read_text().splitlines()
        for index, line in enumerate(lines):
            for changed in changes(path.name, line):
                path.write_text("\n".join(lines[:index] + [changed] + lines[index + 1:]) + "\n")
                after, messages = plan(app)
                count += 1
                # a value of the wrong type must be named even if the plan falls back to a default
                wrong_type = changed.endswith("= [1, 2]") and not changed.startswith("publish")
                # a refusal may name the other line of a conflict
                refused = after is None and f"{path.name}:" in messages and not wrong_type
                named = refused or is_named(messages, path.name, index + 1)
                if not named and (wrong_type or after in (None, before)):
                    silent.append(f"{source.name}/{path.name}:{index + 1}: {changed}" + (
                        f"\n    {messages.strip().splitlines()[0]}" if after is None else ""))
        path.write_text("\n".join(lines) + "\n")
    return count, silent


def main():
    with tempfile.TemporaryDirectory() as scratch:
        count, silent = check(pathlib.Path(sys.argv[1]), pathlib.Path(scratch))
    print(*silent, sep="\n", file=sys.stderr)
    print(count)
    return 1 if silent else 0


if __name__ == "__main__":
    sys.exit(main())
