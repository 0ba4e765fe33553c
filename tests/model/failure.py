"""How a sequence fails, and how the test waits."""
import os
import time

CORES = len(os.sched_getaffinity(0))


class Violation(Exception):
    """The product broke a rule. Two failures with the same `rule` count as the same fault."""

    def __init__(self, rule, *details):
        super().__init__(rule, *details)
        self.rule, self.details = rule, details


class NotYet(Violation):
    """A violation only if it lasts."""


def eventually(attempt, seconds=30):
    """Repeats the function until it raises no NotYet. As in tests/e2e/lib/lib.sh, the limit grows with the load."""
    left, pause = seconds * int(os.environ.get("FLY_SLOW", 1)), 0.03
    while True:
        start = time.monotonic()
        try:
            return attempt()
        except NotYet:
            if left < 0:
                raise
        time.sleep(pause)
        pause = min(pause * 1.5, 1)
        with open("/proc/loadavg") as file:
            runnable = int(file.read().split()[3].partition("/")[0])
        left -= (time.monotonic() - start) / min(max(runnable / CORES, 1), 10)
