/* answer - the questions that a node asks about its host's trash. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/platform/runtime/agent/trash/trash.h"
#include "proto/base/check.h"
#include "proto/base/clock_watch.h"
#include "proto/base/id.h"

enum { PAGE_BYTES = 16 << 10 };

/* Packed replies, one behind the other, are one reply. */
struct page {
    uint8_t bytes[2 * PAGE_BYTES];
    size_t size;
};

static Fly__V1__TrashKind kind_of(const struct trash_entry *entry)
{
    if (strcmp(entry->kind, TRASH_VOLUME) == 0) {
        return FLY__V1__TRASH_KIND__TRASH_KIND_VOLUME;
    }
    if (strcmp(entry->kind, TRASH_DATABASE) == 0) {
        return FLY__V1__TRASH_KIND__TRASH_KIND_DATABASE;
    }
    if (strcmp(entry->kind, TRASH_WRITTEN) == 0) {
        return FLY__V1__TRASH_KIND__TRASH_KIND_WRITTEN;
    }
    if (strcmp(entry->kind, TRASH_APP) == 0) {
        return FLY__V1__TRASH_KIND__TRASH_KIND_APP;
    }
    if (trash_is_snapshot(entry)) {
        return FLY__V1__TRASH_KIND__TRASH_KIND_SNAPSHOT;
    }
    return strcmp(entry->kind, TRASH_FILES) == 0 ? FLY__V1__TRASH_KIND__TRASH_KIND_FILES
                                                 : FLY__V1__TRASH_KIND__TRASH_KIND_UNKNOWN;
}

static void append(struct page *page, struct trash_entry *entry, Fly__V1__WrittenFiles *written,
                   bool busy, char *failed)
{
    Fly__V1__TrashReply reply = FLY__V1__TRASH_REPLY__INIT;
    Fly__V1__TrashEntry pb = FLY__V1__TRASH_ENTRY__INIT;
    Fly__V1__TrashEntry *pointer = &pb;
    const struct timeline timeline = clock_watch_timeline();
    static const char held[] = "; held for its first day";
    char detail[TRASH_DETAIL_SIZE + sizeof held];

    (void)snprintf(detail, sizeof detail, "%s%s", entry->detail, entry->held ? held : "");
    pb.id = entry->id;
    pb.kind = kind_of(entry);
    pb.subject = entry->owner;
    pb.name = entry->name;
    pb.detail = detail;
    pb.origin = entry->of_old_copy ? FLY__V1__TRASH_ORIGIN__TRASH_ORIGIN_OLD_COPY
                                   : FLY__V1__TRASH_ORIGIN__TRASH_ORIGIN_OTHER;
    pb.held = entry->held;
    pb.bytes = entry->bytes;
    pb.deleted_ms = entry->deleted_ms;
    pb.expires_ms = trash_expires_ms(entry, &timeline);
    pb.evicted_ms = entry->evicted_ms;
    pb.written = written;
    pb.busy = busy;
    pb.failed = failed;
    reply.entries = &pointer;
    reply.n_entries = 1;
    FLY_CHECK(fly__v1__trash_reply__get_packed_size(&reply) <= sizeof page->bytes - page->size);
    page->size += fly__v1__trash_reply__pack(&reply, page->bytes + page->size);
}

static bool is_selected(const Fly__V1__TrashQuestion *q, const struct trash_entry *entry)
{
    bool named = q->n_ids == 0;

    for (size_t i = 0; i < q->n_ids; i++) {
        named = named || strcmp(q->ids[i], entry->id) == 0;
    }
    /* A client that does not know the kind would find an app's name ambiguous. */
    const bool is_hidden = q->action == FLY__V1__TRASH_ACTION__TRASH_ACTION_LIST && q->n_ids == 0 &&
                           !q->with_written && strcmp(entry->kind, TRASH_WRITTEN) == 0;
    return named && !is_hidden && entry->state != TRASH_PENDING &&
           (q->subject[0] == '\0' || strcmp(q->subject, entry->owner) == 0) &&
           (!q->only_evicted || entry->state == TRASH_EVICTED);
}

/* The caller frees it. NULL: the entry is not one of a replica. */
static Fly__V1__WrittenFiles *read_contents(struct agent *a, const char *id)
{
    uint8_t packed[TRASH_CONTENTS_BYTES];
    const size_t size = trash_read_contents(trash_dir(a), id, packed);

    return size > 0 ? fly__v1__written_files__unpack(NULL, size, packed) : NULL;
}

static void act_on(struct agent *a, const Fly__V1__TrashQuestion *q, struct trash_entry *entry,
                   struct page *page)
{
    struct fly_error error = {.status = FLY_OK};
    char failed[VOLUME_FAILED_SIZE] = "";

    if (q->action == FLY__V1__TRASH_ACTION__TRASH_ACTION_RESTORE) {
        const bool accepted = trash_restore(a, entry, q->name, &error) == FLY_OK;
        append(page, entry, NULL, accepted && trash_is_restoring(a, entry->id),
               accepted ? failed : error.text);
    } else if (q->action == FLY__V1__TRASH_ACTION__TRASH_ACTION_EMPTY) {
        trash_delete(a, entry->id);
        if (strcmp(entry->kind, TRASH_APP) == 0) {
            trash_purge_app(a, entry->owner, entry->name, entry->deleted_ms);
        }
        append(page, entry, NULL, false, failed);
    } else {
        const bool busy = trash_is_restoring(a, entry->id);
        if (!busy) {
            trash_restore_error(a, entry->id, failed);
        }
        Fly__V1__WrittenFiles *written = q->with_written ? read_contents(a, entry->id) : NULL;
        append(page, entry, written, busy, failed);
        fly__v1__written_files__free_unpacked(written, NULL);
    }
}

