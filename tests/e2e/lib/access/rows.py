"""Who may use each RPC method and HTTP route, according to docs/reference/ACCESS.md.

rpc(METHOD, RULE, FIELDS) and http(ROUTE, RULE, URL, BODY) add a row. An entry may have several rows. The request must
be valid, and may contain the placeholders of world.py. The URL defaults to the route's path. Options:

  hidden=TEXT   The other users get "not found", or an answer without TEXT, instead of a refusal. The answers of the
                permitted users contain TEXT.
  unmet=WORDS   The permitted users may get an error with these words, because the cluster cannot satisfy the request.
  holds=FIELDS  With these fields, or this "url", the call stays open. A stream must have this option.
"""
from dataclasses import dataclass

from world import DOMAIN, PRIVATE, text

# The permitted users. ada owns the apps, bob is a collaborator, and eve is another user.
PUBLIC = ("eve", "bob", "ada", "nobody")
USERS = ("eve", "bob", "ada")
SHARED = ("bob", "ada")
OWNER = ("ada",)
ADMIN = ("admin",)
NODES = ()

UPGRADE = {"Connection": "Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Version": "13",
           "Sec-WebSocket-Key": "A" * 22 + "=="}

# Each value of these fields needs a row.
VARIANTS = {"Apps/Change": "change", "Deploys/Start": "action", "Edge/ChangeVolume": "change",
            "Domains/Change": "change"}


@dataclass
class Row:
    entry: str
    rule: tuple
    request: dict
    hidden: str = None
    unmet: str = None
    holds: object = None

    @property
    def is_http(self):
        return " " in self.entry


ROWS = []


def rpc(methods, rule, fields=None, **options):
    ROWS.extend(Row(method, rule, fields or {}, **options) for method in methods.split())


def http(route, rule, url=None, body=None, headers=None, **options):
    ROWS.append(Row(route, rule, {"url": url or route.split()[1], "body": body, "headers": headers or {}}, **options))


def app(route, rule, name, body=None, query="", **options):
    """A route below /v1/apps/{name}."""
    method, _, rest = route.partition(" ")
    http(f"{method} /v1/apps/{{name}}{rest}", rule, f"/v1/apps/{name}{rest}{query}", body, **options)


def change(kind, rule, fields=None, name="idle", **options):
    rpc("Apps/Change", rule, {"name": name, "owner": "ada", "change": "APP_CHANGE_" + kind, "id": "{number}",
                              "any_revision": True} | (fields or {}), **options)


def deploy(action, rule, fields=None, **options):
    rpc("Deploys/Start", rule, {"action": "DEPLOY_ACTION_" + action, "app": "idle"} | (fields or {}), **options)


def volume(kind, fields=None, **options):
    rpc("Edge/ChangeVolume", OWNER, {"name": "cold", "subject": "ada", "change": "VOLUME_CHANGE_" + kind} |
        (fields or {}), **options)


def workload(**fields):
    return lambda world: world.rpc.packed("fly.v1.Workload", {"command": ["true"], "disk_bytes": 10**7} | fields)


def launch():
    return {"region": "SIN", "cores": 1, "memory_bytes": 32 * 10**6, "reserved_memory_bytes": 10**6, "key": "{key}"}


def rollout(world, **process):
    release = world.current()
    release["number"] += 100
    release["processes"][0] |= {"release": release["number"]} | process
    return {"release": release}


# --- without a token ---
rpc("Health/Check Edge/Authority", PUBLIC)
rpc("Health/Watch", PUBLIC)
rpc("Edge/Login", PUBLIC, {"invite": lambda w: w.ask("Edge/Invite", "admin", subject="new", scope="read")["invite"]})
rpc("SignInCodes/Redeem", PUBLIC, {"code": lambda w: w.ask("SignInCodes/Create", "eve")["code"]})
rpc("Join/Begin Join/Admit Keys/Sync", PUBLIC, unmet="")  # these check a join token or a node's signature instead
http("POST /v1/login", PUBLIC, body={"code": lambda w: w.ask("SignInCodes/Create", "eve")["code"]})
http("POST /v1/session", PUBLIC, body={"token": lambda w: w.tokens["eve"]})

# --- between nodes ---
rpc("""AppLogs/HostRetained AppMetrics/NodeRead AppNodes/Exchange AppNodes/Sync AppNodes/Commit BackupNodes/Exchange
    Council/Carry Council/Copy Council/Sit DomainNodes/Store DomainNodes/Sync DomainNodes/Report DomainNodes/Commit
    Notifications/Exchange StandbyNodes/Exchange StandbyNodes/Copies TrashNodes/Ask Work/At Work/Keep Work/Cron
    Work/Plans Slice/Present Slice/Call Slice/Run Slice/Upload Slice/Layer Slice/Images Slice/Volumes Slice/Releases
    Slice/Stage Slice/CopyRelease Slice/Folder Slice/Logs Slice/DeleteLog Slice/Stats Slice/Exec Slice/Dial
    Slice/Ledger UpgradeNodes/OldProcesses
    Slice/Replay Slice/Machines Slice/Host Slice/List Slice/Seen Slice/Forget Slice/Cordon Slice/Lead Slice/Trace
    Slice/BuildCaches Slice/Bookable Slice/BookingLock Slice/Past Slice/Uses Slice/TokenNotes Slice/Successor Slice/Gossip""", NODES)

