"""The operations. Each prepares the cluster, yields one action for each of its interfaces, and then cleans up.

Lists are read to their ends, in the largest pages unless the name says otherwise.
"""
import datetime
import time
import urllib.parse
import uuid

OPERATIONS = []
HOUR_S = 3600
WHOLE = {"region": "any", "whole_machine": True, "reserved": True}
GRPC_WHOLE = {**WHOLE, "ttl_s": HOUR_S, "labels": "sample"}
HTTP_WHOLE = {**WHOLE, "ttl": "1h", "labels": ["sample"]}
RESERVE = "reserve --ttl 1h --label sample"


def operation(on_one=False, interfaces=("command", "grpc", "http")):
    """on_one: it concerns one machine or VM, so the size of the cluster should not matter."""
    def add(function):
        function.on_one, function.interfaces = on_one, interfaces
        OPERATIONS.append(function)
    return add


def reserve(c, count=1, **fields):
    return c.grpc("Edge/LaunchMany", launch={**GRPC_WHOLE, **fields}, count=count).vms[0]


def release(c, **selection):
    """Destroys what a sample has made, which must be something."""
    vms = c.grpc("Edge/List", label="sample", **selection).vms
    assert vms
    for vm in vms:
        c.grpc("Edge/Destroy", vm=vm.id, force=vm.held)


def spare(c):
    """A condition that keeps a sample from the machine that needs cleaning."""
    return f"name!={c.cleaned}"


def serial(name):
    return f"serial={int(name[2:]) * 7919:x}"


def reading(c, line, method, path, **fields):
    return lambda: c.command(line), lambda: c.grpc(method, **fields), lambda: c.http("GET " + path)


def reserving(c, options, **fields):
    return (lambda: c.command(f"{RESERVE} {options}"), lambda: c.grpc("Edge/Launch", **GRPC_WHOLE, **fields),
            lambda: c.http("POST /v1/vms", {**HTTP_WHOLE, **fields}))


# --- one machine or VM ---

@operation(on_one=True)
def reserve_any(c, _):
    yield reserving(c, f"--where {spare(c)}", where=spare(c))
    release(c)


@operation(on_one=True)
def reserve_named(c, rng):
    name = rng.choice(c.free)
    yield reserving(c, name, candidates=[name])
    release(c)


@operation(on_one=True)
def reserve_new_where(c, rng):
    where = serial(rng.choice(c.free))
    yield reserving(c, f"--where {where}", where=where)
    release(c)


@operation(on_one=True)
def reserve_device(c, _):
    share = {"region": "any", "reserved": True, "cores": 1, "devices": "gpu=2"}
    yield (lambda: c.command(f"{RESERVE} --cores 1 --memory 1 --device gpu=2"),
           lambda: c.grpc("Edge/Launch", **share, memory_bytes=10**9, ttl_s=HOUR_S, labels="sample"),
           lambda: c.http("POST /v1/vms", {**share, "memory": 10**9, "ttl": "1h", "labels": ["sample"]}))
    release(c)


@operation(on_one=True)
def reserve_and(c, rng):
    first, second = rng.sample(c.free, 2)
    part = {**WHOLE, "candidates": [second]}
    yield (lambda: c.command(f"{RESERVE} --candidates {first} --and --candidates {second} --label sample"),
           lambda: c.grpc("Edge/LaunchMany", launch={**GRPC_WHOLE, "candidates": [first]}, count=1,
                          more_parts=[{"launch": {**part, "labels": "sample"}}]),
           lambda: c.http("POST /v1/vms", {**HTTP_WHOLE, "candidates": [first], "and": [{**part, "labels": ["sample"]}]}))
    release(c)


@operation(on_one=True)
def launch(c, _):
    size = {"region": "any", "cores": 1}
    yield (lambda: c.command("launch --region any --cores 1 --memory 1 --label sample"),
           lambda: c.grpc("Edge/Launch", **size, memory_bytes=10**9, labels="sample"),
           lambda: c.http("POST /v1/vms", {**size, "memory": 10**9, "labels": ["sample"]}))
    release(c)


