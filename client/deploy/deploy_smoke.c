#include "client/deploy/deploy_smoke.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/command/vm/launch_wait.h"
#include "client/health/http_status.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum {
    OBSERVE_MS = 1000,
    WARM_UP_MS = 10000, /* for 502 and 503, which servers send while they start */
    RETRY_MS = 250,
};

/* Databases and brokers log an HTTP request as an error or an attack. */
static bool may_speak_http(const Fly__V1__Workload *w)
{
    static const uint32_t other_protocols[] = {1433, 1883, 3306, 4222,  5432,
                                               5672, 6379, 9092, 11211, 27017};

    for (size_t i = 0; w->health[0] != '/' && i < FLY_ARRAY_COUNT(other_protocols); i++) {
        if (w->port == other_protocols[i]) {
            return false;
        }
    }
    return w->port != 0 && strcmp(w->health, "tcp") != 0 && strcmp(w->health, "none") != 0;
}

static int status_of(struct command *command, const char *id, const Fly__V1__Workload *workload)
{
    struct rpc_reply reply = {0};
    const Fly__V1__Vm *vm = deploy_status(command, id, &reply);
    const int status = vm == NULL                         ? HTTP_STATUS_UNREACHABLE
                       : deploy_state(vm) != ROLLOUT_WELL ? HTTP_STATUS_NONE
                                                          : http_status_get(vm, workload->check);

    rpc_reply_fini(&reply);
    return status;
}

void deploy_smoke_baseline(struct deploy_rollout *r)
{
    enum { ASKED_MAX = 3 };
    size_t asked = 0;

    for (size_t i = 0; i < r->copies.count && r->previous_status <= 0 && asked < ASKED_MAX; i++) {
        if (r->copies.copies[i].state == ROLLOUT_WELL &&
            may_speak_http(&r->input->program.workload)) {
            r->previous_status =
                status_of(r->command, r->copies.copies[i].id, &r->previous.workload);
            asked++;
        }
    }
}

/* Clears `reachable` if the replica's host port cannot be reached from here. */
static int compare(struct deploy_rollout *r, const char *id, bool *reachable)
{
    const Fly__V1__Workload *w = &r->input->program.workload;
    const int64_t start_period_ms = w->check != NULL ? w->check->start_period_ms : 0;
    const int64_t since_ms = fly_clock_boot_ms();
    int status = status_of(r->command, id, w);
    char text[160];

    *reachable = status != HTTP_STATUS_UNREACHABLE;
    if (status < 500) {
        return EXIT_DONE;
    }
    deploy_smoke_baseline(r);
    if (r->previous_status <= 0 || r->previous_status >= 500) {
        command_say(r->command,
                    "warning: replica %s answers GET / with %d; the previous release did no better",
                    id, status);
        return EXIT_DONE;
    }
    command_say(r->command, "replica %s answers GET / with %d: retrying", id, status);
    while (fly_clock_boot_ms() - since_ms <
           (status == 502 || status == 503 ? start_period_ms + WARM_UP_MS : OBSERVE_MS)) {
        if (!session_pause(RETRY_MS)) {
            return EXIT_INTERRUPTED;
        }
        const int again = status_of(r->command, id, w);
        if (again > 0 && again < 500) {
            return EXIT_DONE;
        }
        status = again > 0 ? again : status;
    }
    launch_wait_put_log(r->command, id);
    (void)snprintf(text, sizeof text,
                   "the new release answers GET / with %d, but the previous release answered %d; "
                   "`flyrpc deploy --health tcp` skips this test",
                   status, r->previous_status);
    return command_fail_text(r->command, text);
}

/* Fails if the replica is unhealthy or has restarted more than `restarts` times, which is updated.
 */
static int observe(struct command *command, const char *id, uint32_t *restarts)
{
    struct rpc_reply reply = {0};
    const Fly__V1__Vm *vm = deploy_status(command, id, &reply);
    const bool crashed =
        vm != NULL && (deploy_state(vm) != ROLLOUT_WELL || vm->restarts > *restarts);

    *restarts = vm != NULL ? vm->restarts : *restarts;
    rpc_reply_fini(&reply);
    if (!crashed) {
        return EXIT_DONE;
    }
    launch_wait_put_log(command, id);
    return command_fail_text(command,
                             "the new release exited or became unhealthy right after its start");
}

int deploy_smoke_test(struct deploy_rollout *r, const struct rollout_copy *replicas, size_t count)
{
    const int64_t until_ms = fly_clock_boot_ms() + OBSERVE_MS;
    const bool http = may_speak_http(&r->input->program.workload);
    uint32_t *restarts = calloc(count + 1, sizeof *restarts);
    bool reachable = true;
    int code = EXIT_DONE;

    FLY_CHECK(restarts != NULL);
    for (size_t i = 0; i < count && code == EXIT_DONE; i++) {
        restarts[i] = UINT32_MAX;
        code = observe(r->command, replicas[i].id, &restarts[i]);
    }
    if (code == EXIT_DONE && http && count > 0) { /* all replicas run the same code */
        code = compare(r, replicas[0].id, &reachable);
    }
    const int64_t left_ms = until_ms - fly_clock_boot_ms();
    if (code == EXIT_DONE && !session_pause(left_ms > 0 ? left_ms : 1)) {
        code = EXIT_INTERRUPTED;
    }
    for (size_t i = 0; i < count && code == EXIT_DONE; i++) {
        code = observe(r->command, replicas[i].id, &restarts[i]);
    }
    if (code == EXIT_DONE && !reachable && r->input->program.workload.health[0] != '/') {
        command_say(r->command,
                    "the new release was not tested for 5xx responses, because its host port "
                    "cannot be reached from here: --health /PATH checks it on the host");
    }
    free(restarts);
    return code;
}
