#include "client/backup/repository.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/lib/output/progress.h"
#include "proto/base/check.h"

#define MANIFEST_NAME "manifest"

enum { PIPE_SIZE = 1 << 20, ID_DIGITS = 8, FULL_ID_DIGITS = 64 };

struct words {
    const char **list;
    size_t n_list;
};

/* --- listing --- */

static json_t *read_json(struct backup_job *job, const char *const *arguments)
{
    char *text = NULL;

    if (restic_run(&job->restic, arguments, &text, NULL, &job->error) != FLY_OK) {
        return NULL;
    }
    json_t *value = json_loads(text, JSON_DECODE_ANY, NULL);
    free(text);
    if (value == NULL) {
        (void)backup_fail(job, FLY_INTERNAL, "restic printed invalid JSON");
    }
    return value;
}

bool repository_open(struct backup_job *job, char **id)
{
    json_t *config =
        read_json(job, (const char *const[]){"cat", "config", "--no-lock", "--quiet", NULL});
    const char *found = json_string_value(json_object_get(config, "id"));

    if (config == NULL) {
        return false;
    }
    *id = backup_text(job, "%s", found != NULL ? found : "");
    json_decref(config);
    return true;
}

bool repository_unlock(struct backup_job *job)
{
    return restic_run(&job->restic, (const char *const[]){"unlock", NULL}, NULL, NULL,
                      &job->error) == FLY_OK;
}

static const char *value_of(const char *tag, const char *name)
{
    return strncmp(tag, name, strlen(name)) == 0 ? tag + strlen(name) : NULL;
}

static void take_tag(struct backup_job *job, struct backup_snapshot *s, const char *tag)
{
    const struct {
        const char *name;
        uint64_t *value;
    } numbers[] = {{"apps=", &s->apps},
                   {"unlisted=", &s->unlisted_apps},
                   {"volumes=", &s->volumes},
                   {"queues=", &s->queues},
                   {"machines_files=", &s->machines_files},
                   {"problems=", &s->problems},
                   {"bytes=", &s->bytes}};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(numbers); i++) {
        if (value_of(tag, numbers[i].name) != NULL) {
            *numbers[i].value = strtoull(value_of(tag, numbers[i].name), NULL, 10);
        }
    }
    if (value_of(tag, "time=") != NULL) {
        s->time_ms = strtoll(value_of(tag, "time="), NULL, 10);
    } else if (value_of(tag, "sequence=") != NULL) {
        s->sequence = strtoll(value_of(tag, "sequence="), NULL, 10);
    } else if (value_of(tag, "series=") != NULL) {
        s->series = backup_text(job, "%s", value_of(tag, "series="));
    } else if (value_of(tag, "part=") != NULL) {
        BACKUP_APPEND(job, s, parts, backup_text(job, "%s", value_of(tag, "part=")));
    }
    s->is_manifest = s->is_manifest || strcmp(tag, MANIFEST_NAME) == 0;
}

static int newest_first(const void *a, const void *b)
{
    const struct backup_snapshot *x = *(struct backup_snapshot *const *)a;
    const struct backup_snapshot *y = *(struct backup_snapshot *const *)b;

    if (x->sequence == y->sequence) {
        return 0;
    }
    return x->sequence > y->sequence ? -1 : 1;
}

static json_t *read_snapshots(struct backup_job *job)
{
    return read_json(job, (const char *const[]){"snapshots", "--json", "--no-lock", NULL});
}

/* Whether `snapshots` lacks one of the ids, which are one to a line. */
static bool lacks_any(const json_t *snapshots, const char *ids)
{
    json_t *known = json_object();
    bool lacks = false;

    for (size_t i = 0; i < json_array_size(snapshots); i++) {
        const char *id = json_string_value(json_object_get(json_array_get(snapshots, i), "id"));
        (void)json_object_set_new(known, id != NULL ? id : "", json_true());
    }
    for (const char *at = ids; *at != '\0' && !lacks; at += strspn(at, "\n")) {
        const size_t size = strcspn(at, "\n");
        lacks = size == FULL_ID_DIGITS && json_object_getn(known, at, size) == NULL;
        at += size;
    }
    json_decref(known);
    return lacks;
}

/* `restic snapshots` leaves out what it cannot read, and exits with 0. `restic list` names every
 * file. A second reading finds a snapshot that was only stored in between. */
static json_t *read_all_snapshots(struct backup_job *job, bool *damaged)
{
    const char *const arguments[] = {"list", "snapshots", "--no-lock", "--quiet", NULL};
    json_t *list = read_snapshots(job);
    char *ids = NULL;

    if (list == NULL || restic_run(&job->restic, arguments, &ids, NULL, &job->error) != FLY_OK) {
        json_decref(list);
        return NULL;
    }
    if (lacks_any(list, ids)) {
        json_decref(list);
        list = read_snapshots(job);
        *damaged = lacks_any(list, ids);
    }
    free(ids);
    return list;
}

