/* node_mail - what other threads post to the loop, given to the part that it is for. */
#include "fly/v1/council.rpc.h"
#include "node/auth/auth.h"
#include "node/loop/node_parts.h"
#include "node/server/forward.h"

enum { DEFERRED_POLL_MS = 20 };

static bool log_is_moving(const struct node *n)
{
    return n->phase == SERVING && n->host != NULL && host_is_moving(n->host) &&
           host_owner(n->host) == NULL;
}

/* A healthy host that refused these calls during a move would be reported as unreachable. The
 * other calls of nodes cannot wait, because etcd's traffic, which the move needs, is among them. */
static bool may_need_slice(const struct node *n, const struct rpc_call *call)
{
    const struct peer *peer = rpc_call_peer(call);

    if (peer == NULL || (rpc_call_method(call)->flags & RPC_CLIENT_STREAM) != 0) {
        return false;
    }
    const uint32_t *slice = message_field(rpc_call_request(call), "slice", PROTOBUF_C_TYPE_UINT32);
    return peer->kind == PEER_USER || (slice != NULL && *slice == n->tag);
}

/* A rescue decides by the peers that run, so gossip must first have told of them. */
static bool is_early_rescue(const struct node *n, const struct rpc_call *call)
{
    return n->seating != NULL && n->await_until_ms == 0 && n->phase < DRAINING &&
           rpc_call_method(call) == &rpc_council_rescue;
}

static bool must_wait(const struct node *n, const struct rpc_call *call, int64_t now_ms)
{
    return (log_is_moving(n) && may_need_slice(n, call)) || is_early_rescue(n, call) ||
           node_handover_delays(n, call, now_ms);
}

/* The lane of cancels is taken before those of calls: a call that was given up while it waited has
 * had its letter, and nobody would end it later. */
static void deliver_call(struct node *n, struct rpc_call *call, struct owner_now now)
{
    if (rpc_call_cancelled(call)) {
        rpc_call_turn_away(call, FLY_CANCELLED, "the call was abandoned before it started",
                           (struct fly_bytes){.size = 0});
    } else if (n->phase >= CLOSING) { /* no timer or turn would ever answer it */
        rpc_call_turn_away(call, FLY_UNAVAILABLE, "the node is stopping",
                           (struct fly_bytes){.size = 0});
    } else if (!must_wait(n, call, now.boot_ms) || !deferred_add(&n->deferred, call, 0)) {
        rpc_call_hold(call); /* the request stays readable after a handler has refused it */
        front_call(n->front, call, now);
        rpc_call_drop(call);
    }
}

/* A call that must wait longer returns to the list. */
static void deliver_deferred(struct node *n, struct owner_now now)
{
    for (size_t left = n->deferred.count; left > 0; left--) {
        int64_t due_ms = 0;
        struct rpc_call *call = deferred_take(&n->deferred, &due_ms);
        if (now.boot_ms >= due_ms || n->phase != SERVING ||
            !deferred_add(&n->deferred, call, due_ms)) {
            deliver_call(n, call, now);
        }
    }
}

int64_t node_mail_deadline(const struct node *n, int64_t now_ms)
{
    return n->deferred.count > 0 ? now_ms + DEFERRED_POLL_MS : INT64_MAX;
}

static void deliver(struct node *n, const struct mail *letter, struct owner_now now)
{
    switch (letter->kind) {
    case MAIL_HELLO:
        front_hello(n->front, letter->what, now);
        break;
    case MAIL_CALL:
        deliver_call(n, letter->what, now);
        break;
    case MAIL_CANCEL:
        front_cancel(n->front, letter->what);
        rpc_call_drop(letter->what);
        break;
    case MAIL_WRITABLE:
        front_writable(n->front, letter->what);
        rpc_call_drop(letter->what);
        break;
    case MAIL_PEER_GONE:
        front_peer_gone(n->front, letter->what);
        break;
    case MAIL_LINK_OPENED:
    case MAIL_LINK_FAILED:
    case MAIL_LINK_CLOSED:
    case MAIL_LINK_REPLY:
        links_deliver(letter->kind, letter->what, now.boot_ms);
        break;
    case MAIL_FEED:
        event_feed_take(&n->feed, n->streams, letter->what, now.boot_ms);
        break;
    case MAIL_MEMBERS:
        if (n->gossip != NULL) {
            node_members(n, now);
        }
        break;
    case MAIL_SEATING:
        atomic_store(&n->seating_rung, false);
        if (n->seating != NULL) {
            seating_rung(n->seating);
        }
        break;
    case MAIL_DIVERTED:
        n->hooks->take_connection(n, (int)(intptr_t)letter->what);
        break;
    case MAIL_PLATFORM:
    default:
        n->hooks->deliver(n, letter->kind - MAIL_PLATFORM, letter->what, now);
    }
}

bool node_take_mail(struct node *n, struct owner_now now)
{
    struct mail letters[TAKE_MAX];

    deliver_deferred(n, now);
    for (unsigned lane = 0; lane < MAIL_LANES; lane++) {
        uint32_t count = 0;
        do {
            count = mailbox_take(&n->mailbox, (enum mail_lane)lane, letters, TAKE_MAX);
            for (uint32_t i = 0; i < count; i++) {
                if (i + 1 < count && letters[i + 1].kind == MAIL_CALL) {
                    rpc_call_prefetch(letters[i + 1].what);
                }
                deliver(n, &letters[i], now);
            }
        } while (lane == MAIL_CONTROL && count == TAKE_MAX);
    }
    return !mailbox_empty(&n->mailbox);
}
