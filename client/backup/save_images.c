/*
 * save_images - copies volumes into the repository. The volumes that an app and its own databases
 * have on one host form a set, which the host snapshots at one moment. An unchanged volume keeps
 * its previous copy.
 */
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "client/backup/save.h"
#include "client/cli/say.h"
#include "client/lib/volume/transfer.h"
#include "proto/model/app/databases.h"
#include "proto/model/image_stream.h"

enum { PAUSE_LIMIT_MS = 5000, NOTES_MAX = 200 };

enum outcome { STORED, HOST_FAILED, BACKUP_FAILED };

struct volume_set {
    Fly__V1__HostVolume **volumes; /* sorted by name */
    size_t n_volumes;
};

struct export
{
    Fly__V1__HostVolume *volume;
    struct volume_reader *reader; /* NULL: the volume gets an export of its own */
};

Fly__V1__SavedVolume *save_find_volume(const Fly__V1__BackupManifest *m, const char *owner,
                                       const char *name)
{
    for (size_t i = 0; i < m->n_volumes; i++) {
        if (strcmp(m->volumes[i]->owner, owner) == 0 && strcmp(m->volumes[i]->name, name) == 0) {
            return m->volumes[i];
        }
    }
    return NULL;
}

void save_keep_previous(struct saving *s, char *owner, char *name, const char *error)
{
    const Fly__V1__SavedVolume *old = save_find_volume(s->previous, owner, name);
    Fly__V1__SavedVolume *v = backup_message(s->job, &fly__v1__saved_volume__descriptor);

    if (old != NULL) {
        *v = *old;
    }
    v->owner = owner;
    v->name = name;
    v->error = backup_text(s->job, "%s", error);
    BACKUP_APPEND(s->job, s->manifest, volumes, v);
    if (error[0] != '\0') {
        saving_problem(
            s, backup_text(s->job, "volume %s of %s was not copied: %s", name, owner, error));
    }
}

/* --- one volume --- */

static bool export_image(struct backup_job *job, int fd, void *user)
{
    const struct export *e = user;
    const Fly__V1__HostVolume *v = e->volume;
    const struct volume_transfer transfer = {.slice = v->slice,
                                             .name = v->name,
                                             .subject = v->subject,
                                             .image = true,
                                             .fd = fd,
                                             .progress = backup_show_progress,
                                             .user = backup_text(job, "volume %s", v->name),
                                             .waited = backup_waited,
                                             .waiter = job};
    struct failure failure = {0};
    const enum fly_status status =
        e->reader != NULL ? volume_reader_copy_image(e->reader, &transfer, v->used_bytes, &failure)
                          : volume_export(&job->command->session, &transfer, &failure);

    return status == FLY_OK || backup_fail_call(job, &failure);
}

/* The volume's entry in the manifest, without its image. */
static Fly__V1__SavedVolume *describe(struct saving *s, const Fly__V1__HostVolume *host)
{
    Fly__V1__SavedVolume *v = backup_message(s->job, &fly__v1__saved_volume__descriptor);
    const int64_t now_ms = session_wall_ms(&s->job->command->session);

    v->name = host->name;
    v->owner = host->subject;
    v->machine = host->machine;
    v->region = host->region;
    v->slice = host->slice;
    v->size_bytes = host->size_bytes;
    v->time_ms = now_ms > s->manifest->time_ms ? now_ms : s->manifest->time_ms;
    return v;
}

/* Copies the image unless `v` has one, and adds `v` to the manifest. */
static enum outcome store(struct saving *s, Fly__V1__SavedVolume *v, struct export export)
{
    struct backup_job *job = s->job;
    bool refused = false;

    if (v->image != NULL) {
        command_step(job->command, "copy_volume", v->name, "volume %s of %s is unchanged", v->name,
                     v->owner);
        s->unchanged++;
    } else {
        command_step(job->command, "copy_volume", v->name, "copying volume %s of %s from %s",
                     v->name, v->owner, v->machine);
        v->image = repository_write_part(job, backup_text(job, "volume.%s.%s", v->owner, v->name),
                                         export_image, &export, &refused);
        if (v->image == NULL) {
            return refused || session_interrupted() ? BACKUP_FAILED : HOST_FAILED;
        }
        s->copied_bytes += v->image->size;
    }
    BACKUP_APPEND(job, s->manifest, volumes, v);
    if (export.volume->n_snapshots > 0) {
        save_skip(s, v->owner, backup_text(job, "%s", ""),
                  backup_text(job, "the snapshots of volume %s of %s", v->name, v->owner));
    }
    return STORED;
}