/* Takes `list`, which is NULL after a failure. */
static bool fill_catalog(struct backup_job *job, json_t *list, struct backup_catalog *out)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *tags = json_object_get(json_array_get(list, i), "tags");
        const char *id = json_string_value(json_object_get(json_array_get(list, i), "id"));
        struct backup_snapshot *s = backup_alloc(job, sizeof *s);
        bool is_ours = false;
        for (size_t k = 0; json_is_string(json_array_get(tags, k)); k++) {
            const char *tag = json_string_value(json_array_get(tags, k));
            is_ours = is_ours || strcmp(tag, "flylight") == 0;
            take_tag(job, s, tag);
        }
        if (is_ours && id != NULL && s->series != NULL && s->time_ms > 0) {
            s->id = backup_text(job, "%.*s", ID_DIGITS, id);
            /* A writer that stores no sequence lets the dates rise instead. */
            s->sequence = s->sequence != 0 ? s->sequence : s->time_ms;
            BACKUP_APPEND(job, out, snapshots, s);
        }
    }
    if (out->n_snapshots > 0) {
        qsort(out->snapshots, out->n_snapshots, sizeof(void *), newest_first);
    }
    const bool listed = list != NULL;
    json_decref(list);
    return listed;
}

bool repository_list(struct backup_job *job, struct backup_catalog *out)
{
    *out = (struct backup_catalog){0};
    return fill_catalog(job, read_all_snapshots(job, &out->damaged), out);
}

bool repository_list_readable(struct backup_job *job, struct backup_catalog *out)
{
    *out = (struct backup_catalog){0};
    return fill_catalog(job, read_snapshots(job), out);
}

const struct backup_snapshot *repository_find(const struct backup_catalog *catalog, const char *id)
{
    for (size_t i = 0; i < catalog->n_snapshots; i++) {
        if (strcmp(catalog->snapshots[i]->id, id) == 0) {
            return catalog->snapshots[i];
        }
    }
    return NULL;
}

const struct backup_snapshot *
repository_backup(struct backup_job *job, const struct backup_catalog *catalog, const char *prefix)
{
    const struct backup_snapshot *found = NULL;
    size_t count = 0;

    for (size_t i = 0; i < catalog->n_snapshots; i++) {
        const struct backup_snapshot *s = catalog->snapshots[i];
        if (s->is_manifest && value_of(s->id, prefix) != NULL) {
            found = s;
            count++;
        }
    }
    if (count != 1) {
        (void)backup_fail(job, FLY_NOT_FOUND,
                          "%s backup's id begins with '%.64s': see `flyrpc "
                          "backup list`",
                          count == 0 ? "no" : "more than one", prefix);
    }
    return count == 1 ? found : NULL;
}

/* --- reading --- */

/* Only the stored manifest keeps the three lists apart. */
static void join_domains(struct backup_job *job, Fly__V1__BackupManifest *m)
{
    const size_t count = m->n_domains + m->n_routed_domains + m->n_option_domains;
    Fly__V1__DomainRecord **all =
        (Fly__V1__DomainRecord **)backup_alloc(job, (count + 1) * sizeof(void *));

    for (size_t i = 0; i < m->n_domains; i++) {
        all[i] = m->domains[i];
    }
    for (size_t i = 0; i < m->n_routed_domains; i++) {
        all[m->n_domains++] = m->routed_domains[i];
    }
    for (size_t i = 0; i < m->n_option_domains; i++) {
        all[m->n_domains++] = m->option_domains[i];
    }
    m->domains = all;
    m->n_routed_domains = m->n_option_domains = 0;
}

/* The stored manifest has the apps without a release in a list of their own. */
static ProtobufCBinaryData pack_manifest(struct backup_job *job, const Fly__V1__BackupManifest *m)
{
    Fly__V1__BackupManifest stored = *m;

    stored.apps = NULL;
    stored.n_apps = 0;
    for (size_t i = 0; i < m->n_apps; i++) {
        if (backup_app_is_pending(m->apps[i]->record)) {
            BACKUP_APPEND(job, &stored, pending_apps, m->apps[i]);
        } else {
            BACKUP_APPEND(job, &stored, apps, m->apps[i]);
        }
    }
    return backup_pack(job, &stored.base);
}

static void join_apps(struct backup_job *job, Fly__V1__BackupManifest *m)
{
    const Fly__V1__BackupManifest stored = *m;

    m->apps = m->pending_apps = NULL;
    m->n_apps = m->n_pending_apps = 0;
    for (size_t i = 0; i < stored.n_apps; i++) {
        BACKUP_APPEND(job, m, apps, stored.apps[i]);
    }
    for (size_t i = 0; i < stored.n_pending_apps; i++) {
        BACKUP_APPEND(job, m, apps, stored.pending_apps[i]);
    }
}

