/*
 * parts - the state that the files of the app reconciler share. The loop's thread only.
 */
#ifndef FLY_NODE_APPS_PARTS_H
#define FLY_NODE_APPS_PARTS_H

#include "fly/v1/app_nodes.pb-c.h"
#include "node/apps/app_table.h"
#include "node/apps/core/place.h"
#include "node/apps/core/view.h"
#include "node/apps/extensions.h"
#include "node/apps/feature_state.h"
#include "node/apps/reconcile.h"
#include "node/server/front_timers.h"
#include "node/server/handler.h"
#include "node/server/pool.h"

enum {
    SYNC_PEERS_MAX = 8, /* a node compares its records with the peers that have the lowest ids */
    PAGE_BYTES = 256 << 10,
};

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

struct sync_peer {
    struct node_id id;
    uint32_t generation;
    bool listed;
    bool calling;
    uint64_t round;       /* the latest that it has served */
    uint64_t asked_round; /* in which the current pull began */
    int64_t due_ms;
    bool differs; /* the next call sends the buckets */
    char after_name[FLY_NAME_SIZE];
    char after_owner[FLY_SUBJECT_SIZE];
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
    const struct domain_set *domains; /* node/domains sets it */
    apps_request_log *request_log;    /* node/monitoring sets it */
    apps_run_age *run_age;            /* node/jobs sets it */
    struct front *f;
    struct app_table table;
    struct stored_times *times;
    struct app_draft *draft; /* scratch */
    bool closed;

    struct known_host *hosts;
    size_t host_count;
    uint64_t members_version; /* changes when a decision could */
    int64_t members_ms;       /* of the next look */
    bool coordinates;
    unsigned outlook; /* the last store_outlook_key */

    struct led_slice *led;
    size_t led_count;
    uint64_t shares_version; /* changes whenever the host may have something to do */
    uint64_t shares_seen;
    uint64_t records_seen;
    int64_t records_ms; /* when a record last changed */
    int64_t shares_ms;
    bool awaits_disk;        /* the last pass left out a record that was not yet durable */
    int64_t checking_ms;     /* since when the agent has waited for reconciler_has_checked */
    struct fly_list flights; /* calls to slice owners and the agent */
    uint32_t flight_count;
    uint32_t flight_id;
    uint32_t fetch_count;
    struct fly_list descriptions; /* of releases that await adoption */
    bool evacuating;
    int64_t evacuating_ms;
    bool attention_is_new;

    struct sync_peer peers[SYNC_PEERS_MAX];
    uint64_t round;      /* the latest that was asked for */
    uint64_t round_done; /* the latest that has ended */
    int64_t round_ms;    /* when the latest began */
    int64_t sync_ms;
    uint32_t sync_count;
    int64_t tick_ms;
    uint64_t synced_members;
    uint64_t indexed_version; /* the shares_version when the VMs were last listed */
    bool synced;              /* with the peers, at least once */
    struct etcd_poll poll;

    uint32_t read_count;
    struct fly_list operations;
    uint32_t operation_count;
    struct fly_list watches;
    int64_t watches_ms;
    uint64_t scanned_records;
    uint64_t watched_programs;
    uint64_t scanned_version;
    uint64_t scanned_members;
    struct summary *summary;
};

static inline struct reconciler *reconciler_of(const struct front *f)
{
    return apps_state(f)->reconciler;
}

#endif
