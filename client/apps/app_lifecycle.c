#include "client/apps/app_lifecycle.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/apps/app_databases.h"
#include "client/apps/app_outage.h"
#include "client/apps/app_print.h"
#include "client/apps/app_service.h"
#include "client/cli/print.h"
#include "client/cli/say.h"
#include "client/lib/app_groups.h"
#include "client/lib/output/app_state.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/shape_app.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum { STEADY_MS = 1000 }; /* a worker that crashes at once is healthy for a moment */
enum { BEGIN_MS = 3000 };  /* for the hosts to act on a start */

struct watch {
    struct app_progress progress;
    const char *service;
    int64_t healthy_since_ms; /* 0: not all replicas are healthy */
};

static bool is_stopped(const Fly__V1__App *app, const char *service)
{
    for (size_t i = 0; service != NULL && app->current != NULL && i < app->current->n_processes;
         i++) {
        const Fly__V1__AppProcess *p = app->current->processes[i];
        if (p->stopped && strcmp(p->name, service) == 0) {
            return true;
        }
    }
    return app->stopped != 0;
}

static bool has_stopped(void *user, const Fly__V1__AppStatus *whole)
{
    const char *service = ((const struct watch *)user)->service;
    const Fly__V1__AppStatus own = app_service_status(whole, service);
    const Fly__V1__AppStatus *status = &own;

    if (!is_stopped(status->app, service) ||
        (status->settled && strcmp(status->state, "stopping") != 0)) {
        return true;
    }
    app_say_stopping(&((struct watch *)user)->progress, status);
    return false;
}

static bool has_failed(const Fly__V1__AppStatus *status)
{
    for (size_t i = 0; i < status->n_replicas; i++) {
        const Fly__V1__Vm *vm = status->replicas[i]->vm;
        if (vm != NULL && app_state_of_replica(vm) == REPLICA_FAILED) {
            return true;
        }
    }
    return strcmp(status->state, "failed") == 0;
}

static bool start_has_begun(void *user, const Fly__V1__AppStatus *whole)
{
    const char *service = ((const struct watch *)user)->service;
    const Fly__V1__AppStatus own = app_service_status(whole, service);

    return own.desired == 0 || strcmp(own.state, "stopped") != 0;
}

static bool start_has_ended(void *user, const Fly__V1__AppStatus *whole)
{
    struct watch *watch = user;
    const Fly__V1__AppStatus own = app_service_status(whole, watch->service);
    const Fly__V1__AppStatus *status = &own;
    const int64_t now_ms = fly_clock_boot_ms();

    if (is_stopped(status->app, watch->service) || !app_has_release(status->app)) {
        return true;
    }
    if (status->healthy < status->desired) {
        watch->healthy_since_ms = 0;
        return (status->settled && has_failed(status)) || app_outage_blocks_start(status);
    }
    if (watch->healthy_since_ms == 0) {
        watch->healthy_since_ms = now_ms;
    }
    return status->settled && status->app->n_restarts == 0 &&
           now_ms - watch->healthy_since_ms >= STEADY_MS;
}

/* Scripts read the fields of the VM where an app has one replica. */
static void put_result(struct command *command, const Fly__V1__AppStatus *status,
                       const char *service)
{
    if (!command->json) {
        app_put_service_summary(status, service);
        return;
    }
    json_t *object = status->n_replicas == 1 && status->replicas[0]->vm != NULL
                         ? shape_vm(status->replicas[0]->vm)
                         : json_pack("{s:o}", "name", shape_text(status->app->name));
    FLY_CHECK(json_object_set_new(object, "app",
                                  app_json_with_url(command, status, shape_app_summary(status))) ==
              0);
    command_put_json(object);
}

static int judge_wait(const struct command *command, const Fly__V1__AppStatus *status,
                      const char *service, bool runs, bool timed_out)
{
    char health[RPC_TEXT_SIZE];

    if (!app_has_release(status->app) || is_stopped(status->app, service) == runs) {
        command_say(command, "another command changed the app meanwhile");
        return EXIT_ERROR;
    }
    if (runs && app_outage_holds_missing(status)) {
        command_say(command, "the replica starts when host %s is back", status->unreachable[0]);
        return EXIT_TRY_AGAIN;
    }
    if (runs && status->healthy < status->desired) {
        app_health_text(status, health);
        command_say(command, "%s; see 'flyrpc logs %s'", health, status->app->name);
        return timed_out ? EXIT_TRY_AGAIN : EXIT_ERROR;
    }
    if (!runs && timed_out) {
        command_say(command, "the replicas are still stopping");
    }
    return !runs && (timed_out || status->n_unreachable > 0) ? EXIT_TRY_AGAIN : EXIT_DONE;
}

