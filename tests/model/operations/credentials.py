"""Stores and removes credentials, deploys private images with them, and asks whether tags have moved."""
from urllib.parse import quote

import private
import registry
from cluster import USERS
from driver import Request
from failure import Violation
from model import Credential
from operations.programs import deploy_program, store_service
from operations.project import begin_deploy
from turn import operation

GIT = f"https://{private.ADDRESS}"
IMAGES = f"{private.ADDRESS}/acme/store"
# By a name for the step. "acm" is the beginning of the group's name, and must not cover the group.
TARGETS = {"group": f"{GIT}/acme", "shop": private.repository_url("shop"), "site": private.repository_url("site"),
           "other group": f"{GIT}/acm", "registry": private.ADDRESS, "images": f"{private.ADDRESS}/acme",
           "other images": f"{private.ADDRESS}/acm"}


def has_login(model, user, address):
    """Only the user's own, most specific credential counts."""
    targets = [target for owner, target in model.credentials
               if owner == user and f"{address}/".startswith(f"{target}/")]
    return bool(targets) and model.credentials[user, max(targets, key=len)].is_right


@operation(weight=0)
def set_credential(t):
    t.user, t.explicit = t.pick("user", USERS), True
    target = TARGETS[t.pick("target", ["group", "group", "registry", *TARGETS])]
    credential = t.model.credentials[t.user, target] = Credential(t.fresh(t.user), not t.chance("wrong", 5))
    secret = private.PASSWORD if credential.is_right else "hush-wrong"
    verifies = (target.endswith(".git") or not target.startswith(GIT)) and not t.chance("no_verify", 2)
    t.input = secret
    t.send(["credentials", "set", target, "--user", credential.login, *["--no-verify"] * (not verifies)],
           Request("PUT", "credentials", {"target": target, "user": credential.login, "secret": secret,
                                          "skip_verification": not verifies}), credential.is_right or not verifies)
    if not t.refused and t.result.value["verified"] != verifies:
        raise Violation("a credential's verification is misreported")


@operation(weight=0)
def remove_credential(t):
    stored = {f"{name} of {user}": (user, target) for name, target in TARGETS.items() for user in USERS
              if (user, target) in t.model.credentials}
    owner, target = stored[t.pick("credential", stored)]
    del t.model.credentials[owner, target]
    t.pick_user(owner, shared=True)
    t.user, t.explicit = "admin" if t.chance("admin", 4) else t.user, True
    t.send(["credentials", "remove", target, "--subject", owner],
           Request("DELETE", f"credentials?subject={owner}&target={quote(target, safe='')}"),
           t.user in (owner, "admin"))


@operation(weight=0)
def deploy_private_image(t):
    """The tag is new, so the deploy must ask the registry. Rollbacks and restores then need no login."""
    app = begin_deploy(t, "cache")
    live = app.services["web"].image if app.services else None
    tag = t.pick("tag", [tag for tag in registry.TAGS if f"store:{tag}" != live])
    web = store_service(tag)
    web.is_private = True
    deploy_program(t, None, {"image": f"{IMAGES}:{t.fresh(tag)}"}, None, {"web": web},
                   allowed=has_login(t.model, t.user, IMAGES))


@operation(weight=0)
def check_images(t):
    """One tag names another image, but only within this step."""
    app, contents = t.pick_app("shop", "cache"), t.cluster.registry.contents
    moved, t.explicit = t.pick("moved", sorted({service.image for service in app.services.values()})), True
    is_private = any(service.is_private for service in app.services.values())
    is_hidden = is_private and not has_login(t.model, t.user, IMAGES)
    words, request = ["apps", "outdated", app.name] * (not is_private), Request("POST", f"apps/{app.name}/outdated")
    path = "/v2/%s/manifests/%s" % tuple(moved.split(":"))
    manifest, contents[path] = contents[path], contents["/v2/database/manifests/1"]
    if is_hidden and t.may_change():
        t.command(words, request)
    else:
        t.send(words, request, t.may_change())
    contents[path] = manifest
    expected = {name: "unknown" if is_hidden else "moved" if service.image == moved else "current"
                for name, service in app.services.items()}
    if not t.refused and {each["process"]: each["state"] for each in t.result.value["images"]} != expected:
        raise Violation("a tag's state is misreported", f"expected {expected}")