Fly__V1__BackupManifest *repository_read_manifest(struct backup_job *job, const char *id)
{
    const char *const arguments[] = {"dump", "--no-lock",         "--quiet", "--",
                                     id,     ("/" MANIFEST_NAME), NULL};
    char *bytes = NULL;
    size_t size = 0;

    if (restic_run(&job->restic, arguments, &bytes, &size, &job->error) != FLY_OK) {
        return NULL;
    }
    Fly__V1__BackupManifest *m =
        backup_unpack(job, &fly__v1__backup_manifest__descriptor, bytes, size);
    free(bytes);
    bool valid = m != NULL && m->format != 0;
    if (valid) {
        join_apps(job, m);
    }
    for (size_t i = 0; valid && i < m->n_apps; i++) {
        const Fly__V1__App *app = m->apps[i]->record;
        valid = app != NULL && app->current != NULL && app->current->n_processes > 0;
    }
    for (size_t i = 0; valid && i < m->n_queues; i++) {
        valid = m->queues[i]->queue != NULL;
    }
    if (valid) {
        join_domains(job, m);
    }
    if (m != NULL && m->format > BACKUP_FORMAT) {
        (void)backup_fail(job, FLY_UNIMPLEMENTED, "backup %s needs a newer Flylight", id);
        return NULL;
    }
    if (!valid) {
        (void)backup_fail(job, FLY_DATA_LOSS, "the manifest of backup %s is damaged", id);
    }
    return valid ? m : NULL;
}

static void open_pipe(int ends[static 2])
{
    FLY_CHECK(pipe2(ends, O_CLOEXEC) == 0);
    (void)fcntl(ends[0], F_SETPIPE_SZ, PIPE_SIZE);
}

/* Whether restic has closed its end, which it does only by exiting. */
static bool restic_has_left(int fd)
{
    struct pollfd end = {.fd = fd};

    return poll(&end, 1, 0) > 0;
}

bool repository_read_part(struct backup_job *job, const Fly__V1__SavedPart *part,
                          repository_stream *consume, void *user)
{
    const char *const arguments[] = {"dump",         "--no-lock", "--quiet", "--",
                                     part->snapshot, part->path,  NULL};
    struct fly_error error;
    int ends[2];

    open_pipe(ends);
    const bool started = restic_start(&job->restic, arguments, -1, ends[1], &job->error) == FLY_OK;
    (void)close(ends[1]);
    const bool consumed = started && consume(job, ends[0], user);
    const bool gave_up = started && !consumed && !restic_has_left(ends[0]);
    (void)close(ends[0]);
    progress_end();
    if (started && restic_finish(&job->restic, NULL, NULL, &error) != FLY_OK && !gave_up) {
        job->error = error;
        return false;
    }
    return consumed;
}

struct copy {
    int fd;
    uint64_t size;
    const char *what;
};

static ssize_t read_output(struct backup_job *job, int fd, uint8_t *bytes, size_t size)
{
    stall_await_pipe(&job->restic.stall, fd, POLLIN);
    return read(fd, bytes, size);
}

static bool copy_all(struct backup_job *job, int fd, void *user)
{
    static uint8_t bytes[PIPE_SIZE];
    const struct copy *copy = user;
    uint64_t done = 0;

    for (ssize_t size; (size = read_output(job, fd, bytes, sizeof bytes)) != 0;) {
        if (session_interrupted()) {
            return backup_fail(job, FLY_CANCELLED, "interrupted");
        }
        if (size < 0 ? errno != EINTR
                     : copy->fd >= 0 && !backup_write(job, copy->fd, bytes, (size_t)size)) {
            return backup_fail(job, FLY_UNAVAILABLE, "cannot write a temporary file on node %s: %s",
                               job->order->node, strerror(errno));
        }
        done += size > 0 ? (uint64_t)size : 0;
        progress_transfer(copy->what, done, done > copy->size ? done : copy->size);
    }
    return done == copy->size ||
           backup_fail(job, FLY_DATA_LOSS, "the repository is damaged: a part has the wrong size");
}

bool repository_copy_part(struct backup_job *job, const Fly__V1__SavedPart *part, int fd,
                          const char *what)
{
    return repository_read_part(job, part, copy_all, &(struct copy){fd, part->size, what});
}

/* --- writing --- */

