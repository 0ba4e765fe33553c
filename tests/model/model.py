"""The reference model: what a cluster holds, and the rules of the manual by which it changes."""
import hashlib
import re
from copy import deepcopy
from dataclasses import dataclass, field

from registry import IMAGE_VOLUME

SECRETS = ("KEY", "TOKEN")
VARIABLES = ("LOG", "MODE")
FILLED = "URL"  # a Compose file may fill it with ${TOKEN}
WHOLE_APP = ""  # in place of a service's name
UPLOADS = "/m/uploads"  # the mount of the project's directory ./uploads
DATABASE = "-postgres"  # follows an app's name in that of its database
CONFLICT = ".flylight-new"


def empty(kind=dict):
    return field(default_factory=kind)


def derived_volume(text):
    """The name of a volume that the user has not named."""
    return re.sub(r"[^\w.-]", "-", text) + "-" + hashlib.blake2b(text.encode(), digest_size=32).hexdigest()[:12]


@dataclass
class Service:
    """A Compose service or a process, as a release defines it."""
    image: str = ""
    environment: dict = empty()  # from the app's files or --env
    fills: bool = False  # it has the variable FILLED
    mounts: dict = empty()  # volumes by path
    sizes: dict = empty()  # the stated sizes in MB, by volume
    ports: dict = empty()  # "public" or "local", by port
    files: dict = empty()  # the contents of read-only files, by path
    uploads: dict = empty()  # the project's files for UPLOADS
    empties_uploads: bool = False  # a commit has deleted the last of those files
    optional: bool = False  # it belongs to the profile
    is_private: bool = False  # its image came from the registry that needs a login

    @property
    def repository(self):
        return self.image.partition(":")[0]

    def identity(self):
        """What makes a service under another name the same service."""
        volumes = {volume for path, volume in self.mounts.items() if path != IMAGE_VOLUME}
        return (self.repository, volumes) if volumes else None


@dataclass
class Release:
    services: dict = empty()
    profile: bool = False
    step: int = 0  # that made it
    memory: dict = empty()  # a service that returns with a rollback has its size again
    network: str = "routed"
    choices: dict = empty()  # the settings `machine`, `stop_first` and `time_zone` of a program
    has_database: bool = False
    sources: object = None  # the project's files, if the release keeps them


@dataclass
class Follow:
    by: str
    branch: str
    commit: str  # the last one that the cluster has tried
    secret: str = ""  # of the webhook; the cluster chooses it


@dataclass
class Route:
    service: str
    step: int  # that set its password


@dataclass
class Credential:
    login: str  # no other step uses it
    is_right: bool


