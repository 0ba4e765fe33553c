#include "client/deploy/rollout/report.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "client/apps/app_address.h"
#include "client/apps/app_audience.h"
#include "client/apps/app_databases.h"
#include "client/cli/print.h"
#include "client/cli/say.h"
#include "client/cli/summary_print.h"
#include "client/deploy/rollout/failure.h"
#include "client/deploy/rollout/front_page.h"
#include "client/deploy/rollout/missing_server.h"
#include "client/lib/app_output/shape_address.h"
#include "client/lib/app_output/shape_app.h"
#include "proto/base/clock.h"
#include "proto/model/app/extra_server.h"
#include "proto/model/compat/sentences.h"

enum {
    ROUTE_MS = 5000, /* for the edge to hear that replicas have started or ended */
    PAUSE_MS = 5,
    MDNS_PAUSE_MS = 100,
};

/* --- replicas --- */

static bool is_observed(const Fly__V1__Vm *vm)
{
    return vm != NULL && vm->reason != FLY__V1__VM_REASON__VM_REASON_HOST;
}

static bool is_healthy(const Fly__V1__Vm *vm)
{
    return is_observed(vm) && vm->state == FLY__V1__VM_STATE__VM_STATE_STARTED && vm->healthy &&
           vm->want != FLY__V1__VM_WANT__VM_WANT_STOP;
}

bool deploy_report_has_exited(const Fly__V1__Vm *vm)
{
    return vm->state == FLY__V1__VM_STATE__VM_STATE_STOPPED ||
           vm->state == FLY__V1__VM_STATE__VM_STATE_FAILED ||
           vm->state == FLY__V1__VM_STATE__VM_STATE_DESTROYED;
}

static const Fly__V1__Vm *find(const Fly__V1__AppStatus *status, const char *id)
{
    for (size_t i = 0; i < status->n_replicas; i++) {
        const Fly__V1__Vm *vm = status->replicas[i]->vm;
        if (vm != NULL && strcmp(vm->id, id) == 0 &&
            vm->state != FLY__V1__VM_STATE__VM_STATE_DESTROYED) {
            return vm;
        }
    }
    return NULL;
}

/* Whether the replica is healthy, and was started or restarted by the change. */
static bool was_started(const struct deploy_target *t, const Fly__V1__Vm *vm)
{
    const Fly__V1__Vm *before = is_healthy(vm) ? find(t->view.status, vm->id) : NULL;

    return is_healthy(vm) && (before == NULL || before->turn != vm->turn);
}

/* --- the summary --- */

void deploy_report_summary(const struct deploy_target *t)
{
    if (t->live == NULL) {
        return;
    }
    json_t *dropped = shape_summary_names(t->summary, SUMMARY_REMOVED, "variable");
    summary_say(t->command, t->summary);
    if (json_array_size(dropped) > 0 && t->what[0] == '\0' && !app_service_is_project(t->live)) {
        command_say(
            t->command,
            "hint: --env applies to one release only; `flyrpc env set`, [env] and secrets persist");
    }
    json_decref(dropped);
}

/* The caller owns it. */
static json_t *whole_summary(const struct deploy_target *t)
{
    json_t *whole = shape_summary_empty();

    shape_summary_extend(whole, t->summary);
    shape_summary_extend(whole, t->ignored);
    return whole;
}

static void complete_history(const struct deploy_target *t)
{
    Fly__V1__ChangeAppRequest request = FLY__V1__CHANGE_APP_REQUEST__INIT;
    struct summary_stored *stored = deploy_allocate(sizeof *stored);
    json_t *whole = whole_summary(t);
    struct rpc_reply reply = {0};
    struct failure failure = {0};

    shape_summary_store(whole, stored);
    request.name = (char *)(uintptr_t)t->name;
    request.owner = (char *)(uintptr_t)t->owner;
    request.change = FLY__V1__APP_CHANGE__APP_CHANGE_SUMMARY;
    request.any_revision = true;
    request.number = t->of.number;
    request.summary = &stored->pb;
    if (app_try_change(t->command, &request, &reply, &failure) != FLY_OK) {
        command_say(t->command, "the app's history does not name these files: %s", failure.message);
    }
    failure_fini(&failure);
    rpc_reply_fini(&reply);
    json_decref(whole);
}

