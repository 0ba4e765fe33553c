/*
 * apps - destroyed apps in the trash. Their workloads and sealed secrets stay where they are, and
 * the entry only pins them (pins.h). Its file `app` is the packed fly.v1.TrashedApp.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/platform/runtime/agent/trash/app_id.h"
#include "node/platform/runtime/agent/trash/pins.h"
#include "node/platform/runtime/agent/trash/trash.h"
#include "proto/base/check.h"
#include "proto/base/clock_watch.h"
#include "proto/base/file.h"
#include "proto/base/id.h"
#include "proto/base/log.h"
#include "proto/model/archive.h"
#include "proto/model/workload.h"

#define RECORD "app"

/* --- keeping and purging --- */

struct selection {
    const char *owner;
    int64_t until_ms;
    const Fly__V1__AppRelease *release; /* NULL: every release, also a dropped one */
    struct workload_pins found;
};

static bool is_in_release(const Fly__V1__AppRelease *release, const Fly__V1__Release *of)
{
    for (size_t i = 0; i < release->n_processes; i++) {
        const Fly__V1__AppProcess *p = release->processes[i];
        if (strcmp(p->digest, of->digest) == 0 &&
            (of->number == release->number || of->number == p->release)) {
            return true;
        }
    }
    return false;
}

static void select_workload(void *user, const struct fly_workload *digest,
                            const Fly__V1__Workload *w, const struct stat *info)
{
    struct selection *s = user;

    if (strcmp(w->owner, s->owner) == 0 && w->release->time_ms <= s->until_ms &&
        (s->release == NULL ||
         (!releases_is_dropped(info) && is_in_release(s->release, w->release)))) {
        pins_add(&s->found, digest);
    }
}

void trash_purge_app(struct agent *a, const char *owner, const char *name, int64_t until_ms)
{
    struct selection s = {.owner = owner, .until_ms = until_ms};
    struct workload_pins pinned = {.count = 0};
    char hex[2 * FLY_WORKLOAD_SIZE + 1];
    char secrets[sizeof hex + sizeof ".env"];

    (void)store_each_of_app(a, name, select_workload, &s);
    const bool known = s.found.count > 0 && pins_read_all(a, &pinned);
    for (size_t i = 0; known && i < s.found.count; i++) {
        const struct fly_workload *digest = &s.found.digests[i];
        if (pins_include(&pinned, digest)) {
            continue;
        }
        fly_hex_encode(digest->bytes, sizeof digest->bytes, hex);
        (void)snprintf(secrets, sizeof secrets, "%s.env", hex);
        store_remove(a, digest, secrets); /* a destroyed VM never starts again */
        if (store_uses(a, digest) == 0) {
            store_remove(a, digest, hex);
        }
    }
    free(s.found.digests);
    free(pinned.digests);
}

/* False: errno. */
static bool write_entry(int trash, struct trash_entry *entry, const Fly__V1__TrashedApp *app,
                        const struct workload_pins *pins)
{
    uint8_t *packed = malloc(fly__v1__trashed_app__get_packed_size(app) + 1);

    FLY_CHECK(packed != NULL);
    const size_t size = fly__v1__trashed_app__pack(app, packed);
    const bool written = trash_begin(trash, entry) &&
                         trash_write(trash, entry->id, RECORD, packed, size) &&
                         trash_write(trash, entry->id, TRASH_DATA, pins->digests,
                                     pins->count * sizeof pins->digests[0]);
    free(packed);
    return written;
}

/* The node repeats this request before each sweep of the app's releases. The first sweep drops the
 * workloads, so an entry that was restored or emptied does not return. An app without a
 * workload has `keepers` in the first request instead. */
