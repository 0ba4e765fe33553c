#include "client/trash/merges.h"

#include <string.h>

#include "client/trash/calls.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/model/placement.h"

enum { LOOK_MS = 6000, PATH_SIZE = 512, SHOWN_MAX = 10 };

struct look {
    struct rpc_reply reply;
    Fly__V1__VolumeMerge *merge;    /* NULL: there is none */
    char silent[2 * FLY_NAME_SIZE]; /* who did not answer; "": the answer is complete */
    const char *machine;
};

static void look_at(const struct merges_target *t, const char *volume, struct look *out)
{
    Fly__V1__VolumesRequest request = FLY__V1__VOLUMES_REQUEST__INIT;

    *out = (struct look){.machine = ""};
    request.name = (char *)(uintptr_t)volume;
    request.subject = (char *)(uintptr_t)t->owner;
    if (session_call_again(&t->command->session, &rpc_edge_volumes, &request.base, LOOK_MS,
                           &out->reply, NULL) != FLY_OK) {
        (void)snprintf(out->silent, sizeof out->silent, "the edge");
        return;
    }
    const Fly__V1__VolumesReply *told = (const Fly__V1__VolumesReply *)out->reply.message;
    for (size_t i = 0; i < told->n_volumes && out->merge == NULL; i++) {
        const ProtobufCBinaryData packed = told->volumes[i]->merge;
        out->machine = told->volumes[i]->machine;
        out->merge =
            packed.len > 0 ? fly__v1__volume_merge__unpack(NULL, packed.len, packed.data) : NULL;
    }
    if (told->n_volumes == 0 && told->n_unreachable > 0) {
        (void)snprintf(out->silent, sizeof out->silent, "host %.63s", told->unreachable[0]);
    }
}

static void look_fini(struct look *look)
{
    fly__v1__volume_merge__free_unpacked(look->merge, NULL);
    rpc_reply_fini(&look->reply);
}

/* Maps the name of each volume with project files to the time of its report, or to 0. */
json_t *merges_before(const struct merges_target *t)
{
    json_t *times = json_object();
    struct look look;

    FLY_CHECK(times != NULL);
    for (size_t i = 0; i < t->process_count; i++) {
        const Fly__V1__Workload *w = t->processes[i].workload;
        for (size_t k = 0; k < w->n_volumes; k++) {
            const char *name = w->volumes[k]->name;
            if (w->volumes[k]->seed[0] != '\0' && json_object_get(times, name) == NULL) {
                look_at(t, name, &look);
                (void)json_object_set_new(
                    times, name, json_integer(look.merge != NULL ? look.merge->time_ms : 0));
                look_fini(&look);
            }
        }
    }
    return times;
}

/* Writes where a service sees a path of the volume, and returns the service; one that may write is
 * preferred. NULL: no service sees the path. */
static const char *locate(const struct merges_target *t, const char *volume, const char *path,
                          char out[static PATH_SIZE])
{
    const char *service = NULL;

    (void)snprintf(out, PATH_SIZE, "%.200s", path);
    for (size_t i = 0; i < t->process_count; i++) {
        const Fly__V1__Workload *w = t->processes[i].workload;
        for (size_t k = 0; k < w->n_volumes; k++) {
            const Fly__V1__Volume *v = w->volumes[k];
            const size_t size = strlen(v->subpath);
            if (strcmp(v->name, volume) != 0 || strncmp(path, v->subpath, size) != 0 ||
                (size > 0 && path[size] != '\0' && path[size] != '/') ||
                (service != NULL && v->read_only)) {
                continue;
            }
            (void)snprintf(out, PATH_SIZE, "%.255s%s%.200s", v->path, size == 0 ? "/" : "",
                           path + size);
            service = t->processes[i].name;
        }
    }
    return service;
}

