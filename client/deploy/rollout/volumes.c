#include "client/deploy/rollout/volumes.h"

#include <stdio.h>
#include <string.h>

#include "client/cli/absent_peer.h"
#include "client/deploy/rollout/earlier_volumes.h"
#include "client/deploy/rollout/missing_volume.h"
#include "client/deploy/rollout/spec.h"
#include "client/lib/advice.h"
#include "client/lib/app_scale.h"
#include "client/lib/volume/missing.h"
#include "client/lib/volume/thin.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/time.h"

#define INVALID FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_INVALID_SPEC

/* A VM with the app's name is a replica, which may be newer than the status that was read. */
static bool is_held_by_app(const struct deploy_target *t, const Fly__V1__HostVolume *volume)
{
    return volume->vm[0] != '\0' && strcmp(volume->vm_name, t->name) == 0;
}

/* A volume may have grown since a release stated its size, and that release must still deploy. */
static bool is_new_size(const struct deploy_target *t, const Fly__V1__Volume *wanted)
{
    const Fly__V1__Workload *previous = t->current != NULL ? &t->previous->workload : NULL;

    if (previous == NULL || t->what[0] != '\0') {
        return previous == NULL;
    }
    for (size_t i = 0; i < previous->n_volumes; i++) {
        if (strcmp(previous->volumes[i]->name, wanted->name) == 0) {
            return previous->volumes[i]->size_bytes != wanted->size_bytes;
        }
    }
    return false;
}

static int check_volume(const struct deploy_target *t, const struct deploy_process *p,
                        const Fly__V1__Volume *wanted, const Fly__V1__HostVolume *has)
{
    char size[FLY_TIME_TEXT_SIZE];

    if (!deploy_regions_allow(t->of.region, has->region)) {
        return deploy_refuse(
            t->command, INVALID,
            "volume '%s' is on machine %s in region %s, so the app cannot run in %s", has->name,
            has->machine, has->region, t->of.region);
    }
    fly_size_format(has->size_bytes, size);
    if (wanted->size_bytes != 0 && has->thin) {
        if (is_new_size(t, wanted)) {
            command_say(t->command, THIN_VOLUME_NOTE, has->name, size);
        }
    } else if (wanted->size_bytes != 0 && wanted->size_bytes < has->size_bytes) {
        if (is_new_size(t, wanted)) {
            return deploy_refuse(
                t->command, INVALID,
                "volume '%s' already exists with size %s, and cannot shrink: omit the size",
                has->name, size);
        }
        command_say(t->command, "volume '%s' keeps its larger size of %s", has->name, size);
    }
    if (wanted->n_linked_files > 0 && p->count > 1) {
        return deploy_refuse(t->command, INVALID,
                             "replicas cannot share the single files of volume '%s': first run "
                             "`flyrpc scale %s %s=1`",
                             has->name, t->name, p->name);
    }
    if (p->slice != 0 && p->slice != has->slice) {
        return deploy_refuse(t->command, INVALID,
                             "volume '%s' is on machine %s, and another volume is not: the volumes "
                             "of a process must be on one host",
                             has->name, has->machine);
    }
    if (has->vm[0] != '\0' && !is_held_by_app(t, has) && !(wanted->concurrent && has->concurrent)) {
        return deploy_refuse(
            t->command, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_REGION_FULL,
            "VM %s (%s) is using volume '%s': a volume can be attached to only one VM",
            has->vm_name, has->vm, has->name);
    }
    return !has->busy ? EXIT_DONE
                      : deploy_refuse(t->command, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_BUSY,
                                      "volume '%s' is busy with a snapshot: try again when that "
                                      "has finished",
                                      has->name);
}

