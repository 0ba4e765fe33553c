/*
 * world - peers, an edge, users and a certificate authority in virtual time, around
 * node/platform/domains/core.
 *
 * A run has three phases. Users change domains while nodes crash and the network splits. Then only
 * single peers crash, for several lifetimes of a certificate. Finally everything runs.
 */
#ifndef FLY_TESTS_SIM_DOMAINS_WORLD_H
#define FLY_TESTS_SIM_DOMAINS_WORLD_H

#include "node/platform/domains/core/change.h"
#include "node/platform/domains/core/order.h"
#include "proto/base/rng.h"

enum { NODES = 6, APPS = 3, NAMES = 6, KEYS = APPS * NAMES, JOBS = 32, RECENT = 32 };
#define MINUTE_MS INT64_C(60000)
#define HOUR_MS (60 * MINUTE_MS)
#define LIFETIME_MS (48 * HOUR_MS)

struct job {
    Fly__V1__DomainRecord *begun; /* NULL: the slot is free */
    int64_t ends_ms;
};

struct node {
    struct world *world;
    char name[4];
    bool up;
    uint32_t generation;
    unsigned side; /* of a partition */
    int64_t skew_ms;
    struct domain_entry entries[KEYS]; /* also its disk */
    struct domain_set set;
    uint64_t digest;
    Fly__V1__App apps[APPS]; /* its copies, which may lag */
    struct job jobs[JOBS];
};

/* What the checks know about one app's claim to one name. */
struct claim {
    bool wanted;  /* the user's last acknowledged change added it */
    bool removed; /* that change removed it */
    bool secure;  /* all nodes have had it in effect, and no other claim was under way */
    int64_t begun_ms[RECENT]; /* of its latest orders since then */
    size_t begun_count;
};

struct counts {
    uint64_t issued;
    uint64_t failed;
    uint64_t interrupted;
    uint64_t refused;
    uint64_t conflicts; /* runs with any */
    uint64_t orphans;
};

struct world {
    uint64_t seed;
    struct fly_rng rng;
    int64_t now_ms;
    bool faulty;  /* the first phase has crashes and partitions */
    size_t peers; /* the node after them is the edge, which the authority asks */
    struct node nodes[NODES];
    Fly__V1__App apps[APPS];
    struct claim claims[KEYS];
    bool broken[NAMES]; /* the authority refuses the name */
    struct counts *counts;
};

extern char *const world_names[NAMES];

/* cluster.c */
void cluster_init(struct world *w);
void cluster_fini(struct world *w);
void cluster_crash(struct node *n);
/* NULL: no peer on this side runs. */
struct node *cluster_coordinator(struct world *w, unsigned side);
/* Whether its copies of the apps are current. */
bool cluster_knows_apps(const struct node *n);
/* Every node syncs, and works on orders. */
void cluster_turn(struct world *w);
/* False: refused. */
bool cluster_change(struct node *n, size_t app, const Fly__V1__ChangeDomainRequest *q, bool admin);

/* checks.c */
struct claim *claim_of(struct world *w, const Fly__V1__DomainRecord *r);
void check_order_begins(struct world *w, const Fly__V1__DomainRecord *r);
void check_claims(struct world *w);
/* The edge has a valid certificate for each domain that can have one. */
void check_certificates(struct world *w);
void check_end(struct world *w);

#endif