void deploy_report_files(struct deploy_target *t)
{
    if (t->merges != NULL) {
        const struct merges_target merges = deploy_target_merges(t);
        merges_report(&merges, t->merges, t->detaches, t->summary);
        t->merges = NULL;
    }
}

/* --- success --- */

/* Waits until the edge routes to the replica. */
static void wait_for_route(struct command *command, const char *id, int64_t until_ms)
{
    struct rpc_reply reply = {0};
    const Fly__V1__Vm *vm = deploy_status_briefly(command, id, &reply);

    while (vm != NULL && vm->url_waits && fly_clock_boot_ms() < until_ms &&
           session_pause(PAUSE_MS)) {
        rpc_reply_fini(&reply);
        vm = deploy_status_briefly(command, id, &reply);
    }
    if (vm != NULL && vm->url_waits) {
        command_say(command, "the edge does not route requests to replica %s yet", id);
    }
    rpc_reply_fini(&reply);
}

/* Reads the app again until the edge answers for NAME.local. The result may point into `view`. */
static const Fly__V1__AppStatus *wait_for_name(struct command *command,
                                               const Fly__V1__AppStatus *now, struct app_view *view)
{
    const int64_t until_ms = fly_clock_boot_ms() + ROUTE_MS;

    while (app_address_waits(command, now) && fly_clock_boot_ms() < until_ms &&
           session_pause(MDNS_PAUSE_MS)) {
        struct failure failure = {0};
        if (app_try_get(command, now->app->owner, now->app->name, view, &failure) == FLY_OK) {
            now = view->status;
        }
        failure_fini(&failure);
    }
    return now;
}

/* Waits until the edge no longer routes to a replica that has ended. */
static void wait_for_removal(const struct deploy_target *t, const Fly__V1__Vm *before,
                             int64_t until_ms)
{
    struct rpc_reply reply = {0};
    const Fly__V1__Vm *vm = deploy_status_briefly(t->command, before->id, &reply);

    if (vm != NULL && vm->signal == SIGKILL && t->previous->workload.stop_signal != SIGKILL &&
        vm->reason != FLY__V1__VM_REASON__VM_REASON_MEMORY &&
        vm->reason != FLY__V1__VM_REASON__VM_REASON_HOST_MEMORY &&
        before->state == FLY__V1__VM_STATE__VM_STATE_STARTED) {
        command_say(t->command,
                    "replica %s did not exit within its stop timeout and was killed; %s gives it "
                    "more time",
                    vm->id,
                    app_service_is_project(t->live) ? "stop_grace_period"
                                                    : "`flyrpc deploy --stop-timeout`");
    }
    while (vm != NULL && vm->url_lingers && fly_clock_boot_ms() < until_ms &&
           session_pause(PAUSE_MS)) {
        rpc_reply_fini(&reply);
        vm = deploy_status_briefly(t->command, before->id, &reply);
    }
    if (vm != NULL && vm->url_lingers) {
        command_say(t->command, "the edge may still send requests to the stopped replica %s",
                    vm->id);
    }
    rpc_reply_fini(&reply);
}

static size_t count_ended(const struct deploy_target *t, const Fly__V1__AppStatus *now)
{
    const Fly__V1__AppStatus *before = t->view.status;
    const int64_t until_ms = fly_clock_boot_ms() + ROUTE_MS;
    size_t ended = 0;

    for (size_t i = 0; i < before->n_replicas; i++) {
        const Fly__V1__Vm *old = before->replicas[i]->vm;
        const Fly__V1__Vm *vm = old != NULL ? find(now, old->id) : NULL;
        if (is_observed(old) && vm == NULL && now->n_unreachable == 0) {
            wait_for_removal(t, old, until_ms);
        }
        ended += old != NULL && (vm == NULL || was_started(t, vm));
    }
    return ended;
}