/* Two hosts may have a volume of one name. The app's is on the host that it already uses. */
static const Fly__V1__HostVolume *choose(const struct deploy_target *t,
                                         const struct deploy_process *p,
                                         const Fly__V1__VolumesReply *reply)
{
    const Fly__V1__AppProcess *live = deploy_target_live(t, p->name);
    const Fly__V1__HostVolume *chosen = NULL;

    for (size_t i = 0; i < reply->n_volumes; i++) {
        const Fly__V1__HostVolume *volume = reply->volumes[i];
        if (strcmp(volume->subject, t->owner) == 0 &&
            (chosen == NULL || is_held_by_app(t, volume) ||
             (live != NULL && live->slice == volume->slice))) {
            chosen = volume;
        }
    }
    return chosen;
}

/* Nodes allow this between programs that are not services, because only one can run at a time. */
static void warn_about_sharing(const struct deploy_target *t, const Fly__V1__Volume *wanted,
                               const Fly__V1__HostVolume *has)
{
    for (size_t i = 0; !wanted->concurrent && has->vm[0] == '\0' && i < has->n_apps; i++) {
        if (strcmp(has->apps[i], t->name) != 0) {
            command_say(t->command,
                        "warning: the app %s mounts volume '%s' too, and only one of the two apps "
                        "can have a replica",
                        has->apps[i], has->name);
        }
    }
}

/* Nothing in the command names such a volume, so the user may expect a new app to start empty. */
static void say_inherited(const struct deploy_target *t, const struct deploy_process *p,
                          const Fly__V1__Volume *wanted)
{
    if (t->live == NULL && p->destroyed == NULL && image_volume_is(&p->program->workload, wanted)) {
        command_say(t->command,
                    "volume '%s' already exists, so %s starts with the earlier data in %s: to "
                    "start empty, run `flyrpc volume remove %s` between destroying the app and "
                    "deploying it",
                    wanted->name, t->name, wanted->path, wanted->name);
    }
}

/* The cluster itself decides about a host that was shut down. NULL: no silent one may have it. */
static const char *find_silent_host(const struct deploy_target *t,
                                    const Fly__V1__VolumesReply *found, const char *volume)
{
    const char *host = found->n_unreachable > 0 ? volume_absent_host(found, volume) : NULL;

    return host != NULL || t->unlisted_host[0] == '\0' ? host : t->unlisted_host;
}

static int locate(struct deploy_target *t, struct deploy_process *p, Fly__V1__Volume *wanted)
{
    Fly__V1__VolumesRequest request = FLY__V1__VOLUMES_REQUEST__INIT;
    struct rpc_reply reply = {0};
    int code = EXIT_DONE;

    request.name = wanted->name;
    request.subject = t->owner;
    if (command_call(t->command, &rpc_edge_volumes, &request.base, false, &reply, &code) ==
        FLY_OK) {
        const Fly__V1__VolumesReply *found = (const Fly__V1__VolumesReply *)reply.message;
        const Fly__V1__HostVolume *has = choose(t, p, found);
        const char *host = find_silent_host(t, found, wanted->name);
        if (has != NULL) {
            earlier_volumes_relink(wanted, has);
            code = check_volume(t, p, wanted, has);
            warn_about_sharing(t, wanted, has);
            missing_volume_warn_of_upgrade(t, p, wanted);
            say_inherited(t, p, wanted);
            p->slice = has->slice;
            p->volumes_held = p->volumes_held || is_held_by_app(t, has);
        } else if (host != NULL) {
            code = deploy_refuse(
                t->command, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE,
                "host %s is unreachable and may have volume '%s': try again when the host is "
                "back, or run `flyrpc machines remove %s` if the host is lost; for a new, empty "
                "volume, run `tar -c -T /dev/null | flyrpc volume import %s --machine NAME`",
                host, wanted->name, host, wanted->name);
        } else {
            code = missing_volume_check(t, p, wanted,
                                        volume_find_missing(found, wanted->name) == NULL);
        }
    }
    rpc_reply_fini(&reply);
    return code;
}