@dataclass
class App:
    name: str
    owner: str
    release: Release = empty(Release)
    number: int = 0  # of the release; the cluster chooses it
    releases: dict = empty()  # by number
    previous_deploy: int = 0  # what a rollback without a number restores; 0: the model does not know
    upgrade: tuple = ()  # if the last deploy was an upgrade: the previous release, the step, and the saved volumes
    # Secrets and `flyrpc env` variables, for the live and the removed services. New services get those of WHOLE_APP.
    variables: dict = empty(lambda: {WHOLE_APP: {}})
    removed: dict = empty()  # services by name
    renamed: dict = empty()  # new names by old name
    counts: dict = empty()
    memory: dict = empty()  # MB by service; None: the default
    stopped: set = empty(set)
    detached: bool = False  # an image app with several replicas has set the volume of its image aside
    schedules: dict = empty()
    public: bool = False
    collaborators: set = empty(set)
    protection_s: int = 0  # the interval; 0: off
    max_loss_s: int = 0  # of the protection; 0: the default
    sync: bool = False  # of the protection
    has_database: bool = False  # all its services have the secret from `flyrpc add`
    reaches_database: bool = False  # they also have the link
    follow: Follow = None
    route: Route = None

    @property
    def services(self):
        return self.release.services

    @property
    def is_project(self):
        return self.name == "shop"

    def forget_releases(self):
        self.releases, self.number, self.previous_deploy, self.upgrade = {}, 0, 0, ()

    def keep_audiences(self, live):
        """For a release that returns. `live` are the services that it replaces. Returns the removed ports that an undo
        of the last deploy would open again, as (service, port)."""
        now = {port: who for service in live.values() for port, who in service.ports.items()}
        closed = []
        for name, service in self.services.items():
            new = {who for port, who in live[name].ports.items() if port not in service.ports} if name in live else ()
            for port, who in list(service.ports.items()):
                if now.get(port) == "local":
                    service.ports[port] = "local"
                elif port not in now and who == "public" and "public" not in new:  # otherwise it has moved
                    del service.ports[port]
                    closed += [(name, port)] * (self.is_project and not new)
        return closed

    def runs(self, name):
        return name not in self.stopped and self.counts[name] > 0

    def mounts(self, name):
        return {path: volume for path, volume in self.services[name].mounts.items()
                if path != IMAGE_VOLUME or not self.detached}

    def volumes(self):
        return {volume for name in self.services for volume in self.mounts(name).values()}

    def environment(self, name):
        service, kept = self.services[name], self.variables[name if self.is_project else WHOLE_APP]
        filled = {FILLED: "db://" + kept.get("TOKEN", "none")} if service.fills else {}
        return {**service.environment, **filled, **kept}

    def set_variable(self, service, name, value):
        """The value None removes the variable. A value from the app's files returns only with the next deploy."""
        for each, variables in self.variables.items():
            if service in (WHOLE_APP, each):
                variables[name] = value
                if value is None:
                    del variables[name]
        for each, live in self.services.items():
            if service in (WHOLE_APP, each):
                live.environment.pop(name, None)

    def earlier_name(self, name, services, inactive):
        """None, unless this service of a new release is a known one under another name."""
        known = {**self.removed, **self.services}
        continuing = {each for each in known.keys() & services if known[each].repository == services[each].repository}
        wanted = services[name].identity()
        old = [each for each in known.keys() - {*continuing, *inactive} if known[each].identity() == wanted]
        new = [each for each in services.keys() - continuing if services[each].identity() == wanted]
        return old[0] if wanted and new == [name] and len(old) == 1 else None

    def latest_name(self, name):
        while name in self.renamed:
            name = self.renamed[name]
        return name

    def pass_on_variables(self, new, inactive, rolls_back):
        """Each service keeps its secrets, also while it is removed, and through a rename."""
        known, kept = {**self.removed, **self.services}, dict(self.variables)
        sources = {name: self.earlier_name(name, new, inactive) for name in new}
        for name in [name for name in new if sources[name] is None]:
            source = self.latest_name(name) if rolls_back else name
            if source in known and source not in sources.values() and (source == name or source not in new):
                sources[name] = source
        for name, source in sources.items():
            self.variables[name] = dict(kept[source or WHOLE_APP])
            self.renamed.pop(name, None)
            if source and source not in new:
                self.renamed[source] = name
                del self.variables[source], known[source]
        self.removed = {name: service for name, service in known.items() if name not in new}

    def replace_release(self, release, inactive=(), rolls_back=False):
        new = release.services
        if self.is_project:
            self.pass_on_variables(new, inactive, rolls_back)
        self.counts = {name: self.counts.get(name, 1) for name in new}
        self.memory = {name: (self if name in self.services else release).memory.get(name) for name in new}
        self.stopped, self.upgrade = set(), ()
        kept = release if rolls_back else self.release
        self.release = deepcopy(release)
        self.release.network, self.release.choices = kept.network, dict(kept.choices)
        for name, service in self.services.items():
            for variable in self.variables[name if self.is_project else WHOLE_APP]:
                service.environment.pop(variable, None)

    def replace_project(self, sources, profile):
        release = sources.project_release(profile)
        self.replace_release(release, inactive=sources.services.keys() - release.services.keys())


@dataclass
class Volume:
    owner: str
    size: int = 0  # MB; 0: it grows as needed
    files: dict = empty()
    merged: dict = empty()  # the project's files at the last merge
    lost_files: bool = False  # the last merge that changed anything has removed files

    def merge(self, project):
        """Brings the project's changes, and returns the files that it has removed."""
        removed = {}
        for path in {*project, *self.merged}:
            base, new, own = self.merged.get(path), project.get(path), self.files.get(path)
            if new in (base, own):
                continue
            if new is not None:
                self.files[path if own in (None, base) else path + CONFLICT] = new
            elif own == base:
                removed[path] = self.files.pop(path)
        self.lost_files = bool(removed) if project != self.merged else self.lost_files
        self.merged = dict(project)
        return removed


@dataclass
class Entry:
    """An entry of the trash. `content` is an App, a Volume, or files."""
    kind: str
    name: str
    owner: str
    content: object
    step: int = 0
    id: str = ""  # the cluster chooses it
    automatic: bool = False  # the snapshot of an upgrade, which a busy host may skip