/* `now` may be NULL. */
static void put_json(const struct deploy_target *t, const Fly__V1__AppStatus *now, uint32_t number,
                     const char *address, size_t started, size_t ended)
{
    json_t *result =
        json_pack("{s:s,s:i,s:s?,s:i,s:i,s:I}", "name", t->name, "release", (int)number, "url",
                  address[0] != '\0' ? address : NULL, "started", (int)started, "ended", (int)ended,
                  "elapsed_ms", (json_int_t)(fly_clock_boot_ms() - t->since_ms));

    if (now != NULL) {
        (void)json_object_update_new(result, shape_address(now, shape_app_release(now->app)));
    }
    if (t->detaches) {
        (void)json_object_set_new(result, "detached", json_true());
    }
    if (t->result != NULL) {
        (void)json_object_update(result, t->result);
    }
    json_t *summary = whole_summary(t);
    command_put_json(shape_summary_into(result, summary));
    json_decref(summary);
}

static void put_replicas(const struct deploy_target *t, const Fly__V1__AppStatus *now)
{
    char text[128];

    for (size_t i = 0; now != NULL && now->n_processes > 1 && i < now->n_processes; i++) {
        const Fly__V1__AppProcessStatus *p = now->processes[i];
        const bool project = app_service_is_project(now->app->current);
        if (project && p->desired == 0 && p->state[0] != '\0') {
            (void)snprintf(text, sizeof text, "%.63s: %.32s", p->name, p->state);
        } else {
            (void)snprintf(text, sizeof text, "%.63s: %u of %u healthy", p->name, p->healthy,
                           p->desired);
        }
        command_put_line(project ? "service" : "process", text);
    }
    (void)snprintf(text, sizeof text, "flyrpc ps %.63s", t->name);
    if (now != NULL) {
        (void)snprintf(text, sizeof text, "%u of %u healthy; see flyrpc ps %.63s", now->healthy,
                       now->desired, t->name);
    }
    command_put_line("replicas", text);
}

static void say_no_replicas(const struct deploy_target *t)
{
    char hint[RPC_TEXT_SIZE];

    (void)snprintf(hint, sizeof hint, ": `flyrpc scale %s 1` starts one", t->name);
    command_notice(
        t->command,
        (struct progress_notice){
            .level = NOTICE_LEVEL(INFO), .code = "no_replicas", .subject = t->name, .suffix = hint},
        "%s has no replicas", t->name);
}

static void say_extra_servers(const struct deploy_target *t, const Fly__V1__AppStatus *now)
{
    for (size_t i = 0; i < now->n_replicas; i++) {
        const Fly__V1__AppReplica *r = now->replicas[i];
        if (extra_server_is(r->vm->labels) && is_healthy(r->vm) && was_started(t, r->vm)) {
            command_say(t->command,
                        "replica %s of %s has temporary directories, which end with it: only the "
                        "first replica of a database server gets the anonymous volumes",
                        r->vm->id, r->process);
        }
    }
}