@operation(on_one=True)
def hold_and_release(c, rng):
    name = rng.choice(c.free)

    def over_grpc():
        vm = c.grpc("Edge/Launch", **WHOLE, candidates=[name], lease_s=60, holder=rng.getrandbits(63) + 1).vm
        c.grpc("Edge/Lease", vm=vm.id, release=True)

    def over_http():
        vm = c.http("POST /v1/vms", {**WHOLE, "candidates": [name], "lease": "1m"})["vm"]
        c.http(f"DELETE /v1/vms/{vm['id']}/lease")

    yield lambda: c.command(f"reserve {name} -- true"), over_grpc, over_http


@operation(on_one=True, interfaces=("grpc", "http"))
def renew(c, rng):
    vm = reserve(c, candidates=[rng.choice(c.free)], lease_s=60, holder=1)
    yield (lambda: c.grpc("Edge/Lease", vm=vm.id, lease_s=120),
           lambda: c.http(f"PUT /v1/vms/{vm.id}/lease", {"lease": "2m"}))
    release(c)


@operation(on_one=True)
def status(c, rng):
    vm = c.grpc("Edge/List", machine=rng.choice(c.taken)).vms[0]
    yield reading(c, f"status {vm.id}", "Edge/Status", f"/v1/vms/{vm.id}", vm=vm.id)


@operation(on_one=True, interfaces=("command",))
def status_by_machine(c, rng):
    yield (lambda: c.command(f"status {rng.choice(c.taken)}"),)


@operation(on_one=True)
def extend(c, rng):
    vm = reserve(c, candidates=[rng.choice(c.free)])
    yield (lambda: c.command(f"extend {vm.id} 2h"), lambda: c.grpc("Edge/Extend", vm=vm.id, at_least_s=2 * HOUR_S),
           lambda: c.http(f"POST /v1/vms/{vm.id}/extend", {"at_least": "2h"}))
    release(c)


@operation(on_one=True)
def destroy(c, rng):
    vm = reserve(c, candidates=[rng.choice(c.free)])
    yield (lambda: c.command(f"destroy {vm.id}"), lambda: c.grpc("Edge/Destroy", vm=vm.id),
           lambda: c.http(f"DELETE /v1/vms/{vm.id}"))


@operation(on_one=True)
def list_one_machine(c, rng):
    name = rng.choice(c.taken)
    yield reading(c, f"list --machine {name}", "Edge/List", f"/v1/vms?machine={name}", machine=name)


@operation(on_one=True)
def machines_one(c, rng):
    where = serial(rng.choice(c.taken))
    yield reading(c, f"machines --where {where}", "Edge/Machines", f"/v1/machines?where={where}", where=where)


@operation(on_one=True)
def cordon_and_uncordon(c, rng):
    name = rng.choice(c.free)
    yield (lambda: [c.command(f"machines {verb} {name}") for verb in ("cordon", "uncordon")],
           lambda: [c.grpc("Edge/Cordon", name=name, cordon=cordon) for cordon in (True, False)],
           lambda: [c.http(f"POST /v1/machines/{name}/{verb}") for verb in ("cordon", "uncordon")])


def soil(c):
    c.grpc("Edge/Destroy", vm=reserve(c, candidates=[c.cleaned]).id)


@operation(on_one=True)
def declare_ready(c, _):
    soil(c)
    yield (lambda: c.command(f"machines ready {c.cleaned}"), lambda: c.grpc("Tending/DeclareReady", machine=c.cleaned),
           lambda: c.http(f"POST /v1/machines/{c.cleaned}/ready"))


@operation(on_one=True, interfaces=("grpc",))
def clean(c, rng):
    """The calls of `machines tend`, which itself never ends."""
    claim = {"machine": c.cleaned, "claim": rng.getrandbits(63) + 1}

    def over_grpc():
        assert c.grpc("Tending/Work", tender={"id": 1, "cleans": True}, wait_ms=5000).machines == [c.cleaned]
        c.grpc("Tending/Claim", **claim, lease_s=60)
        assert c.grpc("Tending/Finish", **claim, outcome="CLEANING_SUCCEEDED").accepted

    soil(c)
    yield (over_grpc,)


def tomorrow(later_s=0):
    start_s = int(time.time()) + 24 * HOUR_S + later_s
    return 1000 * start_s, datetime.datetime.fromtimestamp(start_s, datetime.timezone.utc).isoformat()