void trash_keep_app(struct agent *a, const char *owner, const char *name,
                    const Fly__V1__TrashedApp *app)
{
    struct selection s = {.owner = owner, .until_ms = app->destroyed_ms, .release = app->release};
    struct trash_entry entry = {.kind = TRASH_APP, .deleted_ms = app->destroyed_ms};
    struct trash_entry existing;

    if (app->release == NULL) {
        trash_purge_app(a, owner, name, app->destroyed_ms);
        written_purge(a, owner, name, app->destroyed_ms);
        return;
    }
    (void)fly_copy_string(entry.owner, sizeof entry.owner, owner);
    (void)fly_copy_string(entry.name, sizeof entry.name, name);
    (void)snprintf(entry.detail, sizeof entry.detail, app->pending ? "no release" : "release %u",
                   app->release->number);
    trash_app_id(entry.owner, entry.name, entry.deleted_ms, entry.id);
    const struct timeline timeline = clock_watch_timeline();
    entry.written_ms = timeline_wall_ms(&timeline);
    if (trash_expires_ms(&entry, &timeline) <= entry.written_ms ||
        (trash_read(trash_dir(a), entry.id, &existing) && existing.state != TRASH_PENDING)) {
        return;
    }
    (void)store_each_of_app(a, name, select_workload, &s);
    if (s.found.count > 0 || app->n_keepers > 0) {
        trash_discard(trash_dir(a), entry.id); /* what a crash may have left */
        if (!write_entry(trash_dir(a), &entry, app, &s.found)) {
            fly_log_warn("trash.not_kept", F_STR("name", name), F_STR("reason", strerror(errno)));
            trash_delete(a, entry.id);
        }
    }
    free(s.found.digests);
}

/* --- reading --- */

struct contents {
    Fly__V1__TrashContents pb;
    uint32_t number; /* of the release that `workload` is from */
    uint8_t record[ARCHIVE_PIECE_MAX];
    uint8_t workload[WORKLOAD_BYTES_MAX];
    uint8_t env[ENV_SEALED_MAX];
};

static void read_record(struct agent *a, const char *id, struct contents *out)
{
    char path[TRASH_PATH_SIZE];
    const ssize_t size = fly_file_read(trash_dir(a), trash_path(id, RECORD, path), FILE_FOLLOW,
                                       out->record, sizeof out->record);

    out->pb.app = size > 0 ? fly__v1__trashed_app__unpack(NULL, (size_t)size, out->record) : NULL;
}

/* An unchanged service may be stored under two release numbers, and the later one counts. */
static void read_process(struct agent *a, const struct fly_workload *digest,
                         const Fly__V1__TrashQuestion *q, struct contents *out)
{
    uint8_t memory[WORKLOAD_ARENA_SIZE] __attribute__((aligned(16)));
    struct fly_arena arena = fly_arena_over(memory, sizeof memory);
    const Fly__V1__Workload *w = NULL;
    struct fly_error error;
    size_t env_size = 0;

    if (store_read(a, digest, &arena, &w, &error) != FLY_OK || w->release == NULL ||
        strcmp(w->release->digest, q->digest) != 0 || w->release->number <= out->number ||
        (w->env_commitment.len > 0 &&
         !variables_give(a, digest, q->key.data, out->env, &env_size))) {
        return;
    }
    out->number = w->release->number;
    out->pb.env = (ProtobufCBinaryData){env_size, out->env};
    out->pb.workload =
        (ProtobufCBinaryData){fly__v1__workload__pack(w, out->workload), out->workload};
}

struct fly_bytes trash_read_app(struct agent *a, const char *id, const Fly__V1__TrashQuestion *q)
{
    Fly__V1__TrashReply reply = FLY__V1__TRASH_REPLY__INIT;
    struct contents *contents = calloc(1, sizeof *contents);
    struct workload_pins pins = {.count = 0};

    FLY_CHECK(contents != NULL);
    Fly__V1__TrashContents *pb = &contents->pb;
    fly__v1__trash_contents__init(pb);
    if (q->digest[0] == '\0') {
        read_record(a, id, contents);
    } else if (q->key.len == ENV_KEY_SIZE) {
        (void)pins_read(trash_dir(a), id, &pins);
    }
    for (size_t i = 0; i < pins.count; i++) {
        read_process(a, &pins.digests[i], q, contents);
    }
    reply.contents = &pb;
    reply.n_contents = pb->app != NULL || pb->workload.len > 0;
    uint8_t *packed = malloc(fly__v1__trash_reply__get_packed_size(&reply) + 1);
    FLY_CHECK(packed != NULL);
    const size_t size = fly__v1__trash_reply__pack(&reply, packed);
    fly__v1__trashed_app__free_unpacked(pb->app, NULL);
    free(pins.digests);
    free(contents);
    return (struct fly_bytes){packed, size};
}