void deploy_report_done(struct deploy_target *t, const Fly__V1__AppStatus *now, uint32_t number)
{
    const int64_t until_ms = fly_clock_boot_ms() + ROUTE_MS;
    struct app_view later = {0};
    char address[APP_ADDRESS_SIZE];
    char text[128];
    bool routed = false;
    size_t started = 0;

    for (size_t i = 0; i < now->n_replicas; i++) {
        const Fly__V1__AppReplica *replica = now->replicas[i];
        if ((replica->release == number || app_service_has_replica(now->app->current, replica)) &&
            is_healthy(replica->vm)) {
            started += was_started(t, replica->vm);
            if (replica->vm->port != 0 && (!routed || was_started(t, replica->vm))) {
                wait_for_route(t->command, replica->vm->id, until_ms);
                routed = true;
            }
        }
    }
    say_extra_servers(t, now);
    const size_t ended = count_ended(t, now);
    for (size_t i = 0; i < t->view.status->n_unreachable; i++) {
        command_say(t->command,
                    "host %s is unreachable: its old replicas may run until the host is back",
                    t->view.status->unreachable[i]);
    }
    if (now->app->stopped && t->begins_stopped) {
        command_say(t->command, "%s does not start before its password has returned", t->name);
    } else if (now->app->stopped) {
        command_say(t->command, "%s stays stopped: `flyrpc start %s` starts it", t->name, t->name);
    } else if (now->desired == 0 && now->n_replicas == 0 && now->app->current != NULL &&
               !t->only_new) {
        say_no_replicas(t);
        if (t->live == NULL || number != t->live->number) { /* app_change warns of a new count */
            app_databases_warn_of_stop(t->command, now);
        }
    }
    t->detaches = false; /* the change has ended */
    const bool rolled_out = t->merges != NULL;
    deploy_report_files(t);
    if (rolled_out && json_array_size(json_object_get(t->summary, SUMMARY_KEY)) > t->sent_entries) {
        complete_history(t);
    }
    if (t->hides_result) {
        return;
    }
    const Fly__V1__AppStatus *named = wait_for_name(t->command, now, &later);
    app_address(t->command, named, address);
    app_say_address_warnings(t->command, named);
    app_say_audience(t->command, named);
    front_page_check(t, named, address);
    missing_server_warn(t, named); /* the visit may have added a fault to the log */
    if (t->command->json) {
        put_json(t, named, number, address, started, ended);
        app_view_fini(&later);
        return;
    }
    const bool changed = started + ended > 0 || t->live == NULL || t->live->number != number;
    const bool says_what = t->what[0] != '\0' && (t->live == NULL || t->live->number != number);
    (void)snprintf(text, sizeof text, "%u, %s after %lld ms%s%.63s", number,
                   changed ? "live" : "unchanged", (long long)(fly_clock_boot_ms() - t->since_ms),
                   says_what ? ": " : "", says_what ? t->what : "");
    command_put_line("name", t->name);
    command_put_line("release", number != 0 ? text : "none: nothing was deployed");
    (void)snprintf(text, sizeof text, "none: %s", app_address_lack(named));
    command_put_line("address", address[0] != '\0' ? address : text);
    app_put_addresses(t->command, named, address);
    put_replicas(t, now);
    app_view_fini(&later);
}

void deploy_report_detached(struct deploy_target *t, uint32_t number)
{
    char text[64];

    if (t->hides_result) {
        return;
    }
    deploy_report_files(t);
    if (t->command->json) {
        put_json(t, NULL, number, "", 0, 0);
        return;
    }
    (void)snprintf(text, sizeof text, "%u, accepted: the cluster continues the change", number);
    command_put_line("name", t->name);
    command_put_line("release", text);
    put_replicas(t, NULL);
}

/* --- failure --- */

/* Each clause gets its own line. */
static void say_clauses(const struct deploy_target *t, const char *prefix, const char *text)
{
    while (text[0] != '\0') {
        const char *end = strstr(text, "; ");
        const size_t size = end != NULL ? (size_t)(end - text) : strlen(text);
        command_say(t->command, "%s%.*s", prefix, (int)size, text);
        text += end != NULL ? size + 2 : size;
    }
}

void deploy_report_warning(const struct deploy_target *t, const Fly__V1__AppEvent *event)
{
    if (strlen(event->warning) >= RPC_TEXT_SIZE) {
        say_clauses(t, "warning: ", event->warning);
    } else if (event->warning[0] != '\0') {
        command_say(t->command, "warning: %s", event->warning);
    }
    say_clauses(t, "", event->note);
    if (compat_deployed_change(event).undoable) {
        app_databases_say_outside_snapshot(t->command, t->view.status);
    }
}

void deploy_report_awaited(const struct deploy_target *t, const Fly__V1__AppRollout *rollout)
{
    if (rollout->undoes) {
        return; /* that is brief, and its outcome follows */
    }
    command_say(
        t->command,
        "release %u will not go live, but the cluster first lets %s finish its start, which "
        "may be writing to its volume; `flyrpc rollback %s` stops it at once",
        rollout->release->number, rollout->writer, t->name);
}

