#include "node/admin/front_uses.h"

#include <stdlib.h>
#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "fly/v1/slice.rpc.h"
#include "node/admin/front_settings.h"
#include "node/admin/known_uses.h"
#include "node/admin/slice_uses.h"
#include "node/server/absence.h"
#include "node/server/forward.h"
#include "node/server/pool.h"
#include "node/slice/host.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/model/destroy_policy.h"

enum { SUBJECTS_MAX = 2 * TOKEN_BOOK_SETTINGS_MAX }; /* of one count */

static Fly__V1__Use *message_of(const struct quota_use *use, struct pool *pool)
{
    Fly__V1__Use *m = use_message(use, pool);
    char devices[QUOTA_DEVICES_TEXT_SIZE];

    m->devices = pool_text(pool, device_counts_format(&use->devices, devices));
    return m;
}

static struct quota_window window_until(const struct front *f, int64_t until_ms)
{
    return (struct quota_window){.now_ms = front_wall_ms(f, host_now()), .until_ms = until_ms};
}

static void on_all_replies(struct fanout *fan)
{
    struct uses *u = FLY_CONTAINER(fan, struct uses, fan);
    const struct quota_window window = window_until(u->front, u->only_now ? 0 : STAY_ENDLESS);

    for (size_t i = 0; i < u->count; i++) {
        u->used[i] = timetable_peak(&u->tables[i], &window);
        if (i == 0 && u->table != NULL) {
            *u->table = u->tables[i];
        } else {
            timetable_free(&u->tables[i]);
        }
    }
    free(u->tables);
    u->tables = NULL;
    u->done(u);
}

static void count_silent(struct uses *u, uint32_t slice)
{
    u->silent[u->silent_count++] = slice;
    for (size_t i = 0; i < u->count; i++) {
        if (!known_uses_add(u->front, slice, u->subjects[i], &u->tables[i])) {
            u->uncounted = slice;
        }
    }
}

static void on_told(struct fanout *fan, uint64_t slice, const struct rpc_reply *reply)
{
    struct uses *u = FLY_CONTAINER(fan, struct uses, fan);
    const Fly__V1__UsesReply *told = (const Fly__V1__UsesReply *)reply->message;

    if (reply->status != FLY_OK || told->n_uses != u->count) {
        count_silent(u, (uint32_t)slice);
        return;
    }
    struct timetable *tables = calloc(u->count, sizeof *tables);
    FLY_CHECK(tables != NULL);
    const bool valid = slice_uses_read(told, tables);
    for (size_t i = 0; i < u->count; i++) {
        if (!valid || !timetable_add(&u->tables[i], &tables[i])) {
            u->uncounted = (uint32_t)slice;
        }
        timetable_free(&tables[i]);
    }
    free(tables);
}

static bool ask_away(struct uses *u, Fly__V1__UsesRequest *q, uint32_t slice)
{
    const struct remote_call remote = {.to = directory_owner(u->front->config.directory, slice),
                                       .method = &rpc_slice_uses,
                                       .request = &q->base,
                                       .timeout_ms = ROUTER_CALL_MS};

    q->slice = slice;
    return fanout_send(&u->fan, &remote, slice);
}

