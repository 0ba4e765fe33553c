#include "node/cluster/peers/hearsay.h"

#include <stdlib.h>

#include "fly/v1/slice.rpc.h"
#include "proto/base/check.h"
#include "proto/model/key.h"

/* A member as it was asked last. */
struct asked {
    struct node_id id;
    uint32_t generation; /* the life that was asked */
    bool asking;
    bool heard; /* it said something, if only that it does not know the question */
    bool answered;
    int64_t again_ms;
    int64_t pause_ms;
};

struct hearsay {
    struct hearsay_config config;
    struct asked asked[HEARSAY_MEMBERS_MAX];
    uint32_t count;
    uint32_t calls;
    int64_t due_ms;
    int64_t until_ms; /* 0: not begun */
    bool done;
};

struct hearsay *hearsay_create(const struct hearsay_config *config)
{
    struct hearsay *h = calloc(1, sizeof *h);

    FLY_CHECK(h != NULL);
    h->config = *config;
    return h;
}

void hearsay_destroy(struct hearsay *h)
{
    free(h);
}

/* NULL: enough others are asked. */
static struct asked *asked_of(struct hearsay *h, const struct gossip_member *m)
{
    struct asked *a = NULL;

    for (uint32_t i = 0; i < h->count && a == NULL; i++) {
        a = node_id_equal(&h->asked[i].id, &m->credential.id) ? &h->asked[i] : NULL;
    }
    if (a == NULL && h->count < HEARSAY_MEMBERS_MAX) {
        a = &h->asked[h->count++];
        *a = (struct asked){.id = m->credential.id, .pause_ms = HEARSAY_AGAIN_MS};
    }
    if (a != NULL && !a->asking && a->generation != m->generation) {
        *a = (struct asked){.id = a->id, .generation = m->generation, .pause_ms = HEARSAY_AGAIN_MS};
    }
    return a;
}

static void later(struct asked *a, int64_t now_ms)
{
    a->again_ms = now_ms + a->pause_ms;
    a->pause_ms = 2 * a->pause_ms < HEARSAY_AGAIN_MAX_MS ? 2 * a->pause_ms : HEARSAY_AGAIN_MAX_MS;
}

static void answered(void *user, uint64_t context, struct rpc_reply *reply)
{
    struct hearsay *h = user;
    struct asked *a = &h->asked[context];

    h->calls--;
    a->asking = false;
    h->due_ms = 0;
    if (reply->status == FLY_OK) {
        const Fly__V1__MachinesReply *r = (const Fly__V1__MachinesReply *)reply->message;
        for (size_t i = 0; i < r->n_known; i++) {
            const Fly__V1__KnownSlice *k = r->known[i];
            if (k->slice != 0 && k->slice <= FLY_TAG_MAX && k->incarnation != 0) {
                h->config.learnt(h->config.user, k->slice, k->incarnation, k->seq);
            }
        }
    }
    a->answered = reply->status == FLY_OK;
    a->heard = a->answered || reply->detail.size > 0;
    rpc_reply_fini(reply);
}

static void ask(struct hearsay *h, struct asked *a, int64_t now_ms)
{
    const Fly__V1__MachinesRequest q = FLY__V1__MACHINES_REQUEST__INIT;

    later(a, now_ms); /* also what is under way: it may be lost */
    a->asking = h->calls < HEARSAY_CALLS_MAX &&
                links_call(h->config.links, &a->id, &rpc_slice_machines, &q.base,
                           &(struct rpc_call_options){.timeout_ms = HEARSAY_CALL_MS}, now_ms,
                           answered, h, (uint64_t)(a - h->asked)) == FLY_OK;
    h->calls += a->asking;
}

void hearsay_begin(struct hearsay *h, int64_t now_ms)
{
    if (h->until_ms == 0) {
        h->until_ms = now_ms + HEARSAY_WAIT_MS;
    }
    h->due_ms = 0; /* the members changed */
}

void hearsay_tick(struct hearsay *h, int64_t now_ms)
{
    const struct directory *d = h->config.directory;
    bool all = true;

    if (h->until_ms == 0 || now_ms < h->due_ms) {
        return;
    }
    const int64_t until_ms = h->until_ms + directory_peer_allowance_ms(d);
    h->due_ms = h->done ? INT64_MAX : until_ms;
    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct gossip_member *m = &d->members[i];
        struct asked *a = !m->self && m->state == GOSSIP_ALIVE ? asked_of(h, m) : NULL;
        if (a == NULL || a->answered) {
            continue;
        }
        all = all && a->heard;
        if (!a->asking && now_ms >= a->again_ms) {
            ask(h, a, now_ms);
        }
        if (!a->asking && a->again_ms < h->due_ms) {
            h->due_ms = a->again_ms;
        }
    }
    h->done = h->done || all || now_ms >= until_ms;
}

int64_t hearsay_deadline(const struct hearsay *h)
{
    return h->until_ms != 0 ? h->due_ms : INT64_MAX;
}

bool hearsay_done(const struct hearsay *h)
{
    return h->done;
}