# --- stored credentials: only a worker with a pass reads or writes a secret ---
rpc("CredentialNodes/Exchange CredentialNodes/Lend CredentialNodes/Store", NODES)
rpc("CredentialNodes/Restore", ADMIN, unmet="incomplete")
LOGIN = {"target": "registry.example.org", "user": "me", "secret": "word", "skip_verification": True}
rpc("Credentials/Set", USERS, LOGIN)
rpc("Credentials/List", OWNER, {"all": lambda w: not w.credential()}, hidden=PRIVATE)
rpc("Credentials/List", ADMIN, {"all": True})
rpc("Credentials/Remove", OWNER, {"owner": "ada", "target": "{credential}"})
http("PUT /v1/credentials", USERS, body=LOGIN)
http("GET /v1/credentials", OWNER, lambda w: w.credential() and "/v1/credentials", hidden=PRIVATE)
http("GET /v1/credentials", ADMIN, "/v1/credentials?all=true")
http("DELETE /v1/credentials", OWNER, "/v1/credentials?subject=ada&target={credential}")

# --- SSH keys: these users' tokens are no logins, so auth/ssh_keys.sh has the changes of one's own keys ---
SSH_KEY = {"user": "ada", "key": "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI" + "A" * 43}
FINGERPRINT = "SHA256:" + "A" * 43
rpc("SshKeys/Add", ADMIN, SSH_KEY)
rpc("SshKeys/Remove", ADMIN, {"user": "ada", "fingerprint": FINGERPRINT}, unmet="has no SSH key")
rpc("SshKeys/List SshKeys/Removed", USERS, {"users": ["ada"]})
http("GET /v1/ssh-keys", USERS, "/v1/ssh-keys?user=ada")
http("POST /v1/ssh-keys", ADMIN, body=SSH_KEY)
http("DELETE /v1/ssh-keys", ADMIN, "/v1/ssh-keys?user=ada&fingerprint=" + FINGERPRINT, unmet="has no SSH key")

# --- the cluster's machines file ---
rpc("MachinesFileNodes/Poll MachinesFileNodes/Fetch MachinesFileNodes/Apply MachinesFileNodes/Export", NODES)
rpc("MachinesFile/Apply", ADMIN, {"plan": True}, unmet="is empty")
rpc("MachinesFile/Export MachinesFile/CloseRestored MachinesFile/OpenRestored", ADMIN)
rpc("MachinesFile/RestoreBooking", ADMIN, unmet="a booking needs")
http("POST /v1/machines/{name}/cordon", ADMIN, "/v1/machines/nothing/cordon", unmet="no machine")
http("POST /v1/machines/{name}/uncordon", ADMIN, "/v1/machines/a/uncordon")
http("GET /v1/restored-machines", USERS)
http("POST /v1/restored-machines/open", ADMIN)
http("POST /v1/machines/{name}/ready", ADMIN, "/v1/machines/nothing/ready", unmet="no machine")
http("POST /v1/maintenances", ADMIN, "/v1/maintenances?plan=true", unmet="must end",
     body={"where": "rack", "starts_at": "2100-01-01T09:00:00Z", "ends_at": "2100-01-01T12:00:00Z", "reason": "fans"})
rpc("Tending/DeclareReady", ADMIN, {"machine": "nothing"}, unmet="no machine")
rpc("Tending/Work", ADMIN, {"tender": {"id": 1}})
rpc("Tending/Claim Tending/Renew", ADMIN, {"machine": "a", "claim": 1, "lease_s": 1})
rpc("Tending/Finish", ADMIN, {"machine": "a", "claim": 1, "outcome": "CLEANING_STOPPED"})
rpc("Tending/Report", ADMIN)
rpc("Tending/Reservations", ADMIN)
rpc("Tending/Shorten", ADMIN, unmet="set either")
http("GET /v1/machines/file", ADMIN)
http("PUT /v1/machines/file", ADMIN, "/v1/machines/file?plan=true", b"name,region,cores,memory\nm1,SIN,4,8GB\n")

# --- administration ---
rpc("Upgrade/OldProcesses", ADMIN)
rpc("Admin/ListJoinTokens Edge/PruneImages Edge/Tokens Notifications/Get Notifications/Set Notifications/SetHeartbeat",
    ADMIN)
