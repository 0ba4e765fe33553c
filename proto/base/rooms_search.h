/*
 * rooms_search - counts and ranks the machines that take a VM, without visiting each of them.
 *
 * A search keeps a summary of every branch of the tree: how many of its machines pass the filter,
 * and the bounds of their free capacity. A count takes a branch as a whole if equally many VMs fit
 * at both bounds. A ranking skips a branch whose bounds cannot beat what it has found.
 *
 * A change only marks its path, and the next search renews those summaries, so launches pay almost
 * nothing for them. The most recently used filters keep their summaries. The first search with
 * another filter visits the region once, or only the paths to that filter's exceptions. Pure;
 * memory is one zeroed block.
 */
#ifndef FLY_PROTO_BASE_ROOMS_SEARCH_H
#define FLY_PROTO_BASE_ROOMS_SEARCH_H

#include "proto/base/rooms.h"

enum { ROOMS_FILTERS = 8, ROOMS_FILTER_SIZE = 256, ROOMS_UNLIMITED = UINT8_MAX };

enum { ROOMS_EXCEPTIONS_MAX = 2048 };

struct rooms_search;

/* A filter gives every other machine the limit that `base` gives it, or 0 without a base. */
struct rooms_exceptions {
    bool has_base;
    char base[ROOMS_FILTER_SIZE];
    uint32_t count;
    uint32_t machines[ROOMS_EXCEPTIONS_MAX];
};

struct rooms_search_config {
    struct rooms *rooms; /* its place must not change */
    uint32_t machines_max;
    const void *user;
    /* How many VMs the filter allows on a machine: 0 if it does not pass, or ROOMS_UNLIMITED. The
     * answers for a machine may change only with a rooms_put of it. */
    uint8_t (*limit)(const void *user, uint32_t machine, const char *filter);
    bool (*precedes)(const void *user, uint32_t a, uint32_t b); /* among equally free machines */
    /* Ranks all machines for a query with an `order`. As with `limit`, the answer may change only
     * with a rooms_put. */
    bool (*ranks_before)(const void *user, unsigned order, uint32_t a, uint32_t b);
    /* Describes the filter as of now. False: it has too many exceptions. */
    bool (*exceptions)(const void *user, const char *filter, struct rooms_exceptions *out);
};

struct rooms_sections {
    const uint32_t *all;
    uint32_t count;
};

struct rooms_query {
    struct room wanted;
    struct rooms_sections more; /* of the region, to search besides that of `wanted` */
    const char *filter;         /* empty: every machine passes */
    /* The rest is for rooms_rank. */
    bool least;     /* the fewest free cores come first */
    unsigned order; /* not 0: `ranks_before` alone decides */
    bool (*accepts)(const void *user,
                    uint32_t machine); /* NULL: all. It is asked anew each time. */
    const void *user;
};

struct rooms_total {
    uint32_t machines;
    uint64_t fits; /* VMs on all of them */
};

size_t rooms_search_size(uint32_t machines_max);
struct rooms_search *rooms_search_init(void *memory, const struct rooms_search_config *config);
/* The query must want memory. This is fastest if the rooms are ordered `by_memory`. */
struct rooms_total rooms_count(struct rooms_search *s, const struct rooms_query *q);
/* Writes the best machines in order, and returns how many. `max` is at least 1. */
uint32_t rooms_rank(struct rooms_search *s, const struct rooms_query *q, uint32_t *out,
                    uint32_t max);

#endif