int deploy_volumes_locate(struct deploy_target *t)
{
    int code = EXIT_DONE;

    for (size_t i = 0; i < t->process_count; i++) {
        struct deploy_process *p = &t->processes[i];
        for (size_t k = 0; k < p->program->workload.n_volumes && code == EXIT_DONE; k++) {
            code = locate(t, p, p->program->workload.volumes[k]);
        }
    }
    if (code == EXIT_DONE) {
        earlier_volumes_warn(t);
    }
    return code;
}

bool deploy_volumes_need_release(const struct deploy_target *t)
{
    const char *state = t->view.status->state;
    const bool is_well = strcmp(state, "running") == 0 || strcmp(state, "sleeping") == 0;
    size_t count = 0;
    char *const *external = deploy_spec_external(t, &count);
    bool needed = count != t->live->n_external_volumes;

    for (size_t i = 0; i < count && !needed; i++) {
        needed = !deploy_has_name(t->live->external_volumes, count, external[i]);
    }
    for (size_t i = 0; i < t->live->n_processes && !needed; i++) {
        const Fly__V1__AppProcess *live = t->live->processes[i];
        needed = live->n_volumes > 0 && live->slice != 0 &&
                 missing_volume_host_is_forgotten(t->command, live->slice, !is_well);
    }
    return needed;
}

/* --- the VOLUME paths of images --- */

/* NULL: the process is new. */
static const Fly__V1__AppProcess *live_of(const struct deploy_target *t,
                                          const struct deploy_process *p)
{
    if (p->destroyed != NULL) {
        return p->destroyed;
    }
    return p == &t->processes[0] && t->live != NULL ? t->live->processes[0]
                                                    : deploy_target_live(t, p->name);
}

static char *name_for(const struct deploy_target *t, const struct deploy_process *p,
                      const char *path)
{
    char *name = deploy_allocate(VOLUME_NAME_SIZE);

    image_volume_name(t->name, p == &t->processes[0] ? "" : p->name, path, name);
    return name;
}

bool deploy_volumes_is_for_image(const struct deploy_target *t, const struct deploy_process *p,
                                 const char *volume)
{
    const Fly__V1__AppProcess *live = live_of(t, p);

    for (size_t i = 0; live != NULL && i < live->n_image_paths; i++) {
        if (strcmp(name_for(t, p, live->image_paths[i]), volume) == 0) {
            return true;
        }
    }
    return false;
}

/* A collaborator cannot add a volume to a release. */
static bool may_mount(const struct deploy_target *t)
{
    const struct token_claims claims = deploy_claims(t->command);

    return strcmp(claims.subject, t->owner) == 0 || (claims.scopes & TOKEN_SCOPE_ADMIN) != 0;
}

static bool count_needs_release(const struct deploy_target *t, const struct deploy_process *p)
{
    const Fly__V1__AppProcess *live = live_of(t, p);
    const enum app_scale_release release = app_scale_release(live, p->count);
    bool unmounts = release == APP_SCALE_UNMOUNT;

    for (size_t i = 0; unmounts && i < live->n_volumes; i++) {
        unmounts = deploy_volumes_is_for_image(t, p, live->volumes[i]);
    }
    return unmounts || (release == APP_SCALE_MOUNT && may_mount(t));
}

/* Hosts do not store an image's configuration, so the record has the paths of a stored release. */
static void find_declared(const struct deploy_target *t, const struct deploy_process *p)
{
    const Fly__V1__AppProcess *live = live_of(t, p);
    const json_t *config = p->files->image.config;
    const char *path = NULL;
    json_t *nothing = NULL;

    json_object_foreach(json_object_get(json_object_get(config, "config"), "Volumes"), path,
                        nothing)
    {
        char *clean = deploy_allocate(strlen(path) + 2);
        image_path_clean(path, clean);
        image_paths_add(p->image_paths, clean);
    }
    if (config != NULL || live == NULL) {
        return;
    }
    /* After a rollback to another image, only the paths with a volume are known to be declared. */
    const Fly__V1__Workload *w = &p->program->workload;
    const bool same =
        live->image[0] == '\0' || strcmp(live->image, deploy_spec_image(w->image)) == 0;
    for (size_t i = 0; i < live->n_image_paths; i++) {
        char *declared = live->image_paths[i];
        if (same || image_volume_covering(w, declared) != NULL ||
            deploy_has_name(live->detached_paths, live->n_detached_paths, declared)) {
            image_paths_add(p->image_paths, declared);
        }
    }
    for (size_t i = 0; !same && i < w->n_volumes; i++) {
        if (image_volume_is(w, w->volumes[i])) {
            image_paths_add(p->image_paths, w->volumes[i]->path);
        }
    }
}

