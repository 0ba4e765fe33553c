#include "client/deploy/rollout/failure.h"

#include <stdio.h>
#include <string.h>

#include "client/apps/app_calls.h"
#include "client/cli/say.h"
#include "client/deploy/builder/first_test.h"
#include "client/deploy/rollout/missing_server.h"
#include "client/lib/advice.h"
#include "client/lib/app_output/app_state.h"
#include "client/workload/launch_wait.h"
#include "fly/v1/edge.rpc.h"
#include "proto/model/compat/sentences.h"
#include "proto/model/workload.h"

void deploy_failure_put_log(struct command *command, const char *vm)
{
    command_say(command, "last log lines of replica %s:", vm);
    launch_wait_put_log(command, vm);
}

enum { LONGER_SIZE = 160 };

/* The app keeps a start period for later changes, but only a process with a health check can have
 * one, and the option reaches only the main process `w`. --timeout would take precedence. */
static void advise_longer(const struct deploy_target *t, const Fly__V1__Workload *w,
                          char out[static LONGER_SIZE])
{
    const bool is_unchecked =
        w != NULL && w->check == NULL && strcmp(workload_health(w), "none") == 0;
    const char *instead = t->command->timeout_given_ms != 0 && advice_has_command_line()
                              ? " in place of --timeout"
                              : "";

    if (w != NULL && w->service != NULL && (is_unchecked || t->process_count > 1)) {
        (void)snprintf(out, LONGER_SIZE,
                       "a test and `start_period: 5m` in the slow service's healthcheck%s",
                       instead);
    } else if (is_unchecked && advice_has_command_line()) {
        (void)snprintf(out, LONGER_SIZE, "--timeout"); /* the host was slow, not the program */
    } else {
        (void)snprintf(out, LONGER_SIZE, "%.120s%s", ADVISE_SETTING("health-start-period", "5m"),
                       instead);
    }
}

static const char *timeout_hint(const struct deploy_target *t, const struct log_signs *signs,
                                char out[static RPC_TEXT_SIZE])
{
    const struct program *main_program = t->process_count > 0 ? t->processes[0].program : NULL;
    const bool is_program = main_program != NULL && main_program->workload.service == NULL;
    char longer[LONGER_SIZE];

    advise_longer(t, main_program != NULL ? &main_program->workload : NULL, longer);
    if (signs->check_command_failed && is_program) {
        (void)snprintf(
            out, RPC_TEXT_SIZE,
            "the health check command fails: if the app is slow, allow more time with %s; if the "
            "command is wrong, as an image's HEALTHCHECK may be, replace it with %s",
            longer, ADVISE_SETTING("health-cmd", "true"));
    } else if (signs->check_command_failed && main_program != NULL) {
        (void)snprintf(out, RPC_TEXT_SIZE,
                       "the health check command fails: if the service is slow, allow more time "
                       "with %s; if the command is wrong, give the service `healthcheck: {test: "
                       "'true'}` in the Compose file",
                       longer);
    } else if (is_program && signs->other_port != 0) {
        char port[8];
        (void)snprintf(port, sizeof port, "%u", signs->other_port);
        (void)snprintf(
            out, RPC_TEXT_SIZE,
            "the program listens on port %s, not on %u: deploy it with %s, or allow more "
            "time with %s",
            port, main_program->workload.port, ADVISE_SETTING("port", port), longer);
    } else if (is_program && main_program->workload.port != 0) {
        (void)snprintf(out, RPC_TEXT_SIZE,
                       "check the port and the health check, or allow more time with %s; if the "
                       "program listens on no port, deploy it with %s",
                       longer, ADVISE_SETTING("worker", NULL));
    } else {
        (void)snprintf(out, RPC_TEXT_SIZE,
                       "check the port and the health check, or allow more time with %s", longer);
    }
    return out;
}

