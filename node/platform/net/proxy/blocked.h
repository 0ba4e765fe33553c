/*
 * blocked - the replicas on other hosts that fail HAProxy's connection checks, although the nodes
 * of those hosts are alive. A check ends at the other host's proxy, so it wakes no replica.
 * The set also says whether this node's own proxy fails (haproxy_check.c).
 */
#ifndef FLY_NODE_NET_PROXY_BLOCKED_H
#define FLY_NODE_NET_PROXY_BLOCKED_H

#include <pthread.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdio.h>

#include "proto/model/placement.h"

struct plan;

enum {
    BLOCKED_READ_MS = 10000,
    BLOCKED_AGAIN_MS = 2000, /* while a replica fails */
    BLOCKED_SURE_MS = 6000,  /* longer than HAProxy needs to notice a host's return */
};

struct blocked_replica {
    char name[FLY_NAME_SIZE];
    uint64_t vm;
    uint16_t port;
    int64_t since_ms;
    bool sure;
};

/* The proxy's thread writes it, and the loop reads it. */
struct blocked_set {
    pthread_mutex_t mutex;
    struct blocked_replica *list;
    size_t count;
    int64_t due_ms; /* of the next reading; only for the proxy's thread */
    atomic_bool proxy_fails;
    int64_t proxy_due_ms;     /* these two are only for the proxy's thread, too */
    int64_t proxy_failing_ms; /* since when; 0: the last check succeeded */
};

void blocked_init(struct blocked_set *b);
void blocked_fini(struct blocked_set *b);
/* Whether the plan has a replica that HAProxy checks. */
bool blocked_is_possible(const struct plan *plan);
/* Reads the answer to "show servers state". NULL: no replica fails. */
void blocked_read(struct blocked_set *b, const struct plan *plan, FILE *answer, int64_t now_ms);
/* The replicas of a name that have failed for BLOCKED_SURE_MS. The caller frees the result. */
struct blocked_replica *blocked_find(struct blocked_set *b, const char *name, size_t *count);

#endif
