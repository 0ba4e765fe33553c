/* fencing - asks all nodes which machines they saw held, and runs node/inventory/fences.h. */
#include <stdlib.h>

#include "fly/v1/slice.rpc.h"
#include "node/ledger/ledger_sync.h"
#include "node/loop/node_parts.h"
#include "node/server/feature.h"
#include "node/server/forward.h"
#include "node/server/handler.h"
#include "proto/base/check.h"
#include "proto/base/fnv.h"
#include "proto/base/log.h"

enum {
    PAGE_LEASES = 1024,
    CALL_MS = 3000,
    AGAIN_MS = 100,
    LOOK_MS = 10,
    PATIENCE_MS = 60000, /* for a silent node; a default lease has ended by then */
};

/* --- answering --- */

void node_remember_lease(void *node, uint32_t slice, const struct catalog_machine *m)
{
    fences_remember(&((struct node *)node)->fences, slice, m, host_now().boot_ms);
}

static void add_lease(void *user, const struct seen_lease *lease)
{
    static struct {
        Fly__V1__SeenLease pb;
        char name[FLY_NAME_SIZE];
        char region[FLY_REGION_SIZE];
        char address[FLY_MACHINE_ADDRESS_SIZE];
    } page[PAGE_LEASES];
    Fly__V1__SeenReply *reply = user;
    const size_t at = reply->n_leases++;
    Fly__V1__SeenLease *pb = reply->leases[at] = &page[at].pb;

    (void)fly_copy_string(page[at].name, sizeof page[at].name, lease->machine.name);
    (void)fly_copy_string(page[at].region, sizeof page[at].region, lease->machine.region);
    (void)fly_copy_string(page[at].address, sizeof page[at].address, lease->machine.address);
    fly__v1__seen_lease__init(pb);
    pb->slice = lease->slice;
    pb->machine = page[at].name;
    pb->region = page[at].region;
    pb->address = page[at].address;
    pb->left_ms = lease->left_ms;
}

void node_list_leases(const struct node *n, uint64_t after, Fly__V1__SeenReply *reply)
{
    static Fly__V1__SeenLease *pointers[PAGE_LEASES];

    reply->leases = pointers;
    reply->next = fences_list(&n->fences, n->catalog, after, PAGE_LEASES, host_now().boot_ms,
                              add_lease, reply);
}

/* --- asking --- */

struct witness {
    struct node_id id;
    uint64_t after;
    int64_t again_ms;
    bool asking;
    bool has_answered;
};

struct fencing_state {
    uint64_t losses; /* a digest of those that the nodes are asked about; 0: none */
    uint32_t round;  /* answers from an earlier one may lack those losses */
    int64_t until_ms;
    struct witness *witnesses;
    size_t witness_count;
    int64_t look_ms;
    bool waits; /* for answers, or for cordons */
    bool closed;
};

extern const struct feature fencing_feature;

enum { LEADS = 1 + STANDBYS_MAX };

/* The owner of this node's own slice, or of a standby that leads; or NULL. */
static struct owner *owner_at(const struct node *n, size_t i)
{
    struct host *host = i == 0                     ? n->host
                        : n->standbys[i - 1].leads ? n->standbys[i - 1].host
                                                   : NULL;

    return host != NULL ? host_ready_owner(host) : NULL;
}

static struct owner *due_owner_at(const struct node *n, size_t i)
{
    struct owner *owner = owner_at(n, i);

    return owner != NULL && fences_are_due(front_ledger(n->front), owner) ? owner : NULL;
}

static uint64_t find_losses(const struct node *n)
{
    uint64_t digest = 0;

    for (uint32_t i = 0; i < streams_count(n->streams); i++) {
        const struct stream *st = streams_at(n->streams, i);
        digest = st->forgotten && !st->fenced ? digest * FLY_FNV64_PRIME + st->tag : digest;
    }
    for (size_t i = 0; i < LEADS; i++) {
        struct owner *owner = due_owner_at(n, i);
        if (owner != NULL) {
            digest = digest * FLY_FNV64_PRIME + slice_totals(owner_state(owner))->tag;
            digest = digest * FLY_FNV64_PRIME + (uint64_t)owner_unfenced_loss(owner);
        }
    }
    return digest;
}

static void take_lease(void *node, const struct seen_lease *lease)
{
    struct node *n = node;
    const struct stream *st = streams_find(n->streams, lease->slice);
    bool is_lost = st != NULL && st->forgotten && !st->fenced;

    for (size_t i = 0; i < LEADS && !is_lost; i++) {
        struct owner *owner = due_owner_at(n, i);
        is_lost = owner != NULL && fences_concern(owner, lease);
    }
    if (!is_lost) {
        return;
    }
    if (ledger_find(front_ledger(n->front), LEDGER_FENCE, lease->slice, lease->machine.name) ==
        NULL) {
        fly_log_warn("machine.fenced", F_STR("machine", lease->machine.name),
                     F_U64("ms", lease->left_ms));
    }
    fences_raise(&n->fences, front_ledger(n->front), lease, host_now());
}