@dataclass
class Backup:
    apps: dict
    volumes: dict
    step: int
    id: str = ""


@dataclass
class Model:
    owners: dict  # by the names of the apps that the sequence may deploy
    apps: dict = empty()
    volumes: dict = empty()
    volume_hosts: dict = empty()  # by name, of the volumes that no app mounts
    lost_volumes: set = empty(set)  # with a removed host
    trash: list = empty(list)
    backup_settings: dict = empty()
    backups: list = empty(list)
    lan_only: bool = False
    credentials: dict = empty()  # by user and target
    ended_secrets: list = empty(list)  # of webhooks
    used_invites: list = empty(list)
    route_steps: dict = empty()  # by app: the step of its latest route, which may be gone
    last_routes: dict = empty()  # by app: the route that the cluster has stored last; None: it was removed
    neighbors: dict = empty()  # the apps of neighbors.py, which are not in `facts`
    trashed_neighbors: list = empty(list)

    def forget_followed_branch(self, name):
        """No restore may undo a later decision about the app's branch or webhook."""
        for backup in self.backups:
            if name in backup.apps:
                backup.apps[name].follow = None

    def end_following(self, app):
        self.ended_secrets += [app.follow.secret] * bool(app.follow.secret)
        self.forget_followed_branch(app.name)
        app.follow = None

    def start_replicas(self):
        """A replica that starts creates and grows its volumes, and merges the project's files."""
        for app in self.apps.values():
            for name, service in app.services.items():
                for path, volume_name in app.mounts(name).items() if app.runs(name) else ():
                    size = service.sizes.get(volume_name, 0)
                    volume = self.volumes.setdefault(volume_name, Volume(app.owner, size))
                    volume.size = volume.size and max(volume.size, size)
                    merges = path == UPLOADS and (service.uploads or service.empties_uploads)
                    removed = volume.merge(service.uploads) if merges else {}
                    if removed:
                        self.trash.append(Entry("files", volume_name, app.owner, removed))

    def replace_data(self, name, saved, automatic=False):
        """The trash gets the present data, and no volume shrinks."""
        present, self.volumes[name] = self.volumes.get(name), deepcopy(saved)
        if present:
            self.volumes[name].size = present.size and max(present.size, saved.size)
            self.trash.append(Entry("snapshot", name, present.owner, present, automatic=automatic))

    def facts(self):
        """The state in the observer's terms: values by (kind, app or volume, service, name)."""
        facts = {("setting", "backup", "", name): value for name, value in self.backup_settings.items()}
        for (user, target), credential in self.credentials.items():
            facts["credential", user, "", target] = credential.login
        for name, volume in self.volumes.items():
            facts["volume", name, "", "size"] = (volume.owner, volume.size)
            facts.update({("file", name, "", path): text for path, text in volume.files.items()})
        for app in self.apps.values():
            facts.update({("setting", app.name, "", "public"): True} if app.public else {})
            facts.update({("access", app.name, "", user): True for user in {app.owner, *app.collaborators}})
            facts.update({("schedule", app.name, "", name): times for name, times in app.schedules.items()})
            if app.follow:
                facts["setting", app.name, "", "follow"] = (app.follow.by, app.follow.branch)
            if app.protection_s:
                facts["protection", app.name, "", "interval"] = app.protection_s
                facts["protection", app.name, "", "max_loss"] = app.max_loss_s
                facts["protection", app.name, "", "sync"] = app.sync
            for name, service in app.services.items():
                own = {("service", "image"): service.image, ("setting", "replicas"): app.counts[name],
                       ("setting", "memory"): app.memory.get(name), ("setting", "running"): app.runs(name),
                       ("setting", "network"): app.release.network}
                own.update({("setting", key): value for key, value in app.release.choices.items()
                            if key != "time_zone" or name == "web"})
                own.update({("database", "link"): app.reaches_database} if app.has_database else {})
                own.update({("mount", path): volume for path, volume in app.mounts(name).items()})
                own.update({("port", port): audience for port, audience in service.ports.items()})
                own.update({("config", path): text for path, text in service.files.items() if app.runs(name)})
                for variable, value in app.environment(name).items():
                    own["secret" if "hush" in value else "variable", variable] = value
                facts.update({(kind, app.name, name, what): value for (kind, what), value in own.items()})
        return facts
