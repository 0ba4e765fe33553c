#include "node/admin/front_uses.h"

#include <stdlib.h>
#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "fly/v1/slice.rpc.h"
#include "node/admin/front_settings.h"
#include "node/admin/known_uses.h"
#include "node/cluster/peers/device_wire.h"
#include "node/server/absence.h"
#include "node/server/forward.h"
#include "node/server/pool.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/model/destroy_policy.h"

enum {
    SUBJECTS_MAX = 2 * TOKEN_BOOK_SETTINGS_MAX, /* of one count */
    SLICE_SUBJECTS_MAX = 4096,                  /* of an answer about all of them */
};

static Fly__V1__Use *sizes_of(const struct quota_use *use, struct pool *pool)
{
    Fly__V1__Use *m = pool_message(pool, &fly__v1__use__descriptor);

    m->vms = use->vms;
    m->cores = cores_rounded_up(use->millicores);
    m->millicores = use->millicores;
    m->memory_bytes = use->memory_bytes;
    return m;
}

static Fly__V1__Use *message_of(const struct quota_use *use, struct pool *pool)
{
    Fly__V1__Use *m = sizes_of(use, pool);
    char devices[QUOTA_DEVICES_TEXT_SIZE];

    m->devices = pool_text(pool, device_counts_format(&use->devices, devices));
    return m;
}

static Fly__V1__DeviceKinds *kinds_of(const struct device_counts *counts, struct pool *pool)
{
    return counts->kind_count == 0
               ? pool_message(pool, &fly__v1__device_kinds__descriptor)
               : device_counts_message_fill(pool_take(pool, 1, sizeof(struct devices_message)),
                                            counts);
}

/* --- of one slice --- */

static void add_slice(const struct slice_state *state, const char *subject, struct quota_use *sum)
{
    const struct slice_use use = slice_use_of(state, subject);

    sum->vms += use.vms;
    sum->millicores += use.millicores;
    sum->memory_bytes += use.memory_bytes;
    slice_count_devices(state, subject, &sum->devices);
}

static size_t list_subjects(const struct slice_state *state, char ***out, struct pool *pool)
{
    char subject[FLY_SUBJECT_SIZE];
    size_t count = 0;

    for (uint32_t at = 0; count <= SLICE_SUBJECTS_MAX && slice_next_subject(state, &at, subject);) {
        count++;
    }
    *out = (char **)pool_take(pool, count + 1, sizeof(char *));
    uint32_t at = 0;
    for (size_t i = 0; i < count && slice_next_subject(state, &at, subject); i++) {
        (*out)[i] = pool_text(pool, subject);
    }
    return count;
}

static void front_slice_uses(struct front *f, const struct front_request *in)
{
    const Fly__V1__UsesRequest *q = in->message;
    struct owner *owner = front_leader(f, in->call, q->slice);
    Fly__V1__UsesReply reply = FLY__V1__USES_REPLY__INIT;
    struct pool pool = {0};

    if (owner == NULL) {
        return;
    }
    if (q->all) {
        reply.n_subjects = list_subjects(owner_state(owner), &reply.subjects, &pool);
    }
    char **subjects = q->all ? reply.subjects : q->subjects;
    const size_t count = q->all ? reply.n_subjects : q->n_subjects;
    if (count > SLICE_SUBJECTS_MAX) {
        front_refuse_overloaded(in->call, "users");
        pool_free(&pool);
        return;
    }
    reply.uses = (Fly__V1__Use **)pool_take(&pool, count + 1, sizeof(void *));
    reply.devices = (Fly__V1__DeviceKinds **)pool_take(&pool, count + 1, sizeof(void *));
    for (size_t i = 0; i < count; i++) {
        struct quota quota = {.ttl_s = 0};
        if (q->all) {
            (void)front_quota_of(f, subjects[i], &quota);
        } else if (i < q->n_devices) {
            (void)device_counts_message_read(q->devices[i], &quota.max.devices);
        }
        struct quota_use use = quota_nothing(&quota);
        add_slice(owner_state(owner), subjects[i], &use);
        reply.uses[reply.n_uses++] = sizes_of(&use, &pool);
        reply.devices[i] = kinds_of(&use.devices, &pool);
        reply.n_devices = use.devices.kind_count > 0 ? i + 1 : reply.n_devices;
    }
    rpc_call_reply(in->call, &reply.base);
    pool_free(&pool);
}

/* --- of all slices --- */