rpc("Admin/Reach Edge/Users", ADMIN)
http("GET /v1/users", ADMIN)
http("POST /v1/users/{name}/revoke", ADMIN, "/v1/users/somebody/revoke")
rpc("Admin/CreateJoinToken", ADMIN, {"roles": ["edge"]})
rpc("Edge/Invite", ADMIN, {"subject": "new", "scope": "read"})
rpc("Edge/CreateToken", ADMIN, {"subject": "somebody", "scope": "read"})
rpc("Edge/RevokeToken", ADMIN, {"kind": "TOKEN_NOTE_SUBJECT", "value": "somebody"})
rpc("Edge/Cordon", ADMIN, {"name": "a"})
rpc("Edge/Teams", USERS, {})
rpc("Edge/ChangeTeam", ADMIN, {"users": ["somebody"], "remove": True})
rpc("Edge/Set", ADMIN, {"quota": {"subject": "somebody", "max": {"vms": 1}}})
# The admin's request names nothing to act on.
rpc("""Admin/ForgetSlice Admin/ForgetMember Admin/RevokeJoinToken BackupNodes/ReadFile BackupNodes/RestoreDomain
    Backups/Start Backups/Job Council/Rescue Edge/MoveSlice Keys/Change Notifications/Test""", ADMIN, unmet="")
rpc("Admin/Leave Admin/ClearSlice", ADMIN, unmet="")
rpc("Council/Settle", ADMIN, {"home": True})
http("GET /v1/webhook", ADMIN)
http("PUT /v1/audience", ADMIN, body={"automatic_ports": "everyone"})
http("PUT /v1/webhook", ADMIN, body={}, unmet="url")
http("DELETE /v1/webhook", ADMIN)
http("POST /v1/webhook/test", ADMIN, unmet="webhook")
http("PUT /v1/heartbeat", ADMIN, body={}, unmet="url")
http("DELETE /v1/heartbeat", ADMIN)
http("POST /v1/join-tokens", ADMIN, body={"roles": ["edge"]})
http("DELETE /v1/invites/{id}", ADMIN,
     lambda w: "/v1/invites/" + w.ask("Edge/Invite", "admin", subject="new", scope="read")["id"])
http("POST /v1/invites", ADMIN, body={"subject": "new", "scope": "read"})
http("POST /v1/backups", ADMIN, unmet="backup")
http("PUT /v1/backups", ADMIN, body={}, unmet="backup")
http("DELETE /v1/backups", ADMIN)
http("POST /v1/backups/list", ADMIN, unmet="backup")
http("POST /v1/backups/check", ADMIN, unmet="backup")
http("POST /v1/backups/restore", ADMIN, body={"app": "shop"}, unmet="backup")
for method in "GET", "DELETE":
    http(method + " /v1/backups/jobs/{id}", ADMIN, "/v1/backups/jobs/0?node=a", unmet="no such backup job")

# --- the cluster, and the lists that every user may read ---
rpc("""Admin/Members Admin/Slices Apps/List Backups/Status Council/Replicas Edge/History Edge/Images Edge/List
    Edge/Machines Edge/Quotas Edge/Regions Health/Echo Keys/List Metrics/Read Reflection/List
    Edge/Edges SignInCodes/Create""", USERS)
rpc("Reflection/Describe", USERS, {"symbol": "fly.v1.Edge"})
rpc("Edge/Candidates", USERS, {"cores": 1, "memory_bytes": 10**7})
rpc("Edge/Status", USERS, {"vm": "{vm}"})
rpc("Edge/Trace", USERS, {"vm": "{vm}"})
rpc("Edge/Usage", USERS)
rpc("Edge/Watch", USERS, holds={})
rpc("Edge/Events", USERS, holds={"since": lambda w: w.ask("Edge/Events")["cursor"], "wait_ms": 120000,
                                 "types": ["EVENT_MACHINE_REMOVED"]})
rpc("Edge/CreateToken", OWNER, {"subject": "ada", "scope": "read"})
rpc("Apps/Get", USERS, {"name": "shop", "owner": "ada"})
rpc("AppMetrics/Read", USERS, {"apps": [{"name": "shop", "owner": "ada"}]})
rpc("Checks/Get", USERS)
rpc("Edge/Renew", USERS, unmet="cannot be renewed")
http("DELETE /v1/session", USERS)
http("POST /v1/session/renew", USERS, unmet="cannot be renewed")
http("POST /v1/sign-in-codes", USERS)
http("GET /v1/release", USERS)
http("GET /v1/release.tar", USERS, unmet="no release")
http("GET /v1/release/{name}", USERS, "/v1/release/SHA256SUMS", unmet="no release")
for path in "app-settings apps audience backups checks fleet history limits machines members regions session usage vms".split():
    http("GET /v1/" + path, USERS)
