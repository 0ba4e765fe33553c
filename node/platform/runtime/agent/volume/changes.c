/* changes - snapshots, restores, growth and removal of volumes. */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/platform/runtime/agent/volume/volume.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/base/time.h"
#include "proto/model/workload.h"

#define NO_TRASH "the host cannot keep it in its trash: free disk space there, or add --purge"

/* The arguments for volumes.sh. */
struct order {
    const char *verb;
    uint64_t number; /* of a snapshot, or a size; 0: none */
    bool trashes;    /* the volume goes to the trash */
    bool purges;     /* the whole volume is deleted at once */
    bool overwrites; /* the replaced data is deleted at once */
};

/* --- checks. False: v->failed says why not. --- */

__attribute__((format(printf, 2, 3))) static bool refuse(struct volume *v, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(v->failed, sizeof v->failed, format, arguments);
    va_end(arguments);
    return false;
}

static bool has_space(struct agent *a, struct volume *v, uint64_t bytes, const char *what)
{
    struct fly_error error;

    return folders_check_disk(a, bytes, what, &error) == FLY_OK || refuse(v, "%s", error.text);
}

static bool is_created(struct volume *v)
{
    return v->pb.size_bytes != 0 || refuse(v, "not created yet: its first VM has not started");
}

static uint32_t last_snapshot(const struct volume *v)
{
    return v->pb.n_snapshots > 0 ? v->snapshots[v->pb.n_snapshots - 1].number : 0;
}

static bool has_snapshot(struct volume *v, uint32_t number)
{
    return volume_has_snapshot(v, number) ||
           (number != 0 ? refuse(v, "no snapshot %u exists", number)
                        : refuse(v, "no snapshot exists"));
}

static bool may_snapshot(struct agent *a, struct volume *v)
{
    if (v->pb.n_snapshots == VOLUMES_SNAPSHOTS_MAX) {
        return refuse(v, "the limit of %d snapshots is reached: remove one", VOLUMES_SNAPSHOTS_MAX);
    }
    return is_created(v) && has_space(a, v, v->stored_bytes, "a copy");
}

static bool may_restore(struct agent *a, struct volume *v, uint32_t number, bool purge)
{
    struct fly_error error;
    uint64_t bytes = v->pb.size_bytes;

    for (size_t i = 0; v->pb.thin && i < v->pb.n_snapshots; i++) {
        bytes = v->snapshots[i].number == number ? v->snapshots[i].bytes : bytes;
    }
    return has_snapshot(v, number) && has_space(a, v, bytes, "a copy") &&
           (purge || trash_has_room(a) || refuse(v, VOLUME_NO_TRASH_FOR_REPLACED)) &&
           (volume_release(a, v->owner, v->name, &error) == FLY_OK || refuse(v, "%s", error.text));
}

static bool may_grow(struct agent *a, struct volume *v, uint64_t size)
{
    char text[FLY_TIME_TEXT_SIZE];
    struct fly_error error;

    fly_size_format(v->pb.size_bytes, text);
    if (size < v->pb.size_bytes && v->pb.thin) {
        return false; /* without a failure, because it can hold that much already */
    }
    if (size < v->pb.size_bytes) {
        return refuse(v,
                      "its size is %s, and a volume cannot shrink: export it, and import it with "
                      "a smaller --size",
                      text);
    }
    if (size > WORKLOAD_DISK_MAX) {
        return refuse(v, "a volume's size is limited to 10 TB");
    }
    if (!is_created(v) || size == v->pb.size_bytes ||
        !has_space(a, v, v->pb.thin ? 0 : size - v->pb.size_bytes, "the larger volume")) {
        return false;
    }
    (void)volume_release(a, v->owner, v->name, &error); /* the host may grow it while VMs run */
    return true;
}

static bool may_change(struct agent *a, struct volume *v, const Fly__V1__ChangeVolumeRequest *q,
                       struct order *out)
{
    v->failed[0] = '\0';
    if (v->pb.busy || a->volumes.change_count == VOLUMES_CHANGES_MAX) {
        return refuse(v, "another volume operation is in progress: try again in a moment");
    }
    if (q->change == FLY__V1__VOLUME_CHANGE__VOLUME_CHANGE_SNAPSHOT) {
        *out = (struct order){.verb = "snapshot", .number = (uint64_t)last_snapshot(v) + 1};
        return may_snapshot(a, v);
    }
    if (q->change == FLY__V1__VOLUME_CHANGE__VOLUME_CHANGE_RESTORE) {
        *out = (struct order){.verb = "restore",
                              .number = q->snapshot != 0 ? q->snapshot : last_snapshot(v),
                              .overwrites = q->purge};
        return may_restore(a, v, (uint32_t)out->number, q->purge);
    }
    if (q->change == FLY__V1__VOLUME_CHANGE__VOLUME_CHANGE_GROW) {
        *out = (struct order){.verb = "grow", .number = q->size_bytes};
        return may_grow(a, v, q->size_bytes);
    }
    if (q->change != FLY__V1__VOLUME_CHANGE__VOLUME_CHANGE_REMOVE) {
        return refuse(v, "its host does not support this operation: upgrade the host");
    }
    *out = (struct order){.verb = q->snapshot != 0 && !q->purge ? "trash-snapshot" : "remove",
                          .number = q->snapshot,
                          .purges = q->snapshot == 0 && q->purge,
                          .trashes = q->snapshot == 0 && !q->purge && v->pb.size_bytes != 0};
    if (q->snapshot != 0 && !has_snapshot(v, q->snapshot)) {
        return false;
    }
    if (q->snapshot == 0 && v->holder.vm != 0) {
        return refuse(v, "attached to VM %s: destroy the VM first", v->holder.name);
    }
    return q->purge || v->pb.size_bytes == 0 || trash_has_room(a) || refuse(v, NO_TRASH);
}

