#include "node/platform/storage/volume_records.h"

#include <stdlib.h>

#include "node/ledger/ledger_sync.h"
#include "node/platform/apps/core/volume_guard.h"
#include "node/platform/platform_base/handler.h"
#include "node/platform/storage/feature_state.h"
#include "node/platform/storage/volume_lookup.h"
#include "node/server/front_timers.h"
#include "node/server/pool.h"
#include "node/server/version_gate.h"
#include "proto/base/append.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/model/workload.h"

enum {
    /* The pause between two listings doubles, from the last sign of a change on. */
    PAUSE_MIN_MS = 50,
    PAUSE_UNFINISHED_MS = 2000,
    PAUSE_MAX_MS = 60000,
    COPIES_MS = 3000, /* gossip suspects a dead peer sooner, so this is for one with a bad disk */
    COPIES_POLL_MS = 5,
};

static bool may_record(const struct front *f)
{
    return f->config.platform->fetch != NULL && front_allows(f, CHANGE_VOLUME_RECORDS);
}

/* --- listings --- */

/* The agent may answer after the front has gone. */
struct listing_call {
    struct front *front; /* NULL: it has */
    enum agent_question question;
    struct volume_listing listing;
};

struct apps_homes {
    struct volume_lookup lookup; /* first, because the table's hooks share one argument */
    struct app_records records;
};

static uint32_t home_of(const void *user, const struct volume_key *key)
{
    const struct app_records *records = &((const struct apps_homes *)user)->records;

    for (size_t i = 0; records->complete && i < records->count; i++) {
        const Fly__V1__AppProcess *p = volume_guard_user(records->apps[i], key->owner, key->name);
        if (p != NULL) {
            return p->slice;
        }
    }
    return 0;
}

static bool publish(struct front *f, struct volume_listing *listing)
{
    struct apps_homes homes;
    struct pool pool = {0};

    volume_lookup_begin(&homes.lookup, f, NULL);
    homes.lookup.table.home = home_of;
    f->config.platform->sharing->records(f, &pool, &homes.records);
    if (listing->count > 0) {
        qsort(listing->volumes, listing->count, sizeof listing->volumes[0], volume_key_compare);
    }
    const bool unfinished = volume_table_publish(&homes.lookup.table, listing);
    pool_free(&pool);
    return unfinished;
}

static void end_listing(struct listing_call *call, bool is_whole)
{
    struct front *f = call->front;

    if (f != NULL) {
        struct volume_watch *w = &storage_state(f)->volumes;
        const bool is_settled = is_whole && !publish(f, &call->listing);
        const int64_t pause_ms = earlier_ms(w->pause_ms * 2 + PAUSE_MIN_MS,
                                            is_settled ? PAUSE_MAX_MS : PAUSE_UNFINISHED_MS);
        w->call = NULL;
        w->ended_ms = host_now().boot_ms;
        w->due_ms = w->ended_ms + w->pause_ms;
        w->pause_ms = pause_ms;
    }
    free(call->listing.volumes);
    free(call);
}

static void take_page(struct volume_listing *listing, const Fly__V1__VolumesReply *page)
{
    listing->volumes = reallocarray(listing->volumes, listing->count + page->n_volumes + 1,
                                    sizeof listing->volumes[0]);
    FLY_CHECK(listing->volumes != NULL);
    for (size_t i = 0; i < page->n_volumes; i++) {
        const Fly__V1__HostVolume *v = page->volumes[i];
        listing->volumes[listing->count++] = (struct listed_volume){
            volume_key_of(v->subject, v->name), .created = v->size_bytes != 0, .busy = v->busy};
    }
}

static void take_vanished(struct front *f, const Fly__V1__VolumesReply *page)
{
    struct volume_lookup lookup;

    volume_lookup_begin(&lookup, f, NULL);
    for (size_t i = 0; i < page->n_volumes; i++) {
        const struct volume_key key =
            volume_key_of(page->volumes[i]->subject, page->volumes[i]->name);
        volume_table_note_vanished(&lookup.table, &key);
    }
}

static void ask_page(struct listing_call *call, uint64_t cursor);

static void on_page(void *user, uint64_t ticket, const struct agent_told *told)
{
    struct listing_call *call = user;
    Fly__V1__VolumesReply *page =
        call->front != NULL && told->error.status == FLY_OK
            ? fly__v1__volumes_reply__unpack(NULL, told->bytes.size, told->bytes.data)
            : NULL;

    (void)ticket;
    if (page == NULL) {
        end_listing(call, false);
        return;
    }
    if (call->question == AGENT_VOLUMES) {
        take_page(&call->listing, page);
    } else {
        take_vanished(call->front, page);
    }
    fly__v1__volumes_reply__free_unpacked(page, NULL);
    if (told->comes) {
        ask_page(call, told->have);
    } else if (call->question != AGENT_VOLUMES) {
        call->question = AGENT_VOLUMES;
        ask_page(call, 0);
    } else {
        end_listing(call, true);
    }
}

/* An empty request asks for the volumes of all users. */
static void ask_page(struct listing_call *call, uint64_t cursor)
{
    const struct agent_upload about = {.offset = cursor};

    if (!fetch_ask(call->front->config.platform->fetch, call->question, &about, on_page, call, 0)) {
        end_listing(call, false);
    }
}

