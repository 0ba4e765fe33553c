/* node_mail - what other threads post to the loop, given to the part that it is for. */
#include "node/auth/auth.h"
#include "node/loop/node_parts.h"
#include "proto/base/check.h"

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
    } else {
        rpc_call_hold(call); /* the request stays readable after a handler has refused it */
        front_call(n->front, call, now);
        rpc_call_drop(call);
    }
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
        node_take_feed(n, letter->what, now);
        break;
    case MAIL_MEMBERS:
        if (n->gossip != NULL) {
            node_members(n, now);
        }
        break;
    case MAIL_AGENT_REPORT:
    case MAIL_AGENT_STORED:
    case MAIL_AGENT_UPLOADED:
    case MAIL_AGENT_TOLD:
    case MAIL_AGENT_OPENED:
        node_agent_deliver(n, letter->kind, letter->what, now);
        break;
    case MAIL_AGENT_LINK:
        tunnels_ask(n->tunnels, (int)(intptr_t)letter->what);
        break;
    case MAIL_AGENT_PACKETS:
        private_network_take_device(n->network, (int)(intptr_t)letter->what);
        break;
    case MAIL_CARRIER_SOCKET:
        private_network_take_socket(n->network, (int)(intptr_t)letter->what);
        break;
    case MAIL_EXECS:
        atomic_store(&n->execs_rung, false);
        execs_turn(n->execs);
        tunnels_turn(n->tunnels);
        private_network_move(n->network);
        if (n->seating != NULL) {
            seating_rung(n->seating);
        }
        break;
    default:
        FLY_UNREACHABLE();
    }
}

bool node_take_mail(struct node *n, struct owner_now now)
{
    struct mail letters[TAKE_MAX];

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
