/*
 * app_change - the steps of one change of an app's record, such as a stop, a start, a new count, a
 * collaborator or a destroy.
 *
 *   read the app ─▶ wait for its rollout ─▶ warn and ask ─▶ send ─▶ watch the replicas
 *                ─▶ look into the trash ─▶ repeat all that for each of the app's databases
 *
 * The command line and the HTTP API must follow the same rules and give the same warnings, but a
 * command blocks, and the dashboard's thread must not. This machine therefore makes no call and
 * reads no clock. It tells its driver what to do next, and each driver maps the outcome to its own
 * exit codes and JSON. The drivers are client/apps/change_driver.c and dash/platform/apps/edit.c.
 */
#ifndef FLY_CLIENT_LIB_CHANGE_APP_CHANGE_H
#define FLY_CLIENT_LIB_CHANGE_APP_CHANGE_H

#include "client/lib/output/notice.h"
#include "client/lib/session/session.h"
#include "fly/v1/apps.pb-c.h"

#define APP_CHANGE(name) FLY__V1__APP_CHANGE__APP_CHANGE_##name

struct app_change;

/* The change borrows the pointers. */
struct app_change_options {
    const Fly__V1__GetAppReply *known; /* the driver has just read the app; may be NULL */
    const char *service;               /* only this process is watched; NULL: all are */
    bool with_databases;   /* a destroy or a change of collaborators includes the app's own */
    bool detaches;         /* the change does not wait for the replicas */
    int64_t rollout_ms;    /* for a rollout that is in the way; 0: no limit */
    int64_t timeout_ms;    /* for the replicas; 0: app_start_limit_ms, and no limit for a stop */
    bool adds_start_limit; /* `timeout_ms` is in addition to app_start_limit_ms */
    bool repeats_reads;    /* the watch survives failed reads, which the driver does not repeat */
};

enum app_change_step_kind {
    APP_STEP_CALL,     /* answer with app_change_reply */
    APP_STEP_WAIT,     /* until `until_ms` */
    APP_STEP_NOTICE,   /* its suffix is advice for the command line */
    APP_STEP_CONFIRM,  /* before a destroy; answer with app_change_confirm */
    APP_STEP_ACCEPTED, /* the cluster has accepted the change of `target` */
    APP_STEP_END,
};

/* What the change knows about its app, or about one of the app's databases. */
struct app_change_target {
    const Fly__V1__AppStatus *before; /* NULL: the app was not read */
    const Fly__V1__App *accepted;     /* the new record; NULL: none is known */
    const Fly__V1__AppStatus *after;  /* the latest status since then; may be NULL */
    json_t *summary;                  /* with `accepted` (client/lib/output/shape_summary.h) */
    json_t *trash_id;                 /* NULL: no entry was seen */
    char **databases;                 /* the app's own, with `before` */
    size_t database_count;
};

/* A step is valid until the next call of a function of the change. */
struct app_change_step {
    enum app_change_step_kind kind;
    const struct rpc_method *method; /* every call is safe to repeat */
    const ProtobufCMessage *request;
    int64_t timeout_ms; /* 0: the change depends on the call, so the driver should try hard */
    int64_t until_ms;
    struct progress_notice notice;
    const struct app_change_target *target;
};

enum app_change_outcome {
    APP_OUTCOME_DONE,
    APP_OUTCOME_CANCELLED,
    /* Before the cluster has accepted the change: */
    APP_OUTCOME_DECLINED,
    APP_OUTCOME_MISSING,
    APP_OUTCOME_REFUSED,       /* with a failure */
    APP_OUTCOME_SEND_FAILED,   /* with a failure, which tells whether the change may have arrived */
    APP_OUTCOME_NEEDS_RELEASE, /* the new count mounts or unmounts a volume, so it takes a deploy */
    /* Afterwards. All but the first have `after`. */
    APP_OUTCOME_UNOBSERVED, /* with the failure of a read */
    APP_OUTCOME_SUPERSEDED, /* by another change */
    APP_OUTCOME_UNHEALTHY,  /* a replica has failed */
    APP_OUTCOME_HOST_AWAY,  /* the missing replicas have their volumes on an unreachable host */
    APP_OUTCOME_LATE,
};

struct app_change_result {
    enum app_change_outcome outcome;
    struct failure failure;
    const char *failed_database; /* the outcome is that of this database; NULL: that of the app */
    const struct app_change_target *app;
    json_t *databases;     /* {name, trash_id} of those that were changed too */
    json_t *entrances;     /* that removed collaborators have added; NULL: none is removed */
    json_t *unknown_users; /* among the added collaborators; NULL: they were not checked */
};

/* Copies the request, which must have an id. Without `any_revision`, the change waits for no
 * rollout, and ends when one begins. */
struct app_change *app_change_begin(const Fly__V1__ChangeAppRequest *request,
                                    const struct app_change_options *options, int64_t now_ms);
/* Repeats a CALL or a CONFIRM until it has its answer, and END for ever. */
struct app_change_step app_change_next(struct app_change *c, int64_t now_ms);
/* Takes the contents of both arguments over. `failure` is NULL if the call has succeeded. */
void app_change_reply(struct app_change *c, struct rpc_reply *reply, struct failure *failure);
void app_change_confirm(struct app_change *c, bool proceeds, bool with_databases);
/* Ends the change after its last notices. What the cluster has accepted stays in effect. */
void app_change_cancel(struct app_change *c);

const Fly__V1__ChangeAppRequest *app_change_request(const struct app_change *c);
/* The result is complete after END, and belongs to the change. */
struct app_change_result *app_change_result(struct app_change *c);
/* NULL is allowed. */
void app_change_destroy(struct app_change *c);

#endif
