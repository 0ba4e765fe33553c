#include "client/lib/app_output/written_text.h"

#include <string.h>

#include "client/lib/output/progress.h"
#include "client/lib/output/shape_summary.h"
#include "proto/base/bytes.h"

enum { LIST_SIZE = 1024, NAMES_SHOWN = 3, REPLICAS_SHOWN = 4 };

#define SAY(lines, ...) (void)json_array_append_new(lines, json_sprintf(__VA_ARGS__))

const char *written_text_silent_host(const Fly__V1__TrashReply *told,
                                     const Fly__V1__AppStatus *status)
{
    for (size_t i = 0; told != NULL && i < told->n_unreachable; i++) {
        for (size_t k = 0; k < status->n_replicas; k++) {
            const Fly__V1__Vm *vm = status->replicas[k]->vm;
            if (vm != NULL && strcmp(vm->node, told->unreachable[i]) == 0) {
                return told->unreachable[i];
            }
        }
    }
    return NULL;
}

/* Hosts call the main process "". `release` may be NULL. */
static const Fly__V1__AppProcess *find_process(const Fly__V1__AppRelease *release, const char *name)
{
    for (size_t i = 0; release != NULL && i < release->n_processes; i++) {
        if (name[0] == '\0' || strcmp(release->processes[i]->name, name) == 0) {
            return release->processes[i];
        }
    }
    return NULL;
}

/* "/app/pages (12 kB)", or "/app (12 kB: notes.json, users.json)". */
static void describe(const Fly__V1__WrittenDirectory *directory, char out[static LIST_SIZE])
{
    char size[PROGRESS_SIZE_TEXT];

    progress_size_text(directory->bytes, size);
    (void)snprintf(out, LIST_SIZE, "%.300s (%s", directory->path, size);
    for (size_t i = 0; i < directory->n_names && i < NAMES_SHOWN; i++) {
        (void)fly_append_string(out, LIST_SIZE, i == 0 ? ": " : ", ");
        (void)fly_append_string(out, LIST_SIZE, directory->names[i]);
    }
    (void)fly_append_string(out, LIST_SIZE, directory->n_names > NAMES_SHOWN ? " and more)" : ")");
}

/* False: the replica has deleted no code. */
static bool describe_deletions(const Fly__V1__WrittenFiles *files, char out[static LIST_SIZE])
{
    char list[LIST_SIZE / 2] = "";

    if (files == NULL || files->n_deleted_code == 0) {
        return false;
    }
    for (size_t i = 0; i < files->n_deleted_code && i < NAMES_SHOWN; i++) {
        (void)fly_append_string(list, sizeof list, i > 0 ? ", " : "");
        (void)fly_append_string(list, sizeof list, files->deleted_code[i]);
    }
    (void)snprintf(
        out, LIST_SIZE,
        "has deleted files that every new replica has again: %s%s. If they belong to "
        "an installer, and the app's source still has them, delete them there and deploy",
        list, files->n_deleted_code > NAMES_SHOWN ? " and more" : "");
    return true;
}

/* A replica fills the volume, and only those of a service can share one. */
static void write_keep_command(const char *app, const Fly__V1__AppProcess *process, const char *id,
                               char out[static LIST_SIZE])
{
    char scale[LIST_SIZE / 2] = "";

    if (process->count == 0 || (process->service == NULL && process->count > 1)) {
        (void)snprintf(scale, sizeof scale, "flyrpc scale %.63s %.63s=1 && ", app, process->name);
    }
    (void)snprintf(out, LIST_SIZE, "%sflyrpc apps keep %.63s%s%.24s", scale, app,
                   id != NULL ? " --from " : "", id != NULL ? id : "");
}

/* --- changes --- */

/* What a change does to one replica. */
struct loss {
    json_t *lines;
    const struct written_change *change;
    const Fly__V1__TrashEntry *entry;
    const Fly__V1__AppProcess *before;
    const Fly__V1__AppProcess *after; /* NULL: the process ends */
    bool is_certain;                  /* otherwise, the process keeps some of its replicas */
    bool is_shown;
};