/* Returns `otherwise` unless a setting would make the image's program process 1. */
static const char *pid1_hint(const struct deploy_target *t, const char *otherwise,
                             char out[static RPC_TEXT_SIZE])
{
    const struct program *first = t->process_count > 0 ? t->processes[0].program : NULL;
    const Fly__V1__Workload *w = first != NULL ? &first->workload : NULL;

    if (w != NULL && w->service != NULL) {
        return "the image's init must be process 1: remove `init: true` from its service";
    }
    if (w == NULL || w->image == NULL || (w->container != NULL && w->container->pid1)) {
        return otherwise;
    }
    (void)snprintf(out, RPC_TEXT_SIZE, "the image's init must be process 1: deploy it with %s",
                   ADVISE_SETTING("pid1", NULL));
    return out;
}

static void say_if_unbuilt(const struct deploy_target *t, const Fly__V1__AppEvent *failed)
{
    if (t->builds_nothing && failed->vm[0] != '\0' &&
        failed->failure != FLY__V1__APP_FAILURE__APP_FAILURE_HOST &&
        failed->failure != FLY__V1__APP_FAILURE__APP_FAILURE_CANCELLED) {
        command_say(t->command, "this deploy built nothing and installed no packages: if the app "
                                "needs a build, add a Dockerfile");
    }
}

int deploy_failure_report(struct deploy_target *t, const Fly__V1__AppEvent *failed,
                          bool command_output_shown)
{
    struct failure failure = {
        .status = FLY_INTERNAL, .cause = compat_event_cause(failed), .connected = true};
    struct log_signs signs = {0};
    const char *hint = "";
    char worded[RPC_TEXT_SIZE];

    if (failed->vm[0] != '\0') {
        log_signs_add_replica(&signs, t->command, failed->vm);
    }
    switch ((int)failed->failure) {
    case FLY__V1__APP_FAILURE__APP_FAILURE_PLACEMENT:
        failure.status = FLY_RESOURCE_EXHAUSTED;
        failure.reason = FLY__V1__REASON__REASON_REGION_FULL;
        break;
    case FLY__V1__APP_FAILURE__APP_FAILURE_HOST:
        failure.status = FLY_UNAVAILABLE;
        failure.reason = FLY__V1__REASON__REASON_OWNER_UNREACHABLE;
        break;
    case FLY__V1__APP_FAILURE__APP_FAILURE_HTTP:
        hint = t->first_answer != FIRST_ANSWER_UNTESTED
                   ? first_test_hint(failure.cause, worded)
                   : "if the app needs files that it has written, run `flyrpc apps keep APP` and "
                     "deploy again; `flyrpc deploy --health tcp` skips this test";
        break;
    case FLY__V1__APP_FAILURE__APP_FAILURE_TIMEOUT:
        hint = failure.cause != CAUSE(VOLUME_MISSING) ? timeout_hint(t, &signs, worded) : "";
        break;
    default:
        break;
    }
    if (failure.cause == CAUSE(PROGRAM_MISSING)) {
        hint = "a program was not found: check the command, and that its script has no Windows "
               "line ends (CRLF)";
    } else if (t->first_answer != FIRST_ANSWER_UNTESTED && hint[0] == '\0' &&
               failure.cause == CAUSE(PROGRAM_FINISHED)) {
        hint = "the start command ends without an error, as a library or a tool does: unless its "
               "log shows another cause, name the "
               "command that runs the app's server in the foreground, in a Procfile or as the "
               "Dockerfile's CMD";
    }
    hint = signs.wants_pid1 ? pid1_hint(t, hint, worded) : hint;
    if (failed->vm[0] != '\0' &&
        !(command_output_shown && failed->failure == FLY__V1__APP_FAILURE__APP_FAILURE_COMMAND)) {
        deploy_failure_put_log(t->command, failed->vm);
        char suffix[RPC_TEXT_SIZE];
        (void)snprintf(suffix, sizeof suffix, ": flyrpc logs %s --release %u", t->name,
                       failed->release);
        command_notice(t->command,
                       (struct progress_notice){.level = NOTICE_LEVEL(INFO),
                                                .code = "release_log",
                                                .subject = t->name,
                                                .suffix = suffix,
                                                .action = ACTION_VIEW_LOGS},
                       "the whole log");
    }
    say_if_unbuilt(t, failed);
    missing_server_explain(t, &signs);
    (void)snprintf(failure.message, sizeof failure.message, "%s", failed->text);
    (void)fly_copy_string(failure.hint, sizeof failure.hint, hint);
    return command_fail(t->command, &failure);
}