http("GET /v1/apps", USERS, "/v1/apps?events=20")
http("GET /v1/candidates", USERS, "/v1/candidates?cores=1&memory=10000000")
http("GET /v1/metrics", USERS, "/v1/metrics?apps=shop")
http("GET /v1/vms/{id}", USERS, "/v1/vms/{vm}")
http("GET /v1/events", USERS, holds={})
http("GET /v1/live", USERS, holds={}, headers=UPGRADE)
app("GET", USERS, "shop")
app("GET /metrics", USERS, "shop")

# --- a user's own VMs ---
rpc("Edge/Launch", USERS, launch())
rpc("Edge/Launch", ADMIN, launch() | {"owner": "ada"})
http("GET /v1/teams", USERS)
http("GET /v1/team-changes", USERS)
http("POST /v1/teams/{name}/add", ADMIN, "/v1/teams/none/add", {"users": ["somebody"]}, unmet="no machine has")
http("POST /v1/teams/{name}/remove", ADMIN, "/v1/teams/none/remove", {"users": ["somebody"]}, unmet="not a member")
http("GET /v1/quotas", USERS)
http("POST /v1/variables/parse", USERS, body={"text": "A=1"})
http("PUT /v1/quotas/{name}", ADMIN, "/v1/quotas/nobody", {})
http("PUT /v1/default-quota", ADMIN, body={})
rpc("Edge/LaunchMany", USERS, {"launch": launch(), "count": 1})
rpc("Edge/Run", USERS, {"launch": launch(), "workload": workload(restart="RESTART_NO")})
rpc("Edge/KeepRelease", USERS, {"launch": launch(), "workload": workload()})
rpc("Edge/Cancel", USERS, {"key": "{key}"})
rpc("Edge/Upload", USERS, {"slice": "{slice}", "digest": text(bytes(32)), "size": 100})
http("POST /v1/vms", USERS, body={"region": "SIN", "cores": 1, "memory": 10**7})

# --- the line ---
rpc("LineNodes/Wait LineNodes/Leave LineNodes/List LineNodes/Wake LineNodes/Detached", NODES)
rpc("""TendingNodes/Claim TendingNodes/Renew TendingNodes/Finish TendingNodes/Report TendingNodes/DeclareReady
    TendingNodes/Tenders""", NODES)
rpc("LineNodes/Announce LineNodes/Adopt LineNodes/Awaited", NODES)
http("GET /v1/timeline", USERS)
http("POST /v1/bookings/{id}/reschedule", USERS, "/v1/bookings/nothing/reschedule", {"ttl": 60}, unmet="no booking")
http("GET /v1/holdings", USERS, "/v1/holdings?user=somebody")
rpc("Tending/Status", USERS)
http("GET /v1/tending", USERS)
rpc("Line/List", USERS)
rpc("Line/Wait", USERS, {"demand": {"launch": launch()}, "look": True})
rpc("Line/Leave", USERS, {"ticket": "00"}, unmet="has not given this ticket")
rpc("Line/ListDetached Edge/Notices", USERS)
rpc("Line/Withdraw", USERS, {"key": "nobody-waits"})
rpc("Line/Detach", USERS, {"demand": {"launch": launch()}}, unmet="waits only for a reservation")
rpc("Notifications/SetNotices", ADMIN)
http("GET /v1/detached", USERS)
http("POST /v1/detached", USERS, body={}, unmet="exactly the fields")
http("DELETE /v1/detached", USERS, "/v1/detached?key=nobody-waits")
http("GET /v1/notices", USERS)
http("PUT /v1/webhook/notices", ADMIN, unmet="no webhook")
http("DELETE /v1/webhook/notices", ADMIN)
http("GET /v1/line", USERS)
http("POST /v1/line", USERS, body={"launch": {"region": "SIN", "cores": 1, "memory": 10**7}, "look": True})
http("DELETE /v1/line/{ticket}", USERS, "/v1/line/00", unmet="has not given this ticket")

# --- the replicas of an app ---
rpc("Edge/Logs", SHARED, {"vm": "{logged_vm}"}, holds={"follow": True})
rpc("Edge/Exec", SHARED, {"start": {"vm": "{vm}", "command": ["sh"]}}, holds={})
rpc("Edge/Exec", SHARED, {"start": {"vm": "{vm}", "program": {"command": ["sh"], "env": ["A=1"]}}}, holds={})
rpc("Edge/Exec", SHARED, {"start": {"vm": "{vm}", "copy": True}}, holds={})
rpc("Edge/Exec", SHARED, {"start": {"vm": "{vm}", "port": 8081}}, unmet="cannot connect")
rpc("Edge/Stats", SHARED, {"vm": "{vm}"})
rpc("Edge/Want", SHARED, {"vm": "{vm}", "want": "VM_WANT_RUN"})
http("GET /v1/vms/{id}/terminal", SHARED, "/v1/vms/{vm}/terminal", holds={}, headers=UPGRADE)
http("GET /v1/vms/{id}/logs", SHARED, "/v1/vms/{logged_vm}/logs", holds={"url": "/v1/vms/{vm}/logs?follow=true"})
http("GET /v1/vms/{id}/stats", SHARED, "/v1/vms/{vm}/stats")
app("GET /logs", SHARED, "shop")
for verb in "stop", "start", "restart":
    http("POST /v1/vms/{id}/" + verb, SHARED, "/v1/vms/{vm}/" + verb)