void front_uses_count(struct uses *u)
{
    const struct front_config *config = &u->front->config;
    Fly__V1__UsesRequest q = FLY__V1__USES_REQUEST__INIT;
    struct pool pool = {0};
    struct quota quota;

    q.subjects = u->subjects;
    q.n_subjects = u->count;
    q.spans_max = SLICE_SPANS_MAX;
    u->with_ends = u->with_ends || (!u->only_now && u->count == 1 &&
                                    front_uses_may_have_bookings(u->front, u->subjects[0]));
    q.with_ends = u->with_ends;
    u->tables = calloc(u->count + 1, sizeof *u->tables);
    FLY_CHECK(u->tables != NULL);
    q.devices = (Fly__V1__DeviceKinds **)pool_take(&pool, u->count + 1, sizeof(void *));
    for (size_t i = 0; i < u->count; i++) {
        (void)front_quota_of(u->front, u->subjects[i], &quota);
        u->tables[i].always = quota_nothing(&quota);
        q.devices[i] = use_kinds_message(&quota.max.devices, &pool);
        q.n_devices = quota.max.devices.kind_count > 0 ? i + 1 : q.n_devices;
    }
    u->silent_count = u->uncounted = 0;
    u->fan = fanout_begin(u->front, on_told, on_all_replies);
    for (uint32_t i = 0; i < streams_count(config->streams) && u->count > 0; i++) {
        const struct stream *st = streams_at(config->streams, i);
        struct owner *owner = router_owner(config->router, st->tag);
        if (st->forgotten) {
            continue;
        }
        if (owner != NULL) {
            for (size_t k = 0; k < u->count; k++) {
                slice_uses_add(owner_state(owner), u->subjects[k], u->with_ends, SLICE_SPANS_MAX,
                               &u->tables[k]);
            }
        } else if (!ask_away(u, &q, st->tag)) {
            count_silent(u, st->tag);
        }
    }
    pool_free(&pool);
    fanout_release(&u->fan);
}

bool front_uses_may_have_bookings(const struct front *f, const char *subject)
{
    const bool has_any = catalog_has_bookings(f->config.catalog);

    for (uint32_t i = 0; has_any && i < streams_count(f->config.streams); i++) {
        const struct stream *st = streams_at(f->config.streams, i);
        struct owner *owner = router_owner(f->config.router, st->tag);
        if (owner != NULL ? slice_has_bookings_of(owner_state(owner), subject)
                          : !st->forgotten && known_uses_may_have_bookings(f, i, subject)) {
            return true;
        }
    }
    return false;
}

bool front_uses_recent(const struct front *f, const char *subject, const struct quota *quota,
                       int64_t until_ms, struct quota_use *out)
{
    const struct quota_window window = window_until(f, until_ms);
    const bool with_ends = front_uses_may_have_bookings(f, subject);
    struct timetable table = {.always = quota_nothing(quota)};
    bool complete = true;

    for (uint32_t i = 0; i < streams_count(f->config.streams); i++) {
        const struct stream *st = streams_at(f->config.streams, i);
        struct owner *owner = router_owner(f->config.router, st->tag);
        if (owner != NULL) {
            slice_uses_add(owner_state(owner), subject, with_ends, SLICE_SPANS_MAX, &table);
        } else if (!st->forgotten && !known_uses_add(f, st->tag, subject, &table)) {
            complete = false;
        }
    }
    *out = timetable_peak(&table, &window);
    timetable_free(&table);
    return complete;
}

bool front_uses_undecided(const struct uses *u)
{
    return u->uncounted != 0;
}

void front_uses_say_undecided(const struct uses *u, struct refusal *r)
{
    absence_refusal(u->front, u->uncounted, r, "cannot check %s's quota", u->subjects[0]);
}

/* --- Quotas --- */

struct listing {
    struct uses uses;
    uint64_t cookie;
    struct pool pool;
    char *subjects[SUBJECTS_MAX];
    size_t count;
    bool only_limits;
};

static Fly__V1__Quota *describe(const struct quota *quota, struct pool *pool)
{
    Fly__V1__Quota *m = pool_message(pool, &fly__v1__quota__descriptor);

    m->max = message_of(&quota->max, pool);
    m->max_ttl_s = quota->ttl_s;
    m->inherited = quota->inherited;
    return m;
}

