#include "node/admin/ledger_sync.h"

#include <stdlib.h>

#include "fly/v1/slice.rpc.h"
#include "node/admin/ledger_store.h"
#include "node/server/feature.h"
#include "node/server/forward.h"
#include "node/server/handler.h"
#include "proto/base/check.h"
#include "proto/model/software.h"

enum {
    PAGE_ENTRIES = 1024,
    LEADS_MAX = 32,
    CALL_MS = 5000,
    PAUSE_MS = 5,
    PAUSE_MAX_MS = 500,
    LOOK_MS = 20, /* a busy node looks for new members at most so often */
};

/* What this node has exchanged with another one. */
struct partner {
    struct node_id id;
    uint32_t generation;
    uint64_t epoch; /* the partner's, in which `read` counts */
    uint64_t read;
    bool is_due;
    bool is_ready;
    uint32_t refresh; /* the last one that the partner has answered in full */
    uint64_t stored;  /* this node's version whose cordons the partner has on disk */

    bool asking;
    uint64_t asked_epoch;
    uint32_t asked_refresh;
    int64_t again_ms;
    int64_t pause_ms;
};

struct sync {
    struct ledger_store store;
    struct partner *partners;
    size_t partner_count;
    uint32_t leads[LEADS_MAX];
    size_t lead_count;
    uint64_t epoch;    /* changes whenever the partners must read from the start */
    uint64_t examined; /* the version up to which `news` is right */
    uint64_t news;     /* the last change that this node passes on */
    uint64_t awaited;  /* 0: no cordon waits for copies */
    uint32_t refresh;
    bool is_ready;
    bool closed;
    int64_t due_ms;
    int64_t look_ms;
};

extern const struct feature ledger_feature;

static struct sync *sync_of(const struct front *f)
{
    return feature_state(f, &ledger_feature);
}

struct ledger *front_ledger(const struct front *f)
{
    return sync_of(f)->store.ledger;
}

/* --- partners --- */

static bool takes_part(const struct gossip_member *m)
{
    return !m->self && m->meta.software >= SOFTWARE_CLUSTER_FILE;
}

static bool is_peer(const struct gossip_member *m)
{
    return (m->meta.roles & NODE_ROLE_PEER) != 0;
}

static struct partner *find_partner(const struct sync *s, const struct node_id *id)
{
    for (size_t i = 0; i < s->partner_count; i++) {
        if (node_id_equal(&s->partners[i].id, id)) {
            return &s->partners[i];
        }
    }
    return NULL;
}

static struct partner *partner_of(struct sync *s, const struct node_id *id)
{
    struct partner *p = find_partner(s, id);

    if (p == NULL) {
        struct partner *all = realloc(s->partners, (s->partner_count + 1) * sizeof *all);
        FLY_CHECK(all != NULL);
        s->partners = all;
        p = &all[s->partner_count++];
        *p = (struct partner){.id = *id, .is_due = true};
    }
    return p;
}

static void call_all(struct sync *s)
{
    for (size_t i = 0; i < s->partner_count; i++) {
        s->partners[i].is_due = true;
    }
    s->due_ms = 0;
}

static bool has_slice(const uint32_t *slices, size_t count, uint32_t slice)
{
    for (size_t i = 0; i < count && i < LEADS_MAX; i++) {
        if (slices[i] == slice) {
            return true;
        }
    }
    return false;
}

static bool passes_on(const struct sync *s, const struct ledger_entry *e)
{
    return e->kind >= LEDGER_CORDON || has_slice(s->leads, s->lead_count, e->slice);
}

static void find_news(struct sync *s)
{
    const struct ledger *l = s->store.ledger;
    const uint64_t before = s->news;

    for (const struct ledger_entry *e = ledger_after(l, s->examined); e != NULL;
         e = ledger_next(l, e)) {
        s->news = passes_on(s, e) ? ledger_entry_version(e) : s->news;
    }
    s->examined = ledger_version(l);
    if (s->news != before && s->lead_count > 0) {
        call_all(s);
    }
}

/* --- asking --- */