rpc("Edge/Extend", OWNER, {"vm": "{vm}", "ttl_s": 60}, unmet="runs a program")
rpc("Edge/ChangeAccess", OWNER, {"vm": "{vm}", "change": "ACCESS_CHANGE_ALLOWED", "user": "visitor"},
    unmet="not a reservation")
rpc("Edge/Lease", OWNER, {"vm": "{vm}", "lease_s": 60}, unmet="runs a program")
rpc("Edge/Lease", OWNER, {"vm": "{vm}", "release": True}, unmet="not held")
http("POST /v1/vms/{id}/extend", OWNER, "/v1/vms/{vm}/extend", {"ttl": 60}, unmet="runs a program")
for verb in "PUT", "DELETE":
    http(verb + " /v1/vms/{id}/guests/{user}", OWNER, "/v1/vms/{vm}/guests/visitor", unmet="not a reservation")
http("PUT /v1/vms/{id}/offer", OWNER, "/v1/vms/{vm}/offer", {"user": "visitor"}, unmet="not a reservation")
http("DELETE /v1/vms/{id}/offer", OWNER, "/v1/vms/{vm}/offer", unmet="not a reservation")
http("PUT /v1/vms/{id}/lease", OWNER, "/v1/vms/{vm}/lease", {"lease": 60}, unmet="runs a program")
http("DELETE /v1/vms/{id}/lease", OWNER, "/v1/vms/{vm}/lease", unmet="not held")
rpc("Edge/DeleteLog", OWNER, {"vm": "{vm}"})
http("DELETE /v1/vms/{id}/logs", OWNER, "/v1/vms/{vm}/logs")
rpc("Edge/Destroy", OWNER, {"vm": "{vm}"})
http("DELETE /v1/vms/{id}", OWNER, "/v1/vms/{vm}")
rpc("AppLogs/Retained", SHARED, {"app": "shop", "owner": "ada"})

# --- releases and settings ---
rpc("Edge/Releases", SHARED, {"app": "idle", "subject": "ada", "number": "{release}", "key": "{public_key}"},
    hidden=PRIVATE)
app("GET /releases", SHARED, "idle")
app("GET /config", SHARED, "idle")
app("GET /source", SHARED, "idle")
app("GET /diff", SHARED, "idle", query="?from={release}&to={release}")
STAGED = {"slice": "{slice}", "owner": "ada"}
RELEASE = {"app": "idle", "number": 900, "digest": "aa"}
rpc("Apps/Stage", SHARED, STAGED | {"workload": workload(release=RELEASE | {"digest": "a1"})})
rpc("Apps/Stage", OWNER, STAGED | {"workload": workload(release=RELEASE, volumes=[{"name": "data", "path": "/d"}])})
rpc("Apps/Stage", OWNER, STAGED | {"workload": workload(release=RELEASE | {"digest": "a2"}, links=[{"name": "shop"}])})
rpc("Edge/DropReleases", SHARED, {"app": "idle", "subject": "ada", "number": 900}, hidden="idle")

DRY = {"dry_run": True, "any_revision": False, "revision": "{revision}"}
change("DEPLOY", SHARED, DRY | {"rollout": rollout})
change("DEPLOY", OWNER, DRY | {"rollout": lambda w: rollout(w, volumes=["cold", "other"])})
change("CANCEL", SHARED, {"number": "{release}"}, unmet="")
change("SUMMARY", SHARED, {"number": "{release}", "summary": {}}, unmet="")
change("REPORT_FAILURE", SHARED, {"failure": "the build failed"})
change("CONFIRM_FAILURE", SHARED, {"number": "{release}"}, unmet="")
change("SCALE", SHARED, {"counts": [{"count": 0}]})
change("STOP", SHARED)
change("START", SHARED)
change("RESTART", SHARED, unmet="")
change("MOVE", SHARED, {"slice": "{slice}"})
change("FOLLOW", SHARED)
change("COLLABORATORS", OWNER, {"add": ["carol"]})
change("PUBLIC", OWNER, {"public_ports": "APP_PUBLIC_ON"})
change("PUBLIC", SHARED, {"public_ports": "APP_PUBLIC_OFF"})
change("RESTORE", ADMIN, {"dry_run": True, "restoring": {"backup": "abcd", "pending": ["cold"]}})
change("STANDBY", SHARED, {"standby": {"action": "STANDBY_ACTION_ON", "volume": "cold"}}, unmet="host")
change("STANDBY", OWNER, {"standby": {"action": "STANDBY_ACTION_OFF", "volume": "cold"}}, unmet="no standby")
change("PROTECT", SHARED, {"protection": {}}, unmet="host")
change("PROTECT", OWNER)
change("FREE_NAME", OWNER)
change("CREATE", OWNER, unmet="exists already")
app("PUT", USERS, "created{number}")
change("PRESET", SHARED, {"failure": "the build failed"}, unmet="needs a revision")
change("DESTROY", OWNER, name="{spare}")
change("UNMANAGE", USERS, unmet="needs a known kind")

