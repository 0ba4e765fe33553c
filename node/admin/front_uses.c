#include "node/admin/front_uses.h"

#include <stdlib.h>
#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "fly/v1/slice.rpc.h"
#include "node/admin/front_settings.h"
#include "node/server/forward.h"
#include "proto/base/check.h"
#include "proto/model/destroy_policy.h"

enum { SUBJECTS_MAX = TOKEN_BOOK_SETTINGS_MAX };

static Fly__V1__Use message_of(struct slice_use use)
{
    Fly__V1__Use m = FLY__V1__USE__INIT;

    m.vms = use.vms;
    m.cores = cores_rounded_up(use.millicores);
    m.millicores = use.millicores;
    m.memory_bytes = use.memory_bytes;
    return m;
}

static void front_slice_uses(struct front *f, const struct front_request *in)
{
    const Fly__V1__UsesRequest *q = in->message;
    struct owner *owner = front_leader(f, in->call, q->slice);
    Fly__V1__UsesReply reply = FLY__V1__USES_REPLY__INIT;
    Fly__V1__Use uses[SUBJECTS_MAX];
    Fly__V1__Use *pointers[SUBJECTS_MAX];

    if (owner == NULL) {
        return;
    }
    for (size_t i = 0; i < q->n_subjects && i < SUBJECTS_MAX; i++) {
        uses[i] = message_of(slice_use_of(owner_state(owner), q->subjects[i]));
        pointers[reply.n_uses++] = &uses[i];
    }
    reply.uses = pointers;
    rpc_call_reply(in->call, &reply.base);
}

/* --- of all slices --- */

static void add(struct slice_use *sum, struct slice_use more)
{
    sum->vms += more.vms;
    sum->millicores += more.millicores;
    sum->memory_bytes += more.memory_bytes;
}

static void on_all_replies(struct fanout *fan)
{
    struct uses *u = FLY_CONTAINER(fan, struct uses, fan);

    u->done(u);
}

static void on_told(struct fanout *fan, uint64_t slice, const struct rpc_reply *reply)
{
    struct uses *u = FLY_CONTAINER(fan, struct uses, fan);
    const Fly__V1__UsesReply *told = (const Fly__V1__UsesReply *)reply->message;
    const bool whole = reply->status == FLY_OK && told->n_uses == u->count;

    for (size_t i = 0; whole && i < u->count; i++) {
        const Fly__V1__Use *use = told->uses[i];
        const uint64_t millicores =
            use->millicores != 0 ? use->millicores : use->cores * MILLICORES;
        add(&u->used[i], (struct slice_use){use->vms, millicores, use->memory_bytes});
    }
    if (!whole) {
        u->silent[u->silent_count++] = (uint32_t)slice;
    }
}

static bool ask_away(struct uses *u, uint32_t slice)
{
    const struct front_config *config = &u->front->config;
    const struct gossip_member *owner = directory_owner(config->directory, slice);
    Fly__V1__UsesRequest q = FLY__V1__USES_REQUEST__INIT;

    q.slice = slice;
    q.subjects = u->subjects;
    q.n_subjects = u->count;
    const struct remote_call remote = {
        .to = owner, .method = &rpc_slice_uses, .request = &q.base, .timeout_ms = ROUTER_CALL_MS};
    return fanout_send(&u->fan, &remote, slice);
}

void front_uses_count(struct uses *u)
{
    const struct front_config *config = &u->front->config;

    memset(u->used, 0, u->count * sizeof *u->used);
    u->silent_count = 0;
    u->fan = fanout_begin(u->front, on_told, on_all_replies);
    for (uint32_t i = 0; i < streams_count(config->streams) && u->count > 0; i++) {
        const struct stream *st = streams_at(config->streams, i);
        struct owner *owner = router_owner(config->router, st->tag);
        if (st->forgotten) {
            continue;
        }
        if (owner != NULL) {
            for (size_t k = 0; k < u->count; k++) {
                add(&u->used[k], slice_use_of(owner_state(owner), u->subjects[k]));
            }
        } else if (!ask_away(u, st->tag)) {
            u->silent[u->silent_count++] = st->tag;
        }
    }
    fanout_release(&u->fan);
}

/* --- Quotas --- */

struct listing {
    struct uses uses;
    uint64_t ticket;
    char names[SUBJECTS_MAX][FLY_SUBJECT_SIZE];
    char *subjects[SUBJECTS_MAX];
    struct slice_use used[SUBJECTS_MAX];
    struct row {
        Fly__V1__Quota quota;
        Fly__V1__Use max;
        Fly__V1__Use used;
    } rows[SUBJECTS_MAX];
};

static void on_listed(struct uses *u)
{
    struct listing *l = FLY_CONTAINER(u, struct listing, uses);
    struct rpc_call *call = front_slot_give(&u->front->served, l->ticket);
    Fly__V1__QuotasReply reply = FLY__V1__QUOTAS_REPLY__INIT;
    Fly__V1__Quota *pointers[SUBJECTS_MAX];
    struct slice_texts silent;

    for (size_t i = 0; i < u->count; i++) {
        struct row *row = &l->rows[i];
        fly__v1__quota__init(&row->quota);
        row->used = message_of(l->used[i]);
        row->quota.subject = l->subjects[i];
        row->quota.max = &row->max;
        row->quota.used = &row->used;
        row->quota.max_ttl_s = front_quota_ttl_s(u->front, l->subjects[i]);
        pointers[reply.n_quotas++] = &row->quota;
    }
    for (uint32_t i = 0; i < u->silent_count; i++) {
        slice_format(u->silent[i], silent.texts[i]);
        silent.pointers[reply.n_unreachable++] = silent.texts[i];
    }
    reply.quotas = pointers;
    reply.destroy_policy =
        front_only_owners_destroy(u->front) ? DESTROY_POLICY_OWNER : DESTROY_POLICY_EVERYONE;
    reply.unreachable = silent.pointers;
    if (call != NULL) {
        rpc_call_reply(call, &reply.base);
    }
    free(l);
}

static void front_quotas(struct front *f, const struct front_request *in)
{
    const struct token_book *book = f->config.gate.book;
    const struct gate_peer *user = in->user;
    const uint64_t ticket = front_slot_take(&f->served, in->call);
    struct slice_use max;
    size_t count = 0;

    if (ticket == 0) {
        front_refuse_overloaded(in->call, "calls");
        return;
    }
    struct listing *l = calloc(1, sizeof *l);
    FLY_CHECK(l != NULL);
    for (size_t i = 0; i < token_book_count(book); i++) {
        const struct token_note *note = token_book_at(book, i);
        if (note->kind == TOKEN_NOTE_QUOTA && front_quota_of(f, note->value, &max) &&
            ((user->scopes & TOKEN_SCOPE_ADMIN) != 0 || strcmp(note->value, user->subject) == 0)) {
            (void)fly_copy_string(l->names[count], FLY_SUBJECT_SIZE, note->value);
            l->subjects[count] = l->names[count];
            l->rows[count++].max = message_of(max);
        }
    }
    l->ticket = ticket;
    l->uses = (struct uses){
        .front = f, .done = on_listed, .subjects = l->subjects, .used = l->used, .count = count};
    front_uses_count(&l->uses);
}

const struct front_method quota_methods[] = {
    {&rpc_edge_quotas, .scope = TOKEN_SCOPE_READ, .route = ROUTE_EDGE, .handle = front_quotas},
    {&rpc_slice_uses, .roles = NODE_ROLE_EDGE, .handle = front_slice_uses},
    {.method = NULL},
};
