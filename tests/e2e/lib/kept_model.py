"""Compares an app's directories with a model, after each of a seeded series of steps.

Usage: kept_model.py SEED ROUNDS PROJECT

A tree maps each path to the file's text, or to DIRECTORY. The app changes a tree as it would change
ordinary files, and `merge` has the rules of docs/reference/STORAGE.md.
"""
import json
import pathlib
import random
import re
import shutil
import subprocess
import sys
import time

DIRECTORY = "/"
TOPS = ["public", "pages", "db"]
FILES = ["a.php", "b.css", "c.jpg", "d.lock", "e.log", ".f"]
DIRECTORIES = ["cache", "tmp", "old", "new"]
LIST = """for path in $(find public pages db); do
    if [ -d $path ]; then text=/; else read -r text <$path || true; fi; echo "$path=$text"; done"""


def fly(*words):
    done = subprocess.run(["flyrpc", *words], stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    assert done.returncode == 0, f"flyrpc {' '.join(words)}: {done.stdout}{done.stderr}"
    return done


def within(tree, *tops):
    return {path: text for path, text in tree.items() if any(f"{path}/".startswith(f"{top}/") for top in tops)}


def with_parents(files):
    return {str(parent): DIRECTORY for path in files for parent in pathlib.PurePath(path).parents[:-1]} | files


def merge(base, project, tree, created):
    """Changes `tree`, and `created`: the project's paths that the app had first. Returns the conflicts."""
    conflicts, deleted = set(), base.keys() - tree.keys()
    created |= (project.keys() - base.keys()) & tree.keys()
    for path in sorted(base.keys() - project.keys() - deleted, reverse=True):
        if within(tree, path) == {path: base[path]} and path not in created:
            del tree[path]
        elif tree[path] != DIRECTORY:
            conflicts.add(path)
    for path, text in project.items():
        if text == base.get(path):
            continue
        if tree.get(path) in (None, base.get(path), text) and not within({path: text}, *deleted):
            tree[path] = text
        elif text != DIRECTORY:
            conflicts.add(path)
    created &= project.keys()
    return conflicts


class Trial:
    def __init__(self, seed, project):
        self.random, self.project, self.app = random.Random(seed), project, project.name
        self.texts, self.created = 0, set()
        self.source = {f"{top}/{path}": self.fresh() for top in TOPS for path in ("main.php", "old/a.php", "c.jpg")}
        self.release, self.releases, self.tree, self.kept, self.saved = {}, [], {}, [], None

    def fresh(self):
        self.texts += 1
        return f"text{self.texts}"

    def new_path(self, top, names):
        return "/".join([top, *self.random.choices(DIRECTORIES, k=self.random.randrange(2)), self.random.choice(names)])

    def inside(self, script):
        return fly("exec", self.app, "--", "sh", "-ec", script).stdout

    def replica(self):
        deadline = time.monotonic() + 120
        while True:
            replicas = json.loads(fly("ps", self.app, "--json").stdout)
            if [each["state"] for each in replicas] == ["started"]:
                return replicas[0]
            assert time.monotonic() < deadline, replicas
            time.sleep(0.2)

    def check(self):
        self.replica()
        seen = dict(line.split("=") for line in self.inside(LIST).splitlines())
        assert seen == self.tree, (f"only the app has {sorted(seen.items() - self.tree.items())}, "
                                   f"and only the model has {sorted(self.tree.items() - seen.items())}")

    def replace_replica(self, release, said="", base=None):
        tree = within(self.tree, *self.kept)
        conflicts = merge(within(base or self.release, *self.kept), within(release, *self.kept), tree, self.created)
        named = set(re.findall(r"warning: the project's version of /app/(\S+)", said))
        assert named == conflicts, f"the conflicts are {conflicts}, but the command said: {said}"
        print("  conflicts:", *sorted(conflicts))
        self.tree = tree | within(release, *(set(TOPS) - set(self.kept)))
        self.release = release
        self.releases.append(release)

    def change_one(self):
        """Changes the model, and returns the command that does the same."""
        top = self.random.choice(TOPS)
        old = self.random.choice(sorted(within(self.tree, top)))
        action = self.random.choice(["create", "mkdir"] + ["change", "rename", "rename", "delete"] * (old != top))
        is_directory = action == "mkdir" or (action != "create" and self.tree[old] == DIRECTORY)
        new = old if action == "change" else self.new_path(top, DIRECTORIES if is_directory else FILES)
        parent = f"mkdir -p {new.rpartition('/')[0]}"
        moved = within(self.tree, old)
        if action == "rename" and (f"{new}/".startswith(f"{old}/") or self.tree.get(new) == DIRECTORY):
            return "true"
        if action in ("rename", "delete"):
            self.tree = {path: text for path, text in self.tree.items() if path not in moved}
        if action == "delete":
            return f"rm -r {old}"
        if action == "rename":
            self.tree |= with_parents({new + path[len(old):]: text for path, text in moved.items()})
            return f"{parent}; mv {old} {new}"
        text = DIRECTORY if is_directory else self.random.choice(["", self.fresh(), self.fresh()])
        self.tree |= with_parents({new: text})
        return f"mkdir -p {new}" if is_directory else f"{parent}; printf '{text}' >{new}"

    def write(self):
        script = "; ".join(self.change_one() for _ in range(12))
        print(" ", script)
        self.inside(script)

    def deploy(self):
        for _ in range(6):
            old = self.random.choice(sorted(self.source))
            if self.random.randrange(3) == 0 and not old.endswith("main.php"):
                del self.source[old]
            else:
                self.source[self.random.choice([old, self.new_path(self.random.choice(TOPS), FILES)])] = self.fresh()
        if "public/upload.jpg" in self.tree and self.random.randrange(2):  # the user copies it into the project
            self.source["public/upload.jpg"] = self.tree["public/upload.jpg"]
        for top in TOPS:
            shutil.rmtree(self.project / top, ignore_errors=True)
        for path, text in (self.source | {"version": self.fresh()}).items():
            (self.project / path).parent.mkdir(parents=True, exist_ok=True)
            (self.project / path).write_text(text)
        done = fly("deploy", str(self.project), "--memory", "64MB", "--stop-signal", "KILL", "--min-uptime", "1s")
        self.replace_replica(with_parents(self.source), done.stderr)
        return done.stderr

    def rollback(self):
        stored = list(enumerate(self.releases, 1))[-3:]
        number, release = self.random.choice([each for each in stored if each[1] is not self.release])
        self.replace_replica(release, fly("rollback", self.app, str(number)).stderr)

    def upload(self):
        """Makes the host report a directory that is not kept yet."""
        top = self.random.choice([each for each in TOPS if each not in self.kept])
        self.tree[f"{top}/upload.jpg"] = "photo"
        self.inside(f"printf photo >{top}/upload.jpg")
        return top

    def keep(self):
        self.kept.append(self.upload())
        self.replace_replica(self.release, fly("apps", "keep", self.app, f"/app/{self.kept[-1]}").stderr)

    def keep_from_trash(self):
        top = self.upload()
        files, base = within(self.tree, top), within(self.release, top)
        entry = re.search(r"apps keep \S+ --from (\w+)", self.deploy())[1]
        self.tree = within(self.tree, *self.kept) | files
        base |= within(self.release, *self.kept)
        self.kept.append(top)
        self.replace_replica(self.release, fly("apps", "keep", self.app, f"/app/{top}", "--from", entry).stderr, base)

    def backup(self):
        fly("backup", "now")
        self.saved = dict(self.tree), self.release, set(self.created)

    def restore(self):
        fly("backup", "restore", "--app", self.app, "--yes")
        self.tree, self.release, self.created = self.saved
        self.replace_replica(self.release)

    def drain(self):
        host = self.replica()["machine"]
        fly("drain", host)
        fly("uncordon", host)
        assert self.replica()["machine"] != host

    def run(self, rounds):
        def shuffled(*steps):
            return self.random.sample(steps, len(steps))

        steps = [self.deploy, self.keep, self.keep_from_trash, self.rollback, self.keep]
        for _ in range(rounds):
            steps += [self.backup, self.deploy, *shuffled(self.restore, self.drain), self.deploy, self.rollback]
        for step in steps:
            for part in (step, self.write):
                print(part.__name__, flush=True)
                part()
                self.check()


if __name__ == "__main__":
    Trial(int(sys.argv[1]), pathlib.Path(sys.argv[3])).run(int(sys.argv[2]))
