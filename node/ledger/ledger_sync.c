#include "node/ledger/ledger_sync.h"

#include <stdlib.h>

#include "fly/v1/slice.rpc.h"
#include "node/ledger/ledger_store.h"
#include "node/server/feature.h"
#include "node/server/forward.h"
#include "node/server/handler.h"
#include "node/server/version_gate.h"
#include "proto/base/check.h"

enum { PAGE_ENTRIES = 1024, CALL_MS = 5000 };

struct sync {
    struct ledger_store store;
    struct ledger_exchange exchange;
    bool closed;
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

struct ledger_exchange *front_ledger_exchange(const struct front *f)
{
    return &sync_of(f)->exchange;
}

/* --- the exchange's hooks --- */

static uint32_t member_count(void *front)
{
    return ((const struct front *)front)->config.directory->member_count;
}

static bool member_at(void *front, uint32_t index, struct ledger_member *out)
{
    const struct gossip_member *m =
        &((const struct front *)front)->config.directory->members[index];

    *out = (struct ledger_member){.id = m->credential.id,
                                  .generation = m->generation,
                                  .is_peer = (m->meta.roles & NODE_ROLE_PEER) != 0,
                                  .state = m->state == GOSSIP_ALIVE  ? LEDGER_MEMBER_ALIVE
                                           : m->state >= GOSSIP_DEAD ? LEDGER_MEMBER_DOWN
                                                                     : LEDGER_MEMBER_SUSPECT};
    return !m->self;
}

static void take_reply(struct ledger_exchange *x, size_t partner, const Fly__V1__LedgerReply *pb)
{
    const struct ledger_page page = {.entries = calloc(pb->n_entries + 1, sizeof *page.entries),
                                     .count = pb->n_entries,
                                     .epoch = pb->epoch,
                                     .next = pb->next,
                                     .more = pb->more,
                                     .ready = pb->ready,
                                     .stored = pb->stored};

    FLY_CHECK(page.entries != NULL);
    for (size_t i = 0; i < page.count; i++) {
        page.entries[i] = ledger_entry_read(pb->entries[i]);
    }
    ledger_exchange_take(x, partner, &page, host_now().boot_ms);
    free(page.entries);
}

static void on_reply(void *front, uint64_t partner, struct rpc_reply *reply)
{
    struct ledger_exchange *x = front_ledger_exchange(front);

    if (reply->status == FLY_OK) {
        take_reply(x, partner, (const Fly__V1__LedgerReply *)reply->message);
    } else {
        ledger_exchange_take(x, partner, NULL, host_now().boot_ms);
    }
    rpc_reply_fini(reply);
}

static bool send_request(void *front, uint32_t index, size_t partner,
                         const struct ledger_request *request)
{
    struct front *f = front;
    Fly__V1__LedgerRequest q = FLY__V1__LEDGER_REQUEST__INIT;
    const struct remote_call remote = {.to = &f->config.directory->members[index],
                                       .method = &rpc_slice_ledger,
                                       .request = &q.base,
                                       .timeout_ms = CALL_MS};

    q.epoch = request->epoch;
    q.after = request->after;
    q.slices = (uint32_t *)request->slices;
    q.n_slices = request->slice_count;
    q.own_epoch = request->own_epoch;
    q.own_news = request->own_news;
    q.own_ready = request->own_ready;
    return !sync_of(f)->closed && front_send(f, &remote, on_reply, f, partner);
}

static bool has_stored(void *front)
{
    return ledger_store_has_cordons(&sync_of(front)->store);
}

static void serve(struct front *f, const struct front_request *in)
{
    static struct ledger_entry entries[PAGE_ENTRIES];
    static Fly__V1__LedgerEntry messages[PAGE_ENTRIES];
    static Fly__V1__LedgerEntry *pointers[PAGE_ENTRIES];
    const Fly__V1__LedgerRequest *q = in->message;
    const struct peer *caller = rpc_call_peer(in->call);
    const struct ledger_request request = {.epoch = q->epoch,
                                           .after = q->after,
                                           .slices = q->slices,
                                           .slice_count = q->n_slices,
                                           .own_epoch = q->own_epoch,
                                           .own_news = q->own_news,
                                           .own_ready = q->own_ready};
    struct ledger_page page = {.entries = entries};
    Fly__V1__LedgerReply reply = FLY__V1__LEDGER_REPLY__INIT;

    ledger_exchange_serve(front_ledger_exchange(f), &caller->node.id, &request, PAGE_ENTRIES,
                          &page);
    for (size_t i = 0; i < page.count; i++) {
        messages[i] = ledger_entry_write(&entries[i]);
        pointers[i] = &messages[i];
    }
    reply.entries = pointers;
    reply.n_entries = page.count;
    reply.epoch = page.epoch;
    reply.next = page.next;
    reply.more = page.more;
    reply.ready = page.ready;
    reply.stored = page.stored;
    rpc_call_reply(in->call, &reply.base);
}

/* --- for the rest of the node --- */

static bool is_peer(const struct front *f, const struct ledger *l, const struct stream *st)
{
    return st->tag == f->config.tag ||
           (!st->forgotten && ledger_find(l, LEDGER_PEER, st->tag, "") != NULL &&
            ledger_find(l, LEDGER_PEER_GONE, st->tag, "") == NULL);
}

bool front_ledger_is_peer(const struct front *f, uint32_t slice)
{
    const struct stream *st = streams_find(f->config.streams, slice);

    return st != NULL ? is_peer(f, front_ledger(f), st) : slice == f->config.tag;
}

void front_ledger_peers(const struct front *f, struct assign_peers *out)
{
    const struct ledger *l = front_ledger(f);

    *out = (struct assign_peers){.count = 0};
    for (uint32_t i = 0; i < streams_count(f->config.streams) && i < ASSIGN_PEERS_MAX; i++) {
        const struct stream *st = streams_at(f->config.streams, i);
        if (is_peer(f, l, st)) {
            out->slices[out->count] = st->tag;
            out->cordoned[out->count++] = ledger_find(l, LEDGER_PEER_CLOSED, st->tag, "") != NULL;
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

void front_ledger_set_leads(struct front *f, uint32_t slice, bool leads)
{
    ledger_exchange_set_leads(front_ledger_exchange(f), slice, leads);
}

bool front_ledger_has_read_peers(const struct front *f)
{
    return ledger_exchange_has_read_peers(front_ledger_exchange(f));
}

bool front_ledger_has_read_slice(const struct front *f, uint32_t slice)
{
    const struct gossip_member *m = directory_owner(f->config.directory, slice);

    return m != NULL &&
           (m->self || ledger_exchange_has_read(front_ledger_exchange(f), &m->credential.id));
}

void front_ledger_await_copies(struct front *f, bool awaits)
{
    ledger_exchange_await_copies(front_ledger_exchange(f), awaits);
}

static uint32_t peer_count(const struct front *f)
{
    struct assign_peers peers;

    front_ledger_peers(f, &peers);
    return peers.count;
}

struct ledger_copies front_ledger_copies(const struct front *f)
{
    return ledger_exchange_copies(front_ledger_exchange(f), peer_count(f));
}

bool front_ledger_reaches_majority(struct front *f, const struct ledger_entry *e)
{
    return ledger_exchange_reaches_majority(front_ledger_exchange(f), e, peer_count(f));
}

/* --- the feature --- */

static void create(struct front *f)
{
    static const struct ledger_exchange_hooks hooks = {member_count, member_at, send_request,
                                                       has_stored};
    const struct identity *identity = f->config.identity;
    struct sync *s = sync_of(f);

    ledger_store_open(&s->store,
                      identity != NULL && identity->folder.fd > 0 ? &identity->folder : NULL,
                      f->config.tag, host_now().wall_ms);
    s->exchange = (struct ledger_exchange){
        .ledger = s->store.ledger, .hooks = &hooks, .user = f, .epoch = fly_rng_next(&f->rng) >> 1};
    front_ledger_set_leads(f, f->config.tag, f->config.tag != 0);
}

static void tick(struct front *f, struct owner_now now)
{
    sync_of(f)->store.may_split = front_allows(f, CHANGE_RECENT_LEDGER);
    ledger_store_turn(&sync_of(f)->store, now.boot_ms);
    if (front_allows(f, CHANGE_CORDONS_FILE)) {
        ledger_store_migrate(&sync_of(f)->store);
    }
    ledger_exchange_turn(front_ledger_exchange(f), now.boot_ms);
}

static int64_t deadline(const struct front *f)
{
    return earlier_ms(ledger_exchange_deadline(front_ledger_exchange(f)),
                      ledger_store_deadline(&sync_of(f)->store));
}

static void close_sync(struct front *f)
{
    sync_of(f)->closed = true;
}

static void destroy(struct front *f)
{
    ledger_store_close(&sync_of(f)->store);
    ledger_exchange_fini(&sync_of(f)->exchange);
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
    .tick = tick,
    .deadline = deadline,
    .close = close_sync,
    .destroy = destroy,
};