VARIABLE = [{"name": "A", "value": "{number}-" + PRIVATE}]
deploy("PLAN", SHARED, {"archive_size": lambda w: len(w.archive())}, hidden="cold")
deploy("DEPLOY", SHARED, {"archive_size": lambda w: len(w.archive())})
deploy("SET_ENV", SHARED, {"env": VARIABLE})
deploy("UNSET_ENV", SHARED, {"names": ["A"]}, unmet="")
deploy("SET_SECRETS", SHARED, {"secrets": VARIABLE})
deploy("UNSET_SECRETS", SHARED, {"names": ["A"]}, unmet="")
deploy("ROLLBACK", SHARED)
deploy("SCALE", SHARED, {"count": [0]})
deploy("CHECK_IMAGES", SHARED)
deploy("FETCH_IMAGE", USERS, {"app": "", "image": "127.0.0.1:1/box:1", "fetch": {"hurries": True}}, unmet="be fetched")
deploy("ADD_DATABASE", OWNER, {"database": {"kind": "redis", "name": "shop"}}, unmet="not a database")
deploy("DEPLOY", SHARED, {"source_version": "outdated"}, unmet="has changed")
deploy("RESTART", SHARED, unmet="no replica")
deploy("CONFIGURE", SHARED, {"settings": {"schedule": ["report=0 4 1 1 * true {number}"]}})
deploy("CONFIGURE", OWNER, {"settings": {"volume": ["extra:/extra:10MB"]}})
rpc("Deploys/Get", OWNER, {"id": "{upload}"}, hidden="")
rpc("Deploys/Upload", OWNER, {"id": "{upload}", "offset": 1}, hidden="")
rpc("Deploys/Cancel", OWNER, {"id": "{upload}"}, hidden="")

ARCHIVE = {"name": "idle", "archive_size": lambda w: len(w.archive())}
http("POST /v1/apps", SHARED, body=ARCHIVE)
http("POST /v1/apps", SHARED, body=ARCHIVE | {"source_version": "{source_version}"})
http("POST /v1/apps", OWNER, body=ARCHIVE | {"volumes": ["more:/more:10MB"]})
http("POST /v1/apps/plan", SHARED, body=ARCHIVE, hidden="cold")
app("PUT /archive", SHARED, "idle", "{archive}",
    holds={"body": None, "headers": {"Content-Length": "1000", "Expect": "100-continue"}})
http("GET /v1/changes/{id}", OWNER, "/v1/changes/{upload}", hidden="")
http("PUT /v1/changes/{id}/archive", OWNER, "/v1/changes/{upload}/archive", "{archive}", hidden="")
http("DELETE /v1/changes/{id}", OWNER, "/v1/changes/{upload}", hidden="")
app("POST /env", SHARED, "idle", {"set": {"B": "{number}-" + PRIVATE}})
app("POST /secrets", SHARED, "idle", {"set": {"C": "{number}-" + PRIVATE}})
app("POST /settings", SHARED, "idle", {"stop_timeout": "{port}ms"})
app("POST /ports", SHARED, "idle", {"publish": ["{port}"]})
app("POST /ports", OWNER, "shop", {"public": True})
app("POST /schedules", SHARED, "idle", {"set": {"report": "0 4 1 1 * true {number}"}})
app("POST /mounts", SHARED, "idle", {"mount": ["cold:/store{number}"]})
app("POST /mounts", OWNER, "idle", {"mount": ["other:/other:10MB"]})
app("POST /rollback", SHARED, "idle", {})
app("POST /scale", SHARED, "idle", {"copies": 0})
app("POST /stop", SHARED, "idle")
app("POST /start", SHARED, "idle")
app("POST /databases", OWNER, "idle", {"kind": "redis", "name": "shop"}, unmet="not a database")
app("POST /outdated", SHARED, "idle")
app("POST /restart", SHARED, "idle", unmet="no replica")
app("POST /cancel", SHARED, "idle", unmet="rollout")
app("POST /protection", SHARED, "idle", {"enabled": True}, unmet="host")
app("POST /protection", OWNER, "idle", {"enabled": False})
app("POST /standby", SHARED, "idle", {"volume": "cold", "action": "on"}, unmet="host")
app("POST /standby", OWNER, "idle", {"volume": "cold", "action": "off"}, unmet="no standby")
app("POST /collaborators", OWNER, "idle", {"remove": ["carol"]})