/* --- one moment --- */

/* NULL: the repository has no copy that this backup could name again. */
static const Fly__V1__SavedVolume *reusable(const struct saving *s, const Fly__V1__HostVolume *v)
{
    const Fly__V1__SavedVolume *old = save_find_volume(s->previous, v->subject, v->name);

    return old != NULL && old->image != NULL && old->stamp.len == IMAGE_STAMP_SIZE &&
                   repository_find(&s->catalog, old->image->snapshot) != NULL
               ? old
               : NULL;
}

static Fly__V1__OpenVolumeTransfer *request_moment(struct saving *s, struct volume_set set)
{
    Fly__V1__OpenVolumeTransfer *open =
        backup_message(s->job, &fly__v1__open_volume_transfer__descriptor);

    open->subject = set.volumes[0]->subject;
    open->format = FLY__V1__VOLUME_FORMAT__VOLUME_FORMAT_MOMENT;
    open->pause_limit_ms = PAUSE_LIMIT_MS;
    for (size_t i = 0; i < set.n_volumes; i++) {
        const Fly__V1__SavedVolume *old = reusable(s, set.volumes[i]);
        Fly__V1__StampedVolume *one = backup_message(s->job, &fly__v1__stamped_volume__descriptor);
        one->name = set.volumes[i]->name;
        one->stamp = old != NULL ? old->stamp : one->stamp;
        BACKUP_APPEND(s->job, open, volumes, one);
    }
    return open;
}

/* After HOST_FAILED, the manifest may have some of the volumes. */
static enum outcome store_moment(struct saving *s, struct volume_set set)
{
    struct backup_job *job = s->job;
    const int64_t time_ms = describe(s, set.volumes[0])->time_ms;
    uint8_t *stamps = backup_alloc(job, set.n_volumes * IMAGE_STAMP_SIZE);
    struct volume_reader *reader =
        volume_reader_create(&job->command->session, set.volumes[0]->slice, request_moment(s, set));
    struct failure failure = {0};
    enum outcome outcome = STORED;

    if (volume_reader_read(reader, stamps, set.n_volumes * IMAGE_STAMP_SIZE, &failure) != FLY_OK) {
        (void)backup_fail_call(job, &failure);
        outcome = session_interrupted() ? BACKUP_FAILED : HOST_FAILED;
    }
    for (size_t i = 0; outcome == STORED && i < set.n_volumes; i++) {
        const Fly__V1__SavedVolume *old = reusable(s, set.volumes[i]);
        Fly__V1__SavedVolume *v = describe(s, set.volumes[i]);
        uint8_t *stamp = stamps + i * IMAGE_STAMP_SIZE;
        v->time_ms = time_ms;
        if (!sodium_is_zero(stamp, IMAGE_STAMP_SIZE)) {
            v->stamp = (ProtobufCBinaryData){IMAGE_STAMP_SIZE, stamp};
            v->image = old != NULL && memcmp(old->stamp.data, stamp, IMAGE_STAMP_SIZE) == 0
                           ? old->image
                           : NULL;
        }
        outcome = store(s, v, (struct export){set.volumes[i], reader});
    }
    volume_reader_destroy(reader);
    return outcome;
}

/* `tried`: a moment of this volume alone has failed. The plain export may still succeed. */
static bool store_alone(struct saving *s, Fly__V1__HostVolume *v, bool tried)
{
    enum outcome outcome = tried ? HOST_FAILED : store_moment(s, (struct volume_set){&v, 1});
    const enum fly_status status = s->job->error.status;

    if (outcome == HOST_FAILED && status != FLY_UNAVAILABLE && status != FLY_DEADLINE_EXCEEDED) {
        outcome = store(s, describe(s, v), (struct export){v, NULL});
    }
    if (outcome == HOST_FAILED) {
        save_keep_previous(s, v->subject, v->name, s->job->error.text);
    }
    return outcome != BACKUP_FAILED;
}

/* --- sets --- */

/* An app with its own databases. */
struct unit {
    const Fly__V1__App *app;
    struct database_list databases;
};

static const Fly__V1__App *listed_at(const void *list, size_t index)
{
    return ((const Fly__V1__ListAppsReply *)list)->apps[index]->app;
}