static enum written_fate fate_of(const struct loss *loss,
                                 const Fly__V1__WrittenDirectory *directory)
{
    const struct written_change *change = loss->change;

    return change->fate != NULL
               ? change->fate(change->user, loss->before->name, loss->entry->written, directory)
               : WRITTEN_LOST;
}

static size_t count_fate(const struct loss *loss, enum written_fate fate)
{
    const Fly__V1__WrittenFiles *files = loss->entry->written;
    size_t count = 0;

    for (size_t i = 0; files != NULL && i < files->n_directories; i++) {
        count += fate_of(loss, files->directories[i]) == fate;
    }
    return count;
}

static const char *consequence(const struct loss *loss, const char *pronoun,
                               char out[static LIST_SIZE])
{
    if (!loss->is_certain) {
        return "If its replica is removed";
    }
    (void)snprintf(out, LIST_SIZE,
                   "New replicas start without %s. When the old replica has stopped", pronoun);
    return loss->after != NULL ? out : "When the replica has stopped";
}

static bool is_replaced_by_volume(const struct loss *loss)
{
    const Fly__V1__WrittenFiles *files = loss->entry->written;

    return files != NULL && files->omitted == 0 && count_fate(loss, WRITTEN_LOST) == 0;
}

static bool has_directory_of(const Fly__V1__WrittenFiles *files, const char *path)
{
    for (size_t i = 0; i < files->n_directories; i++) {
        const char *directory = files->directories[i]->path;
        if (strncmp(path, directory, strlen(directory)) == 0 && path[strlen(directory)] == '/') {
            return true;
        }
    }
    return false;
}

static void warn_of_database(const struct loss *loss)
{
    const Fly__V1__TrashEntry *e = loss->entry;
    const char *process = loss->before->name;
    char text[LIST_SIZE];

    if (loss->is_shown && is_replaced_by_volume(loss) && has_directory_of(e->written, e->detail)) {
        SAY(loss->lines,
            "a volume with other files takes the place of the running replica's database %s, which "
            "goes to the trash for up to 7 days: flyrpc trash restore %s",
            e->detail, e->id);
    } else if (loss->is_shown) {
        SAY(loss->lines,
            "warning: %s has written the database %s outside any volume. %s, the file goes "
            "to the trash for up to 7 days: flyrpc trash restore %s",
            process, e->detail, consequence(loss, "it", text), e->id);
    }
    if (loss->change->summary != NULL) {
        (void)shape_summary_add(
            loss->change->summary,
            (struct summary_entry){SUMMARY_REMOVED, "file", process, e->detail, .text = NULL},
            "%s %s the database %s, which is in no volume, to the trash entry %s", process,
            loss->is_certain ? "loses" : "may lose", e->detail, e->id);
    }
}

static void add_directory(json_t *summary, const char *process, bool is_certain,
                          const Fly__V1__TrashEntry *e, const Fly__V1__WrittenDirectory *directory)
{
    char text[LIST_SIZE];

    describe(directory, text);
    (void)shape_summary_add(
        summary,
        (struct summary_entry){SUMMARY_REMOVED, "file", process, directory->path, .text = NULL},
        "%s %s what it has written to %s, which is in no volume, to the trash entry %s", process,
        is_certain ? "loses" : "may lose", text, e->id);
}

