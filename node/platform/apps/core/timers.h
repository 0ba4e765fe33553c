/*
 * timers - what the coordinator remembers of an app between two looks. Pure.
 */
#ifndef FLY_NODE_APPS_CORE_TIMERS_H
#define FLY_NODE_APPS_CORE_TIMERS_H

#include "node/platform/apps/core/record.h"

enum { APP_OBSERVE_MS = 1000 }; /* new replicas must stay healthy for this long */

/* The coordinator's own timers for one app, all zero at first. They are not replicated: a new
 * coordinator gives a phase its whole time again, but one that restarts goes on counting. */
struct app_timers {
    uint64_t generation; /* these four identify the phase */
    int64_t destroyed_ms;
    uint32_t release;
    Fly__V1__AppPhase phase;
    int64_t looked_ms;
    int64_t waited_ms;   /* in this phase, without the time in which a host fetched or was away */
    int64_t extended_ms; /* the part of that time in which the rollout was extended … */
    int64_t failing_ms;  /* … and in which it had already failed */
    int64_t undoing_ms;  /* for how long the rollout has waited for its snapshots to return */
    int64_t blocked_ms;  /* since when a replica has had no host; 0: all have one */
    int64_t stuck_ms;    /* since when no old replica could make room for a new one; 0: one did */
    int64_t healthy_ms;  /* since when all new replicas have been healthy; 0: they are not */
    uint32_t restarts;   /* of those replicas at that time */
    uint64_t observed;   /* a hash of their ids, if they need a minimum uptime */
    bool has_run;        /* they have all run for APP_OBSERVE_MS, so a worker may end with code 0 */
    int64_t
        crashing_ms;    /* since when only crashing services have held the rollout up; 0: more do */
    uint32_t crashes;   /* their highest count of restarts, when the others had surely started */
    int64_t crashed_ms; /* since when all of them have been down after a later restart */
    uint64_t recovering;   /* a hash of the interrupted services whose dependencies are met … */
    int64_t recovering_ms; /* … and since when it has been the same */
    uint64_t doubted_step; /* the version whose held slots only await a report; 0: none … */
    int64_t doubt_ms;      /* … and since when they do */
    uint64_t shape;        /* a hash of the replicas of an app that awaits adoption … */
    int64_t shape_ms;      /* … and since when it has been the same */
};

#endif
