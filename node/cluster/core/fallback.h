/*
 * fallback - when a node also sends its gossip to a member over TCP, and what the copies show about
 * UDP. Pure.
 *
 * Copying begins when gossip doubts the member, and ends when UDP has delivered in both directions
 * for a while. A firewall that drops only UDP therefore changes no node's view of the members.
 */
#ifndef FLY_NODE_CLUSTER_CORE_FALLBACK_H
#define FLY_NODE_CLUSTER_CORE_FALLBACK_H

#include <stdbool.h>
#include <stdint.h>

enum {
    FALLBACK_POLL_MS = 1000,    /* between two calls that only test the connection */
    FALLBACK_FRESH_MS = 3000,   /* an answer, or a request for copies, counts for so long */
    FALLBACK_LINGER_MS = 30000, /* copying continues after the last lost datagram */
};

enum fallback_direction { FALLBACK_TO, FALLBACK_FROM, FALLBACK_DIRECTIONS };

/* Consecutive datagrams that only TCP has delivered. */
struct fallback_losses {
    uint32_t count;
    int64_t first_ms;
    int64_t last_ms;
};

/* For one member. All zero at first. */
struct fallback {
    struct fallback_losses losses[FALLBACK_DIRECTIONS];
    int64_t lingers_until_ms;
    int64_t requested_until_ms;
    int64_t answers_until_ms;
};

/* A copy has arrived, here or at the member. `duplicate`: UDP had delivered the datagram too. */
void fallback_note_copy(struct fallback *f, enum fallback_direction direction, bool duplicate,
                        int64_t now_ms);
/* Copies for a while although gossip has no doubt. */
void fallback_begin_test(struct fallback *f, int64_t now_ms);
/* The member has asked for copies. */
void fallback_note_request(struct fallback *f, int64_t now_ms);
/* A call to the member has ended. */
void fallback_note_call(struct fallback *f, bool answered, int64_t now_ms);

/* Whether this node polls the member, and asks it for copies. `alive`: as gossip sees it. */
bool fallback_is_needed(const struct fallback *f, bool alive, int64_t now_ms);
bool fallback_sends_copies(const struct fallback *f, bool alive, int64_t now_ms);
bool fallback_answers(const struct fallback *f, int64_t now_ms);
/* Whether TCP works, and UDP has lost everything in this direction for some seconds. */
bool fallback_udp_is_lost(const struct fallback *f, enum fallback_direction direction,
                          int64_t now_ms);

#endif
