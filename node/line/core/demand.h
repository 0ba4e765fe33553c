/*
 * demand - what a waiter is going to launch, and how many of its VMs a machine takes.
 *
 * proto/model/placing.h judges. This file only describes the demand and the machine to it. Pure.
 */
#ifndef FLY_NODE_LINE_CORE_DEMAND_H
#define FLY_NODE_LINE_CORE_DEMAND_H

#include "node/cluster/core/catalog/lookup.h"
#include "proto/base/list.h"
#include "proto/model/region_list.h"

#define LINE_NEVER INT64_MAX

/* What a VM occupies. */
struct line_share {
    struct reservation size;
    struct devices devices;
    bool whole;
};

/* A VM or a booking of a machine. Its times are on the cluster's wall clock. */
struct line_holding {
    uint64_t user; /* line_user_id */
    int64_t since_ms;
    int64_t end_ms; /* 0: it has none, so it may end at any moment */
    bool fixed_end;
    bool is_booking;
    struct line_share share;
    struct fly_list link; /* for its source */
};

/* A machine as the line sees it. */
struct line_machine {
    struct catalog_machine machine;
    const struct catalog_host *host; /* NULL: it is a listed machine */
    bool closed;                     /* cordoned, down, unreachable, or in an offline region */
    bool region_open;                /* `any` includes its region */
    bool
        is_foreseen; /* its free capacity is assumed, so its host's present memory does not count */
    bool is_unlisted;                    /* its holdings are not known yet */
    bool is_stale;                       /* it has changed since they were listed */
    const struct line_holding *holdings; /* its VMs, and then its bookings */
    size_t holding_count;
    size_t booking_count;
};

/* One part of a request. Unused bytes are zero, so equal demands have equal bytes. */
struct line_demand {
    struct placing_spec spec; /* without `arch` */
    char arch[FLY_ARCH_SIZE];
    char where[FLY_WHERE_SIZE];
    char teams[FLY_TEAMS_SIZE]; /* as in owner_call */
    char regions[REGION_LIST_MAX][FLY_REGION_SIZE];
    char candidates[REGION_LIST_MAX][FLY_NAME_SIZE];
    uint32_t region_count;
    uint32_t candidate_count;
    uint32_t count;            /* of VMs; at least 1 */
    uint32_t ttl_s;            /* of an allocation; 0: it has no end */
    uint32_t stay_s;           /* for which it needs a booked machine (stay_seconds) */
    uint32_t until_s;          /* wall; not 0: it needs the machine until then instead */
    struct size_limit largest; /* of the whole machines that its user's quota could ever allow */
    bool any_region;
    bool partial;
    bool reserves;
    bool one_each; /* its VMs avoid each other */
};

/* How many VMs must fit before the launch is worth a try. */
static inline uint32_t demand_needs(const struct line_demand *d)
{
    return d->partial ? 1 : d->count;
}

uint64_t line_user_id(const char *subject);

/* Changes the copy of a machine as if it had one more VM. */
void line_machine_take(struct line_machine *m, const struct line_share *share);
typedef bool line_stays(const void *user, const struct line_holding *holding);
/* Changes the copy as if only some VMs stayed. What is free now remains free. */
void line_machine_keep(struct line_machine *m, line_stays *stays, const void *user);

int64_t line_machine_clean_ms(const struct line_machine *m);

struct line_share demand_share(const struct line_demand *d);
/* Whether it names the machine's region, and the machine itself if it names any. */
bool demand_names(const struct line_demand *d, const struct line_machine *m);
/* How many of the VMs the machine would take if it were open, empty and without bookings. */
uint64_t demand_capacity(const struct line_demand *d, const struct line_machine *m);
/* How many of them a machine with some capacity takes, if they start at this time. */
uint64_t demand_fits(const struct line_demand *d, const struct line_machine *m, int64_t wall_ms);
/* Whether VMs that start at this time would run into the machine's next booking. */
bool demand_meets_booking(const struct line_demand *d, const struct line_machine *m,
                          int64_t wall_ms);
/* The launch prefers the machine with the higher value. */
uint64_t demand_preference(const struct line_demand *d, const struct line_machine *m);
/* Whether the launch may be confined to candidates. Those are filled in order, which would defeat
 * the packing of several VMs. */
bool demand_takes_candidates(const struct line_demand *d);

#endif
