"""Checks that a summary names all that a step has changed, and claims nothing else."""
import json

from failure import Violation
from model import CONFLICT, SECRETS, UPLOADS
from prediction import ABSENT, describe, differences, plural
from registry import IMAGE_VOLUME

ACTIONS = ["removed", "ignored", "changed", "added"]
SETTINGS = {"running": ("stopped", "replicas"), "memory": ("memory", "reservation")}


class Summary:
    """The entries of one `change_summary`, and the step's changes of the app."""

    def __init__(self, where, entries, app, before, after):
        self.where, self.entries, self.app = where, entries, app
        self.before, self.after = before.facts(), after.facts()
        self.changes = differences(self.before, self.after)

    def fail(self, problem, *details):
        raise Violation(f"the summary in {self.where} {problem}", *details, "the summary:",
                        *(json.dumps(entry) for entry in self.entries))

    def has(self, kinds, services=None, names=None, actions=None):
        wanted = {"kind": kinds, "service": services, "name": names, "action": actions}
        return any(all(values is None or entry[member] in values for member, values in wanted.items())
                   for entry in self.entries)

    def names_file(self, volume, path, old, new):
        """Each lost file and each unused edit needs its own entry, unless the whole volume is replaced."""
        if self.has(["volume"], [""], [volume]):
            return True
        if new == ABSENT:
            return self.has(["file"], None, [f"{UPLOADS}/{path}"], ["removed"])
        if path.endswith(CONFLICT):
            return self.has(["file"], None, [f"{UPLOADS}/{path.removesuffix(CONFLICT)}"], ["ignored"])
        return self.has(["file"], None, [""]) or self.has(["volume"], None, [volume]) or self.starts_replicas()

    def starts_replicas(self):
        """The replicas bring what an earlier summary has named."""
        return self.has(["setting"], None, SETTINGS["running"])

    def names(self, key, old, new):
        kind, scope, service, name = key
        actions = ["removed"] if new == ABSENT else ["added"] if old == ABSENT else ["changed", "removed"]
        comes_or_goes = self.has(["service"], [service], [service], ["removed", "added"])
        if kind == "file":
            return self.names_file(scope, name, old, new)
        if kind == "volume":
            return new != ABSENT and (self.has(["volume"], None, [scope]) or self.starts_replicas())
        if kind == "service":
            return self.has(["service"], [service], None, actions) or self.has(["setting"], [service], ["image"])
        if name in ("public", "follow") and not any(key[:2] == ("service", scope) for key in self.after):
            return True  # it ends with the app
        if kind == "setting":
            return comes_or_goes or self.has(["setting"], [service, ""], SETTINGS.get(name, [name]))
        if kind == "database":
            return comes_or_goes or self.has(["secret"], [service], ["DATABASE_URL"])
        if kind == "config":
            return comes_or_goes or self.has(["file"], [service]) or self.starts_replicas()
        if kind == "mount":
            return all(self.has(["volume"], [service], [volume], [action])
                       for volume, action in ((old, "removed"), (new, "added")) if volume != ABSENT)
        if kind in ("secret", "variable"):
            if comes_or_goes and (kind == "variable" or not self.has(["secret", "variable"]) and new == ABSENT and any(
                    entry["service"] == service and "with its secrets" in entry["text"] for entry in self.entries)):
                return True
            becomes_the_other = ({"secret": "variable", "variable": "secret"}[kind], *key[1:]) in {**self.before,
                                                                                                   **self.after}
            return self.has(["secret", "variable"], [service], [name], None if becomes_the_other else actions)
        if kind == "protection":  # it comes and goes with the app
            return not all(any(key[:2] == ("service", scope) for key in facts) for facts in (self.before, self.after))
        if kind == "access" and name == self.app.owner:
            return True
        return self.has([kind], [service], [f"{name}/tcp" if kind == "port" else name], actions)

    def check_complete(self, is_excused=lambda key, new: False):
        for key, old, new in self.changes:
            if not is_excused(key, new) and not self.names(key, old, new):
                self.fail(f"omits one of the {plural(key[0])}", f"{describe(key)} has changed from {old} to {new}")

    def check_true(self):
        """For the entries whose subjects the model has."""
        if self.entries != sorted(self.entries, key=lambda entry: ACTIONS.index(entry["action"])):
            self.fail("does not begin with the removals")
        changed = {(kind, service, str(name)) for (kind, _, service, name), _, _ in self.changes}
        for entry in self.entries:
            kind, service, name = entry["kind"], entry["service"], entry["name"]
            is_live = any(("service", self.app.name, service, "image") in facts for facts in (self.before, self.after))
            fact = ((kind, service, "image") if kind == "service" else
                    (kind, service, name.removesuffix("/tcp")) if kind == "port" and name != "address" else
                    (kind, service, name) if kind in ("access", "schedule") or is_live and name in SECRETS else None)
            if fact and entry["action"] != "ignored" and fact not in changed:
                self.fail(f"names {plural(kind)} that have not changed", entry["text"])


def entries_of(where, value):
    if not isinstance(value, dict) or not isinstance(value.get("change_summary"), list):
        raise Violation(f"{where} has no summary", json.dumps(value))
    return value["change_summary"]


def beyond_plan(plan):
    """A plan reads no images and packs no files. It must say so if it cannot tell what a deploy removes."""
    knows_variables = not any("variables" in limit for limit in plan["change_summary_limits"])
    knows_files = not any("not known which files" in limit for limit in plan["change_summary_limits"])

    def is_excused(key, new):
        kind, name = key[0], key[3]
        return (kind in ("config", "volume") or name == IMAGE_VOLUME or
                (kind == "file" and not (new == ABSENT and knows_files)) or
                (kind == "variable" and new == ABSENT and not knows_variables))
    return is_excused


def check_summaries(t, after, events):
    """`events` are those that the step has added to the app's history. Returns whether the step has a summary."""
    if t.explicit or t.only_waits or t.refused or t.app is None:
        return False

    def summary(where, entries):
        return Summary(where, entries, t.app, t.before, after)
    old, new = t.before.apps.get(t.app.name), after.apps.get(t.app.name)
    if t.unfinished and (new is None or old and old.number == new.number):
        return False  # the model has shown that the rollout was undone
    if t.only_plan:
        summary("the plan", entries_of("the plan", t.plan.value)).check_complete()
        return True
    if t.plan:
        summary("the plan", entries_of("the plan", t.plan.value)).check_complete(beyond_plan(t.plan.value))
    if not t.unfinished and not t.only_history:
        result = summary("the result", entries_of("the result", t.result.value))
        result.check_complete()
        result.check_true()
    if new:  # only a command that has waited for its rollout adds the files
        has_files = not t.unfinished and not (old and old.number == new.number)
        entries = [entry for event in events for entry in event["change_summary"] or ()]
        summary("the history", entries).check_complete(lambda key, _: key[0] == "file" and not has_files)
    return True
