"""The commands that have no row, each with its reason, and the check against the client's own list."""
import re
from pathlib import Path

REFERENCE = Path(__file__).parents[3] / "docs/reference/CLI.md"


def names(text):
    return {" ".join(name.split()) for name in text.split(",")}


READS = names("""apps list, apps outdated, apps remote, apps settings, apps show, status, logs, secrets list,
    domains list, domains show, backup check, backup keys, backup list, backup status, machines list, regions list,
    watch, ps, releases, env list, open, stats, proxy, follow status, volume list, trash list, images list,
    work status, work result, work list, work dead, work workers, work stats, list, candidates, place, why,
    users quota list, top, dash, history, usage, trace, notify show, rpc list, rpc describe, rpc metrics, rpc health,
    version, doctor, members list, cluster store list, cluster slice list, cluster keys list, context list, users list,
    token list, token inspect, credentials list, cluster join-token list, databases list, notices,
    users key list, users key print, users team list""")
REASONS = {
    "it only reads": READS,
    "it changes only the user's computer": names("login, context use, context remove, token narrow"),
    "it changes who may do what, and no running app": names("""users invite, users remove, token create, token revoke,
        credentials set, credentials remove, cluster join-token create, cluster join-token revoke, users quota set,
        users quota remove, cluster keys share, cluster keys rotate, cluster keys retire, members allow,
        users withdraw, cluster destroy-policy, users key add, users key remove, users team add, users team remove"""),
    "it changes a queue or a launch, which belong to no app": names("""work put, work cron, work run, work retry,
        work cancel, work set, cancel, reserve, reschedule, extend"""),
    "it changes a setting or a cache that no running app uses": names("""notify set, notify test, notify heartbeat,
        notify notices, notify off, regions add, backup setup, backup off, images cache"""),
    "it moves the cluster's log, which is the same for all apps: see tests/e2e/cluster": names("""cluster store local,
        cluster store rescue, cluster store together, cluster slice move"""),
    "it gives up a lost or stolen machine: see tests/e2e/cluster": names("""cluster slice forget, members revoke"""),
    "it concerns listed machines, which run no app: see tests/e2e/placement": names("""machines apply, machines export,
        machines maintain, machines ready, machines tend, ssh, allow, give"""),
    "it needs ssh and systemd: see tests/e2e/system/fleet": names("machines add, machines upgrade"),
    "it needs a certificate authority, and changes only a certificate": names("domains renew"),
    "it needs a followed branch: see the model's variant `sources`": names("follow stop, follow webhook"),
    "it sends the same calls as the other commands": names("rpc call"),
}
WITH_REASON = set().union(*REASONS.values())
WITH_ROW = set()  # each row adds its commands
TAUGHT = {"add": "databases add", "database": "databases", "audience": "cluster audience",  # rows use either spelling
          **{word: f"machines {word}" for word in ("cordon", "uncordon", "drain")}}


def command_of(words):
    """The name under which the reference has the command."""
    words = [*TAUGHT.get(words[0], words[0]).split(), *map(str, words[1:3])]
    prefixes = [" ".join(words[:size]) for size in (3, 2, 1)]
    known = WITH_REASON | WITH_ROW
    return next((name for name in (*prefixes, *(f"{prefix} list" for prefix in prefixes)) if name in known), words[0])


def client_commands():
    """The command reference has them without aliases, and tests/lint/cli keeps it equal to the client's help."""
    return set(re.findall(r"(?m)^#+ flyrpc (.+)\n```", REFERENCE.read_text()))


def find_gaps():
    known = client_commands()
    return [f"flyrpc {name} {text}" for text, found in (
        ("has neither a row nor a reason in tests/model/table", known - WITH_ROW - WITH_REASON),
        ("has both a row and a reason", WITH_ROW & WITH_REASON),
        ("does not exist", (WITH_ROW | WITH_REASON) - known)) for name in sorted(found)]