# --- git pushes, and the webhooks of followed branches ---
PUSH = b"0" * 40 + b" " + b"1" * 40 + b" refs/heads/main\0report-status"
http("GET /git/{name}/info/refs", SHARED, "/git/idle.git/info/refs?service=git-receive-pack")
http("POST /git/{name}/git-receive-pack", SHARED, "/git/idle.git/git-receive-pack",
     b"%04x%s0000" % (len(PUSH) + 4, PUSH), {"Content-Type": "application/x-git-receive-pack-request"})
http("POST /git/{name}/info/lfs/objects/batch", USERS, "/git/idle.git/info/lfs/objects/batch", unmet="LFS")
http("POST /v1/deploy-tokens", USERS)
http("GET /v1/ca.pem", USERS, unmet="no certificate")
rpc("Deploys/GetHook", SHARED, {"app": "blog", "with_secret": True})
rpc("Deploys/GetHook", SHARED, {"app": "idle", "with_secret": True}, unmet="follows no branch")
app("GET /webhook", SHARED, "blog")
change("ROTATE_HOOK", SHARED, name="blog")
app("POST /webhook", SHARED, "blog")
rpc("Deploys/DeliverHook", PUBLIC, {"app": "blog", "secret": "{hook_secret}"})
http("POST /v1/hooks/{name}", PUBLIC, "/v1/hooks/blog", headers={"X-Gitlab-Token": "{hook_secret}"})
rpc("Deploys/DeliverHook", PUBLIC, {"app": "blog", "secret": "wrong"}, unmet="no such webhook")
http("POST /v1/hooks/{name}", PUBLIC, "/v1/hooks/blog", headers={"X-Gitlab-Token": "wrong"}, unmet="no such webhook")
rpc("Deploys/WakeFollower", NODES)

# --- domains ---
NAMED = {"app": "shop", "owner": "ada", "id": "{number}"}
rpc("Domains/List", SHARED, {"name": "{domain}"}, hidden="shop")
rpc("Domains/Change", SHARED, NAMED | {"change": "DOMAIN_CHANGE_ADD", "name": "www." + DOMAIN,
                                       "method": "DOMAIN_METHOD_NONE"})
rpc("Domains/Change", SHARED, NAMED | {"change": "DOMAIN_CHANGE_RENEW", "name": "{domain}"}, unmet="certificate")
rpc("Domains/Change", SHARED, NAMED | {"change": "DOMAIN_CHANGE_REMOVE", "name": "{domain}"})
rpc("Domains/Change", OWNER, NAMED | {"change": "DOMAIN_CHANGE_RESTORE", "name": "{domain}"})
rpc("Domains/Change", SHARED, NAMED | {"change": "DOMAIN_CHANGE_ADD_ROUTE", "name": "r." + DOMAIN, "path": "/admin",
                                       "password": PRIVATE + "-password"})
rpc("Domains/Change", SHARED, NAMED | {"change": "DOMAIN_CHANGE_ADD_ROUTE_OPTIONS", "name": "o." + DOMAIN,
                                       "path": "/docs", "strip_prefix": True, "method": "DOMAIN_METHOD_NONE"})
rpc("Domains/Change", SHARED, NAMED | {"change": "DOMAIN_CHANGE_REMOVE_ROUTE", "name": "{domain}", "path": "/"})
rpc("Domains/Change", ADMIN, {"change": "DOMAIN_CHANGE_ADD_ROUTE", "name": "dash.example.net", "dashboard": True,
                              "id": "{number}", "method": "DOMAIN_METHOD_CUSTOM", "certificate": "none"},
    unmet="certificate")
http("POST /v1/domains", ADMIN, body={"name": "dash.example.net", "certificate": "none"}, unmet="certificate")
app("POST /domains", SHARED, "shop", {"name": "b." + DOMAIN, "method": "none"})
app("GET /domains", SHARED, "shop")
http("GET /v1/domains", SHARED, hidden=DOMAIN)
http("GET /v1/domains/{domain}", SHARED, hidden="shop")
http("POST /v1/domains/{domain}/renew", SHARED, "/v1/domains/{domain}/renew?app=shop", unmet="certificate")
http("DELETE /v1/domains/{domain}", SHARED, "/v1/domains/{domain}?app=shop")
http("DELETE /v1/domains/{domain}", SHARED, hidden="shop")

