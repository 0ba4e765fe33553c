"""Deploys commits: with git push, from a private repository, and from a followed branch with its webhook."""
import hashlib
import hmac
import json
from copy import deepcopy

from cluster import DASHBOARD
from driver import Request
from failure import NotYet, Violation, eventually
from model import UPLOADS, Follow, Release
from operations.credentials import has_login
from operations.programs import edit_site, fits_replicas, keep_ports_and_mounts
from operations.project import EDITS, begin_deploy, expect_deploy
from private import repository_url
from turn import operation

PAYLOAD = b'{"ref": "refs/heads/any"}'
FOLLOWER_S = 120  # a node that has restarted waits before it follows a branch again


def commit_change(t, may_crash=True):
    """Changes the app's files, and expects their deploy. Returns the commit, and whether its release crashes."""
    app, crashing = t.app, None
    if app.is_project:
        t.log("# edit: " + EDITS[t.pick("edit", ["rename_service", *EDITS])](t, t.sources.services))
        app.replace_project(t.sources, app.release.profile)
        for service in app.services.values():
            volume = t.model.volumes.get(service.mounts.get(UPLOADS))
            service.empties_uploads = bool(volume and not service.uploads and (volume.merged or volume.lost_files))
        crashing = t.pick("crashing", [None] * 15 + [name for name in app.services if app.runs(name) and may_crash])
        files = t.sources.project_files(crashing, app.name not in t.before.apps)
    else:
        services = edit_site(t)
        keep_ports_and_mounts(app, services["web"])
        app.replace_release(Release(services))
        files = t.sources.site_files()
    if crashing:
        t.log(f"# this version of {crashing} exits at its start")
    expect_deploy(t)
    return t.cluster.private.commit(app.name, files, t.fresh("step")), bool(crashing)


def pick_source(t):
    return begin_deploy(t, t.pick("app", sorted(t.model.owners.keys() - {"cache"})))


@operation(weight=0)
def git_push(t):
    app = pick_source(t)
    commit, crashes = commit_change(t)
    t.only_history = True
    t.roll_out(["git", "--git-dir", f"git/acme/{app.name}.git", "push", "http://%s:%d/git/" % DASHBOARD + app.name,
                f"{commit}:refs/heads/main"], None, fits_replicas(app), crashes)


def clone(t, follows):
    """The branch is new, so that no follower sees the commit. Returns the request, and whether the commit crashes."""
    app, branch = pick_source(t), t.fresh("branch")
    commit, crashes = commit_change(t, may_crash=not follows)
    t.cluster.private.set_branch(app.name, branch, commit)
    app.release.sources = None
    body = {"name": app.name, "source": repository_url(app.name), "branch": branch}
    if follows:
        app.follow = Follow(t.user, branch, commit, app.follow.secret if app.follow else "")
        body["follow"] = True
    return Request("POST", "apps", body), crashes


def may_clone(t):
    return has_login(t.model, t.user, repository_url(t.app.name)) and fits_replicas(t.app)


@operation(weight=0)
def deploy_repository(t):
    request, crashes = clone(t, follows=False)
    t.roll_out([], request, may_clone(t), crashes)


@operation(weight=0)
def follow_branch(t):
    request, _ = clone(t, follows=True)
    allowed = may_clone(t) and t.may_release()
    if allowed:
        t.model.forget_followed_branch(t.app.name)
    t.only_history = True
    t.send([], request, allowed)


@operation(weight=0)
def stop_following(t):
    app = t.pick_app()
    t.require(app.follow)
    read_secret(t)
    t.model.end_following(app)
    t.only_history = True
    t.send(["follow", "stop", app.name], allowed=t.may_change())


def read_secret(t):
    """The secret lasts until a user replaces it, and one that has ended never returns."""
    app = t.app
    secret = eventually(lambda: t.driver.get(app.owner, f"apps/{app.name}/webhook"))["secret"]
    if app.follow.secret not in ("", secret) or secret in t.model.ended_secrets:
        raise Violation("a webhook has another secret than the model")
    app.follow.secret = t.before.apps[app.name].follow.secret = secret
    return secret


@operation(weight=0)
def rotate_webhook(t):
    app = t.pick_app()
    t.require(app.follow)
    t.model.ended_secrets.append(read_secret(t))
    t.model.forget_followed_branch(app.name)
    app.follow.secret, t.explicit = "", True
    t.send(["follow", "webhook", app.name, "--rotate"], Request("POST", f"apps/{app.name}/webhook"), t.may_change())


def delivery(t, secret):
    signature = hmac.new(secret.encode(), PAYLOAD, hashlib.sha256).hexdigest()
    proofs = {"X-Hub-Signature-256": "sha256=" + signature, "X-Gitea-Signature": signature, "X-Gitlab-Token": secret}
    header = t.pick("header", proofs)
    return Request("POST", f"hooks/{t.app.name}", PAYLOAD, headers={header: proofs[header]})


def deliver(t, secret, expected):
    if t.send([], delivery(t, secret)).value != {"result": expected}:
        raise Violation("a webhook gives the wrong answer", f"expected {expected}")


def await_follower(t, is_done):
    def look():
        follow = t.driver.get(t.app.owner, f"apps/{t.app.name}")["follow"]
        if not follow or not is_done(follow):
            raise NotYet("the cluster does not check a followed branch", json.dumps(follow))
        return follow
    return eventually(look, FOLLOWER_S)


@operation(weight=0)
def forge_webhook(t):
    t.pick_app()
    t.require(t.model.ended_secrets)
    t.send([], delivery(t, t.model.ended_secrets[-1]), allowed=False)


@operation(weight=0)
def commit_to_branch(t):
    """No commit is left waiting after this step, because its deploy would meet a later step."""
    app, server = t.pick_app(), t.cluster.private
    t.require(app.follow)
    follow, secret, t.user = app.follow, read_secret(t), app.follow.by
    if app.stopped == app.services.keys():
        t.require(not app.is_project)  # the user has stopped either the app or each service
        t.explicit = True
        deliver(t, secret, "paused")
        return
    commit, crashes = commit_change(t)
    app.release.sources, t.only_history = None, True
    allowed = fits_replicas(app) and t.may_release()
    server.set_branch(app.name, follow.branch, commit)
    deliver(t, secret, "checking")
    if has_login(t.model, t.user, repository_url(app.name)):
        follow.commit = t.before.apps[app.name].follow.commit = commit
        failure = await_follower(t, lambda seen: seen["commit"] == commit)["failure"]
        if bool(failure) != (crashes or not allowed):
            raise Violation("a followed branch misreports its commit", str(failure))
    else:
        allowed = False
        await_follower(t, lambda seen: seen["failure"])
        server.set_branch(app.name, follow.branch, follow.commit)
    if not allowed:
        t.refused, t.outcomes = True, [deepcopy(t.before)]
    elif crashes:
        t.unfinished, t.outcomes = True, []