static uint64_t cursor_of(const struct trash_entry *entry)
{
    uint64_t number = 0;

    (void)fly_crockford_decode(entry->id, TRASH_ID_DIGITS, &number);
    return number + 1;
}

static int by_cursor(const void *x, const void *y)
{
    const uint64_t a = cursor_of(x);
    const uint64_t b = cursor_of(y);

    return (a > b) - (a < b);
}

/* The order of ids lets a listing continue although entries come and go between its pages. */
static void answer_page(struct agent *a, const Fly__V1__TrashQuestion *q, uint64_t cursor,
                        uint64_t ticket)
{
    struct page page = {.size = 0};
    struct agent_told told = {.have = 0};

    if (cursor == 0 && q->action == FLY__V1__TRASH_ACTION__TRASH_ACTION_LIST) {
        trash_check(a); /* so that it lists nothing that the disk cannot hold */
    }
    const struct trash_listing all = trash_list(trash_dir(a));
    if (!all.complete && trash_dir(a) >= 0) {
        (void)fly_error_set(&told.error, FLY_UNAVAILABLE, "the host cannot read its trash");
    } else if (all.count > 0) {
        qsort(all.entries, all.count, sizeof all.entries[0], by_cursor);
    }
    for (size_t i = 0; all.complete && i < all.count && page.size < PAGE_BYTES; i++) {
        if (cursor_of(&all.entries[i]) > cursor && is_selected(q, &all.entries[i])) {
            act_on(a, q, &all.entries[i], &page);
        }
        told.have = cursor_of(&all.entries[i]);
        told.comes = i + 1 < all.count;
    }
    free(all.entries);
    told.bytes = (struct fly_bytes){page.bytes, page.size};
    a->hooks.told(a->hooks.user, ticket, &told);
}

static void answer_once(struct agent *a, const Fly__V1__TrashQuestion *q, uint64_t ticket)
{
    struct agent_told told = {.have = 0};
    struct trash_entry entry;

    if (q != NULL && q->action == FLY__V1__TRASH_ACTION__TRASH_ACTION_MEASURE) {
        told.have = trash_bytes(trash_dir(a));
    } else if (q != NULL && q->action == FLY__V1__TRASH_ACTION__TRASH_ACTION_KEEP_APP &&
               q->app != NULL && fly_name_ok(q->subject) && fly_name_ok(q->name)) {
        trash_keep_app(a, q->subject, q->name, q->app);
    } else if (q == NULL || q->action != FLY__V1__TRASH_ACTION__TRASH_ACTION_READ ||
               q->n_ids != 1) {
        (void)fly_error_set(&told.error, FLY_INVALID_ARGUMENT, "invalid question about the trash");
    } else if (trash_read(trash_dir(a), q->ids[0], &entry) && is_selected(q, &entry) &&
               entry.state == TRASH_KEPT && strcmp(entry.kind, TRASH_APP) == 0) {
        told.bytes = trash_read_app(a, entry.id, q);
    }
    a->hooks.told(a->hooks.user, ticket, &told);
    free((void *)(uintptr_t)told.bytes.data);
}

/* Only the host that has the files answers with an entry. */
static void answer_keep(struct agent *a, const Fly__V1__TrashQuestion *q, uint64_t ticket)
{
    struct trash_entry entry = {.kind = TRASH_WRITTEN};
    struct fly_error error = {.status = FLY_OK};
    struct page page = {.size = 0};

    (void)fly_copy_string(entry.id, sizeof entry.id, q->ids[0]);
    if (trash_keep_files(a, q, &error)) {
        append(&page, &entry, NULL, false, error.text);
    }
    a->hooks.told(a->hooks.user, ticket, &(struct agent_told){.bytes = {page.bytes, page.size}});
}

void trash_answer(struct agent *a, const struct agent_upload *about, uint64_t ticket)
{
    Fly__V1__TrashQuestion *q =
        fly__v1__trash_question__unpack(NULL, about->bytes.size, about->bytes.data);

    if (q != NULL &&
        (q->action == FLY__V1__TRASH_ACTION__TRASH_ACTION_LIST ||
         q->action == FLY__V1__TRASH_ACTION__TRASH_ACTION_EMPTY ||
         (q->action == FLY__V1__TRASH_ACTION__TRASH_ACTION_RESTORE && q->n_ids == 1))) {
        answer_page(a, q, about->offset, ticket);
    } else if (q != NULL && q->action == FLY__V1__TRASH_ACTION__TRASH_ACTION_PREDICT) {
        written_predict(a, q, ticket);
    } else if (q != NULL && q->action == FLY__V1__TRASH_ACTION__TRASH_ACTION_KEEP_FILES &&
               q->keep != NULL && q->n_ids == 1 && fly_name_ok(q->subject)) {
        answer_keep(a, q, ticket);
    } else if (q != NULL && q->action == FLY__V1__TRASH_ACTION__TRASH_ACTION_SNAPSHOT) {
        volume_upgrade_answer(a, q, ticket);
    } else {
        answer_once(a, q, ticket);
    }
    fly__v1__trash_question__free_unpacked(q, NULL);
}