static void try_later(struct partner *p, int64_t now_ms)
{
    p->is_due = true;
    p->pause_ms = earlier_ms(p->pause_ms * 3 / 2 + PAUSE_MS, PAUSE_MAX_MS);
    p->again_ms = now_ms + p->pause_ms;
}

static void take_page(struct sync *s, struct partner *p, const Fly__V1__LedgerReply *page)
{
    for (size_t i = 0; i < page->n_entries; i++) {
        const struct ledger_entry e = ledger_entry_read(page->entries[i]);
        (void)ledger_merge(s->store.ledger, &e);
    }
    p->epoch = page->epoch;
    p->read = page->next;
    p->stored = page->stored > p->stored ? page->stored : p->stored;
    p->is_due |= page->more;
    if (!page->more) {
        p->refresh = p->asked_refresh;
        p->is_ready = page->ready;
    }
    if (!page->more && p->stored < s->awaited) {
        try_later(p, host_now().boot_ms);
    } else {
        p->pause_ms = 0;
    }
}

static void on_reply(void *user, uint64_t context, struct rpc_reply *reply)
{
    const struct front *f = user;
    struct sync *s = sync_of(f);
    struct partner *p = &s->partners[context];
    const struct gossip_member *m = directory_member(f->config.directory, &p->id);

    p->asking = false;
    s->due_ms = 0;
    if (reply->status != FLY_OK || m == NULL) {
        try_later(p, host_now().boot_ms);
    } else if (p->asked_epoch == s->epoch && is_peer(m)) {
        take_page(s, p, (const Fly__V1__LedgerReply *)reply->message);
    }
    rpc_reply_fini(reply);
}

static void ask(struct front *f, struct partner *p, const struct gossip_member *m, int64_t now_ms)
{
    struct sync *s = sync_of(f);
    Fly__V1__LedgerRequest q = FLY__V1__LEDGER_REQUEST__INIT;
    const struct remote_call remote = {
        .to = m, .method = &rpc_slice_ledger, .request = &q.base, .timeout_ms = CALL_MS};

    q.epoch = p->epoch;
    q.after = p->read;
    q.slices = s->leads;
    q.n_slices = s->lead_count;
    q.own_epoch = p->asked_epoch = s->epoch;
    q.own_news = s->news;
    q.own_ready = s->is_ready;
    p->asked_refresh = s->refresh;
    p->is_due = false;
    p->asking = front_send(f, &remote, on_reply, f, (uint64_t)(p - s->partners));
    if (!p->asking) {
        try_later(p, now_ms);
    }
}

static void turn(struct front *f, struct owner_now now)
{
    const struct directory *d = f->config.directory;
    struct sync *s = sync_of(f);

    ledger_store_turn(&s->store, now.boot_ms);
    find_news(s);
    if (now.boot_ms < earlier_ms(s->due_ms, s->look_ms)) {
        return;
    }
    s->due_ms = INT64_MAX;
    s->look_ms = now.boot_ms + LOOK_MS;
    for (uint32_t i = 0; i < d->member_count && !s->closed; i++) {
        const struct gossip_member *m = &d->members[i];
        if (!takes_part(m) || m->state >= GOSSIP_DEAD || (!is_peer(m) && s->lead_count == 0)) {
            continue;
        }
        struct partner *p = partner_of(s, &m->credential.id);
        p->is_due |= p->generation != m->generation;
        p->generation = m->generation;
        if (p->is_due && !p->asking && now.boot_ms >= p->again_ms) {
            ask(f, p, m, now.boot_ms);
        }
        s->due_ms = p->is_due && !p->asking ? earlier_ms(s->due_ms, p->again_ms) : s->due_ms;
    }
}

static int64_t deadline(const struct front *f)
{
    const struct sync *s = sync_of(f);

    return s->examined != ledger_version(s->store.ledger)
               ? 0
               : earlier_ms(s->due_ms, ledger_store_deadline(&s->store));
}

/* --- answering --- */