/* A path that the live process has without a volume stays so: the user may have unmounted it. */
static void find_added(const struct deploy_target *t, const struct deploy_process *p,
                       struct image_paths *added)
{
    const Fly__V1__Workload *w = &p->program->workload;
    const Fly__V1__AppProcess *live = live_of(t, p);
    const bool may_add = p->count <= 1 && t->failover != FLY__V1__APP_FAILOVER__APP_FAILOVER_LEASE;

    for (size_t i = 0; may_add && i < p->image_paths->count; i++) {
        char *path = p->image_paths->list[i];
        if ((live == NULL || !deploy_has_name(live->image_paths, live->n_image_paths, path)) &&
            image_volume_covering(w, path) == NULL && image_volume_suits(w, path)) {
            image_paths_add(added, path);
        }
    }
}

/* Adds the paths that have a volume already, whether it is mounted or not. */
static void find_owned(const struct deploy_target *t, const struct deploy_process *p,
                       struct image_paths *owned)
{
    const Fly__V1__Workload *w = &p->program->workload;
    const Fly__V1__AppProcess *live = live_of(t, p);
    /* A deploy or a rollback carries over only the main process's volumes by itself. */
    const bool inherits =
        t->live != NULL && p != &t->processes[0] && t->of.number != t->live->number;

    for (size_t i = 0; i < w->n_volumes; i++) {
        if (image_volume_is(w, w->volumes[i])) {
            image_paths_add(owned, w->volumes[i]->path);
        }
    }
    for (size_t i = 0; live != NULL && i < live->n_image_paths; i++) {
        char *path = live->image_paths[i];
        if (deploy_has_name(live->detached_paths, live->n_detached_paths, path) ||
            (inherits && deploy_has_name(live->volumes, live->n_volumes, name_for(t, p, path)))) {
            image_paths_add(owned, path);
        }
    }
}

/* The cluster refuses an added volume to a collaborator, whose deploy would otherwise lose data. */
static void mount_owned(const struct deploy_target *t, struct deploy_process *p,
                        const struct image_paths *owned, const struct image_paths *added)
{
    Fly__V1__Workload *w = &p->program->workload;
    const Fly__V1__AppProcess *live = live_of(t, p);
    Fly__V1__Volume **room =
        (Fly__V1__Volume **)deploy_allocate(WORKLOAD_VOLUMES_MAX * sizeof(void *));

    image_volumes_drop(w, room);
    for (size_t i = 0; i < owned->count; i++) {
        Fly__V1__Volume *volume = deploy_allocate(sizeof *volume);
        fly__v1__volume__init(volume);
        volume->path = owned->list[i];
        volume->name = name_for(t, p, volume->path);
        const Fly__V1__Volume *other = image_volume_covering(w, volume->path);
        const bool was_mounted =
            live != NULL && deploy_has_name(live->volumes, live->n_volumes, volume->name);
        image_paths_add(p->image_paths, volume->path); /* a newer image may not declare it */
        if (other != NULL && strcmp(other->path, volume->path) == 0) {
            command_say(t->command, "volume '%s' replaces volume '%s' at %s, whose data stays",
                        other->name, volume->name, volume->path);
        } else if (p->count > 1 ||
                   !(was_mounted || may_mount(t) || image_paths_have(added, volume->path))) {
            image_paths_add(p->detached_paths, volume->path);
        } else {
            image_volumes_add(w, room, volume);
            if (!was_mounted) {
                command_say(t->command,
                            "the image keeps data in %s, so volume '%s' is mounted there",
                            volume->path, volume->name);
            }
        }
    }
}

