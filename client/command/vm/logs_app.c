#include "client/command/vm/logs_app.h"

#include <stdio.h>
#include <string.h>

#include "client/cli/absent_peer.h"
#include "client/cli/confirm.h"
#include "client/cli/vm_word.h"
#include "client/command/vm/app_word.h"
#include "fly/v1/app_logs.rpc.h"
#include "fly/v1/apps.rpc.h"
#include "proto/base/clock.h"
#include "proto/base/time.h"

enum { POLL_MS = 1000, POLL_TIMEOUT_MS = 3000 };

/* One look at an app's logs. */
struct search {
    const Fly__V1__AppStatus *status;
    const struct log_choice *choice;
    const char *since;  /* as in log_choice, but never NULL */
    int64_t release_ms; /* not 0: of the destroyed replicas, only those of this release */
    log_found *found;
    void *user;
    size_t count;
};

static void offer(struct search *search, const char *vm, uint32_t release, const char *process,
                  int64_t started_ms)
{
    const struct log_choice *choice = search->choice;
    const char *main = app_word_main_process(search->status->app);
    struct log_origin origin = {.release = release,
                                .started_ms = started_ms,
                                .main = process[0] == '\0' || strcmp(process, main) == 0};

    if (fly_copy_string(origin.vm, sizeof origin.vm, vm) &&
        fly_copy_string(origin.process, sizeof origin.process, process) &&
        (choice->release == 0 || choice->release == release) &&
        (choice->process == NULL || strcmp(choice->process, process) == 0)) {
        search->found(search->user, &origin);
        search->count++;
    }
}

static void offer_replicas(struct search *search)
{
    for (size_t i = 0; i < search->status->n_replicas; i++) {
        const Fly__V1__AppReplica *r = search->status->replicas[i];
        if (r->vm != NULL) {
            offer(search, r->vm->id, r->release, r->process, r->vm->created_at_ms);
        }
    }
}

/* A replica that is still stopping has no end yet. */
static int64_t end_of(const Fly__V1__RetainedLog *log)
{
    return log->ended_ms != 0 ? log->ended_ms : INT64_MAX;
}

static void offer_retained(struct search *search, const Fly__V1__RetainedLogsReply *list)
{
    const Fly__V1__App *app = search->status->app;
    char ended[FLY_TIME_TEXT_SIZE];

    for (size_t i = 0; i < list->n_logs; i++) {
        const Fly__V1__RetainedLog *log = list->logs[i];
        /* an earlier app of this name had the same release numbers */
        const bool earlier_app = (app_has_release(app) || app_is_pending(app)) &&
                                 log->release_ms <= app_logs_begin_ms(app);
        fly_time_format(log->ended_ms, ended);
        const bool recent =
            log->ended_ms == 0 || strncmp(ended, search->since, strlen(search->since)) >= 0;
        if (!earlier_app && recent &&
            (search->release_ms == 0 || search->release_ms == log->release_ms)) {
            offer(search, log->vm, log->release,
                  log->process[0] != '\0' ? log->process : app_word_main_process(app),
                  log->started_ms);
        }
    }
}

static Fly__V1__RetainedLogsRequest retained_request(const Fly__V1__App *app)
{
    Fly__V1__RetainedLogsRequest request = FLY__V1__RETAINED_LOGS_REQUEST__INIT;

    request.app = app->name;
    request.owner = app->owner;
    return request;
}

/* The release that ran last, or 0. */
static int64_t last_release_ms(const Fly__V1__RetainedLogsReply *list)
{
    const Fly__V1__RetainedLog *last = NULL;

    for (size_t i = 0; i < list->n_logs; i++) {
        last = last == NULL || end_of(list->logs[i]) > end_of(last) ? list->logs[i] : last;
    }
    return last != NULL ? last->release_ms : 0;
}

static int search_retained(struct command *command, struct search *search)
{
    const Fly__V1__RetainedLogsRequest request = retained_request(search->status->app);
    struct rpc_reply reply = {0};
    int code = EXIT_DONE;

    if (command_call(command, &rpc_app_logs_retained, &request.base, false, &reply, &code) ==
        FLY_OK) {
        const Fly__V1__RetainedLogsReply *list = (const Fly__V1__RetainedLogsReply *)reply.message;
        if (search->choice->since == NULL && search->choice->release == 0) {
            search->release_ms = last_release_ms(list);
        }
        offer_retained(search, list);
        for (size_t i = 0; i < list->n_unreachable; i++) {
            command_say(command, "node %s is unreachable, so its logs are missing",
                        list->unreachable[i]);
        }
        command_say_absent(command, list->absent, list->n_absent, "logs are");
    }
    rpc_reply_fini(&reply);
    return code;
}

