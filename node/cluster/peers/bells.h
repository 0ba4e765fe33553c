/*
 * bells - say which of many streams have something new, so that the others cost nothing.
 *
 * Any thread may ring one, also after its user's end: it then wakes the next one for nothing.
 * Shell.
 */
#ifndef FLY_NODE_CLUSTER_PEERS_BELLS_H
#define FLY_NODE_CLUSTER_PEERS_BELLS_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>

struct bell {
    struct bells *all;
    void *owner; /* NULL: free */
    struct bell *next_free;
    struct bell *next_rung;
    atomic_bool rung;
};

/* The caller sets the first three members, and zeroes the others. */
struct bells {
    void (*wake)(void *user); /* has bells_answer() called soon */
    void *user;
    struct bell *unused; /* a zeroed array with room for all bells that are taken at one time */
    struct bell *free;
    struct bell *_Atomic rung;
};

struct bell *bells_take(struct bells *bells, void *owner);
void bell_release(struct bell *bell);
/* Any thread. */
void bell_ring(void *bell);
/* Calls `answer` for each bell that was rung since the last call, oldest first. */
void bells_answer(struct bells *bells, void (*answer)(void *owner));

#endif