static void serve(struct front *f, const struct front_request *in)
{
    static Fly__V1__LedgerEntry entries[PAGE_ENTRIES];
    static Fly__V1__LedgerEntry *pointers[PAGE_ENTRIES];
    const Fly__V1__LedgerRequest *q = in->message;
    const struct peer *caller = rpc_call_peer(in->call);
    struct sync *s = sync_of(f);
    const struct ledger *l = s->store.ledger;
    struct partner *p = partner_of(s, &caller->node.id);
    Fly__V1__LedgerReply page = FLY__V1__LEDGER_REPLY__INIT;
    const struct ledger_entry *e =
        s->lead_count > 0 ? ledger_after(l, q->epoch == s->epoch ? q->after : 0) : NULL;

    if (q->n_slices > 0 &&
        (q->own_epoch != p->epoch || q->own_news > p->read || (q->own_ready && !p->is_ready))) {
        p->is_due = true;
        p->again_ms = s->due_ms = 0;
    }
    for (; e != NULL && page.n_entries < PAGE_ENTRIES; e = ledger_next(l, e)) {
        if (passes_on(s, e) || has_slice(q->slices, q->n_slices, e->slice)) {
            entries[page.n_entries] = ledger_entry_write(e);
            pointers[page.n_entries] = &entries[page.n_entries];
            page.n_entries++;
        }
    }
    page.entries = pointers;
    page.epoch = s->epoch;
    page.more = e != NULL;
    page.next = e != NULL ? ledger_entry_version(e) - 1 : ledger_version(l);
    page.ready = s->is_ready;
    page.stored = q->own_epoch == p->epoch && ledger_store_has_cordons(&s->store) ? p->read : 0;
    rpc_call_reply(in->call, &page.base);
}

/* --- for the rest of the node --- */

bool front_ledger_is_peer(const struct front *f, uint32_t slice)
{
    const struct stream *st = streams_find(f->config.streams, slice);

    return slice == f->config.tag ||
           (st != NULL && !st->forgotten &&
            ledger_find(front_ledger(f), LEDGER_PEER, slice, "") != NULL &&
            ledger_find(front_ledger(f), LEDGER_PEER_GONE, slice, "") == NULL);
}

void front_ledger_peers(const struct front *f, struct assign_peers *out)
{
    *out = (struct assign_peers){.count = 0};
    for (uint32_t i = 0; i < streams_count(f->config.streams) && i < ASSIGN_PEERS_MAX; i++) {
        const uint32_t slice = streams_at(f->config.streams, i)->tag;
        if (front_ledger_is_peer(f, slice)) {
            out->slices[out->count] = slice;
            out->cordoned[out->count++] =
                ledger_find(front_ledger(f), LEDGER_PEER_CLOSED, slice, "") != NULL;
        }
    }
}

bool front_ledger_stands_in(const struct front *f, uint32_t slice)
{
    const struct ledger_entry *e = ledger_find(front_ledger(f), LEDGER_STAND_IN, slice, "");
    const struct directory_slice *told = directory_slice(f->config.directory, slice);
    const struct gossip_member *leader = directory_leader(f->config.directory, slice);
    struct owner *here = router_owner(f->config.router, slice);

    if (e != NULL && here != NULL) {
        return slice != f->config.tag && e->number == slice_totals(owner_state(here))->term;
    }
    return e != NULL && told != NULL && e->number == told->epoch && leader != NULL &&
           !leader->self && leader->credential.slice_tag != slice;
}

void front_ledger_set_ready(struct front *f)
{
    if (!sync_of(f)->is_ready) {
        sync_of(f)->is_ready = true;
        call_all(sync_of(f));
    }
}

void front_ledger_set_leads(struct front *f, uint32_t slice, bool leads)
{
    struct sync *s = sync_of(f);
    size_t kept = 0;

    for (size_t i = 0; i < s->lead_count; i++) {
        if (s->leads[i] != slice) {
            s->leads[kept++] = s->leads[i];
        }
    }
    s->lead_count = kept;
    if (!leads) {
        return;
    }
    FLY_CHECK(s->lead_count < LEADS_MAX);
    s->leads[s->lead_count++] = slice;
    /* The pages so far have omitted this slice, in both directions. */
    s->epoch++;
    for (size_t i = 0; i < s->partner_count; i++) {
        s->partners[i].read = 0;
    }
    call_all(s);
}

