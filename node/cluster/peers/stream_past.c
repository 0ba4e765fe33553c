/*
 * stream_past - what happened in another node's slice before this one began to follow it: asked of
 * its owner page by page, backwards, and put into the ring before what is there. The catalog and
 * the observer are told nothing: they have the picture that these events led to.
 */
#include <string.h>

#include "fly/v1/slice.rpc.h"
#include "node/cluster/peers/streams.h"
#include "proto/base/clock.h"

enum {
    PAST_EVENTS = 4096, /* of each slice */
    PAGE_EVENTS = 512,  /* surely one message */
    PAST_MS = 5000,
};

static void ask(struct stream *st, int64_t now_ms);

/* False: it does not lead up to the ring. */
static bool take_page(struct stream *st, const Fly__V1__ReplayReply *r)
{
    struct event_message message;
    static struct event events[PAGE_EVENTS]; /* the loop's thread only */
    uint32_t count = 0;

    if (r->incarnation != st->incarnation ||
        event_message_decode(r->events.data, r->events.len, &message, NULL) != FLY_OK ||
        message.form != EVENT_FORM_EVENTS || message.slice != st->tag ||
        message.to + 1 != retain_first(&st->retain) || message.left > PAGE_EVENTS) {
        return false;
    }
    while (event_message_next(&message, &events[count])) {
        count++;
    }
    while (count > 0 && retain_add_before(&st->retain, &events[count - 1])) {
        count--;
    }
    return count == 0;
}

static void told(void *user, uint64_t context, struct rpc_reply *reply)
{
    struct stream *st = user;
    const Fly__V1__ReplayReply *r = (const Fly__V1__ReplayReply *)reply->message;

    (void)context;
    st->past_asking = false;
    bool more = reply->status == FLY_OK && !st->forgotten;
    if (more && st->past_resets == st->resets) { /* else the ring began anew: from there again */
        bool below = r->below && r->incarnation == st->incarnation;
        st->past_page /= below ? 2 : 1; /* the owner keeps some of them, or none */
        more = below || take_page(st, r);
    }
    rpc_reply_fini(reply);
    if (more) {
        ask(st, fly_clock_boot_ms());
    }
}

static void ask(struct stream *st, int64_t now_ms)
{
    Fly__V1__ReplayRequest q = FLY__V1__REPLAY_REQUEST__INIT;
    uint64_t first = retain_first(&st->retain);

    if (first <= 1 || st->past_page == 0 || st->retain.count >= PAST_EVENTS) {
        return;
    }
    st->past_resets = st->resets;
    q.slice = st->tag;
    q.incarnation = st->incarnation;
    q.from = first > st->past_page ? first - st->past_page : 1;
    q.limit = (uint32_t)(first - q.from);
    st->past_asking = links_call(st->links, &st->owner, &rpc_slice_replay, &q.base,
                                 &(struct rpc_call_options){.timeout_ms = PAST_MS}, now_ms, told,
                                 st, 0) == FLY_OK;
}

void stream_ask_past(struct stream *st, struct links *links, int64_t now_ms)
{
    st->links = links;
    st->past_page = PAGE_EVENTS;
    if (!st->past_asking) {
        ask(st, now_ms);
    }
}
