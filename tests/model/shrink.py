"""Shortens a failing sequence: removes steps and unusual choices while the same rule still breaks."""

UNUSUAL = ("http", "other_user", "interrupt", "plan", "secret", "deploy_later")


def without_choices(steps):
    return [{label: value for label, value in step.items() if label not in UNUSUAL} for step in steps]


def shrink(report, replay_all, replays_max):
    """`replay_all` plays several sequences, and yields their reports in order. Returns the shortest failing report."""
    def attempt(candidates):
        nonlocal report, replays_max
        for index, each in enumerate(replay_all(candidates[:replays_max])):
            replays_max -= 1
            if each.get("rule") == report["rule"]:
                report = each
                return index
        return None

    # Most faults need only the steps on the app of the last step.
    steps, app = report["steps"], report["steps"][-1].get("app") if report["steps"] else None
    related = [step for step in steps if step.get("app", app) == app]
    attempt([related] * (related != steps))
    size = len(report["steps"]) // 2
    while size > 0 and replays_max > 0:
        end = len(report["steps"]) - 1  # the last step is the one that fails
        while end > 0:
            steps, ends = report["steps"], range(end, 0, -size)
            index = attempt([steps[:max(at - size, 0)] + steps[at:] for at in ends])
            end = 0 if index is None else min(ends[index] - size, len(report["steps"]) - 1)
        size = min(size // 2, max(len(report["steps"]) // 2, 1))
    attempt([without_choices(report["steps"])])
    return report