static void on_listed(struct uses *u)
{
    struct listing *l = FLY_CONTAINER(u, struct listing, uses);
    struct rpc_call *call = front_slot_give(&u->front->served, l->cookie);
    Fly__V1__QuotasReply reply = FLY__V1__QUOTAS_REPLY__INIT;
    struct slice_texts silent;
    struct absent_peers absent = {.count = 0};
    struct quota quota;

    reply.quotas = (Fly__V1__Quota **)pool_take(&l->pool, u->count + 1, sizeof(void *));
    for (size_t i = 0; i < u->count; i++) {
        const bool limits = front_quota_of(u->front, l->subjects[i], &quota);
        Fly__V1__Quota *row = describe(&quota, &l->pool);
        row->subject = l->subjects[i];
        row->used = l->only_limits ? NULL : message_of(&u->used[i], &l->pool);
        row->unlimited = !limits;
        reply.quotas[reply.n_quotas++] = row;
    }
    if (front_own_quota(u->front, TOKEN_DEFAULT_QUOTA, &quota)) {
        reply.default_quota = describe(&quota, &l->pool);
        reply.default_quota->is_default = true;
    }
    for (uint32_t i = 0; i < u->silent_count; i++) {
        slice_format(u->silent[i], silent.texts[i]);
        silent.pointers[reply.n_unreachable++] = silent.texts[i];
        absent_peers_add(&absent, u->front, u->silent[i]);
    }
    reply.absent = absent.pointers;
    reply.n_absent = absent.count;
    reply.destroy_policy =
        front_only_owners_destroy(u->front) ? DESTROY_POLICY_OWNER : DESTROY_POLICY_EVERYONE;
    reply.unreachable = silent.pointers;
    reply.uncounted = u->uncounted != 0;
    if (call != NULL) {
        rpc_call_reply(call, &reply.base);
    }
    pool_free(&l->pool);
    free(l);
}

static void list_subject(const struct front *f, struct listing *l, const char *subject)
{
    struct quota quota;

    if (l->count == SUBJECTS_MAX || !fly_name_ok(subject) ||
        !(front_own_quota(f, subject, &quota) || front_quota_of(f, subject, &quota))) {
        return;
    }
    for (size_t i = 0; i < l->count; i++) {
        if (strcmp(l->subjects[i], subject) == 0) {
            return;
        }
    }
    l->subjects[l->count++] = pool_text(&l->pool, subject);
}

/* The users with their own quota come first, so that a full list lacks none of them. */
static void list_everybody(const struct front *f, struct listing *l, int64_t wall_ms)
{
    const struct token_book *book = f->config.gate.book;
    struct quota quota;

    for (size_t i = 0; i < token_book_count(book); i++) {
        const struct token_note *note = token_book_at(book, i);
        if (note->kind == TOKEN_NOTE_QUOTA && note->setting_size > 0) {
            list_subject(f, l, note->value);
        }
    }
    const bool has_default = front_own_quota(f, TOKEN_DEFAULT_QUOTA, &quota);
    for (size_t i = 0; has_default && i < token_book_count(book); i++) {
        const struct token_note *note = token_book_at(book, i);
        if (note->kind == TOKEN_NOTE_INVITE
                ? token_book_invites(book, note, wall_ms)
                : note->set_ms == 0 && note->revoked_ms == 0 && note->expires_ms > wall_ms) {
            list_subject(f, l, note->subject);
        }
    }
}

static void front_quotas(struct front *f, const struct front_request *in)
{
    const uint64_t cookie = front_slot_take(&f->served, in->call);

    if (cookie == 0) {
        front_refuse_overloaded(in->call, "calls");
        return;
    }
    struct listing *l = calloc(1, sizeof *l);
    FLY_CHECK(l != NULL);
    list_subject(f, l, in->user->subject);
    if ((in->user->scopes & TOKEN_SCOPE_ADMIN) != 0) {
        list_everybody(f, l, front_wall_ms(f, in->now));
    }
    l->cookie = cookie;
    l->uses = (struct uses){.front = f,
                            .done = on_listed,
                            .subjects = l->subjects,
                            .used = pool_take(&l->pool, l->count + 1, sizeof(struct quota_use)),
                            .count = l->count,
                            .only_now = true};
    l->only_limits = ((const Fly__V1__QuotasRequest *)in->message)->only_limits;
    (l->only_limits ? on_listed : front_uses_count)(&l->uses);
}

const struct front_method quota_methods[] = {
    {&rpc_edge_quotas, .scope = TOKEN_SCOPE_READ, .route = ROUTE_EDGE, .handle = front_quotas},
    {&rpc_slice_uses, .roles = NODE_ROLE_EDGE, .handle = slice_uses_serve},
    {.method = NULL},
};
