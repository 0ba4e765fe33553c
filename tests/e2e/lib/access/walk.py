"""walk DIRECTORY STATE GRPC HTTP OPENAPI - checks every row of rows.py against a node; see auth/permissions.sh."""
import os
import subprocess
import sys
import traceback

from rows import NODES, PUBLIC, ROWS, SHARED, VARIANTS
from wire import DENIED, MISSING, OK, SIGNED_OUT, Answer
from world import PRIVATE, World, text, wait_for

TABLE = "tests/e2e/lib/access/rows.py"
RULES = "RULE is one of PUBLIC, USERS, SHARED, OWNER, ADMIN and NODES; the file's first lines explain the rest"
world = World(*sys.argv[1:])
problems = []


def transport(row):
    return world.http if row.is_http else world.rpc


def check_table():
    served = set(world.rpc.methods) | set(world.http.routes)
    listed = {row.entry for row in ROWS}
    for entry in sorted(served - listed):
        line = (f'http("{entry}", RULE, "URL", BODY)' if " " in entry else
                f'rpc("{entry}", RULE, {{FIELDS of a valid {world.rpc.methods[entry].input_type[1:]}}})')
        problems.append(f"{entry} has no row: add {line} to {TABLE}. {RULES}")
    problems.extend(f"{entry} is not served: remove its rows from {TABLE}" for entry in sorted(listed - served))
    for entry, field in VARIANTS.items():
        message = world.rpc.message(world.rpc.methods[entry].input_type)
        values = message.DESCRIPTOR.fields_by_name[field].enum_type.values
        covered = {row.request[field] for row in ROWS if row.entry == entry}
        problems.extend(f'{entry} has no row for {value.name}: add rpc("{entry}", RULE, {{"{field}": "{value.name}", '
                        f"FIELDS}}) to {TABLE}. {RULES}"
                        for value in values if value.name not in covered and not value.name.endswith("_NONE"))
    held = {row.entry for row in ROWS if row.holds is not None or row.rule in (PUBLIC, NODES)}
    problems.extend(f"{row.entry} is a stream: add the option holds= to one of its rows in {TABLE}"
                    for row in ROWS if row.entry in served - held and transport(row).streams(row.entry))


def finish(user, row, answer):
    """Follows an accepted change to its end, and returns that instead."""
    started = row.entry == "Deploys/Start" or (row.is_http and list(answer.value or []) == ["change"])
    if answer.outcome != OK or not started or row.entry == "DELETE /v1/changes/{id}":
        return answer
    if not row.is_http:
        if "state" not in answer.value:
            world.ask("Deploys/Upload", user, id=answer.value["id"], data=text(world.archive()))
        ended = wait_for("the deploy", lambda: (reply := world.ask("Deploys/Get", user, id=answer.value["id"]))
                         ["state"] != "DEPLOY_STATE_RUNNING" and reply)
        outcome = {0: OK, 77: DENIED}.get(ended.get("exit_code", 0), "a failure")
        return Answer(outcome, str(ended).encode())
    url = "/v1/changes/" + answer.value["change"]
    if isinstance(row.request["body"], dict) and "archive_size" in row.request["body"]:
        return world.http.send(world.tokens[user], "PUT", {"url": url + "/archive?wait=3m", "body": world.archive()})
    return world.http.send(world.tokens[user], "GET", {"url": url + "?wait=3m"})


def complain(user, row, request, expected, answer):
    problems.append(f"{row.entry} as {user}: expected {expected}, got {answer.outcome}\n"
                    f"    request: {str(request)[:300]}\n    answer: {answer.data[:400]}")


def check_secrecy(user, row, request, answer):
    if user == "eve" and answer.data.count(PRIVATE.encode()) > 0 and PRIVATE not in str(request):
        at = answer.data.index(PRIVATE.encode())
        complain(user, row, request, "nothing private", Answer(answer.outcome, answer.data[max(at - 200, 0):]))


def check_refused(users, row):
    request = world.fill(row.request)
    watches = row.rule != NODES and not row.entry.startswith("GET ")
    if watches:
        world.settle()
    before = watches and world.facts()
    for user in users:
        answer = transport(row).send(world.tokens[user], row.entry, request)
        answer = answer if row.hidden is None else finish(user, row, answer)
        check_secrecy(user, row, request, answer)
        if row.hidden is None:
            right = answer.outcome == DENIED
        else:
            missing = answer.outcome != OK and b'"NOT_FOUND"' in answer.data  # as the result of a change
            right = missing or answer.outcome in (DENIED, MISSING) or row.hidden.encode() not in answer.data
        if not right:
            complain(user, row, request, DENIED if row.hidden is None else f"no '{row.hidden}'", answer)
    if watches and (after := world.facts()) != before:
        problems.append(f"{row.entry}: a refused request changed\n    {before} to\n    {after}")


