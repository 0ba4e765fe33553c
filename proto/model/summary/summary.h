/*
 * summary - compares an app before and after a change. Plans, commands, the HTTP API and the
 * history all show this one comparison. No result contains the value of a variable or a secret, or
 * a command. Pure.
 */
#ifndef FLY_PROTO_MODEL_SUMMARY_H
#define FLY_PROTO_MODEL_SUMMARY_H

#include <stdbool.h>
#include <stddef.h>

#include "fly/v1/apps.pb-c.h"
#include "proto/base/reservation.h"

enum { SUMMARY_PROCESSES_MAX = 128, SUMMARY_TEXT_SIZE = 480 };

/* A service's variable that identifies the project files that it mounts. */
#define SUMMARY_FILES_VARIABLE "FLYLIGHT_FILES"

/* It needs `record`, `workload` or both. Variables, mount paths and most settings are compared only
 * if both sides have a workload. */
struct summary_process {
    const char *name;
    uint32_t count;
    uint32_t cores;
    uint64_t memory_bytes;
    struct reservation reservation;
    bool stopped;
    const Fly__V1__AppProcess *record;
    const Fly__V1__Workload *workload;
    Fly__V1__Variable *const *env; /* the workload's own `env` is not used */
    size_t env_count;
};

/* One state of an app. It borrows everything. All zero: the app does not exist. */
struct summary_app {
    const Fly__V1__App *record;         /* for access and protection; may be NULL */
    const Fly__V1__AppRelease *release; /* for the schedules, without workloads; may be NULL */
    const char *region;
    Fly__V1__AppFailover failover;
    uint32_t failover_s;
    bool stopped;
    bool wants_protection; /* its files ask for it, whatever the record says */
    bool wants_sync;       /* likewise, for a synchronous standby */
    bool is_public;        /* as App.public_ports */
    bool lan_only;         /* the cluster limits automatic ports; only read from `after` */
    struct summary_process processes[SUMMARY_PROCESSES_MAX]; /* the first is the main process */
    size_t count;
};

/* In the order of a summary. */
enum summary_action { SUMMARY_REMOVED, SUMMARY_IGNORED, SUMMARY_CHANGED, SUMMARY_ADDED };

/* Its texts last only during the callback. */
struct summary_entry {
    enum summary_action action;
    const char *kind;    /* as in docs/reference/JSON.md */
    const char *service; /* "": the whole app */
    const char *name;
    const char *text; /* begins with `service`, unless it is about the service itself */
    const char *from; /* these two: values that anybody may see, or NULL */
    const char *to;
    const char *audience; /* of a port that the app has afterwards; otherwise NULL */
    const struct summary_process *before; /* the service, or else the main process; or NULL */
    const struct summary_process *after;
};

typedef void summary_take(void *user, const struct summary_entry *entry);

/* Fills `out` from a record, which may be NULL, and a release of that app, which may be NULL. */
void summary_describe(struct summary_app *out, const Fly__V1__App *record,
                      const Fly__V1__AppRelease *release);
/* NULL: the app has no such process. */
const struct summary_process *summary_find(const struct summary_app *app, const char *name);
/* NULL: the process has no such variable. */
const Fly__V1__Variable *summary_variable(const struct summary_process *p, const char *name);
/* Whether `flyrpc env set` made the variable, so that later releases keep it. */
bool summary_persists(const struct summary_process *p, const char *name);
const char *summary_action_name(enum summary_action action);

/* Calls `take` for each difference, in the order of the actions. */
void summary_compare(const struct summary_app *before, const struct summary_app *after,
                     summary_take *take, void *user);

#endif
