#include "client/apps/app_calls.h"

#include <stdio.h>
#include <string.h>

#include "client/cli/near_app.h"
#include "client/cli/say.h"
#include "client/lib/app_departures.h"
#include "client/lib/session/attempts.h"
#include "fly/v1/apps.rpc.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/clock.h"

enum {
    RETRY_MS = 30000, /* long enough for another peer to become the coordinator */
    RETRY_PAUSE_MS = 200,
    POLL_FIRST_MS = 10, /* plus a fiftieth of the time waited */
    POLL_MAX_MS = 100,
    FIRST_PROGRESS_MS = 3000,
    PROGRESS_MS = 10000,
};

void app_view_fini(struct app_view *view)
{
    rpc_reply_fini(&view->reply);
    *view = (struct app_view){0};
}

static bool outcome_is_unknown(const struct failure *failure)
{
    return failure->reason == FLY__V1__REASON__REASON_OUTCOME_UNKNOWN ||
           (failure->sent && failure->reason == FLY__V1__REASON__REASON_NONE &&
            (failure->status == FLY_UNAVAILABLE || failure->status == FLY_DEADLINE_EXCEEDED));
}

static bool may_pass(const struct session *session, const struct failure *failure)
{
    if (session_stopped(session) || app_is_busy(failure) || session->hello == NULL ||
        exit_code(failure->status, failure->reason) == EXIT_NO_PLACEMENT) {
        return false;
    }
    return failure->status == FLY_UNAVAILABLE || outcome_is_unknown(failure) ||
           session_worth_again(session, failure, true);
}

/* Repeats a call for `retry_ms`, unless --timeout sets another limit. */
static enum fly_status call(struct command *command, const struct rpc_method *method,
                            const ProtobufCMessage *request, int64_t retry_ms,
                            struct rpc_reply *reply, struct failure *failure)
{
    struct session *session = &command->session;
    const int64_t until_ms =
        fly_clock_boot_ms() +
        (command->timeout_given_ms != 0 ? command->timeout_given_ms : retry_ms);
    int64_t notice_ms = fly_clock_boot_ms() + FIRST_PROGRESS_MS;
    struct attempts attempts = {0};
    enum fly_status status;

    /* Renews the limit on all calls together, which a rollout may outlast. */
    session_limit(session, session->limits.time_ms, session->limits.bytes);
    while ((status = session_call(session, method, request, command->timeout_ms, reply, failure)) !=
           FLY_OK) {
        attempts_count(&attempts, method, failure);
        if (!may_pass(session, failure) || fly_clock_boot_ms() + RETRY_PAUSE_MS >= until_ms ||
            !session_pause(RETRY_PAUSE_MS)) {
            status = attempts_report(&attempts, failure);
            break;
        }
        if (fly_clock_boot_ms() >= notice_ms) {
            command_step(command, "retry", NULL, "retrying: %s", failure->message);
            notice_ms = INT64_MAX;
        }
        rpc_reply_fini(reply);
        attempts_keep(&attempts, failure);
    }
    attempts_fini(&attempts);
    return status;
}

static enum fly_status get(struct command *command, const char *owner, const char *name,
                           int64_t retry_ms, struct app_view *view, struct failure *failure)
{
    Fly__V1__GetAppRequest request = FLY__V1__GET_APP_REQUEST__INIT;
    struct rpc_reply reply = {0};

    request.with_pending = true;
    request.owner = (char *)(uintptr_t)owner;
    request.name = (char *)(uintptr_t)name;
    enum fly_status status = call(command, &rpc_apps_get, &request.base, retry_ms, &reply, failure);
    const Fly__V1__GetAppReply *got = (const Fly__V1__GetAppReply *)reply.message;
    if (status == FLY_OK && (got->status == NULL || got->status->app == NULL)) {
        (void)failure_set(failure, FLY_INTERNAL, "the edge reported success but returned no app");
        status = FLY_INTERNAL;
    }
    if (status != FLY_OK) {
        rpc_reply_fini(&reply);
        return status;
    }
    app_view_fini(view);
    *view = (struct app_view){reply, got, got->status, got->status->app};
    return FLY_OK;
}

enum fly_status app_try_get(struct command *command, const char *owner, const char *name,
                            struct app_view *view, struct failure *failure)
{
    return get(command, owner, name, command->timeout_ms, view, failure);
}

int app_get(struct command *command, const char *owner, const char *name, struct app_view *view)
{
    struct failure failure = {0};
    const int code = get(command, owner, name, RETRY_MS, view, &failure) == FLY_OK
                         ? EXIT_DONE
                         : app_fail(command, &failure);

    failure_fini(&failure);
    return code;
}

