/*
 * lookup - finds a slice's best machines for a VM, and counts all that take it.
 *
 * The answer is that of applying proto/model/placing.h to every machine. The catalog's tree gives
 * it without such a scan, which would stall an edge with a large inventory. Only a VM with an end
 * costs a look at each booked machine. Pure.
 */
#ifndef FLY_NODE_CLUSTER_CORE_CATALOG_LOOKUP_H
#define FLY_NODE_CLUSTER_CORE_CATALOG_LOOKUP_H

#include "node/cluster/core/catalog/catalog.h"
#include "proto/model/placing_wire.h"

enum { CANDIDATES_MAX = 1000 };

/* The one machine of a slice that may run programs. */
struct catalog_host {
    const char *name;
    Fly__V1__Host *facts;
    bool runs;
};

struct catalog_lookup {
    struct placing_spec spec; /* it must have cores and memory, or be whole */
    char where[FLY_WHERE_SIZE];
    uint32_t limit; /* 1 to CANDIDATES_MAX */
    void *user;
    /* Whether to search a region. Its machines are offered before the next question. */
    bool (*enters)(void *user, const char *region);
    /* Gets at least the region's best `limit` machines, by rank and then by name, in any order. */
    void (*offer)(void *user, const struct catalog_machine *m, uint64_t rank, uint64_t fits);
    /* Each search adds to these totals. */
    uint32_t machines;
    uint64_t fits;
};

/* The machine for placing_judge, which borrows from `m` and `host`. It has no schedule, and does
 * not know whether its slice is reachable. `host` is NULL for a listed machine. */
struct placing_machine catalog_machine_describe(const struct catalog_machine *m,
                                                const struct catalog_host *host);
/* How many such VMs fit into the machine's free room, whatever its care and its bookings. */
uint64_t catalog_machine_fits(const struct catalog_machine *m, const struct catalog_host *host,
                              const struct placing_spec *spec);
/* Changes the copy as if the machine had no VM. */
void catalog_machine_vacate(struct catalog_machine *m);

typedef void catalog_judged(void *user, const char *name, const struct placing_verdict *verdict);
/* Judges each machine of the region. The wish only names the hosts. */
void catalog_judge_region(const struct catalog *c, const char *region,
                          const struct catalog_wish *wish, const struct placing_spec *spec,
                          catalog_judged *visit, void *user);

/* False: no machine of the slice meets the conditions. It visits only those with a rare label. */
bool catalog_may_match(const struct catalog *c, uint32_t slice, const char *where);

/* `host` is NULL if the slice has none. */
void catalog_look_up(const struct catalog *c, uint32_t slice, const struct catalog_host *host,
                     struct catalog_lookup *lookup);

#endif
