/*
 * shared_state - what every node knows about apps: the records, the hosts, and the slices that the
 * node leads. The other roles build on this state, and keep the rest in their own feature_state.h.
 * Only node/platform/apps includes this header, and only the loop's thread uses the state.
 */
#ifndef FLY_NODE_APPS_RECORDS_SHARED_STATE_H
#define FLY_NODE_APPS_RECORDS_SHARED_STATE_H

#include "fly/v1/app_nodes.pb-c.h"
#include "node/platform/apps/core/outage.h"
#include "node/platform/apps/core/place.h"
#include "node/platform/apps/core/view.h"
#include "node/platform/apps/records/app_table.h"
#include "node/platform/apps/records/extensions.h"
#include "node/platform/platform_base/handler.h"
#include "node/server/feature.h"
#include "node/server/front_timers.h"
#include "node/server/pool.h"

enum { PAGE_BYTES = 256 << 10 };

/* A slice with a host that runs programs, or that a record names. */
struct known_host {
    uint32_t slice;
    char name[FLY_NAME_SIZE];
    char region[FLY_REGION_SIZE];
    int64_t away_since_ms; /* 0: it serves */
    int64_t absence_ms;    /* how long its last absence took, … */
    int64_t returned_ms;   /* … which ended then */
    uint32_t stage;        /* how many deadlines for an absent host have passed */
    bool listed;           /* membership still knows it */
    bool departed;
    bool forgotten;
};

/* A slice that this node leads, and its VMs with a release label. */
struct led_slice {
    uint32_t tag;
    uint64_t term;
    uint64_t boot;
    uint64_t round; /* this round of syncs must end before the node acts in the slice */
    bool leads;
    int64_t since_ms; /* when this term was noticed */
    uint64_t seq;     /* of the slice when `vms` was filled */
    struct vm *vms;   /* ordered by name, subject and age */
    size_t count;
};

struct etcd_poll {
    bool running;
    uint64_t round;
    uint64_t asked_round;
    int64_t due_ms;
    int64_t revision; /* every change up to this one has been read */
    int64_t next_revision;
    uint8_t after[256]; /* the first key of the next page */
    size_t after_size;
};

struct reconciler {
    const struct standby_hooks *standby;
    const struct domain_set *domains; /* node/platform/domains sets it */
    apps_request_log *request_log;    /* node/platform/monitoring sets it */
    apps_run_age *run_age;            /* node/platform/jobs sets it */
    struct front *f;
    struct app_table table;
    struct stored_times *times;
    struct app_draft *draft; /* scratch */
    bool closed;

    struct known_host *hosts;
    size_t host_count;
    struct outage outage;
    uint64_t members_version; /* changes when a decision could */
    int64_t members_ms;       /* of the next look */
    uint64_t adopted;         /* the versions for which new_volumes_adopt_lost has run, added up */
    bool coordinates;
    unsigned outlook; /* the last store_outlook_key */

    struct led_slice *led;
    size_t led_count;
    uint64_t shares_version; /* changes whenever the host may have something to do */
    bool evacuating;

    uint64_t round;      /* the latest that was asked for */
    uint64_t round_done; /* the latest that has ended */
    int64_t round_ms;    /* when the latest began */
    int64_t sync_ms;
    bool synced; /* with the peers, at least once */
    struct etcd_poll poll;
};

extern const struct feature app_records_feature;

/* Returns NULL once the feature has been destroyed, when the agent may still answer a call. */
static inline struct reconciler *reconciler_of(const struct front *f)
{
    return *(struct reconciler **)feature_state(f, &app_records_feature);
}

/* A node that is shutting down begins no further work on apps. */
static inline bool reconciler_is_active(const struct reconciler *r)
{
    return !r->closed && !r->f->stopping;
}

#endif
