/*
 * plan - what HAProxy is told next, so that what it serves is what the table of names has.
 *
 * It holds two pictures of each copy of a program: whether it should serve, and what HAProxy was
 * told. Every call of plan_next compares them and names one step that is missing; what fails is
 * tried again after a while.
 *
 *   the copy should    HAProxy was told    step
 *   serve              nothing             ADD
 *   serve              to drain it         RESUME
 *   not serve          to serve            DRAIN
 *   not serve          to drain it         REMOVE, which it refuses while connections are open
 *
 * A copy that moves is added at its new place before the old one is drained. But where a name has
 * come to another user, the copies of the one before are drained first: nobody is to reach them any
 * more.
 *
 * Each name has a backend of its own, by number, and HAProxy finds it in a map (MAP, UNMAP). A
 * backend gets another name when its last copy is gone.
 *
 * Caller's memory, zeroed. Pure: no clock, no heap.
 */
#ifndef FLY_NODE_NET_PROXY_PLAN_H
#define FLY_NODE_NET_PROXY_PLAN_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/model/placement.h"

enum {
    PLAN_NAMES_MAX = 16384,
    PLAN_COPIES_MAX = 32768,
    PLAN_HOST_SIZE = 48,
    PLAN_AGAIN_MS = 2000,
};

enum plan_way {
    PLAN_PORT,
    PLAN_SOCKET,       /* the Unix socket that is named like the copy (targets.h) */
    PLAN_LOCAL_TLS,    /* a port of this machine that speaks TLS */
    PLAN_ROUTER_WEB,   /* a replica's web port, through this host's router (places.h) */
    PLAN_ROUTER_OTHER, /* another of its ports */
    PLAN_HOST_ROUTER,  /* any port of a replica, through the HAProxy and the router of its host */
};

/* A VM that has a port, as the table of names tells it. */
struct plan_copy {
    char name[FLY_NAME_SIZE];
    char subject[FLY_SUBJECT_SIZE]; /* whose it is: one user's, of all that are wanted of a name */
    uint64_t vm;                    /* 0: an app has the name, but no replica with a port */
    char host[PLAN_HOST_SIZE];      /* "10.0.0.5", "[fd00::5]" */
    uint16_t port;                  /* of the VM */
    uint16_t tls_port; /* where its host passes on what comes over TLS; 0: asked directly */
    bool healthy;      /* else only its name is known */
    bool local;        /* it runs on this node's host */
    bool http2;        /* it expects HTTP/2 without TLS */
    bool sticky;       /* its visitors return to it (sticky.h) */
    bool suspected;    /* gossip does not consider its host's node alive */
    uint32_t rtt_ms;   /* to that node; 0: unknown */
    enum plan_way way;
};

enum plan_told { PLAN_NOTHING, PLAN_SERVES, PLAN_DRAINS };

struct plan_entry {
    struct plan_copy copy;
    bool wanted;
    enum plan_told told;
    uint32_t backend;
    uint32_t server; /* its number in HAProxy, never used again */
    int64_t again_ms;
};

struct plan_backend {
    char name[FLY_NAME_SIZE]; /* "": free */
    char subject[FLY_SUBJECT_SIZE];
    bool wanted;
    bool mapped;
    int64_t again_ms;
};

struct plan {
    struct plan_backend backends[PLAN_NAMES_MAX];
    struct plan_entry entries[2]
                             [PLAN_COPIES_MAX]; /* the present ones, in the order of plan_compare */
    uint32_t present;
    uint32_t backend_count; /* no backend with a higher number has ever had a name */
    uint32_t count;
    uint32_t servers; /* numbers given so far */
    uint32_t lost;    /* copies for which there was no room, in the last plan_want */
};

enum plan_action { PLAN_ADD, PLAN_RESUME, PLAN_DRAIN, PLAN_REMOVE, PLAN_MAP, PLAN_UNMAP };

struct plan_step {
    enum plan_action action;
    uint32_t backend;
    uint32_t server;       /* not of MAP and UNMAP */
    struct plan_copy copy; /* of these only its name */
    uint32_t entry;        /* private */
};

/* By name, VM and place: for qsort. */
int plan_compare(const void *a, const void *b);
/* All copies that there are now, in that order and each once. O(all). */
void plan_want(struct plan *p, const struct plan_copy *copies, uint32_t count);

/* A new HAProxy begins with a file that has all that is wanted: the healthy copies in
 * plan_entries, and the wanted names of p->backends. */
void plan_begin(struct plan *p);
const struct plan_entry *plan_entries(const struct plan *p, uint32_t *count);

/* The next step. False: none now, look again at *due_ms (-1: when something is wanted). O(all). */
bool plan_next(const struct plan *p, int64_t now_ms, struct plan_step *out, int64_t *due_ms);
/* What came of it. */
void plan_did(struct plan *p, const struct plan_step *step, bool done, int64_t now_ms);

#endif
