"""What an operation works with: its choices, the model that it changes, and the command that it sends."""
import json
import shlex
import signal
from copy import deepcopy

from cluster import USERS
from failure import NotYet, Violation

OPERATIONS = {}  # (function, weight) by name


def operation(weight):
    """Registers a function of a Turn. Sequences choose it in proportion to its weight, or to that in variants.py."""
    def register(function):
        OPERATIONS[function.__name__] = function, weight
        return function
    return register


class Skip(Exception):
    """The operation does not apply to the present state."""


class Turn:
    """One step. An operation makes its choices, changes `model` as it expects the cluster to change, and calls `send`.

    `step` records the choices. Without `random`, the turn repeats them, and takes the first option where it has none.
    """

    def __init__(self, player, step, random):
        self.driver, self.cluster, self.log = player.driver, player.cluster, player.log
        self.wait_for_cluster = player.wait_for_cluster
        self.alarms, self.operations, self.last_checks = player.alarms, player.operations, player.last_checks
        self.step, self.random = step, random
        self.before, self.model, self.sources = player.model, deepcopy(player.model), deepcopy(player.sources)
        self.outcomes = [self.model]  # the states that are right after this step
        self.app, self.user = None, None
        self.input = None  # for flyrpc's stdin
        self.result = None  # of the last command
        self.only_waits = False  # the step has no command, and the model must still hold
        self.refused = False
        self.unfinished = False  # a rollout has failed or was interrupted
        self.explicit = False  # the command has no summary, and its arguments name all that it changes
        self.only_history = False  # the command's result has no summary
        self.only_plan = False  # the step has several commands, and only the plan covers them all
        self.may_stay_stopped = set()  # services that stay stopped unless the cluster finds that they have changed
        self.plan = None  # the result of --plan
        self.emptied = []  # the IDs of entries that must have left the trash

    def pick(self, label, options):
        """Options are JSON values, and the first is the plainest. Repeat an option to make it likelier."""
        options = list(options)
        if not options or self.step.get(label, options[0]) not in options:
            raise Skip
        if self.random:
            choice = self.random.choice(options)
            if choice or choice is not options[0]:  # a recorded step leaves out what did not happen
                self.step[label] = choice
        return self.step.get(label, options[0])

    def chance(self, label, one_in):
        return self.pick(label, [False] * (one_in - 1) + [True])

    def require(self, condition):
        if not condition:
            raise Skip

    def fresh(self, prefix):
        """A value that no other step uses. Secrets begin with "hush"."""
        return f"{prefix}-{self.step['id']}"

    def pick_user(self, owner, shared=False):
        other = next(user for user in USERS if user != owner)
        self.user = other if self.chance("other_user", 3 if shared else 12) else owner

    def pick_app(self, *names):
        """Chooses one of the apps that exist, and who acts on it."""
        options = [name for name in self.model.apps if name in names or not names]
        if self.alarms.outage:
            options = [name for name in options if name == self.alarms.outage.app]
        self.app = self.model.apps[self.pick("app", options)]
        self.pick_user(self.app.owner, bool(self.app.collaborators))
        return self.app

    def may_change(self):
        """A collaborator can change the app, but cannot give it another volume."""
        before = self.before.apps.get(self.app.name)
        return self.user == self.app.owner or (self.user in self.app.collaborators and
                                               self.app.volumes() <= before.volumes())

    def may_release(self):
        """Only the owner can grow a volume."""
        volumes = self.before.volumes
        grows = any(size > volumes[name].size > 0 for service in self.app.services.values()
                    for name, size in service.sizes.items() if name in volumes and name in service.mounts.values())
        return self.may_change() and (self.user == self.app.owner or not grows)

    def start_app(self, untouched=()):
        """A change starts a stopped app. A Compose service that was stopped by itself starts only if it changes."""
        app, was = self.app, self.before.apps[self.app.name]
        stopped = was.stopped & app.services.keys() if app.is_project else set()
        app.stopped = stopped.intersection(untouched) if was.stopped != was.services.keys() else set()
        self.may_stay_stopped = stopped - app.stopped

    def command(self, words, request=None, interruption=None):
        """Runs the command, through HTTP if the step has chosen that or has no `words`. See Driver.spawn for them."""
        if request and (self.step.get("http") or not words):
            body = json.dumps(request.headers or request.body) if request.body else ""
            self.log(f"{self.user}$ {request.method} /v1/{request.path} {body}")
            result = self.driver.request(self.user, request, interruption)
        else:
            is_git = words[0] == "git"
            self.log(f"{self.user}$ {'flyrpc ' * (not is_git)}{shlex.join(map(str, words))}")
            words = words if is_git or "--" in words else [*words, "--json"]
            result = self.driver.run(self.user, words, interruption, self.input)
        if "hush" in result.text:
            raise Violation("a command prints a secret", result.text)
        self.result = result
        return result

    def expect(self, succeeds):
        if succeeds and self.result.code != 0:
            raise Violation(f"{self.step['op']} fails", f"exit code {self.result.code}")
        if not succeeds and self.result.code not in (1, 64, 77, 400, 403, 404, 409):
            raise Violation(f"{self.step['op']} is not refused", f"exit code {self.result.code}")

    def send(self, words, request=None, allowed=True):
        """Sends the step's command. One that is not allowed must be refused, and must change nothing."""
        if request and words:
            self.chance("http", 3)
        self.command(words, request)
        self.expect(allowed)
        if not allowed:
            self.refused, self.outcomes, self.may_stay_stopped = True, [deepcopy(self.before)], set()
        return self.result

    def roll_out(self, words, request=None, allowed=True, crashes=False):
        """Like `send`, for a command that makes a release. The step may interrupt it."""
        allowed = allowed and self.may_release()
        how = self.pick("interrupt", [None] * 20 + ["SIGINT", "SIGINT", "SIGKILL", *self.cluster.names] * allowed)
        if not allowed or not (how or crashes):
            self.send(words, request, allowed)
            return
        if request and words and how != "SIGKILL":
            self.chance("http", 3)
        self.command(words, request, how and (lambda send_signal: self.interrupt(how, send_signal)))
        if not how:
            self.expect(False)
        self.unfinished = self.result.code != 0
        if crashes:
            self.outcomes = []

    def interrupt(self, how, send_signal):
        """Waits for the rollout, so that no request is still on its way when the observer looks."""
        try:
            app = self.driver.get(self.app.owner, f"apps/{self.app.name}", 404)
        except NotYet:
            return False
        if not app or not app["rollout"]:
            return False
        if how in self.cluster.names:
            self.log(f"# during the rollout, the node {how} is killed and started again")
            self.cluster.restart(how, "SIGKILL")
        else:
            self.log(f"# during the rollout, the command gets {how}, or its change is cancelled")
            send_signal(signal.Signals[how])
        return True