@operation(on_one=True)
def book(c, rng):
    name = rng.choice(c.free)
    start_ms, start = tomorrow()
    yield (lambda: c.command(f"{RESERVE} {name} --at {start}"),
           lambda: c.grpc("Edge/Launch", **GRPC_WHOLE, candidates=[name], starts_at_ms=start_ms),
           lambda: c.http("POST /v1/vms", {**HTTP_WHOLE, "candidates": [name], "starts_at": start}))
    release(c, with_booked=True)


def booking_six(c, options, **fields):
    start_ms, start = tomorrow()
    return (lambda: c.command(f"{RESERVE} --count 6 --at {start} {options}"),
            lambda: c.grpc("Edge/LaunchMany", launch={**GRPC_WHOLE, "starts_at_ms": start_ms, **fields}, count=6),
            lambda: c.http("POST /v1/vms", {**HTTP_WHOLE, "count": 6, "starts_at": start, **fields}))


@operation(on_one=True)
def book_six(c, _):
    yield booking_six(c, "")
    release(c, with_booked=True)


@operation(on_one=True)
def book_six_where(c, _):
    yield booking_six(c, "--where board", where="board")
    release(c, with_booked=True)


@operation(on_one=True)
def detach_and_cancel(c, rng):
    name, key = rng.choice(c.taken), str(uuid.uuid4())

    def by_command():
        c.command(f"{RESERVE} {name} --wait-for-room 1h --detach --key {key}")
        c.command(f"cancel {key}")

    def over_grpc():
        c.grpc("Line/Detach", demand={"launch": {**GRPC_WHOLE, "candidates": [name], "key": key.encode()}}, wait_s=HOUR_S)
        assert c.grpc("Line/Withdraw", key=key).waiters

    def over_http():
        c.http("POST /v1/detached", {"launch": {**HTTP_WHOLE, "candidates": [name]}, "wait": "1h"}, key=key)
        c.http(f"DELETE /v1/detached?key={key}")

    yield by_command, over_grpc, over_http


@operation(on_one=True, interfaces=("grpc", "http"))
def join_and_leave_line(c, rng):
    wish = {"candidates": [rng.choice(c.taken)]}
    yield (lambda: c.grpc("Line/Leave", ticket=c.grpc("Line/Wait", demand={"launch": {**GRPC_WHOLE, **wish}}).ticket),
           lambda: c.http("DELETE /v1/line/" + c.http("POST /v1/line", {"launch": {**HTTP_WHOLE, **wish}})["ticket"]))


@operation(on_one=True)
def history_of_machine(c, rng):
    name = rng.choice(c.taken)
    yield (lambda: c.command(f"history --machine {name}"),
           lambda: c.grpc_pages("Edge/History", "before", machine=name, limit=500),
           lambda: c.http_pages(f"GET /v1/history?machine={name}&limit=500", "before"))


@operation(on_one=True)
def usage_of_machine(c, rng):
    name = rng.choice(c.taken)
    yield reading(c, f"usage --machine {name}", "Edge/Usage", f"/v1/usage?machine={name}", machine=name)


# --- the whole cluster ---

@operation()
def regions(c, _):
    yield reading(c, "regions", "Edge/Regions", "/v1/regions")


@operation()
def candidates(c, rng):
    where = f"rack!={rng.randrange(1, 500)}"
    yield reading(c, f"candidates --cores 1 --memory 1 --where {where}", "Edge/Candidates",
                  f"/v1/candidates?cores=1&memory={10**9}&where={where}", cores=1, memory_bytes=10**9, where=where)


@operation()
def candidates_at(c, _):
    start_ms, start = tomorrow()
    end_ms, end = tomorrow(HOUR_S)
    query = urllib.parse.urlencode({"starts_at": start, "ends_at": end, "count": 1000})
    yield reading(c, f"candidates --at {start} --ttl 1h --count 1000", "Edge/Candidates", f"/v1/candidates?{query}",
                  whole_machine=True, starts_at_ms=start_ms, ends_at_ms=end_ms, count=1000)


def machines_and_holders(c, **page):
    c.grpc_pages("Edge/Machines", **page)
    c.grpc_pages("Edge/List", reserved=True, **{name: min(size, 1000) for name, size in page.items()})


@operation()
def machines(c, _):
    yield (lambda: c.command("machines"), lambda: machines_and_holders(c, limit=4000),
           lambda: c.http_pages("GET /v1/machines?limit=1000"))