static int report(struct command *command, const Fly__V1__App *app, const char *service, bool runs,
                  bool waits)
{
    struct watch watch = {.progress.command = command, .service = service};
    struct app_wait wait = {runs ? start_has_ended : has_stopped, &watch,
                            .timeout_ms = command->timeout_given_ms};
    struct app_view view = {0};

    if (runs && !waits) {
        wait.done = start_has_begun;
        wait.timeout_ms = BEGIN_MS;
    } else if (runs && wait.timeout_ms == 0) {
        wait.timeout_ms = app_start_limit_ms(app);
    }
    int code = waits || runs ? app_wait(command, app->owner, app->name, &wait, &view)
                             : app_get(command, app->owner, app->name, &view);
    if (runs && !waits && view.status != NULL && code == EXIT_DEADLINE) {
        code = EXIT_DONE;
    }
    if (view.status != NULL && (code == EXIT_DONE || code == EXIT_DEADLINE)) {
        const Fly__V1__AppStatus own = app_service_status(view.status, service);
        put_result(command, &own, service);
        if (!runs) {
            app_databases_warn_of_stop(command, view.status);
        }
        for (size_t i = 0; !runs && i < view.status->n_unreachable; i++) {
            command_say(command,
                        "host %s is unreachable: its replicas may run until the host is back",
                        view.status->unreachable[i]);
        }
        if (waits || (runs && app_outage_holds_missing(view.status))) {
            code = judge_wait(command, &own, service, runs, code == EXIT_DEADLINE);
        }
    }
    app_view_fini(&view);
    return code;
}

int app_set_running(struct command *command, const Fly__V1__App *app, const char *service,
                    Fly__V1__VmWant want, bool waits)
{
    const bool runs = want != FLY__V1__VM_WANT__VM_WANT_STOP;
    const bool restarts = want == FLY__V1__VM_WANT__VM_WANT_RESTART && !app->stopped;
    Fly__V1__ChangeAppRequest request = FLY__V1__CHANGE_APP_REQUEST__INIT;
    char *services[] = {(char *)(uintptr_t)service};
    struct rpc_reply reply = {0};

    if (service != NULL && !app_service_is_project(app->current)) {
        command_usage("only the services of a Compose project stop and start one by one: use "
                      "'flyrpc scale %s %s=N'",
                      app->name, service);
    }
    if (service != NULL) {
        app_service_require(app, service);
    }
    request.services = services;
    request.n_services = service != NULL;
    request.name = app->name;
    request.owner = app->owner;
    request.change = restarts ? FLY__V1__APP_CHANGE__APP_CHANGE_RESTART
                     : runs   ? FLY__V1__APP_CHANGE__APP_CHANGE_START
                              : FLY__V1__APP_CHANGE__APP_CHANGE_STOP;
    request.any_revision = true;
    int code = app_send_change(command, &request, &reply);
    if (code == EXIT_DONE) {
        command_did(command, "the app %s was asked to %s", app->name,
                    restarts ? "restart"
                    : runs   ? "start"
                             : "stop");
        code = report(command, ((const Fly__V1__ChangeAppReply *)reply.message)->app, service, runs,
                      waits || restarts);
    }
    rpc_reply_fini(&reply);
    return code;
}

static bool can_restart(const struct command *command, const Fly__V1__App *app,
                        const Fly__V1__AppReplica *replica)
{
    const Fly__V1__Vm *vm = replica->vm;

    if (vm == NULL || app->current == NULL || replica->release != app->current->number ||
        vm->state == FLY__V1__VM_STATE__VM_STATE_STOPPING ||
        vm->state == FLY__V1__VM_STATE__VM_STATE_DESTROYING) {
        return false;
    }
    if (vm->reason == FLY__V1__VM_REASON__VM_REASON_HOST) {
        command_say(command, "replica %s is not restarted: its host is unreachable", vm->id);
        return false;
    }
    return true;
}

int app_choose_restarts(struct command *command, struct app_view *view)
{
    const struct app_wait wait = {app_has_no_rollout, .timeout_ms = command->timeout_given_ms};
    char text[RPC_TEXT_SIZE];

    if (view->app->rollout != NULL) {
        command_step(command, "wait_for_rollout", view->app->name,
                     "waiting for the rollout of %s to end", view->app->name);
        const int code = app_wait(command, view->app->owner, view->app->name, &wait, view);
        if (code != EXIT_DONE) {
            return code;
        }
    }
    const Fly__V1__AppStatus *status = view->status;
    command->copies = calloc(status->n_replicas + 1, sizeof command->copies[0]);
    FLY_CHECK(command->copies != NULL);
    for (size_t i = 0; i < status->n_replicas; i++) {
        if (can_restart(command, status->app, status->replicas[i])) {
            (void)snprintf(command->copies[command->copy_count++], VMID_TEXT_SIZE, "%s",
                           status->replicas[i]->vm->id);
        }
    }
    if (command->copy_count > 0) {
        return EXIT_DONE;
    }
    if (status->n_unreachable > 0) {
        return app_outage_fail(command, status);
    }
    (void)snprintf(text, sizeof text,
                   "%.63s has no replica to restart: see 'flyrpc apps show %.63s'",
                   status->app->name, status->app->name);
    return command_fail_text(command, text);
}

void app_say_replaced(struct command *command, const Fly__V1__Vm *vm)
{
    struct app_view view = {0};
    struct failure failure = {0};

    if (app_groups_release(vm) != 0 &&
        app_try_get(command, vm->subject, vm->name, &view, &failure) == FLY_OK &&
        app_has_release(view.app) && !view.app->unmanaged && view.status->desired > 0) {
        command_say(command, "this VM was a replica of the app %s, so the cluster replaces it",
                    vm->name);
        command_say(command,
                    "hint: use 'flyrpc apps destroy %s', 'flyrpc stop %s' or 'flyrpc scale %s N'",
                    vm->name, vm->name, vm->name);
    }
    app_view_fini(&view);
    failure_fini(&failure);
}