/* Context: the round ‖ the witness's place. */
static void on_reply(void *node, uint64_t context, struct rpc_reply *reply)
{
    struct node *n = node;
    struct fencing_state *s = feature_state(n->front, &fencing_feature);
    const Fly__V1__SeenReply *page = (const Fly__V1__SeenReply *)reply->message;

    if (context >> 32 == s->round && !s->closed) {
        struct witness *w = &s->witnesses[(uint32_t)context];
        w->asking = false;
        s->look_ms = 0;
        if (reply->status != FLY_OK) {
            w->again_ms = host_now().boot_ms + AGAIN_MS;
        } else {
            for (size_t i = 0; i < page->n_leases; i++) {
                const Fly__V1__SeenLease *pb = page->leases[i];
                take_lease(n, &(struct seen_lease){
                                  pb->slice, {pb->machine, pb->region, pb->address}, pb->left_ms});
            }
            w->after = page->next;
            w->has_answered = page->next == 0;
        }
    }
    rpc_reply_fini(reply);
}

static struct witness *witness_of(struct fencing_state *s, const struct node_id *id)
{
    for (size_t i = 0; i < s->witness_count; i++) {
        if (node_id_equal(&s->witnesses[i].id, id)) {
            return &s->witnesses[i];
        }
    }
    struct witness *all = reallocarray(s->witnesses, s->witness_count + 1, sizeof *all);
    FLY_CHECK(all != NULL);
    s->witnesses = all;
    all[s->witness_count] = (struct witness){.id = *id};
    return &all[s->witness_count++];
}

static void ask(struct node *n, struct fencing_state *s, const struct gossip_member *m,
                struct witness *w)
{
    Fly__V1__SeenRequest q = FLY__V1__SEEN_REQUEST__INIT;
    const struct remote_call remote = {
        .to = m, .method = &rpc_slice_seen, .request = &q.base, .timeout_ms = CALL_MS};

    q.leases = true;
    q.after = w->after;
    w->asking = front_send(n->front, &remote, on_reply, n,
                           (uint64_t)s->round << 32 | (uint64_t)(w - s->witnesses));
}

/* A suspect may only be slow. Nobody waits for one that an admin has given up. */
static bool may_answer(const struct node *n, const struct gossip_member *m)
{
    const struct stream *st = streams_find(n->streams, m->credential.slice_tag);

    return !m->self && (m->state == GOSSIP_ALIVE ||
                        (m->state == GOSSIP_SUSPECT && (st == NULL || !st->forgotten)));
}

/* Returns the name of a living node that has not answered yet, or NULL. */
static const char *ask_all(struct node *n, struct fencing_state *s, int64_t now_ms)
{
    const char *silent = NULL;

    for (uint32_t i = 0; i < n->directory.member_count; i++) {
        const struct gossip_member *m = &n->directory.members[i];
        struct witness *w = may_answer(n, m) ? witness_of(s, &m->credential.id) : NULL;
        if (w == NULL || w->has_answered) {
            continue;
        }
        silent = m->credential.name;
        if (!w->asking && now_ms >= w->again_ms) {
            ask(n, s, m, w);
        }
    }
    return silent;
}

static void complete(struct node *n, struct owner_now now)
{
    (void)fences_list(&n->fences, n->catalog, 0, SIZE_MAX, now.boot_ms, take_lease, n);
    for (uint32_t i = 0; i < streams_count(n->streams); i++) {
        struct stream *st = streams_at(n->streams, i);
        st->fenced = st->forgotten;
    }
    for (size_t i = 0; i < LEADS; i++) {
        struct owner *owner = due_owner_at(n, i);
        if (owner != NULL) {
            fences_complete(front_ledger(n->front), owner, now.wall_ms);
        }
    }
}

static void investigate(struct node *n, struct fencing_state *s, struct owner_now now)
{
    const uint64_t losses = streams_complete(n->streams) ? find_losses(n) : 0;

    if (losses != s->losses) {
        s->losses = losses;
        s->round++;
        s->witness_count = 0;
        s->until_ms = now.boot_ms + PATIENCE_MS;
    }
    if (losses == 0) {
        return;
    }
    const char *silent = ask_all(n, s, now.boot_ms);
    if (silent != NULL && now.boot_ms < s->until_ms) {
        return;
    }
    if (silent != NULL) {
        fly_log_warn("fence.unanswered", F_STR("node", silent),
                     F_STR("effect", "a machine that only this node saw held is not closed"));
    }
    complete(n, now);
}

/* --- the feature --- */

static void tick(struct front *f, struct owner_now now)
{
    struct fencing_state *s = feature_state(f, &fencing_feature);
    struct node *n = f->config.agent_user;

    if (n == NULL || n->tag == 0 || s->closed || now.boot_ms < s->look_ms) {
        return;
    }
    fences_turn(&n->fences, front_ledger(f), now.boot_ms);
    investigate(n, s, now);
    s->waits = s->losses != 0;
    for (size_t i = 0; i < LEADS; i++) {
        struct owner *owner = owner_at(n, i);
        if (owner != NULL) {
            fences_review(front_ledger(f), owner);
            s->waits |= owner_unfenced_loss(owner) != 0;
        }
    }
    s->look_ms = s->waits ? now.boot_ms + LOOK_MS : 0;
}

static int64_t deadline(const struct front *f)
{
    const struct fencing_state *s = feature_state(f, &fencing_feature);
    const struct node *n = f->config.agent_user;

    if (n == NULL || s->closed) {
        return INT64_MAX;
    }
    return s->waits ? s->look_ms : fences_deadline(&n->fences);
}

static void close_fencing(struct front *f)
{
    ((struct fencing_state *)feature_state(f, &fencing_feature))->closed = true;
}

static void destroy(struct front *f)
{
    free(((struct fencing_state *)feature_state(f, &fencing_feature))->witnesses);
}

const struct feature fencing_feature = {
    .state_size = sizeof(struct fencing_state),
    .tick = tick,
    .deadline = deadline,
    .close = close_fencing,
    .destroy = destroy,
};