static void warn_of_files(const struct loss *loss)
{
    const Fly__V1__WrittenFiles *files = loss->entry->written;
    char list[4 * LIST_SIZE] = "";
    uint32_t unnamed = files->omitted;
    char text[LIST_SIZE];

    for (size_t i = 0; i < files->n_directories; i++) {
        if (fate_of(loss, files->directories[i]) == WRITTEN_SPARED) {
            continue;
        }
        describe(files->directories[i], text);
        if (strlen(list) < LIST_SIZE) {
            (void)fly_append_string(list, sizeof list, list[0] != '\0' ? ", " : "");
            (void)fly_append_string(list, sizeof list, text);
        } else {
            unnamed++;
        }
        if (loss->change->summary != NULL) {
            add_directory(loss->change->summary, loss->before->name, loss->is_certain, loss->entry,
                          files->directories[i]);
        }
    }
    if (unnamed > 0) {
        (void)snprintf(text, sizeof text, "%s%u more directories", list[0] != '\0' ? " and " : "",
                       unnamed);
        (void)fly_append_string(list, sizeof list, text);
    }
    if (loss->is_shown && is_replaced_by_volume(loss)) {
        SAY(loss->lines,
            "a volume with other files takes the place of what the running replica of %s has "
            "written to %s. Those files go to the trash for up to 7 days, if its host has space",
            loss->before->name, list);
    } else if (loss->is_shown) {
        SAY(loss->lines,
            "warning: %s has written files outside any volume: %s. %s, the files go to the "
            "trash for up to 7 days, if its host has space",
            loss->before->name, list, consequence(loss, "them", text));
    }
}

static void advise(const struct loss *loss)
{
    const char *app = loss->change->status->app->name;
    char text[LIST_SIZE];

    /* The trash stays on the replica's host, and only that host can fill a volume from it. */
    const bool moves = loss->change->vm != NULL || loss->change->moved_volumes != NULL;
    if (!moves && loss->after != NULL && count_fate(loss, WRITTEN_LOST) > 0) {
        write_keep_command(app, loss->after, loss->entry->id, text);
        SAY(loss->lines, "to bring them back and keep them in a volume from now on, run: %s", text);
    } else if (loss->entry->kind == FLY__V1__TRASH_KIND__TRASH_KIND_WRITTEN) {
        SAY(loss->lines, "to get them as a new volume, run: flyrpc trash restore %s",
            loss->entry->id);
    }
}

static bool has_moved_volume(const struct written_change *change,
                             const Fly__V1__AppProcess *process)
{
    for (size_t i = 0; i < change->moved_volume_count; i++) {
        for (size_t k = 0; k < process->n_volumes; k++) {
            if (strcmp(change->moved_volumes[i], process->volumes[k]) == 0) {
                return true;
            }
        }
    }
    return false;
}

/* False: the change does not affect the entry's replica. */
static bool find_loss(struct loss *loss)
{
    const struct written_change *change = loss->change;
    const Fly__V1__WrittenFiles *files = loss->entry->written;

    loss->before = find_process(change->status->app->current, loss->entry->process);
    if (loss->entry->busy || loss->before == NULL) {
        return false;
    }
    loss->after = find_process(change->next, loss->before->name);
    if (change->vm != NULL) {
        loss->is_certain = files == NULL || strcmp(files->vm, change->vm) == 0;
        return loss->is_certain;
    }
    if (change->moved_volumes != NULL) {
        loss->is_certain = has_moved_volume(change, loss->before);
        return loss->is_certain;
    }
    loss->is_certain = loss->after == NULL || loss->after->count == 0 ||
                       loss->after->release != loss->before->release;
    const bool is_spared = files != NULL && files->n_directories > 0 && files->omitted == 0 &&
                           count_fate(loss, WRITTEN_SPARED) == files->n_directories;
    return !is_spared && (loss->is_certain || loss->after->count < loss->before->count);
}

/* A host lists the entries of a replica together. */
static bool is_last_of_replica(const Fly__V1__TrashReply *told, size_t index)
{
    const Fly__V1__WrittenFiles *own = told->entries[index]->written;
    const Fly__V1__WrittenFiles *next =
        index + 1 < told->n_entries ? told->entries[index + 1]->written : NULL;

    return own == NULL || next == NULL || strcmp(own->vm, next->vm) != 0;
}

