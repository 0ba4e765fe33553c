#include "client/apps/trash/merges.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "client/apps/trash/calls.h"
#include "client/cli/summary_print.h"
#include "client/lib/output/shape_summary.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/base/kept_volume.h"
#include "proto/base/start_script.h"
#include "proto/model/app/app_volumes.h"
#include "proto/model/placement.h"

enum { LOOK_MS = 6000, PATH_SIZE = 512, SHOWN_MAX = 10 };

struct look {
    struct rpc_reply reply;
    Fly__V1__VolumeMerge *merge;    /* NULL: there is none */
    char silent[2 * FLY_NAME_SIZE]; /* who did not answer; "": the answer is complete */
    const char *machine;
    const char *conflict; /* as in HostVolume */
};

static void look_at(const struct merges_target *t, const char *volume, struct look *out)
{
    Fly__V1__VolumesRequest request = FLY__V1__VOLUMES_REQUEST__INIT;

    *out = (struct look){.machine = "", .conflict = ""};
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
        out->conflict = told->volumes[i]->conflict;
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

static bool may_cover_release(const Fly__V1__Workload *w, const Fly__V1__Volume *v)
{
    return w->image != NULL || v->n_linked_files > 0 || start_script_path_below(v->path, "/app");
}

static bool has_mounted_directory(const struct merges_target *t)
{
    for (size_t i = 0; i < t->process_count; i++) {
        const Fly__V1__Workload *w = t->processes[i].workload;
        for (size_t k = 0; k < w->n_volumes; k++) {
            if (w->volumes[k]->seed[0] != '\0') {
                return true;
            }
        }
    }
    return false;
}

/* Maps the name of each volume that may have or hide project files to the time of its report, or to
 * 0. */
json_t *merges_before(const struct merges_target *t)
{
    json_t *times = json_object();
    struct look look;

    FLY_CHECK(times != NULL);
    for (size_t i = 0; i < t->process_count; i++) {
        const Fly__V1__Workload *w = t->processes[i].workload;
        for (size_t k = 0; k < w->n_volumes; k++) {
            const char *name = w->volumes[k]->name;
            if (may_cover_release(w, w->volumes[k]) && json_object_get(times, name) == NULL) {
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
            if (v->n_linked_files > 0) {
                const char *file = v->linked_files[0];
                (void)snprintf(out, PATH_SIZE, "%.*s/%.200s", (int)(strrchr(file, '/') - file),
                               file, path);
            }
            service = t->processes[i].name;
        }
    }
    return service;
}

/* An entry about a path of the volume, or with `path` NULL about `count` further files. */
static void add_file(const struct merges_target *t, json_t *summary, enum summary_action action,
                     const char *volume, const char *path, size_t count, const char *remark)
{
    char seen[PATH_SIZE];
    char files[PATH_SIZE];
    const char *service = locate(t, volume, path != NULL ? path : "", seen);
    const struct summary_entry entry = {
        .action = action, .kind = "file", .service = service != NULL ? service : "", .name = seen};

    (void)snprintf(files, sizeof files, "%zu more files", count);
    json_t *added = shape_summary_add(
        summary, entry, "%s %s %s (volume %s)%s", service != NULL ? service : "the app",
        action == SUMMARY_REMOVED ? "loses" : "does not get the project's version of",
        path != NULL ? seen : files, volume, remark);
    (void)json_object_update_new(added, json_pack("{s:s,s:I}", "volume", volume, "count",
                                                  (json_int_t)(path != NULL ? 1 : count)));
}

static const char *cause_of(const Fly__V1__UnusedEdit *edit)
{
    if (edit->cause == FLY__V1__UNUSED_EDIT_CAUSE__UNUSED_EDIT_CAUSE_HIDDEN) {
        return ", because the volume hides it";
    }
    return edit->cause == FLY__V1__UNUSED_EDIT_CAUSE__UNUSED_EDIT_CAUSE_CONFLICT
               ? ", because the service has changed the file too"
           : edit->cause == FLY__V1__UNUSED_EDIT_CAUSE__UNUSED_EDIT_CAUSE_DATABASE
               ? ", because a deploy never changes a database"
               : ", because the service's files are in the way";
}

static void add_merge(const struct merges_target *t, const char *volume,
                      const Fly__V1__VolumeMerge *merge, json_t *summary)
{
    char remark[PATH_SIZE] = ", which the trash could not keep";

    if (merge->trash_id[0] != '\0') {
        (void)snprintf(remark, sizeof remark, ", which the trash keeps as %s", merge->trash_id);
    }
    for (size_t i = 0; i < merge->n_removed; i++) {
        add_file(t, summary, SUMMARY_REMOVED, volume, merge->removed[i], 1, remark);
    }
    if (merge->removed_count > merge->n_removed) {
        add_file(t, summary, SUMMARY_REMOVED, volume, NULL, merge->removed_count - merge->n_removed,
                 remark);
    }
    for (size_t i = 0; i < merge->n_unused; i++) {
        add_file(t, summary, SUMMARY_IGNORED, volume, merge->unused[i]->path, 1,
                 cause_of(merge->unused[i]));
    }
    if (merge->unused_count > merge->n_unused) {
        add_file(t, summary, SUMMARY_IGNORED, volume, NULL, merge->unused_count - merge->n_unused,
                 "");
    }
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

    command_say(t->command, "warning: the project's version of %s (volume %s) is not used%s", path,
                volume, cause_of(edit));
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

static void say_conflict(const struct command *command, const struct look *look)
{
    if (look->conflict[0] != '\0') {
        command_say(command, "warning: " KEPT_VOLUME_CONFLICT, look->conflict);
    }
}

static void report_volume(const struct merges_target *t, const char *volume, int64_t before_ms,
                          json_t *summary, json_t *unknown)
{
    struct look look;

    look_at(t, volume, &look);
    say_conflict(t->command, &look);
    if (look.silent[0] != '\0' && (before_ms != 0 || has_mounted_directory(t))) {
        shape_summary_limit(unknown,
                            "%s does not answer, so it is not known which files of volume %s have "
                            "changed: see `flyrpc trash list`",
                            look.silent, volume);
    } else if (look.merge != NULL && look.merge->time_ms != before_ms) {
        if (look.merge->n_unused == 1 && look.merge->unused[0]->path[0] == '\0') {
            shape_summary_limit(
                unknown, "volume %s covers too much of the release to tell which edits it hides",
                volume);
        } else {
            say_merge(t, volume, &look);
            add_merge(t, volume, look.merge, summary);
        }
    }
    look_fini(&look);
}

void merges_say_conflicts(struct command *command, const char *owner, const Fly__V1__Workload *w)
{
    const struct merges_target t = {.command = command, .owner = owner};
    struct look look;

    for (size_t i = 0; i < w->n_volumes && !session_interrupted(); i++) {
        if (w->volumes[i]->n_linked_files > 0) {
            look_at(&t, w->volumes[i]->name, &look);
            say_conflict(command, &look);
            look_fini(&look);
        }
    }
}

static bool has_report(json_t *before)
{
    const char *volume = NULL;
    const json_t *time = NULL;

    json_object_foreach(before, volume, time)
    {
        if (json_integer_value(time) != 0) {
            return true;
        }
    }
    return false;
}

void merges_report(const struct merges_target *t, json_t *before, bool detached, json_t *summary)
{
    const bool may_remove = has_mounted_directory(t) && !t->is_new;
    const bool waited = !detached && !session_interrupted();
    json_t *unknown = shape_summary_empty();
    const char *volume = NULL;
    const json_t *time = NULL;

    json_object_foreach(waited ? before : NULL, volume, time)
    {
        report_volume(t, volume, json_integer_value(time), summary, unknown);
    }
    if (!waited && (may_remove || has_report(before))) {
        shape_summary_limit(unknown, "if the rollout removes files from a mounted directory, "
                                     "`flyrpc trash list` shows them");
    }
    summary_say(t->command, unknown);
    shape_summary_extend(summary, unknown);
    json_decref(unknown);
}

enum merges_files merges_find_files(const struct merges_target *t, const char *volume)
{
    enum merges_files files = MERGES_NO_FILES;
    struct look look;

    look_at(t, volume, &look);
    if (look.merge != NULL && look.merge->followed_count > 0) {
        files = MERGES_HAS_FILES;
    } else if (look.merge != NULL && look.merge->removed_count > 0) {
        files = MERGES_LOST_FILES;
    }
    look_fini(&look);
    return files;
}

/* --- plans --- */

static bool is_missing(const char *directory, const char *path)
{
    char whole[2 * PATH_MAX];
    struct stat info;

    if (directory[0] == '\0') {
        return true;
    }
    (void)snprintf(whole, sizeof whole, "%s/%s", directory, path);
    return lstat(whole, &info) != 0 && (errno == ENOENT || errno == ENOTDIR);
}

static void note_unchecked(const char *volume, const Fly__V1__VolumeMerge *merge, json_t *summary)
{
    if (merge->followed_count > merge->n_followed) {
        shape_summary_limit(summary,
                            "volume %s has %zu more files of the project than a plan can check, "
                            "and a deploy removes those that the project no longer has",
                            volume, merge->followed_count - merge->n_followed);
    }
}

void merges_foresee(const struct merges_target *t, const char *volume, const char *directory,
                    json_t *summary)
{
    struct look look;

    shape_summary_limit(summary, "a mounted file that a service has changed keeps the service's "
                                 "version, and only the deploy finds such files");
    if (directory == NULL) {
        return;
    }
    look_at(t, volume, &look);
    const Fly__V1__VolumeMerge *merge = look.merge;
    for (size_t i = 0; merge != NULL && i < merge->n_followed; i++) {
        if (is_missing(directory, merge->followed[i])) {
            add_file(t, summary, SUMMARY_REMOVED, volume, merge->followed[i], 1,
                     " to the trash, because the project no longer has it");
        }
    }
    if (merge == NULL) {
        shape_summary_limit(summary,
                            "it is not known which files a deploy removes from volume %s: %s%s",
                            volume, look.silent,
                            look.silent[0] != '\0' ? " does not answer"
                                                   : "its host has no list of the project's files");
    } else {
        note_unchecked(volume, merge, summary);
    }
    look_fini(&look);
}

/* A Dockerfile may copy a directory from anywhere in the project, so only the ends of paths count.
 */
static bool has_ending(json_t *paths, const char *ending)
{
    const char *path = NULL;
    const json_t *unused = NULL;

    json_object_foreach(paths, path, unused)
    {
        const size_t start = strlen(path) > strlen(ending) ? strlen(path) - strlen(ending) : 0;
        if (strcmp(path + start, ending) == 0 && (start == 0 || path[start - 1] == '/')) {
            return true;
        }
    }
    return false;
}

void merges_foresee_kept(const struct merges_target *t, const Fly__V1__Volume *volume,
                         json_t *paths, json_t *summary)
{
    const Fly__V1__Workload *w = t->processes[0].workload;
    char path[2 * PATH_MAX];
    struct look look;

    if (volume->seed[0] != '\0' || volume->n_linked_files > 0 || !may_cover_release(w, volume)) {
        return;
    }
    look_at(t, volume->name, &look);
    const char *directory =
        w->image != NULL ? strrchr(volume->path, '/') + 1 : volume->path + strlen("/app/");
    const bool has_other_name = w->image != NULL && !has_ending(paths, directory);
    for (size_t i = 0; look.merge != NULL && i < look.merge->n_followed; i++) {
        (void)snprintf(path, sizeof path, "%s/%s", directory, look.merge->followed[i]);
        if (w->image != NULL ? !has_ending(paths, has_other_name ? look.merge->followed[i] : path)
                             : json_object_get(paths, path) == NULL) {
            add_file(t, summary, SUMMARY_REMOVED, volume->name, look.merge->followed[i], 1,
                     " to the trash, unless a build creates it or the app has changed it");
        }
    }
    if (look.merge != NULL) {
        note_unchecked(volume->name, look.merge, summary);
    } else if (look.silent[0] != '\0') {
        shape_summary_limit(
            summary,
            "it is not known which files a deploy removes from volume %s: %s does not answer",
            volume->name, look.silent);
    }
    look_fini(&look);
}