int deploy_report_extended(struct deploy_target *t, const Fly__V1__AppRollout *rollout)
{
    struct failure failure = {.status = FLY_UNAVAILABLE, .connected = true};
    Fly__V1__AppEvent failed = FLY__V1__APP_EVENT__INIT;
    char text[2 * RPC_TEXT_SIZE];

    if (rollout->failure != FLY__V1__APP_FAILURE__APP_FAILURE_NONE) {
        (void)snprintf(text, sizeof text, "release %u failed: %s", rollout->release->number,
                       rollout->failure_cause);
        failed.text = text;
        failed.release = rollout->release->number;
        failed.failure = rollout->failure;
        failed.vm = rollout->failed_vm;
        const int code = deploy_failure_report(t, &failed, false);
        command_say(
            t->command,
            "%s is still writing to its volume, so the cluster gives it up to an hour before "
            "it removes the release: see `flyrpc apps show %s`",
            rollout->writer, t->name);
        return code;
    }
    (void)snprintf(failure.message, sizeof failure.message,
                   "release %u is not live yet: %s is still writing to its volume, as in a "
                   "migration, so the cluster gives it up to an hour and continues the rollout",
                   rollout->release->number, rollout->writer);
    (void)snprintf(failure.hint, sizeof failure.hint,
                   "`flyrpc apps show %s` shows the outcome; `flyrpc rollback %s` cancels the "
                   "rollout, which may damage the data",
                   t->name, t->name);
    return command_fail_as(t->command, &failure, EXIT_TRY_AGAIN);
}

int deploy_report_shortfall(struct deploy_target *t, const Fly__V1__AppStatus *now)
{
    struct failure failure = {.status = FLY_INTERNAL, .connected = true};

    for (size_t i = 0; i < now->n_replicas; i++) {
        const Fly__V1__Vm *vm = now->replicas[i]->vm;
        if (is_observed(vm) && !is_healthy(vm) && vm->want != FLY__V1__VM_WANT__VM_WANT_STOP) {
            deploy_failure_put_log(t->command, vm->id);
            break;
        }
    }
    if (now->n_unreachable > 0) {
        failure.status = FLY_UNAVAILABLE;
        failure.reason = FLY__V1__REASON__REASON_OWNER_UNREACHABLE;
    }
    (void)snprintf(failure.message, sizeof failure.message, "%u of %u replicas are healthy: %s",
                   now->healthy, now->desired, now->cause);
    (void)snprintf(failure.hint, sizeof failure.hint,
                   "the change stays in effect, and the cluster keeps trying: see `flyrpc ps %s`",
                   t->name);
    return command_fail(t->command, &failure);
}

void deploy_report_state(const struct deploy_target *t, const Fly__V1__AppStatus *now)
{
    const Fly__V1__AppRelease *live = now->app->current;
    size_t healthy = 0;
    size_t restarted = 0;

    if (live == NULL) {
        command_say(t->command, "nothing was deployed");
        deploy_failure_say_volumes(t);
        return;
    }
    for (size_t i = 0; i < now->n_replicas; i++) {
        if (app_service_has_replica(live, now->replicas[i])) {
            healthy += is_healthy(now->replicas[i]->vm);
            restarted += was_started(t, now->replicas[i]->vm);
        }
    }
    if (healthy > 0) {
        command_say(t->command, "%s: release %u has %zu healthy replica%s",
                    restarted == healthy ? "the app was stopped and restarted, and runs on the "
                                           "previous release again"
                                         : "the app still runs on the previous release",
                    live->number, healthy, healthy == 1 ? "" : "s");
    } else if (now->desired == 0) {
        command_say(t->command, "%s keeps release %u: %s", t->name, live->number, now->cause);
    } else if (now->n_unreachable > 0) {
        command_say(t->command,
                    "the state of %s is unknown, because %s does not answer: see `flyrpc ps %s`",
                    t->name, now->unreachable[0], t->name);
    } else {
        command_say(t->command, "no replica of the previous release is healthy: see `flyrpc ps %s`",
                    t->name);
    }
}