def check_permitted(user, row):
    request = world.fill(row.request)
    first = transport(row).send(world.tokens.get(user, ""), row.entry, request)
    answer = finish(user, row, first)
    if row.entry.startswith("VolumeTransfers/") and answer.outcome == OK:
        world.ask(row.entry, user, slice=request["slice"], id=request["id"], cancel=True)
    check_secrecy(user, row, request, answer)
    if row.unmet is not None:
        if answer.outcome in (DENIED, SIGNED_OUT) or (answer.outcome != OK and row.unmet.encode() not in answer.data):
            complain(user, row, request, f"an error about '{row.unmet}'", answer)
    elif answer.outcome != OK or (row.hidden or "").encode() not in answer.data:
        complain(user, row, request, OK + (f" with '{row.hidden}'" if row.hidden else ""), answer)
    if len(row.rule) <= len(SHARED) and not row.entry.startswith("GET "):
        world.settle()


def check_users():
    for row in ROWS:
        refused = [user for user in ("eve", "bob", "ada") if user not in row.rule]
        try:
            if refused:
                check_refused(refused, row)
            for user in row.rule:
                check_permitted(user, row)
        except BaseException:
            problems.append(f"while checking {row}:")
            raise


def hold(token, rows):
    return [(row, transport(row).hold(token, row.entry, world.fill(row.request | row.holds))) for row in rows]


def check_ended(held, expected, cause):
    for row, end in held:
        try:
            outcome = end()
        except TimeoutError:
            outcome = "no end"
        if outcome not in (expected, None):
            problems.append(f"{row.entry} was open during {cause}: expected {expected}, got {outcome}")


def check_unshare():
    rows = [row for row in ROWS if row.rule == SHARED]
    streams = [row for row in rows if row.holds is not None and transport(row).streams(row.entry)]
    held = hold(world.tokens["bob"], streams)
    upload = world.ask("Deploys/Start", "bob", app="idle", archive_size=len(world.archive()))["id"]
    for name in "shop", "idle", "blog":
        world.flyrpc("ada", "apps", "unshare", name, "bob")
    check_ended(held, DENIED, "an unshare")
    wait_for("the upload to end", lambda: "state" in world.ask("Deploys/Get", "bob", id=upload))
    request = {"url": f"/v1/changes/{upload}/archive", "body": world.archive()}
    rest = world.http.send(world.tokens["bob"], "PUT", request)
    if rest.outcome != DENIED:
        problems.append(f"an upload was open during an unshare: expected {DENIED}, got {rest.data}")
    for row in rows:
        check_refused(["bob"], row)


def check_end_of_token(cause, end_token):
    """The token would allow every call. The RPC connections are open before it ends. An HTTP connection carries only
    one request, so the routes are called with the token and with a session from before."""
    token = world.new_token("ada", "regions,launch,run,read,destroy,exec,watch,admin")
    rows = {row.entry: row for row in ROWS if row.rule not in (PUBLIC, NODES)}.values()
    requests = [(row, world.fill(row.request)) for row in rows]
    world.settle()
    held = hold(token, [row for row in ROWS if row.holds is not None])
    port = os.environ["FLYRPC_ADDR"].rpartition(":")[2]
    native = subprocess.Popen(["fly_caller", "--port", port, "--token", token, "--pause"], text=True,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    assert native.stdout.readline() == "connected\n"
    session = world.http.sign_in(token)

    end_token(token)
    check_ended(held, SIGNED_OUT, cause)
    for row, request in requests:
        answers = [transport(row).send(token, row.entry, request)]
        if row.is_http:
            answers.append(world.http.send("", row.entry, request | {"headers": request["headers"] | session}))
        for answer in answers:
            if answer.outcome != SIGNED_OUT:
                complain(f"ada after {cause}", row, request, SIGNED_OUT, answer)
    statuses = dict(line.split()[:2] for line in native.communicate("\n")[0].splitlines())
    problems.extend(f"{row.entry} on an open RPC connection after {cause}: status {statuses.get(row.entry)}, not 16"
                    for row in rows if not row.is_http and statuses.get(row.entry) != "16")


def main():
    steps = {"every method and route has a row": check_table,
             "ada's apps": world.deploy,
             "the owner, a collaborator and another user": check_users,
             "an unshare": check_unshare,
             "a revocation": lambda: check_end_of_token(
                 "a revocation", lambda token: world.flyrpc("admin", "token", "revoke", token)),
             "a retired key": lambda: check_end_of_token(
                 "the retirement of a key", lambda _: world.flyrpc("admin", "keys", "rotate", "token", "--retire"))}
    for name, step in steps.items():
        print("walk:", name, flush=True)
        step()
        if problems and step == check_table:
            return


try:
    main()
except BaseException:
    problems.append(traceback.format_exc())
print(*problems, sep="\n", file=sys.stderr, flush=True)
os._exit(bool(problems))  # the finalizers of grpcio can deadlock
