"""The clocks of the nodes and of the users' machine, which the preload of tests/e2e/tools/clock.c shifts."""
import os
import shutil
import time
from pathlib import Path

DAY_S = 86400
USERS_MACHINE = "users"

# A node passes no preload on to its workers.
WORKER = """#!/bin/sh
LD_PRELOAD={LD_PRELOAD} FLY_CLOCK_FILE={FLY_CLOCK_FILE} exec {program} "$@"
"""


class Clocks:
    """Keepers, etcd and restic keep the real time. Unless `shiftable`, so does everything else."""

    def __init__(self, directory, nodes, shiftable):
        self.directory, self.shiftable = directory / "clocks", shiftable
        self.programs = Path(os.environ["FLY_BIN"])
        self.passed_s = 0  # for the wall clocks and the boot clocks
        self.errors = dict.fromkeys([*nodes, USERS_MACHINE], 0)  # of the wall clocks, in seconds
        self.valid_s = DAY_S  # the error ahead from which a node's credential has expired
        if shiftable:
            self.directory.mkdir()
            self.publish()
            for name in nodes:
                self.install(name)

    def install(self, name):
        """A node takes the other programs from its own directory."""
        own = self.directory / f"{name}-bin"
        own.mkdir()
        shutil.copy(self.programs / "flynode", own)
        (own / "flyrpc").write_text(WORKER.format(program=self.programs / "flyrpc", **self.environment(name)))
        (own / "flyrpc").chmod(0o755)
        for program in self.programs.glob("fly*"):
            if not (own / program.name).exists():
                (own / program.name).symlink_to(program)

    def publish(self):
        for name, error_s in self.errors.items():
            (self.directory / "next").symlink_to(f"{self.passed_s + error_s} {self.passed_s}")
            (self.directory / "next").replace(self.directory / name)

    def flynode(self, name):
        return self.directory / f"{name}-bin/flynode" if self.shiftable else "flynode"

    def environment(self, name=USERS_MACHINE):
        if not self.shiftable:
            return {}
        return {"LD_PRELOAD": str(self.programs / "fly_clock.so"), "FLY_CLOCK_FILE": str(self.directory / name)}

    def set(self, names, error_s):
        self.errors.update(dict.fromkeys(names, error_s))
        self.publish()

    def let_pass(self, seconds):
        self.passed_s += seconds
        self.publish()

    def now(self):
        """As the users' machine shows it."""
        return time.time() + self.passed_s + self.errors[USERS_MACHINE]

    @property
    def are_wrong(self):
        return any(self.errors.values())

    @property
    def prevent_work(self):
        """Whether tokens or certificates may be invalid on some machine."""
        errors = set(self.errors.values())
        return len(errors) > 1 or not 0 <= errors.pop() < self.valid_s
