/*
 * hearsay - which slices there are, asked of the others.
 *
 * Gossip tells a newcomer only of members that are up. A slice whose owner is away would be unknown
 * to a node that never met it, and what is unknown is told not to be there. So the members that are
 * up are asked, each once in each of its lives, and again until it answers; a node of the previous
 * release refuses the question and is not waited for. Shell; the loop's thread.
 */
#ifndef FLY_NODE_CLUSTER_PEERS_HEARSAY_H
#define FLY_NODE_CLUSTER_PEERS_HEARSAY_H

#include "node/cluster/peers/directory.h"
#include "node/cluster/peers/links.h"

struct hearsay;

enum {
    HEARSAY_MEMBERS_MAX = 64, /* that are ever asked: each costs a connection */
    HEARSAY_CALLS_MAX = 8,    /* questions under way */
    HEARSAY_CALL_MS = 1000,   /* an answer that takes longer counts as lost */
    HEARSAY_AGAIN_MS = 100,   /* before a member is asked again; doubles */
    HEARSAY_AGAIN_MAX_MS = 30000,
    HEARSAY_WAIT_MS = 3000, /* who has not answered by then is not waited for */
};

struct hearsay_config {
    const struct directory *directory;
    struct links *links;
    /* A living member knows of this slice, and saw this event of it; told of every one it knows. */
    void (*learnt)(void *user, uint32_t tag, uint64_t incarnation, uint64_t seq);
    void *user;
};

struct hearsay *hearsay_create(const struct hearsay_config *config);
void hearsay_destroy(struct hearsay *h);
/* The directory holds all members that are up: from now on hearsay_done may come true. */
void hearsay_begin(struct hearsay *h, int64_t now_ms);
void hearsay_tick(struct hearsay *h, int64_t now_ms);
int64_t hearsay_deadline(const struct hearsay *h);
/* Everybody who lives has answered, or has had his time; stays true. */
bool hearsay_done(const struct hearsay *h);

#endif