json_t *written_text_of_change(const Fly__V1__TrashReply *told, const struct written_change *change)
{
    json_t *lines = json_array();
    size_t replicas = 0;
    char text[LIST_SIZE];

    for (size_t i = 0; told != NULL && i < told->n_entries; i++) {
        struct loss loss = {.lines = lines,
                            .change = change,
                            .entry = told->entries[i],
                            .is_shown = replicas < REPLICAS_SHOWN};
        const bool loses_files = find_loss(&loss);
        if (loss.is_certain && loss.is_shown && loss.after != NULL && is_last_of_replica(told, i) &&
            describe_deletions(loss.entry->written, text)) {
            SAY(lines, "warning: %s %s", loss.before->name, text);
        }
        if (!loses_files) {
            continue;
        }
        if (loss.entry->kind == FLY__V1__TRASH_KIND__TRASH_KIND_DATABASE) {
            warn_of_database(&loss);
        } else if (loss.entry->written != NULL) {
            warn_of_files(&loss);
        }
        if (is_last_of_replica(told, i) && replicas++ < REPLICAS_SHOWN) {
            advise(&loss);
        }
    }
    if (replicas > REPLICAS_SHOWN) {
        SAY(lines, "the same applies to %zu more replicas: see `flyrpc trash list`",
            replicas - REPLICAS_SHOWN);
    }
    return lines;
}

static bool is_changed(const json_t *summary, const Fly__V1__AppProcess *process)
{
    const json_t *entries = json_object_get(summary, SUMMARY_KEY);

    for (size_t i = 0; i < json_array_size(entries); i++) {
        const char *service =
            json_string_value(json_object_get(json_array_get(entries, i), "service"));
        if (service != NULL && strcmp(service, process->name) == 0) {
            return true;
        }
    }
    return false;
}

void written_text_add_to_plan(const Fly__V1__TrashReply *told, const Fly__V1__AppStatus *status,
                              json_t *summary)
{
    for (size_t i = 0; told != NULL && i < told->n_entries; i++) {
        const Fly__V1__TrashEntry *e = told->entries[i];
        const Fly__V1__AppProcess *process = find_process(status->app->current, e->process);
        /* A plan does not compare a program's files, and any change of them replaces it. */
        if (e->written == NULL || process == NULL || !is_last_of_replica(told, i) ||
            (process->service != NULL && !is_changed(summary, process))) {
            continue;
        }
        for (size_t k = 0; k < e->written->n_directories; k++) {
            add_directory(summary, process->name, false, e, e->written->directories[k]);
        }
    }
}

/* --- status --- */

void written_text_put_status(FILE *out, const Fly__V1__TrashReply *told,
                             const Fly__V1__AppStatus *status)
{
    char text[LIST_SIZE];

    for (size_t i = 0; told != NULL && i < told->n_entries; i++) {
        const Fly__V1__TrashEntry *e = told->entries[i];
        const Fly__V1__AppProcess *process = find_process(status->app->current, e->process);
        if (e->written == NULL || e->written->n_directories == 0 || process == NULL ||
            !is_last_of_replica(told, i)) {
            continue;
        }
        (void)fprintf(out,
                      "\nReplica %s of %s has written files outside any volume, which the next "
                      "release loses:\n",
                      e->written->vm, process->name);
        for (size_t k = 0; k < e->written->n_directories; k++) {
            describe(e->written->directories[k], text);
            (void)fprintf(out, "  %s\n", text);
        }
        if (e->written->omitted > 0) {
            (void)fprintf(out, "  and %u more directories\n", e->written->omitted);
        }
        write_keep_command(status->app->name, process, process->count > 1 ? e->id : NULL, text);
        (void)fprintf(out, "To keep them in a volume, run: %s\n", text);
        if (describe_deletions(e->written, text)) {
            (void)fprintf(out, "The replica %s.\n", text);
        }
    }
}