@operation()
def machines_default_pages(c, _):
    yield lambda: c.command("machines"), lambda: machines_and_holders(c), lambda: c.http_pages("GET /v1/machines?")


@operation()
def list_vms(c, _):
    yield (lambda: c.command("list"), lambda: c.grpc_pages("Edge/List", limit=1000),
           lambda: c.http_pages("GET /v1/vms?limit=1000"))


@operation()
def list_vms_default_pages(c, _):
    yield lambda: c.command("list"), lambda: c.grpc_pages("Edge/List"), lambda: c.http_pages("GET /v1/vms?")


@operation()
def list_booked(c, rng):
    c.grpc("Edge/Launch", **GRPC_WHOLE, candidates=[rng.choice(c.free)], starts_at_ms=tomorrow()[0])
    yield reading(c, "list --booked", "Edge/List", "/v1/vms?state=booked", state="VM_STATE_BOOKED")
    release(c, with_booked=True)


@operation()
def list_waiting(c, _):
    yield reading(c, "list --waiting", "Line/List", "/v1/line")


@operation()
def notices(c, _):
    yield reading(c, "notices", "Edge/Notices", "/v1/notices")


@operation()
def history(c, _):
    yield reading(c, "history --limit 50", "Edge/History", "/v1/history?limit=50", limit=50)


@operation()
def history_all(c, _):
    yield (lambda: c.command("history --since 1d"), lambda: c.grpc_pages("Edge/History", "before", limit=500),
           lambda: c.http_pages("GET /v1/history?limit=500", "before"))


@operation()
def usage(c, _):
    yield reading(c, "usage", "Edge/Usage", "/v1/usage")


@operation()
def watch(c, _):
    yield reading(c, "watch --for region=SIN:free>=1", "Edge/Watch", "/v1/events")


@operation(interfaces=("grpc", "http"))
def tending_status(c, _):
    yield lambda: c.grpc("Tending/Status"), lambda: c.http("GET /v1/tending")


@operation()
def members(c, _):
    yield reading(c, "members", "Admin/Members", "/v1/members")


@operation()
def users(c, _):
    yield reading(c, "users list", "Edge/Users", "/v1/users")


@operation()
def quotas(c, _):
    yield reading(c, "users quota list", "Edge/Quotas", "/v1/quotas")


@operation()
def set_quota(c, rng):
    vms = rng.randrange(1, 1000)
    yield (lambda: c.command(f"users quota set ada --vms {vms}"),
           lambda: c.grpc("Edge/Set", quota={"subject": "ada", "max": {"vms": vms}}),
           lambda: c.http("PUT /v1/quotas/ada", {"vms_max": vms}))
    c.grpc("Edge/Set", quota={"subject": "ada"})


@operation()
def invite(c, _):
    yield (lambda: c.command("users invite ada --scope read"), lambda: c.grpc("Edge/Invite", subject="ada", scope="read"),
           lambda: c.http("POST /v1/invites", {"subject": "ada", "scope": "read"}))


@operation()
def join_token(c, _):
    yield (lambda: c.command("cluster join-token create --roles edge"),
           lambda: c.grpc("Admin/CreateJoinToken", roles=["edge"]),
           lambda: c.http("POST /v1/join-tokens", {"roles": ["edge"]}))


@operation()
def export_machines(c, _):
    def over_grpc():
        offset = 0
        while offset < c.machines:
            offset += len(c.grpc("MachinesFile/Export", offset=offset).rows)

    yield lambda: c.command("machines export"), over_grpc, lambda: c.http("GET /v1/machines/file?format=csv")


@operation()
def plan_machines(c, rng):
    part = 1 << 16
    with open(c.facts["file"], "rb") as file:
        text = file.read()

    def over_grpc():
        upload = rng.getrandbits(63) + 1
        for offset in range(0, len(text), part):
            c.grpc("MachinesFile/Apply", text=text[offset:offset + part], offset=offset, upload=upload, plan=True,
                   more=offset + part < len(text))

    yield (lambda: c.command(f"machines apply --plan {c.facts['file']}"), over_grpc,
           lambda: c.http("PUT /v1/machines/file?plan=true", text))


@operation(interfaces=("command",))
def why(c, _):
    yield (lambda: c.command("why --region SIN --cores 1 --memory 1"),)


@operation(interfaces=("command",))
def doctor(c, _):
    yield (lambda: c.command("doctor", may_find_faults=True),)
