"""Compares an observation with the states that the model allows after a step."""
import itertools
import re
from copy import deepcopy

from failure import NotYet, Violation
from model import Volume
from observer import UNSEEN

ABSENT = "(absent)"


def differences(expected, observed):
    """(key, expected value, observed value), sorted."""
    keys = sorted({*expected, *observed}, key=str)
    pairs = [(key, expected.get(key, ABSENT), observed.get(key, ABSENT)) for key in keys]
    return [(key, a, b) for key, a, b in pairs if a != b and not (b == UNSEEN and a != ABSENT)]


def plural(kind):
    return {"access": "permissions", "config": "read-only files"}.get(kind, kind + "s")


def describe(key):
    return f"{key[0]} {'/'.join(filter(None, key[1:3]))} {key[3]}"


def undone(before, after):
    """The states after a failed rollout: the old release, and volumes that the new replicas may have reached."""
    names = [name for name, volume in after.volumes.items() if before.volumes.get(name) != volume]
    choices = [[before.volumes.get(name), after.volumes[name]] for name in names]
    for name, each in zip(names, choices):
        untouched = deepcopy(each[0]) or Volume(each[1].owner)
        untouched.size = each[1].size
        each += [untouched] * (untouched not in each)
    for chosen in itertools.product(*choices):
        state = deepcopy(before)
        for name, app in state.apps.items():  # a deploy ends the public access at its start
            app.public &= after.apps[name].public
        state.volumes.update({name: deepcopy(volume) for name, volume in zip(names, chosen) if volume})
        state.start_replicas()
        # The files that the old release's return removes were never live. Those that stay removed need their entry.
        state.trash = deepcopy(before.trash) + [
            entry for entry in after.trash[len(before.trash):]
            if entry.kind == "files" and entry.name in before.volumes and
            entry.content.keys() - state.volumes[entry.name].files.keys()]
        yield state


def allowed_states(t, seen):
    """The release's number tells whether an interrupted rollout has succeeded."""
    for service in t.may_stay_stopped:
        for state in list(t.outcomes):
            t.outcomes.insert(0, deepcopy(state))
            t.outcomes[0].apps[t.app.name].stopped.add(service)
    t.may_stay_stopped = set()
    for state in [t.model, *t.outcomes]:
        state.start_replicas()
    if not t.unfinished:
        return t.outcomes
    old, now = t.before.apps.get(t.app.name), seen.apps.get(t.app.name)
    if t.outcomes and now and now["release"] != (old.number if old else 0):
        return t.outcomes
    return itertools.chain(undone(t.before, t.model), t.outcomes)


def match(t, seen):
    """Returns the allowed state that the cluster is in."""
    closest = None
    for state in allowed_states(t, seen):
        found = differences(state.facts(), seen.facts)
        if not found:
            return state
        closest = min(closest or found, found, key=len)
    kinds = sorted({key[0] for key, _, _ in closest})
    # Edges open and close ports after a command has returned.
    raise (NotYet if kinds == ["port"] else Violation)(
        f"the cluster differs from the model in the {plural(kinds[0])}",
        *(f"{describe(key)}: expected {expected}, found {observed}" for key, expected, observed in closest))


def may_lack_snapshot(t, entry, is_new, seen):
    """A deploy says if it skips an automatic snapshot, and a host keeps only five of a volume."""
    if is_new:
        return t.unfinished or re.search("warning: [^\"\n]*snapshot", t.result.text)
    return sum((each["kind"], each["name"]) == ("snapshot", entry.name) for each in seen.trash.values()) >= 5


def check_trash(t, state, seen, known_ids):
    """All that the model has deleted must be in its owner's trash. Gives new entries their IDs."""
    for entry in list(state.trash):
        is_new = not entry.id
        if is_new:
            entry.step = t.step["id"]
            entry.id = next((each["id"] for each in seen.trash.values() if each["id"] not in known_ids and
                             (each["kind"], each["name"], each["user"]) == (entry.kind, entry.name, entry.owner)), "")
        if entry.id not in seen.trash and entry.automatic and may_lack_snapshot(t, entry, is_new, seen):
            state.trash.remove(entry)
        elif entry.id not in seen.trash:
            raise Violation("deleted data is not in the trash", f"{entry.kind} {entry.name}: {entry.content}")
    if not t.refused and seen.trash.keys() & t.emptied:
        raise Violation("an entry stays in the trash", *t.emptied)


def learn_releases(t, state, seen):
    for name, app in state.apps.items():
        if seen.apps[name]["release"] != app.number:
            app.number, app.release.step = seen.apps[name]["release"], t.step["id"]
            app.release.memory, app.release.has_database = dict(app.memory), app.has_database
            app.releases[app.number] = deepcopy(app.release)