int logs_app_each(struct command *command, const struct app_view *view,
                  const struct log_choice *choice, log_found *found, void *user)
{
    if (view == NULL) {
        for (size_t i = 0; i < command->copy_count; i++) {
            struct log_origin origin = {.main = true};
            memcpy(origin.vm, command->copies[i], sizeof origin.vm);
            found(user, &origin);
        }
        return EXIT_DONE;
    }
    struct search search = {.status = view->status,
                            .choice = choice,
                            .since = choice->since != NULL ? choice->since : "",
                            .found = found,
                            .user = user};
    offer_replicas(&search);
    return choice->since != NULL || choice->release != 0 || search.count == 0
               ? search_retained(command, &search)
               : EXIT_DONE;
}

/* --- reading --- */

struct reading {
    struct command *command;
    const Fly__V1__App *app;          /* as it was at the start; NULL: the set of logs is fixed */
    const Fly__V1__AppStatus *status; /* of `app` */
    const struct log_choice *choice;
    struct log_merge *merge;
    char started[FLY_TIME_TEXT_SIZE];
    bool follow;
    bool more_may_come;
    bool incomplete; /* a replica was skipped */
    int code;
};

/* Only a follower waits for the replicas of unreachable hosts. */
static void add(void *user, const struct log_origin *origin)
{
    struct reading *r = user;

    for (size_t i = 0; !r->follow && r->status != NULL && i < r->status->n_replicas; i++) {
        const Fly__V1__Vm *vm = r->status->replicas[i]->vm;
        if (vm != NULL && vm->reason == FLY__V1__VM_REASON__VM_REASON_HOST &&
            strcmp(vm->id, origin->vm) == 0) {
            command_say(r->command,
                        "machine %s is unreachable, so the log of replica %s is missing",
                        vm->machine, vm->id);
            r->incomplete = true;
            return;
        }
    }
    log_merge_add(r->merge, origin, false);
}

static void add_whole(void *user, const struct log_origin *origin)
{
    log_merge_add(user, origin, true);
}

static bool may_get_replicas(const Fly__V1__App *app, uint32_t release)
{
    const Fly__V1__AppRelease *next = app->rollout != NULL ? app->rollout->release : NULL;

    return app_has_release(app) && (release == 0 || (next != NULL && next->number == release) ||
                                    (app->current != NULL && app->current->number == release));
}

/* False: no answer. Only a refusal ends the command, because the edge may be restarting. */
static bool poll_call(struct reading *r, const struct rpc_method *method,
                      const ProtobufCMessage *request, struct rpc_reply *reply)
{
    struct failure failure = {0};
    const enum fly_status status =
        session_call(&r->command->session, method, request, POLL_TIMEOUT_MS, reply, &failure);

    if (status == FLY_UNAUTHENTICATED || status == FLY_PERMISSION_DENIED) {
        r->code = command_fail(r->command, &failure);
    }
    failure_fini(&failure);
    return status == FLY_OK;
}

/* A replica that lived only between two polls is found among the retained logs. */
static void poll_logs(struct reading *r)
{
    const Fly__V1__RetainedLogsRequest retained = retained_request(r->app);
    Fly__V1__GetAppRequest get = FLY__V1__GET_APP_REQUEST__INIT;
    struct rpc_reply got = {0};
    struct rpc_reply listed = {0};

    get.name = r->app->name;
    get.owner = r->app->owner;
    const Fly__V1__AppStatus *status = poll_call(r, &rpc_apps_get, &get.base, &got)
                                           ? ((const Fly__V1__GetAppReply *)got.message)->status
                                           : NULL;
    if (status != NULL && status->app != NULL) {
        struct search search = {.status = status,
                                .choice = r->choice,
                                .since = r->started,
                                .found = add_whole,
                                .user = r->merge};
        if (poll_call(r, &rpc_app_logs_retained, &retained.base, &listed)) {
            log_merge_doubt(r->merge);
            offer_retained(&search, (const Fly__V1__RetainedLogsReply *)listed.message);
        }
        offer_replicas(&search);
        r->more_may_come = may_get_replicas(status->app, r->choice->release);
    }
    rpc_reply_fini(&listed);
    rpc_reply_fini(&got);
}