enum fly_status app_try_call(struct command *command, const struct rpc_method *method,
                             const ProtobufCMessage *request, struct rpc_reply *reply,
                             struct failure *failure)
{
    return call(command, method, request, RETRY_MS, reply, failure);
}

enum fly_status app_try_change(struct command *command, Fly__V1__ChangeAppRequest *request,
                               struct rpc_reply *reply, struct failure *failure)
{
    while (request->id == 0) {
        request->id = fly_rng_next(&command->session.rng);
    }
    const enum fly_status status =
        call(command, &rpc_apps_change, &request->base, RETRY_MS, reply, failure);
    if (status == FLY_OK && ((const Fly__V1__ChangeAppReply *)reply->message)->app == NULL) {
        return failure_set(failure, FLY_INTERNAL, "the edge reported success but returned no app");
    }
    return status;
}

static int wait_for_rollout(struct command *command, const Fly__V1__ChangeAppRequest *request)
{
    const struct app_wait wait = {app_has_no_rollout, .timeout_ms = command->timeout_given_ms};
    struct app_view view = {0};

    command_step(command, "wait_for_rollout", request->name, "waiting for the rollout of %s to end",
                 request->name);
    const int code = session_pause(RETRY_PAUSE_MS)
                         ? app_wait(command, request->owner, request->name, &wait, &view)
                         : EXIT_INTERRUPTED;
    app_view_fini(&view);
    return code;
}

int app_send_change(struct command *command, Fly__V1__ChangeAppRequest *request,
                    struct rpc_reply *reply)
{
    struct failure failure = {0};
    int code = EXIT_DONE;

    while (code == EXIT_DONE && app_try_change(command, request, reply, &failure) != FLY_OK) {
        const bool waits = request->any_revision && app_is_busy(&failure);
        code = waits ? wait_for_rollout(command, request) : EXIT_DEADLINE;
        if (code == EXIT_DEADLINE || code == EXIT_INTERRUPTED) {
            code = app_fail(command, &failure);
        }
        rpc_reply_fini(reply);
        failure_fini(&failure);
    }
    return code;
}

int app_fail(struct command *command, struct failure *failure)
{
    if (!session_interrupted() && outcome_is_unknown(failure)) {
        return command_fail_as(command, failure, EXIT_TRY_AGAIN);
    }
    return command_fail(command, failure);
}

int app_fail_missing(struct command *command, const char *name)
{
    struct failure failure = {
        .status = FLY_NOT_FOUND, .reason = FLY__V1__REASON__REASON_NOT_FOUND, .connected = true};

    (void)snprintf(failure.message, sizeof failure.message,
                   "there is no app with this name (%.63s): see 'flyrpc apps'", name);
    near_app_hint(command, name, &failure);
    return command_fail(command, &failure);
}

int app_fail_not_shared(const struct command *command, const Fly__V1__App *app)
{
    struct failure failure = {.connected = true,
                              .status = FLY_PERMISSION_DENIED,
                              .reason = FLY__V1__REASON__REASON_SCOPE_MISSING};

    (void)snprintf(failure.message, sizeof failure.message, "the app %.64s belongs to %.64s",
                   app->name, app->owner);
    (void)snprintf(failure.hint, sizeof failure.hint,
                   "the owner can add you with `flyrpc apps share`");
    return command_fail(command, &failure);
}

void app_say_stopping(struct app_progress *progress, const Fly__V1__AppStatus *status)
{
    const int64_t now_ms = fly_clock_boot_ms();

    if (progress->next_ms == 0) {
        progress->next_ms = now_ms + FIRST_PROGRESS_MS;
    }
    for (size_t i = 0; i < status->n_replicas && now_ms >= progress->next_ms; i++) {
        const Fly__V1__Vm *vm = status->replicas[i]->vm;
        if (vm != NULL && vm->state == FLY__V1__VM_STATE__VM_STATE_STOPPING) {
            command_step(progress->command, "stop_replica", vm->id,
                         "waiting for replica %s to stop", vm->id);
            progress->next_ms = now_ms + PROGRESS_MS;
        }
    }
}

void app_say_awaited_run(struct command *command, const Fly__V1__AppStatus *status)
{
    static char said[RPC_TEXT_SIZE]; /* one command may wait several times */
    char text[RPC_TEXT_SIZE];

    if (app_describe_awaited_run(status, text) && strcmp(text, said) != 0) {
        memcpy(said, text, sizeof said);
        command_say(command, "%s", text);
    }
}