static void say_removed(const struct merges_target *t, const char *volume, const struct look *look)
{
    const Fly__V1__VolumeMerge *merge = look->merge;
    const size_t shown = merge->n_removed < SHOWN_MAX ? merge->n_removed : SHOWN_MAX;
    char path[PATH_SIZE];

    command_say(t->command,
                "removed %u file%s from volume %s, because the project no longer has %s:",
                merge->removed_count, merge->removed_count == 1 ? "" : "s", volume,
                merge->removed_count == 1 ? "it" : "them");
    for (size_t i = 0; i < shown; i++) {
        (void)locate(t, volume, merge->removed[i], path);
        command_say(t->command, "  %s", path);
    }
    if (merge->removed_count > shown) {
        command_say(t->command, "  and %zu more", merge->removed_count - shown);
    }
    if (merge->trash_id[0] != '\0') {
        command_say(t->command,
                    "the removed files are in the trash for up to 7 days: flyrpc trash restore %s",
                    merge->trash_id);
    } else {
        command_say(
            t->command,
            "warning: machine %s has too little disk space to keep the removed files in its "
            "trash; `flyrpc rollback %s` brings them back",
            look->machine, t->name);
    }
}

static void say_unused(const struct merges_target *t, const char *volume,
                       const Fly__V1__UnusedEdit *edit)
{
    const bool conflict = edit->cause == FLY__V1__UNUSED_EDIT_CAUSE__UNUSED_EDIT_CAUSE_CONFLICT;
    char path[PATH_SIZE];
    const char *service = locate(t, volume, edit->path, path);

    command_say(t->command,
                "warning: the project's version of %s (volume %s) is not used, because %s", path,
                volume,
                conflict ? "the service has changed the file too"
                : edit->cause == FLY__V1__UNUSED_EDIT_CAUSE__UNUSED_EDIT_CAUSE_DATABASE
                    ? "a deploy never changes a database"
                    : "the service's files are in the way");
    if (conflict && service != NULL && strchr(path, '\'') == NULL) {
        command_say(t->command,
                    "  to replace the service's version, run: flyrpc exec %s/%s -- sh -c 'cat "
                    ">\"$0\"' '%s' <YOUR_FILE",
                    t->name, service, path);
    }
}

static void say_merge(const struct merges_target *t, const char *volume, const struct look *look)
{
    const Fly__V1__VolumeMerge *merge = look->merge;

    if (merge->removed_count > 0) {
        say_removed(t, volume, look);
    }
    for (size_t i = 0; i < merge->n_unused; i++) {
        say_unused(t, volume, merge->unused[i]);
    }
    if (merge->unused_count > merge->n_unused) {
        command_say(t->command,
                    "warning: %zu more of the project's files in volume %s are not used",
                    merge->unused_count - merge->n_unused, volume);
    }
}

/* Such a host neither keeps nor reports what it removes. */
static void say_outdated_hosts(const struct merges_target *t)
{
    struct rpc_reply reply = {0};
    enum fly_status status = FLY_OK;
    const Fly__V1__TrashReply *told = trash_look(t->command, "", &reply, &status);

    if (status == FLY_UNIMPLEMENTED) {
        command_say(t->command,
                    "the edge is older than 0.14.0, so files that the project no longer "
                    "has may have been removed without a trash: see the app's log");
    }
    for (size_t i = 0; told != NULL && i < told->n_outdated; i++) {
        bool has_volume = false;
        for (size_t k = 0; k < t->process_count; k++) {
            const uint32_t slice = t->processes[k].slice;
            has_volume = has_volume || (slice != 0 && slice == told->outdated[i]->slice);
        }
        if (has_volume) {
            command_say(t->command,
                        "host %s is older than 0.14.0, so it removes the files that the project no "
                        "longer has without a trash: see the app's log",
                        told->outdated[i]->node);
        }
    }
    rpc_reply_fini(&reply);
}

void merges_report(const struct merges_target *t, json_t *before, bool detached)
{
    const char *volume = NULL;
    const json_t *time = NULL;
    struct look look;

    if (detached || session_interrupted()) {
        if (json_object_size(before) > 0 && !t->is_new) {
            command_say(t->command,
                        "if the rollout removes files from a mounted directory, `flyrpc "
                        "trash list` shows them");
        }
        return;
    }
    json_object_foreach(before, volume, time)
    {
        look_at(t, volume, &look);
        if (look.silent[0] != '\0') {
            command_say(t->command,
                        "%s does not answer, so it is not known which files of volume %s have "
                        "changed: see `flyrpc trash list`",
                        look.silent, volume);
        } else if (look.merge != NULL && look.merge->time_ms != json_integer_value(time)) {
            say_merge(t, volume, &look);
        }
        look_fini(&look);
    }
    if (json_object_size(before) > 0 && !t->is_new) {
        say_outdated_hosts(t);
    }
}
