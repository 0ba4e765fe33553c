#include "client/apps/app_lifecycle.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/apps/app_outage.h"
#include "client/apps/app_print.h"
#include "client/apps/app_service.h"
#include "client/apps/change_driver.h"
#include "client/cli/print.h"
#include "client/cli/say.h"
#include "client/lib/app_groups.h"
#include "client/lib/app_output/shape_app.h"
#include "client/lib/output/shape.h"
#include "proto/base/check.h"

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

static int exit_code_of(const struct command *command, enum app_change_outcome outcome,
                        const Fly__V1__AppStatus *status, bool runs)
{
    char health[RPC_TEXT_SIZE];

    if (outcome == APP_OUTCOME_SUPERSEDED) {
        command_say(command, "another command changed the app meanwhile");
        return EXIT_ERROR;
    }
    if (outcome == APP_OUTCOME_HOST_AWAY) {
        command_say(command, "the replica starts when host %s is back", status->unreachable[0]);
        return EXIT_TRY_AGAIN;
    }
    if (runs && status->healthy < status->desired) {
        app_health_text(status, health);
        command_say(command, "%s; see 'flyrpc logs %s'", health, status->app->name);
        return outcome == APP_OUTCOME_LATE ? EXIT_TRY_AGAIN : EXIT_ERROR;
    }
    if (!runs && outcome == APP_OUTCOME_LATE) {
        command_say(command, "the replicas are still stopping");
    }
    return !runs && (outcome == APP_OUTCOME_LATE || status->n_unreachable > 0) ? EXIT_TRY_AGAIN
                                                                               : EXIT_DONE;
}

static void note_acceptance(struct command *command, const struct app_change_target *app,
                            void *verb)
{
    command_did(command, "the app %s was asked to %s", app->accepted->name, (const char *)verb);
}

int app_set_running(struct command *command, const struct app_view *view, const char *service,
                    Fly__V1__VmWant want, bool waits)
{
    const Fly__V1__App *app = view->app;
    const bool runs = want != FLY__V1__VM_WANT__VM_WANT_STOP;
    const bool restarts = want == FLY__V1__VM_WANT__VM_WANT_RESTART && !app->stopped;
    const struct change_driver driver = {
        .options = {.service = service, .detaches = !waits && !restarts},
        .accepted = note_acceptance,
        .user = restarts ? "restart"
                : runs   ? "start"
                         : "stop"};
    Fly__V1__ChangeAppRequest request = FLY__V1__CHANGE_APP_REQUEST__INIT;
    char *services[] = {(char *)(uintptr_t)service};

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
    request.change = restarts ? APP_CHANGE(RESTART) : runs ? APP_CHANGE(START) : APP_CHANGE(STOP);
    request.any_revision = true;
    struct app_change *change = change_drive(command, view, request, driver);
    const struct app_change_result *result = app_change_result(change);
    int code = change_show_failure(command, change);
    if (code == EXIT_DONE) {
        const Fly__V1__AppStatus own = app_service_status(result->app->after, service);
        put_result(command, &own, service);
        if (!driver.options.detaches || result->outcome != APP_OUTCOME_DONE) {
            code = exit_code_of(command, result->outcome, &own, runs);
        }
    }
    app_change_destroy(change);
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