int64_t volume_records_deadline(const struct front *f)
{
    const struct volume_watch *w = &storage_state(f)->volumes;
    const char *arch = NULL;

    return w->call == NULL && !f->stopping && may_record(f) &&
                   f->config.platform->host_machine(f->config.agent_user, &arch) != NULL
               ? w->due_ms
               : INT64_MAX;
}

void volume_records_turn(struct front *f, int64_t now_ms)
{
    struct volume_watch *w = &storage_state(f)->volumes;

    if (now_ms < w->due_ms || now_ms < volume_records_deadline(f)) {
        return;
    }
    w->started_ms = w->started_ms != 0 ? w->started_ms : now_ms;
    w->call = calloc(1, sizeof *w->call);
    FLY_CHECK(w->call != NULL);
    w->call->front = f;
    /* Only the agent knows what has vanished before the host's first statement. */
    w->call->question = volume_table_covers(front_ledger(f), f->config.tag)
                            ? AGENT_VOLUMES
                            : AGENT_VANISHED_VOLUMES;
    w->call->listing = (struct volume_listing){.begun_ms = now_ms, .started_ms = w->started_ms};
    ask_page(w->call, 0);
}

void volume_records_close(struct front *f)
{
    struct volume_watch *w = &storage_state(f)->volumes;

    if (w->call != NULL) {
        w->call->front = NULL;
    }
}

void volume_records_refresh(struct front *f)
{
    struct volume_watch *w = &storage_state(f)->volumes;

    w->due_ms = earlier_ms(w->due_ms, host_now().boot_ms + PAUSE_MIN_MS);
    w->pause_ms = PAUSE_MIN_MS;
}

void volume_records_verify(struct front *f)
{
    struct volume_watch *w = &storage_state(f)->volumes;

    w->due_ms = earlier_ms(w->due_ms, w->ended_ms + PAUSE_UNFINISHED_MS);
}

/* --- plans and removals --- */

/* The agent works in order, so the launch need not wait for the answer. */
static void on_expected(void *user, uint64_t ticket, const struct agent_told *told)
{
    (void)user;
    (void)ticket;
    (void)told;
}

bool volume_records_expect(struct front *f, const char *owner, const Fly__V1__Workload *w)
{
    char lines[WORKLOAD_VOLUMES_MAX * sizeof(struct volume_key) + 1];
    struct agent_upload about = {.bytes.data = (const uint8_t *)lines};
    struct volume_lookup lookup;

    if (w == NULL || w->n_volumes == 0 || !may_record(f)) {
        return true;
    }
    FLY_CHECK(w->n_volumes <= WORKLOAD_VOLUMES_MAX);
    volume_lookup_begin(&lookup, f, NULL);
    for (size_t i = 0; i < w->n_volumes; i++) {
        const struct volume_key key = volume_key_of(owner, w->volumes[i]->name);
        if (volume_table_has_had(&lookup.table, &key)) {
            (void)fly_text_append(lines, sizeof lines, &about.bytes.size, "%s/%s\n", key.owner,
                                  key.name);
        }
    }
    return about.bytes.size == 0 ||
           fetch_ask(f->config.platform->fetch, AGENT_EXPECT_VOLUMES, &about, on_expected, NULL, 0);
}

uint64_t volume_records_plan(struct front *f, const char *owner, const char *name)
{
    const struct volume_key key = volume_key_of(owner, name);
    const uint64_t before = ledger_version(front_ledger(f));
    struct volume_lookup lookup;

    if (!may_record(f) || !fly_name_ok(owner) || !volume_name_ok(name)) {
        return 0;
    }
    volume_lookup_begin(&lookup, f, NULL);
    const struct ledger_entry *record = volume_table_plan(&lookup.table, &key);
    if (ledger_version(front_ledger(f)) != before) {
        volume_records_refresh(f);
    }
    return record != NULL ? ledger_entry_version(record) : 0;
}

struct waiter {
    struct front_timer timer;
    uint64_t version;
    int64_t until_ms;
    volume_recorded *then;
    void *user;
};

static void look_at_copies(struct front *f, struct front_timer *timer)
{
    struct waiter *w = FLY_CONTAINER(timer, struct waiter, timer);

    if (!f->stopping && host_now().boot_ms < w->until_ms &&
        !ledger_exchange_reaches_living(front_ledger_exchange(f), w->version)) {
        front_timer_set(f, timer, COPIES_POLL_MS, look_at_copies);
        return;
    }
    w->then(f, w->user);
    free(w);
}

void volume_records_await(struct front *f, uint64_t plans, volume_recorded *then, void *user)
{
    if (plans == 0) {
        then(f, user);
        return;
    }
    struct waiter *w = malloc(sizeof *w);
    FLY_CHECK(w != NULL);
    *w = (struct waiter){.version = plans,
                         .until_ms = host_now().boot_ms + COPIES_MS +
                                     directory_peer_allowance_ms(f->config.directory),
                         .then = then,
                         .user = user};
    look_at_copies(f, &w->timer);
}

void volume_records_note_removal(struct front *f, const char *owner, const char *name)
{
    const struct volume_key key = volume_key_of(owner, name);
    struct volume_lookup lookup;

    if (may_record(f)) {
        volume_lookup_begin(&lookup, f, NULL);
        volume_table_note_removal(&lookup.table, &key);
        volume_records_refresh(f);
    }
}
