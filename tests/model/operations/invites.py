"""Invites a user again, who continues with the new token."""
from cluster import SCOPES, USERS
from driver import Request
from failure import Violation
from turn import operation


def log_in(t, invite):
    return t.driver.http(None, "POST", "login", {"invite": invite}, headers={})


@operation(weight=0)
def invite_user(t):
    user = t.pick("user", USERS)
    t.user, t.explicit = user if t.chance("not_admin", 5) else "admin", True
    for invite in t.model.used_invites[-1:]:
        if log_in(t, invite)[0] != 401:
            raise Violation("an invite works twice")
    t.send(["invite", user, "--scope", SCOPES],
           Request("POST", "invites", {"subject": user, "scope": SCOPES.replace(",", " ")}), t.user == "admin")
    if t.refused:
        return
    status, value = log_in(t, t.result.value["invite"])
    if status != 200:
        raise Violation("an invite does not work", f"{status} {value}")
    t.cluster.tokens[user] = value["token"]
    t.model.used_invites.append(t.result.value["invite"])