# --- volumes ---
TRANSFER = {"slice": "{slice}", "id": "{key}"}
rpc("Edge/Volumes", SHARED, {"subject": "ada"})
rpc("Standby/List", SHARED, {"owner": "ada"}, hidden="cold")
rpc("Standby/RemoveOld", OWNER, {"volume": "cold", "owner": "ada"})
volume("SNAPSHOT")
volume("RESTORE", {"snapshot": "{snapshot}"})
volume("REMOVE", {"snapshot": "{snapshot}"})
volume("GROW", {"size_bytes": "{larger_mb}000000"})
rpc("VolumeTransfers/Export", OWNER, TRANSFER | {"open": {"name": "cold", "subject": "ada", "snapshot": "{snapshot}"}})
rpc("VolumeTransfers/Import", OWNER, TRANSFER | {"open": {"name": "imported", "subject": "ada", "size_bytes": 10**7}})
http("GET /v1/volumes", OWNER, hidden="cold")
http("DELETE /v1/volumes/{name}", OWNER, "/v1/volumes/cold", {"owner": "ada"}, unmet="idle")
app("GET /volumes", SHARED, "idle")
app("GET /written", SHARED, "idle")
app("POST /volumes", OWNER, "idle", {"volume": "cold", "action": "snapshot"})
app("POST /volumes", OWNER, "idle", {"volume": "cold", "action": "restore", "snapshot": "{snapshot}"})
app("POST /volumes", OWNER, "idle", {"volume": "cold", "action": "delete_snapshot", "snapshot": "{snapshot}"})
app("POST /volumes", OWNER, "idle", {"volume": "cold", "action": "grow", "size_mb": "{larger_mb}"})

# --- build caches: each user reaches only their own ---
rpc("Edge/BuildCaches Edge/DeleteBuildCaches", USERS)
rpc("Edge/BuildCaches Edge/DeleteBuildCaches", ADMIN, {"all": True})
http("GET /v1/build-caches", USERS)
http("DELETE /v1/build-caches", USERS)

# --- the trash ---
rpc("Trash/List", OWNER, {"subject": "ada"})
rpc("Trash/List", OWNER, {"id": "{trashed_app}"}, hidden="spare")
rpc("Trash/Read", OWNER, {"id": "{trashed_app}"}, hidden="bob")
http("GET /v1/trash", OWNER, hidden="spare")
deploy("RESTORE_TRASH", OWNER, {"app": "", "trash_id": "{trashed_app}"}, hidden="")
app("DELETE", OWNER, "{spare}")
rpc("Trash/Restore", OWNER, {"id": "{trashed_snapshot}", "subject": "ada", "name": "restored"})
http("POST /v1/trash/{id}/restore", OWNER, "/v1/trash/{trashed_snapshot}/restore", {"name": "restored2"}, hidden="")
rpc("Trash/Empty", OWNER, {"ids": ["{trashed_snapshot}"]}, hidden="cold")
http("DELETE /v1/trash/{id}", OWNER, "/v1/trash/{trashed_snapshot}", hidden="cold")
http("DELETE /v1/trash", OWNER, "/v1/trash?user=ada")

# --- job queues, of which only schedules and the queues of apps have an owner ---
rpc("Work/Change", USERS, {"kind": "WORK_KIND_LEASE", "queue": "empty", "worker": "walk"}, holds={"wait_ms": 120000})
rpc("Work/Change", OWNER, {"kind": "WORK_KIND_CANCEL", "id": "{schedule}"})
rpc("Work/Change", SHARED, {"kind": "WORK_KIND_SET", "queue": "{app_queue}", "settings": {"attempts": 2}})
rpc("Work/Read", USERS, {"kind": "WORK_KIND_GET", "id": "{job}"}, holds={"wait_ms": 120000})
rpc("Work/Read", USERS, {"kind": "WORK_KIND_LIST", "queue": "{app_queue}"})
for path in "/v1/work", "/v1/jobs", "/v1/workers":
    http("GET " + path, USERS)
http("POST /v1/work/{queue}", USERS, "/v1/work/jobs", b"job")
http("POST /v1/work/{queue}/lease", USERS, "/v1/work/empty/lease", holds={"url": "/v1/work/empty/lease?wait=2m"})
http("PUT /v1/work/{id}/lease", USERS, "/v1/work/{leased_job}/lease?lease={lease}")
http("PUT /v1/work/{id}/result", USERS, "/v1/work/{leased_job}/result?lease={lease}", b"done")
http("GET /v1/work/{id}", USERS, "/v1/work/{job}", holds={"url": "/v1/work/{job}?wait=2m"})
http("GET /v1/work/{id}/result", USERS, "/v1/work/{done_job}/result")
http("POST /v1/work/{id}/retry", USERS, "/v1/work/{failed_job}/retry")
http("DELETE /v1/work/{id}", OWNER, "/v1/work/{job}")
http("DELETE /v1/work/{id}", OWNER, "/v1/work/{schedule}")
http("POST /api/v1/work", USERS, body={"data": 1})
http("GET /api/v1/work", USERS, unmet="")
http("GET /api/v1/work/{id}", USERS, "/api/v1/work/{job}")
