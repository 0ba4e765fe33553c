/*
 * app_calls - reads, changes and watches app records for the commands of flyrpc.
 *
 * Functions that return an int return an exit code, and have already shown any failure. An empty
 * `owner` means the caller's app, or else another user's app of that name.
 */
#ifndef FLY_CLIENT_APPS_APP_CALLS_H
#define FLY_CLIENT_APPS_APP_CALLS_H

#include "client/cli/command.h"
#include "client/lib/app_status.h"
#include "fly/v1/apps.pb-c.h"

/* One reply of Apps.Get. Start with {0}. Each read replaces the contents and frees the previous
 * reply, but `owner` and `name` may point into it. A failed read keeps the previous contents. */
struct app_view {
    struct rpc_reply reply;
    const Fly__V1__GetAppReply *got;
    const Fly__V1__AppStatus *status;
    const Fly__V1__App *app;
};

void app_view_fini(struct app_view *view);

/* An unknown name succeeds, with an app that does not exist. The caller finishes `failure`. */
enum fly_status app_try_get(struct command *command, const char *owner, const char *name,
                            struct app_view *view, struct failure *failure);
int app_get(struct command *command, const char *owner, const char *name, struct app_view *view);

/* Sends any request that is safe to repeat, and repeats it while its outcome is unknown. */
enum fly_status app_try_call(struct command *command, const struct rpc_method *method,
                             const ProtobufCMessage *request, struct rpc_reply *reply,
                             struct failure *failure);
/* Sends a change, with a random id if request->id is 0, and repeats it while its outcome is
 * unknown. Reset the id before you reuse the request for another change. The reply is a
 * ChangeAppReply. The caller finishes `reply` and `failure`. */
enum fly_status app_try_change(struct command *command, Fly__V1__ChangeAppRequest *request,
                               struct rpc_reply *reply, struct failure *failure);
/* The same, but shows a failure. With `any_revision`, it waits for a rollout that is in the way. */
int app_send_change(struct command *command, Fly__V1__ChangeAppRequest *request,
                    struct rpc_reply *reply);

/* Shows the failure of an Apps call. The code is 75 if a node needs an upgrade. */
int app_fail(struct command *command, struct failure *failure);
/* Says that there is no such app, and suggests a similar name. */
int app_fail_missing(struct command *command, const char *name);
/* Says that the caller is neither the owner, a collaborator nor an admin. */
int app_fail_not_shared(const struct command *command, const Fly__V1__App *app);

struct app_wait {
    /* Called with each status that is read. It may print progress. */
    bool (*done)(void *user, const Fly__V1__AppStatus *status);
    void *user;
    int64_t timeout_ms;         /* 0: no limit */
    const Fly__V1__Vm *replica; /* one that the caller knows from elsewhere; may be NULL */
};

/* A condition for `done`, which ignores `user`. */
bool app_has_no_rollout(void *user, const Fly__V1__AppStatus *status);

struct app_progress {
    const struct command *command;
    int64_t next_ms; /* start with 0 */
};

/* For a `done` condition: names a replica that is still stopping, every few seconds. */
void app_say_stopping(struct app_progress *progress, const Fly__V1__AppStatus *status);

/* Warns if the host had to kill this replica, which ran before and has stopped since. */
void app_say_killed(struct command *command, const Fly__V1__Vm *before);

/* Reads the app until `done` is true, and tolerates an edge or a coordinator that restarts. `view`
 * then has the last status. A replica that the status stops listing must have ended; after 15 s
 * without an answer from its host, the wait ends with a warning. EXIT_DEADLINE (the timeout passed)
 * and EXIT_INTERRUPTED are returned without a message. */
int app_wait(struct command *command, const char *owner, const char *name,
             const struct app_wait *wait, struct app_view *view);
/* Names a scheduled run that delays the stop of a replica, once. app_wait does this itself. */
void app_say_awaited_run(struct command *command, const Fly__V1__AppStatus *status);

#endif