static void on_all_replies(struct fanout *fan)
{
    struct uses *u = FLY_CONTAINER(fan, struct uses, fan);

    u->done(u);
}

static void count_silent(struct uses *u, uint32_t slice)
{
    u->silent[u->silent_count++] = slice;
    for (size_t i = 0; i < u->count; i++) {
        if (!known_uses_add(u->front, slice, u->subjects[i], &u->used[i])) {
            u->uncounted = slice;
        }
    }
}

static void on_told(struct fanout *fan, uint64_t slice, const struct rpc_reply *reply)
{
    struct uses *u = FLY_CONTAINER(fan, struct uses, fan);
    const Fly__V1__UsesReply *told = (const Fly__V1__UsesReply *)reply->message;
    struct quota_use use;

    if (reply->status != FLY_OK || told->n_uses != u->count) {
        count_silent(u, (uint32_t)slice);
        return;
    }
    for (size_t i = 0; i < u->count; i++) {
        if (!use_read(told, i, &use) || !quota_add(&u->used[i], &use)) {
            u->uncounted = (uint32_t)slice;
        }
    }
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
    q.devices = (Fly__V1__DeviceKinds **)pool_take(&pool, u->count + 1, sizeof(void *));
    for (size_t i = 0; i < u->count; i++) {
        (void)front_quota_of(u->front, u->subjects[i], &quota);
        u->used[i] = quota_nothing(&quota);
        q.devices[i] = kinds_of(&quota.max.devices, &pool);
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
                add_slice(owner_state(owner), u->subjects[k], &u->used[k]);
            }
        } else if (!ask_away(u, &q, st->tag)) {
            count_silent(u, st->tag);
        }
    }
    pool_free(&pool);
    fanout_release(&u->fan);
}

bool front_uses_recent(const struct front *f, const char *subject, const struct quota *quota,
                       struct quota_use *out)
{
    bool complete = true;

    *out = quota_nothing(quota);
    for (uint32_t i = 0; i < streams_count(f->config.streams); i++) {
        const struct stream *st = streams_at(f->config.streams, i);
        struct owner *owner = router_owner(f->config.router, st->tag);
        if (owner != NULL) {
            add_slice(owner_state(owner), subject, out);
        } else if (!st->forgotten && !known_uses_add(f, st->tag, subject, out)) {
            complete = false;
        }
    }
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
    uint64_t ticket;
    struct pool pool;
    char *subjects[SUBJECTS_MAX];
    size_t count;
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
    struct rpc_call *call = front_slot_give(&u->front->served, l->ticket);
    Fly__V1__QuotasReply reply = FLY__V1__QUOTAS_REPLY__INIT;
    struct slice_texts silent;
    struct quota quota;

    reply.quotas = (Fly__V1__Quota **)pool_take(&l->pool, u->count + 1, sizeof(void *));
    for (size_t i = 0; i < u->count; i++) {
        const bool limits = front_quota_of(u->front, l->subjects[i], &quota);
        Fly__V1__Quota *row = describe(&quota, &l->pool);
        row->subject = l->subjects[i];
        row->used = message_of(&u->used[i], &l->pool);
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
    }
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
        if (note->set_ms == 0 && note->revoked_ms == 0 && note->expires_ms > wall_ms) {
            list_subject(f, l, note->subject);
        }
    }
}

static void front_quotas(struct front *f, const struct front_request *in)
{
    const uint64_t ticket = front_slot_take(&f->served, in->call);

    if (ticket == 0) {
        front_refuse_overloaded(in->call, "calls");
        return;
    }
    struct listing *l = calloc(1, sizeof *l);
    FLY_CHECK(l != NULL);
    list_subject(f, l, in->user->subject);
    if ((in->user->scopes & TOKEN_SCOPE_ADMIN) != 0) {
        list_everybody(f, l, front_wall_ms(f, in->now));
    }
    l->ticket = ticket;
    l->uses = (struct uses){.front = f,
                            .done = on_listed,
                            .subjects = l->subjects,
                            .used = pool_take(&l->pool, l->count + 1, sizeof(struct quota_use)),
                            .count = l->count};
    front_uses_count(&l->uses);
}

const struct front_method quota_methods[] = {
    {&rpc_edge_quotas, .scope = TOKEN_SCOPE_READ, .route = ROUTE_EDGE, .handle = front_quotas},
    {&rpc_slice_uses, .roles = NODE_ROLE_EDGE, .handle = front_slice_uses},
    {.method = NULL},
};
