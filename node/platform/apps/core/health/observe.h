/*
 * observe - the facts about time that a host adds to its reports: how long a process has lacked
 * healthy replicas, and whether a replica keeps restarting. Pure.
 */
#ifndef FLY_NODE_APPS_CORE_HEALTH_OBSERVE_H
#define FLY_NODE_APPS_CORE_HEALTH_OBSERVE_H

#include "node/platform/apps/core/view.h"

enum {
    RESTARTS_QUIET_MS = 300000, /* a series of restarts ends after this time without one */
    RESTARTS_LOOP_MS = 45000,   /* a shorter series is a start that waited for something */
    RESTARTS_PROOF_MS = 10000,  /* a loop ends after this, plus twice its longest healthy period */
    RESTARTS_LATELY_MS = 3600000,
    RUNS_LONG_MS = 300000, /* a service that is healthy for longer is not taken for a one-off */
};

/* Of one replica. All zero: it has not been seen. */
struct restart_log {
    bool seen;
    bool failed_check; /* and has passed none since */
    uint32_t turn;
    uint32_t restarts; /* the VM's own count */
    uint32_t series;   /* restarts in the latest series */
    int64_t first_ms;  /* of that series */
    int64_t last_ms;
    int64_t healthy_ms; /* since when the replica has been healthy; 0: it is not */
    int64_t longest_ms; /* of its healthy periods within the series */
    bool ran_long;      /* a healthy period of RUNS_LONG_MS has ended */
};

/* Call it after each change of the VM. `counts` false: a rollout judges this replica, so its
 * restarts begin no series. */
void restart_log_note(struct restart_log *log, const Fly__V1__Vm *vm, bool counts, int64_t now_ms);
void restart_log_report(const struct restart_log *log, int64_t now_ms, Fly__V1__AppReplica *out);

/* Whether the host of `slice` has fewer healthy replicas of this process of the current release
 * than it should. Replicas of the process's successor count too. `replicas` are the host's. */
bool observe_shortage(const Fly__V1__App *app, const Fly__V1__AppProcess *p, uint32_t slice,
                      Fly__V1__AppReplica *const *replicas, size_t count);

#endif
