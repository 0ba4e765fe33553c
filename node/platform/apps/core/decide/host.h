/*
 * host - what a host does so that its replicas of an app match its slots. Pure.
 */
#ifndef FLY_NODE_APPS_CORE_DECIDE_HOST_H
#define FLY_NODE_APPS_CORE_DECIDE_HOST_H

#include "node/platform/apps/core/view.h"
#include "proto/model/app/app_life.h"

/* Whether a host can launch a process. */
enum app_stock {
    APP_STOCK_UNKNOWN,
    APP_STOCK_FETCHING,
    APP_STOCK_STORED,
    APP_STOCK_REFUSED, /* a fetch or a launch has failed, and it is too early to try again */
};

/* One slice that this node leads. The record must be on this node's disk. */
struct app_share {
    const Fly__V1__App *app;
    uint32_t slice;
    Fly__V1__AppReplica *const *replicas; /* the app's in this slice, oldest first */
    size_t replica_count;
    bool standby;    /* the slice's own host is absent */
    int64_t away_ms; /* for how long */
    bool serves;  /* the host's agent is running its programs, and the host is not shutting down */
    bool revives; /* see app_host_revives */
    bool retries; /* the pause after app_actions.refused has ended */
    uint32_t millicores_free;
    uint64_t memory_free_bytes;
    enum app_stock (*stock)(void *user, const Fly__V1__AppProcess *p);
    /* Whether an older VM has the replica's private address. NULL: none has. */
    bool (*lacks_address)(const void *network, const Fly__V1__AppReplica *replica);
    const void *network;
    bool cannot_route; /* its router takes no new rules, so it starts no new routed release */
    /* The latest answers of the host's agent about the rollout's snapshots. */
    Fly__V1__AppSnapshotReport *const *snapshots;
    size_t snapshot_count;
    void *user;
};

enum app_action_kind {
    APP_FETCH,   /* `process` */
    APP_LAUNCH,  /* `process` */
    APP_STOP,    /* the next three act on `replica` */
    APP_DESTROY, /* it has exited, its host is absent, or it lacks its address */
    APP_RESTART,
};

struct app_action {
    enum app_action_kind kind;
    const Fly__V1__AppProcess *process;
    const Fly__V1__AppReplica *replica;
    bool is_extra; /* of a launch: see proto/model/app/extra_server.h */
};

/* A snapshot of the rollout that the agent should take or restore. Repeating an order is harmless,
 * and is the way to learn its result. */
struct app_order {
    const Fly__V1__AppSnapshot *snapshot;
    bool late; /* as in fly.v1.TrashQuestion */
};

enum { APP_ACTIONS_MAX = 64, APP_LAUNCHES_MAX = 8, APP_ORDERS_MAX = 8 };

/* The caller must have every answer, except those of fetches, before it asks for more actions. */
struct app_actions {
    struct app_action list[APP_ACTIONS_MAX];
    size_t count;
    struct app_order orders[APP_ORDERS_MAX];
    size_t order_count;
    struct app_preset_release preset; /* the fetch of a preset points into this */
    bool busy;      /* the share does not match the record yet, and the host is working on it */
    bool retires;   /* a surplus replica remains */
    bool awaited;   /* a successor cannot start until the surplus replicas have exited */
    bool revived;   /* `revives` is done once these actions have succeeded */
    bool refused;   /* the host could not start a replica of the current release, and will retry */
    bool attention; /* the coordinator has something to decide */
};

void app_host_step(const struct app_share *share, struct app_actions *out);

/* Whether a host that replaces `stored` (may be NULL) with `app` must start its stopped and broken
 * replicas once. The host stores this fact together with the record. */
bool app_host_revives(const Fly__V1__App *stored, const Fly__V1__App *app, uint32_t slice);
/* Whether the host should store this process of the record, even without a slot for it. */
bool app_host_keeps(const Fly__V1__App *app, const Fly__V1__AppProcess *p, uint32_t slice);

/* The record's processes: current ones, new ones and the release command. Returns their number. */
enum { APP_ALL_PROCESSES_MAX = 2 * APP_PROCESSES_MAX + 1 };
size_t app_all_processes(const Fly__V1__App *app,
                         const Fly__V1__AppProcess *out[static APP_ALL_PROCESSES_MAX]);

#endif