static struct words backup_arguments(struct backup_job *job, const char *name, int64_t time_ms)
{
    static const char *const fixed[] = {"backup",  "--stdin",        "--json",         "--quiet",
                                        "--force", "--tag=flylight", "--host=flylight"};
    struct words w = {0};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(fixed); i++) {
        BACKUP_APPEND(job, &w, list, fixed[i]);
    }
    BACKUP_APPEND(job, &w, list, backup_text(job, "--stdin-filename=%s", name));
    BACKUP_APPEND(job, &w, list,
                  backup_text(job, "--tag=series=%s,time=%lld", job->request->settings->series,
                              (long long)time_ms));
    return w;
}

/* Waits for `restic backup`, whose last line describes the snapshot. */
static Fly__V1__SavedPart *finish_backup(struct backup_job *job, const char *name)
{
    Fly__V1__SavedPart *part = backup_message(job, &fly__v1__saved_part__descriptor);
    char *text = NULL;
    size_t size = 0;

    if (restic_finish(&job->restic, &text, &size, &job->error) != FLY_OK) {
        return NULL;
    }
    const char *newline = size > 0 ? memrchr(text, '\n', size - 1) : NULL;
    json_t *summary = json_loads(newline != NULL ? newline : text, 0, NULL);
    const char *id = json_string_value(json_object_get(summary, "snapshot_id"));
    part->snapshot = backup_text(job, "%.*s", ID_DIGITS, id != NULL ? id : "");
    part->path = backup_text(job, "/%s", name);
    part->size = (uint64_t)json_integer_value(json_object_get(summary, "total_bytes_processed"));
    json_decref(summary);
    free(text);
    if (part->snapshot[0] == '\0') {
        (void)backup_fail(job, FLY_INTERNAL, "restic did not name the snapshot that it stored");
        return NULL;
    }
    return part;
}

Fly__V1__SavedPart *repository_write_part(struct backup_job *job, const char *name,
                                          repository_stream *produce, void *user, bool *refused)
{
    struct words w = backup_arguments(job, name, session_wall_ms(&job->command->session));
    struct fly_error ignored;
    int ends[2];

    BACKUP_APPEND(job, &w, list, NULL);
    open_pipe(ends);
    FLY_CHECK(fcntl(ends[1], F_SETFL, O_NONBLOCK) == 0);
    const bool started = restic_start(&job->restic, w.list, ends[0], -1, &job->error) == FLY_OK;
    (void)close(ends[0]);
    const bool produced = started && produce(job, ends[1], user);
    progress_end();
    *refused = !started || produced || restic_has_left(ends[1]);
    if (!*refused) { /* restic must not see the end of its input */
        restic_interrupt();
        (void)restic_finish(&job->restic, NULL, NULL, &ignored);
    }
    (void)close(ends[1]);
    Fly__V1__SavedPart *part = started && *refused ? finish_backup(job, name) : NULL;
    return produced ? part : NULL;
}

static uint64_t add_part(struct backup_job *job, struct words *w, const Fly__V1__SavedPart *part)
{
    if (part != NULL) {
        BACKUP_APPEND(job, w, list, backup_text(job, "--tag=part=%s", part->snapshot));
    }
    return part != NULL ? part->size : 0;
}

char *repository_write_manifest(struct backup_job *job, const Fly__V1__BackupManifest *m,
                                int64_t sequence)
{
    struct words w = backup_arguments(job, MANIFEST_NAME, m->time_ms);
    const ProtobufCBinaryData packed = pack_manifest(job, m);
    uint64_t bytes = packed.len;
    size_t unlisted = 0;

    for (size_t i = 0; i < m->n_apps; i++) {
        bytes += add_part(job, &w, m->apps[i]->contents);
        unlisted += !backup_app_is_listed(m->apps[i]->record);
    }
    for (size_t i = 0; i < m->n_volumes; i++) {
        bytes += add_part(job, &w, m->volumes[i]->image);
    }
    BACKUP_APPEND(
        job, &w, list,
        backup_text(
            job, "--tag=" MANIFEST_NAME ",apps=%zu,volumes=%zu,queues=%zu,problems=%zu,bytes=%llu",
            m->n_apps, m->n_volumes, m->n_queues, m->n_problems, (unsigned long long)bytes));
    BACKUP_APPEND(job, &w, list,
                  backup_text(job, "--tag=sequence=%lld,unlisted=%zu,machines_files=%d",
                              (long long)sequence, unlisted, m->machines_file[0] != '\0'));
    BACKUP_APPEND(job, &w, list, NULL);
    const int file =
        restic_memory_file(packed.data, packed.len); /* unlike a pipe, never cut short */
    const bool started = restic_start(&job->restic, w.list, file, -1, &job->error) == FLY_OK;
    (void)close(file);
    const Fly__V1__SavedPart *part = started ? finish_backup(job, MANIFEST_NAME) : NULL;
    return part != NULL ? part->snapshot : NULL;
}