/* --- changes --- */

static void on_changed(struct child_run *child, int status)
{
    struct volume_change *c = FLY_CONTAINER(child, struct volume_change, child);

    if (status != 0) {
        volumes_begin(c->agent); /* it may have been killed */
    }
    if (c->trash_id[0] != '\0') {
        trash_end_volume(c->agent, c->trash_id);
    }
    if (c->purges && status == 0) {
        trash_limit_upgrades(c->agent, c->owner, c->name, 0);
    }
    fly_list_drop(&c->link);
    c->agent->volumes.change_count--;
    free(c);
}

static void begin(struct agent *a, struct volume *v, struct order order)
{
    char directory[VOLUME_PATH_SIZE];
    char words[PATH_MAX + 2 * VOLUME_PATH_SIZE];
    char number[VOLUME_NUMBER_SIZE] = "";
    struct volume_change *c = calloc(1, sizeof *c);

    FLY_CHECK(c != NULL);
    const char *const more[] = {number, order.overwrites ? "purge" : c->trash_id, NULL};
    if (order.trashes && !trash_begin_volume(a, v, c->trash_id)) {
        (void)refuse(v, NO_TRASH);
        free(c);
        return;
    }
    if (strcmp(order.verb, "remove") == 0 && order.number == 0) {
        volume_witness_drop(a, v->owner, v->name);
    }
    c->agent = a;
    c->purges = order.purges;
    c->child = (struct child_run){.loop = &a->loop, .watch.fd = -1, .ended = on_changed};
    memcpy(c->owner, v->owner, sizeof c->owner);
    memcpy(c->name, v->name, sizeof c->name);
    (void)snprintf(directory, sizeof directory, "%s/%s", v->owner, v->name);
    (void)snprintf(words, sizeof words, "%s/volumes/%s/words", a->dir, directory);
    if (order.number != 0) {
        (void)snprintf(number, sizeof number, "%llu", (unsigned long long)order.number);
    }
    if (!volume_script_run(a, &c->child, order.verb, directory, more, words, -1)) {
        (void)refuse(v, "the host cannot start the operation: %s", strerror(errno));
        free(c);
        return;
    }
    fly_list_append(&a->volumes.changes, &c->link);
    a->volumes.change_count++;
    v->pb.busy = 1;
    v->pb.percent = 0;
}

static void answer(struct agent *a, const Fly__V1__ChangeVolumeRequest *q, uint64_t cursor,
                   uint64_t ticket)
{
    const bool here = q != NULL && (q->machine[0] == '\0' || a->config.machine == NULL ||
                                    strcmp(q->machine, a->config.machine) == 0);
    struct order order = {.number = 0};
    struct volume v;

    if (here && (q->name[0] == '\0' || q->subject[0] == '\0')) {
        volume_tell_page(a, q->subject, cursor, ticket);
        return;
    }
    const bool found = here && volume_read(a, q->subject, q->name, &v);
    if (found && q->change != FLY__V1__VOLUME_CHANGE__VOLUME_CHANGE_NONE &&
        may_change(a, &v, q, &order)) {
        begin(a, &v, order);
    }
    if (here && !found && q->change == FLY__V1__VOLUME_CHANGE__VOLUME_CHANGE_REMOVE &&
        q->snapshot == 0 && fly_name_ok(q->subject) && volume_name_ok(q->name)) {
        volume_witness_drop(a, q->subject, q->name); /* the user gives a vanished volume up */
    }
    volume_tell(a, found ? &v : NULL, ticket);
}

void volumes_answer(struct agent *a, enum agent_question question, const struct agent_upload *about,
                    uint64_t ticket)
{
    if (question == AGENT_TRANSFER) {
        volume_transfer_answer(a, about->bytes, ticket);
        return;
    }
    Fly__V1__ChangeVolumeRequest *q =
        fly__v1__change_volume_request__unpack(NULL, about->bytes.size, about->bytes.data);

    answer(a, q, about->offset, ticket);
    if (q != NULL) {
        fly__v1__change_volume_request__free_unpacked(q, NULL);
    }
}

void volumes_init(struct agent *a)
{
    a->volumes.dir = (struct folder){.fd = -1, .lock_fd = -1};
    a->volumes.cleans = (struct child_run){.loop = &a->loop, .watch.fd = -1};
    fly_list_init(&a->volumes.changes);
    fly_list_init(&a->volumes.transfers);
    fly_list_init(&a->volumes.upgrades);
}

void volumes_close(struct agent *a)
{
    for (struct fly_list *at = a->volumes.changes.next, *next; at != &a->volumes.changes;
         at = next) {
        next = at->next;
        struct volume_change *c = FLY_CONTAINER(at, struct volume_change, link);
        loop_close(&a->loop, &c->child.watch);
        free(c);
    }
    volume_transfers_close(a);
    volume_upgrades_close(a);
    volume_usage_close(a);
    loop_close(&a->loop, &a->volumes.cleans.watch);
    folder_close(&a->volumes.dir);
}