static void say_temporary(const struct deploy_target *t, const struct deploy_process *p,
                          const char *path, bool detached)
{
    char advice[RPC_TEXT_SIZE];

    if (detached) {
        (void)snprintf(advice, sizeof advice,
                       "replicas cannot share volume '%s', which keeps the earlier data and is "
                       "mounted again when the owner scales to 1",
                       name_for(t, p, path));
    } else {
        (void)snprintf(advice, sizeof advice, "to keep later data, %s %s",
                       p->count > 1 ? "run one replica and use" : "use",
                       p == &t->processes[0] ? ADVISE_SETTING("volume", "NAME:PATH") : "[mounts]");
    }
    command_say(t->command,
                "warning: %s%s%s is temporary, and its data is deleted with each replica: %s", path,
                t->process_count > 1 ? " of " : "", t->process_count > 1 ? p->name : "", advice);
}

/* `p` has no program with an image that was read. */
static void say_live_temporary(const struct deploy_target *t, const struct deploy_process *p)
{
    const Fly__V1__AppProcess *live = live_of(t, p);

    for (size_t i = 0; live != NULL && i < live->n_image_paths; i++) {
        const char *path = live->image_paths[i];
        if (p->program != NULL ? image_volume_covering(&p->program->workload, path) == NULL
                               : live->n_volumes == 0 && live->count != p->count) {
            say_temporary(t, p, path,
                          deploy_has_name(live->detached_paths, live->n_detached_paths, path));
        }
    }
}

void deploy_volumes_say_plan(const struct deploy_target *t)
{
    const struct deploy_process *p = &t->processes[0];

    p->program->workload.volumes = p->program->volumes.list;
    p->program->workload.n_volumes = p->program->volumes.count;
    say_live_temporary(t, p);
}

static void fit_process(const struct deploy_target *t, struct deploy_process *p)
{
    const Fly__V1__Workload *w = &p->program->workload;
    struct image_paths added = {.count = 0};

    p->image_paths = deploy_allocate(sizeof *p->image_paths);
    p->detached_paths = deploy_allocate(sizeof *p->detached_paths);
    if (w->service != NULL) {
        return;
    }
    for (size_t i = 0; w->image == NULL && i < w->n_volumes; i++) {
        w->volumes[i]->fill = false; /* the app no longer has an image, and keeps the volume */
    }
    if (w->image == NULL) {
        return;
    }
    find_declared(t, p);
    find_added(t, p, &added);
    struct image_paths owned = added;
    find_owned(t, p, &owned);
    mount_owned(t, p, &owned, &added);
    for (size_t i = 0; i < p->image_paths->count; i++) {
        const char *path = p->image_paths->list[i];
        if (image_volume_covering(w, path) == NULL && image_volume_suits(w, path)) {
            say_temporary(t, p, path, image_paths_have(p->detached_paths, path));
        }
    }
}

int deploy_volumes_fit(struct deploy_target *t)
{
    int code = EXIT_DONE;

    for (size_t i = 0; i < t->process_count && code == EXIT_DONE; i++) {
        if (t->processes[0].program == NULL && count_needs_release(t, &t->processes[i])) {
            (void)snprintf(t->what, sizeof t->what, "count changed");
            code = deploy_target_load(t);
        }
    }
    for (size_t i = 0; i < t->process_count && code == EXIT_DONE; i++) {
        if (t->processes[i].program != NULL) {
            fit_process(t, &t->processes[i]);
        } else {
            say_live_temporary(t, &t->processes[i]);
        }
    }
    return code;
}