void front_ledger_refresh(struct front *f)
{
    sync_of(f)->refresh++;
    call_all(sync_of(f));
}

bool front_ledger_has_read_peers(const struct front *f)
{
    const struct sync *s = sync_of(f);

    for (uint32_t i = 0; i < f->config.directory->member_count; i++) {
        const struct gossip_member *m = &f->config.directory->members[i];
        const struct partner *p = find_partner(s, &m->credential.id);
        if (takes_part(m) && is_peer(m) && m->state == GOSSIP_ALIVE &&
            (p == NULL || p->refresh != s->refresh)) {
            return false;
        }
    }
    return true;
}

bool front_ledger_has_read_slice(const struct front *f, uint32_t slice)
{
    const struct gossip_member *m = directory_owner(f->config.directory, slice);
    const struct partner *p = m != NULL ? find_partner(sync_of(f), &m->credential.id) : NULL;

    return m != NULL &&
           (!takes_part(m) || (p != NULL && p->is_ready && p->refresh == sync_of(f)->refresh));
}

void front_ledger_await_copies(struct front *f, bool awaits)
{
    struct sync *s = sync_of(f);

    find_news(s);
    s->awaited = awaits ? s->news : 0;
    if (awaits) {
        call_all(s);
    }
}

static struct ledger_copies count_copies(const struct front *f, uint64_t version)
{
    const struct sync *s = sync_of(f);
    struct ledger_copies copies = {.here = ledger_store_has_cordons(&s->store),
                                   .living_peers = true};
    struct assign_peers peers;
    uint32_t count = 1;

    for (uint32_t i = 0; i < f->config.directory->member_count; i++) {
        const struct gossip_member *m = &f->config.directory->members[i];
        const struct partner *p = find_partner(s, &m->credential.id);
        const bool has_copy = p != NULL && p->stored >= version;
        if (takes_part(m) && is_peer(m)) {
            count += has_copy;
            copies.living_peers &= has_copy || m->state != GOSSIP_ALIVE;
        }
    }
    front_ledger_peers(f, &peers);
    copies.majority = 2 * count > peers.count;
    return copies;
}

struct ledger_copies front_ledger_copies(const struct front *f)
{
    return count_copies(f, sync_of(f)->awaited);
}

bool front_ledger_reaches_majority(struct front *f, const struct ledger_entry *e)
{
    const struct ledger_copies copies = count_copies(f, ledger_entry_version(e));

    if (!copies.majority) {
        call_all(sync_of(f));
    }
    return copies.here && copies.majority;
}

/* --- the feature --- */

static void create(struct front *f)
{
    const struct identity *identity = f->config.identity;
    struct sync *s = sync_of(f);

    ledger_store_open(&s->store,
                      identity != NULL && identity->folder.fd > 0 ? &identity->folder : NULL,
                      f->config.tag, host_now().wall_ms);
    s->epoch = fly_rng_next(&f->rng) >> 1;
    s->refresh = 1;
    front_ledger_set_leads(f, f->config.tag, f->config.tag != 0);
}

static void close_sync(struct front *f)
{
    sync_of(f)->closed = true;
}

static void destroy(struct front *f)
{
    ledger_store_close(&sync_of(f)->store);
    free(sync_of(f)->partners);
}

static const struct front_method methods[] = {
    {&rpc_slice_ledger, .roles = NODE_ROLE_PEER | NODE_ROLE_EDGE | NODE_ROLE_DASH | NODE_ROLE_ADMIT,
     .while_stopping = true, .handle = serve},
    {.method = NULL},
};

const struct feature ledger_feature = {
    .methods = FEATURE_METHODS(methods),
    .state_size = sizeof(struct sync),
    .create = create,
    .turn = turn,
    .deadline = deadline,
    .close = close_sync,
    .destroy = destroy,
};