/* False: the time is over, or log_merge_run has given up. */
static bool read_logs(struct reading *r, int64_t until_ms)
{
    bool warned = false;

    while (r->code == EXIT_DONE && (r->more_may_come || log_merge_active(r->merge) > 0)) {
        const int64_t now_ms = fly_clock_boot_ms();
        const int64_t time_ms = until_ms - now_ms < POLL_MS ? until_ms - now_ms : POLL_MS;
        if (time_ms <= 0 || !log_merge_run(r->merge, time_ms)) {
            return false;
        }
        if (r->follow && !warned && log_merge_active(r->merge) > LOG_MERGE_OPEN_MAX) {
            command_say(r->command, "following only %d of %zu replicas", LOG_MERGE_OPEN_MAX,
                        log_merge_active(r->merge));
            warned = true;
        }
        const int64_t rest_ms = now_ms + time_ms - fly_clock_boot_ms();
        if (r->more_may_come && rest_ms > 0 && !session_pause(rest_ms)) {
            return false;
        }
        if (r->follow && r->app != NULL) {
            poll_logs(r);
        }
    }
    return true;
}

static void mention_earlier_logs(struct command *command, const Fly__V1__App *app)
{
    const Fly__V1__RetainedLogsRequest request = retained_request(app);
    struct rpc_reply reply = {0};

    if (session_call(&command->session, &rpc_app_logs_retained, &request.base, POLL_TIMEOUT_MS,
                     &reply, NULL) == FLY_OK &&
        ((const Fly__V1__RetainedLogsReply *)reply.message)->n_logs > 0) {
        command_say(command, "these are the current replicas; --since 24h adds the earlier ones");
    }
    rpc_reply_fini(&reply);
}

static int fail_empty(struct command *command, const Fly__V1__App *app, uint32_t release)
{
    struct failure failure = {.connected = true,
                              .status = FLY_NOT_FOUND,
                              .reason = FLY__V1__REASON__REASON_NOT_FOUND,
                              .hint = "hosts keep the log of a destroyed replica for up to 24 h"};

    if (release == 0 && app->build_log.len > 0) {
        return EXIT_DONE;
    }
    if (!app_is_listed(app)) {
        return app_fail_missing(command, app->name);
    }
    if (release == 0) {
        command_say(command, "%s has no matching replicas or retained logs", app->name);
        return EXIT_DONE;
    }
    (void)snprintf(failure.message, sizeof failure.message, "%s has no logs of release %u",
                   app->name, release);
    return command_fail(command, &failure);
}

int logs_app_read(struct command *command, const struct app_view *view,
                  const struct log_choice *choice, struct log_merge *merge, bool follow)
{
    const int64_t timeout_ms = command->timeout_given_ms;
    const int64_t until_ms = timeout_ms != 0 ? fly_clock_boot_ms() + timeout_ms : INT64_MAX;
    struct reading r = {.command = command,
                        .app = view != NULL ? view->app : NULL,
                        .status = view != NULL ? view->status : NULL,
                        .choice = choice,
                        .merge = merge,
                        .follow = follow};
    struct failure late = {.connected = true};

    fly_time_format(session_wall_ms(&command->session), r.started);
    r.more_may_come = follow && r.app != NULL && may_get_replicas(r.app, choice->release);
    r.code = logs_app_each(command, view, choice, add, &r);
    if (r.code == EXIT_DONE && r.app != NULL && log_merge_count(merge) == 0 && !r.more_may_come) {
        return r.incomplete ? EXIT_TRY_AGAIN : fail_empty(command, r.app, choice->release);
    }
    session_limit(&command->session, 0, 0);
    const bool complete = read_logs(&r, until_ms);
    if (r.code != EXIT_DONE || session_interrupted()) {
        return r.code != EXIT_DONE ? r.code : EXIT_INTERRUPTED;
    }
    if (log_merge_failure(merge) != NULL) {
        return command_fail_vm(command, log_merge_failure(merge), false);
    }
    if (complete && !follow && view != NULL && view->status->n_replicas > 0 &&
        choice->since == NULL && choice->release == 0 && command_asks(command)) {
        (void)fflush(stdout);
        mention_earlier_logs(command, view->app);
    }
    if (complete || follow || fly_clock_boot_ms() < until_ms) {
        return r.incomplete ? EXIT_TRY_AGAIN : EXIT_DONE;
    }
    (void)failure_set(&late, FLY_DEADLINE_EXCEEDED, "timed out before all logs were received");
    return command_fail(command, &late);
}