static struct unit unit_at(const struct saving *s, size_t index)
{
    const struct app_catalog catalog = {listed_at, s->apps, s->apps->n_apps};
    const Fly__V1__App *app = listed_at(s->apps, index);
    struct app_databases databases;

    databases_of_app(&catalog, app, &databases);
    return (struct unit){app, databases.own};
}

static bool uses(const struct unit *unit, const Fly__V1__HostVolume *v)
{
    for (size_t i = 0; i < unit->databases.count; i++) {
        if (backup_volume_user(unit->databases.apps[i], v->subject, v->name) != NULL) {
            return true;
        }
    }
    return backup_volume_user(unit->app, v->subject, v->name) != NULL;
}

static size_t count_used(const struct unit *unit, struct volume_set set)
{
    size_t count = 0;

    for (size_t i = 0; i < set.n_volumes; i++) {
        count += uses(unit, set.volumes[i]);
    }
    return count;
}

static void note_one_by_one(struct saving *s, const Fly__V1__App *app, const char *cause)
{
    Fly__V1__BackupOmission *note = backup_message(s->job, &fly__v1__backup_omission__descriptor);

    note->owner = app->owner;
    note->app = app->name;
    note->text = backup_text(s->job, "the volumes of %s of %s are from different moments: %s",
                             app->name, app->owner, cause);
    command_say(s->job->command, "%s", note->text);
    if (s->manifest->n_one_by_one < NOTES_MAX) {
        BACKUP_APPEND(s->job, s->manifest, one_by_one, note);
    }
}

static bool store_set(struct saving *s, struct volume_set set)
{
    const enum outcome outcome = store_moment(s, set);
    const struct fly_error *error = &s->job->error;
    bool ok = outcome != BACKUP_FAILED;

    for (size_t i = 0; outcome == HOST_FAILED && i < s->apps->n_apps; i++) {
        const struct unit unit = unit_at(s, i);
        if (count_used(&unit, set) > 1) {
            note_one_by_one(s, unit.app, error->text);
        }
    }
    for (size_t i = 0; outcome == HOST_FAILED && ok && i < set.n_volumes; i++) {
        Fly__V1__HostVolume *v = set.volumes[i];
        ok = save_find_volume(s->manifest, v->subject, v->name) != NULL ||
             store_alone(s, v, set.n_volumes == 1);
    }
    return ok;
}

/* Gives the unit's volumes on each host one label. Apps that share a volume thus share a set. */
static void join_volumes(struct saving *s, const struct unit *unit, struct volume_set all,
                         size_t *labels)
{
    size_t hosts = 0;

    for (size_t i = 0; i < all.n_volumes; i++) {
        if (!uses(unit, all.volumes[i])) {
            continue;
        }
        size_t first = 0;
        while (all.volumes[first]->slice != all.volumes[i]->slice ||
               !uses(unit, all.volumes[first])) {
            first++;
        }
        hosts += first == i;
        const size_t old = labels[i];
        for (size_t k = 0; k < all.n_volumes; k++) {
            labels[k] = labels[k] == old ? labels[first] : labels[k];
        }
    }
    if (hosts > 1) {
        note_one_by_one(s, unit->app,
                        "they are on different hosts; `flyrpc volume move` joins them");
    }
}

static int by_name(const void *a, const void *b)
{
    return strcmp((*(Fly__V1__HostVolume *const *)a)->name,
                  (*(Fly__V1__HostVolume *const *)b)->name);
}

bool save_images(struct saving *s, Fly__V1__HostVolume **volumes, size_t count)
{
    size_t *labels = backup_alloc(s->job, count * sizeof labels[0]);
    bool ok = true;

    if (count > 0) {
        qsort((void *)volumes, count, sizeof(void *), by_name);
    }
    for (size_t i = 0; i < count; i++) {
        labels[i] = i;
    }
    for (size_t i = 0; i < s->apps->n_apps; i++) {
        const struct unit unit = unit_at(s, i);
        join_volumes(s, &unit, (struct volume_set){volumes, count}, labels);
    }
    for (size_t label = 0; ok && label < count; label++) {
        struct volume_set set = {0};
        for (size_t i = 0; i < count; i++) {
            if (labels[i] == label) {
                BACKUP_APPEND(s->job, &set, volumes, volumes[i]);
            }
        }
        ok = set.n_volumes == 0 || store_set(s, set);
    }
    return ok;
}