void app_say_killed(struct command *command, const Fly__V1__Vm *before)
{
    Fly__V1__StatusRequest request = FLY__V1__STATUS_REQUEST__INIT;
    struct rpc_reply reply = {0};

    if (!app_replica_runs(before)) {
        return;
    }
    request.vm = before->id;
    if (command_try(command, &rpc_edge_status, &request.base, &reply, NULL) == FLY_OK) {
        const Fly__V1__Vm *vm = ((const Fly__V1__StatusReply *)reply.message)->vm;
        if (app_replica_was_killed(vm)) {
            command_say(command, APP_KILLED_FORMAT, vm->id);
        }
    }
    rpc_reply_fini(&reply);
}

bool app_has_no_rollout(void *user, const Fly__V1__AppStatus *status)
{
    (void)user;
    return status->app->rollout == NULL;
}

/* An interruption is not the command's result, whether it meets a call or a pause. */
static int get_while_waiting(struct command *command, const char *owner, const char *name,
                             struct app_view *view)
{
    struct failure failure = {0};
    const int code = get(command, owner, name, RETRY_MS, view, &failure) == FLY_OK ? EXIT_DONE
                     : session_interrupted() ? EXIT_INTERRUPTED
                                             : app_fail(command, &failure);

    failure_fini(&failure);
    return code;
}

/* One call without retries: app_wait asks again, and limits the wait for a silent host. */
static bool has_departed(struct app_departures *d, struct command *command, const char *id)
{
    Fly__V1__StatusRequest request = FLY__V1__STATUS_REQUEST__INIT;
    struct rpc_reply reply = {0};

    request.vm = (char *)(uintptr_t)id;
    const enum fly_status status = session_call(
        &command->session, &rpc_edge_status, &request.base,
        command->timeout_ms < APP_DEPARTURES_CALL_MS ? command->timeout_ms : APP_DEPARTURES_CALL_MS,
        &reply, NULL);
    const bool ended = app_departures_take(d, id, status, &reply);
    rpc_reply_fini(&reply);
    return ended;
}

static bool confirm_departures(struct app_departures *d, struct command *command,
                               const Fly__V1__AppStatus *status)
{
    for (const char *id; (id = app_departures_next(d, status, fly_clock_boot_ms())) != NULL;) {
        if (!has_departed(d, command, id)) {
            return false;
        }
    }
    return true;
}

static void warn_of_departures(struct app_departures *d, struct command *command,
                               const Fly__V1__AppStatus *status)
{
    char warning[RPC_TEXT_SIZE];

    for (const char *id; (id = app_departures_next(d, status, APP_DEPARTURES_ALL)) != NULL;) {
        if (!has_departed(d, command, id)) {
            app_departures_give_up(d, id, warning);
            command_say(command, "%s", warning);
        }
    }
}

int app_wait(struct command *command, const char *owner, const char *name,
             const struct app_wait *wait, struct app_view *view)
{
    const int64_t began_ms = fly_clock_boot_ms();
    const int64_t until_ms = wait->timeout_ms != 0 ? began_ms + wait->timeout_ms : INT64_MAX;
    struct app_departures departures = {0};
    int64_t silent_ms = 0; /* since when only a silent host has kept the wait from ending */

    app_departures_see_vm(&departures, wait->replica);
    app_departures_see(&departures, view->status, fly_clock_boot_ms());
    int code = get_while_waiting(command, owner, name, view);
    while (code == EXIT_DONE && view->status != NULL) {
        app_departures_see(&departures, view->status, fly_clock_boot_ms());
        app_say_awaited_run(command, view->status);
        const bool done = wait->done(wait->user, view->status);
        const bool confirmed = done && confirm_departures(&departures, command, view->status);
        const int64_t now_ms = fly_clock_boot_ms();
        silent_ms = !done ? 0 : silent_ms != 0 ? silent_ms : now_ms;
        if (confirmed || (done && (now_ms >= until_ms || now_ms - silent_ms >= APP_SILENT_MS))) {
            warn_of_departures(&departures, command, view->status);
            break;
        }
        const int64_t pause_ms = POLL_FIRST_MS + (now_ms - began_ms) / 50;
        if (now_ms >= until_ms) {
            code = EXIT_DEADLINE;
        } else if (!session_pause(pause_ms < POLL_MAX_MS ? pause_ms : POLL_MAX_MS)) {
            code = EXIT_INTERRUPTED;
        } else {
            code = get_while_waiting(command, view->app->owner, view->app->name, view);
        }
    }
    app_departures_fini(&departures);
    return code;
}