void deploy_failure_say_crashes(const struct deploy_target *t, const Fly__V1__AppStatus *now)
{
    static bool said;
    const Fly__V1__AppRelease *release = now->app->rollout->release;

    for (size_t i = 0; !said && app_service_is_project(release) && i < now->n_replicas; i++) {
        const Fly__V1__AppReplica *r = now->replicas[i];
        said = r->vm != NULL && r->release == release->number &&
               r->vm->state == FLY__V1__VM_STATE__VM_STATE_CREATING &&
               app_state_of_replica(r->vm) == REPLICA_FAILED;
        if (said) {
            deploy_failure_put_log(t->command, r->vm->id);
            command_say(t->command,
                        "%s keeps crashing; it may be waiting for another service, so the cluster "
                        "restarts it until the others are known to be ready, or until the timeout; "
                        "Ctrl-C cancels the rollout",
                        r->process);
        }
    }
}

static bool mounts(const struct deploy_target *t, const char *volume)
{
    for (size_t i = 0; i < t->process_count; i++) {
        const struct program *program = t->processes[i].program;
        for (size_t k = 0; program != NULL && k < program->workload.n_volumes; k++) {
            if (strcmp(program->workload.volumes[k]->name, volume) == 0) {
                return true;
            }
        }
    }
    return false;
}

void deploy_failure_say_volumes(const struct deploy_target *t)
{
    Fly__V1__VolumesRequest request = FLY__V1__VOLUMES_REQUEST__INIT;
    struct rpc_reply reply = {0};

    request.subject = (char *)(uintptr_t)t->owner;
    if (command_try(t->command, &rpc_edge_volumes, &request.base, &reply, NULL) == FLY_OK) {
        const Fly__V1__VolumesReply *list = (const Fly__V1__VolumesReply *)reply.message;
        for (size_t i = 0; i < list->n_volumes; i++) {
            const Fly__V1__HostVolume *volume = list->volumes[i];
            if (strcmp(volume->subject, t->owner) == 0 && mounts(t, volume->name)) {
                command_say(t->command,
                            "volume '%s' stays with its data, for the next deploy that mounts it",
                            volume->name);
            }
        }
    }
    rpc_reply_fini(&reply);
}

void deploy_failure_warn(const struct deploy_target *t, const Fly__V1__AppEvent *failed,
                         bool command_unfinished)
{
    if (command_unfinished && (failed->failure == FLY__V1__APP_FAILURE__APP_FAILURE_HOST ||
                               failed->failure == FLY__V1__APP_FAILURE__APP_FAILURE_CANCELLED)) {
        command_say(t->command, "warning: the release command may have run only in part");
    }
}

/* If the change is lost, the webhook only hears of a failure that the user already knows. */
void deploy_failure_confirm(const struct deploy_target *t, const Fly__V1__AppEvent *failed)
{
    Fly__V1__ChangeAppRequest request = FLY__V1__CHANGE_APP_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct failure failure = {0};

    if (!failed->unwatched) {
        return;
    }
    request.name = (char *)(uintptr_t)t->name;
    request.owner = (char *)(uintptr_t)t->owner;
    request.change = FLY__V1__APP_CHANGE__APP_CHANGE_CONFIRM_FAILURE;
    request.any_revision = true;
    request.number = failed->release;
    (void)app_try_change(t->command, &request, &reply, &failure);
    rpc_reply_fini(&reply);
    failure_fini(&failure);
}
