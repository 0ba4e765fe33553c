#include "client/deploy/deploy_stop.h"

#include <signal.h>
#include <stdlib.h>

#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/model/workload.h"

enum {
    PAUSE_MIN_MS = 5,
    PAUSE_MAX_MS = 500,
    FIRST_PROGRESS_MS = 3000,
    PROGRESS_MS = 10000,
    MARGIN_MS = 80000, /* beyond the stop timeout; covers the default timeout too */
    LINGER_MS = 5000,  /* for the edge to hear that replicas have ended */
    ANSWERS_BYTES = 1 << 30,
};

void deploy_be_patient(struct command *command)
{
    session_limit(&command->session, (int64_t)WORKLOAD_STOP_TIMEOUT_MAX_MS * 7, ANSWERS_BYTES);
}

static bool has_exited(const Fly__V1__Vm *vm)
{
    return vm->reason != FLY__V1__VM_REASON__VM_REASON_HOST &&
           (vm->state == FLY__V1__VM_STATE__VM_STATE_STOPPED ||
            vm->state == FLY__V1__VM_STATE__VM_STATE_FAILED ||
            vm->state == FLY__V1__VM_STATE__VM_STATE_DESTROYED);
}

/* True also if the replica has exited or is gone. */
static bool ask(struct command *command, const char *id, Fly__V1__VmWant want)
{
    Fly__V1__WantRequest request = FLY__V1__WANT_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct failure failure = {0};

    request.vm = (char *)(uintptr_t)id;
    request.want = want;
    const enum fly_status status =
        command_try(command, &rpc_edge_want, &request.base, &reply, &failure);
    const bool asked =
        status == FLY_OK || status == FLY_NOT_FOUND || status == FLY_FAILED_PRECONDITION;
    if (!asked && !session_interrupted()) {
        command_say(command, "cannot %s replica %s: %s",
                    want == FLY__V1__VM_WANT__VM_WANT_STOP ? "stop" : "start", id, failure.message);
    }
    rpc_reply_fini(&reply);
    failure_fini(&failure);
    return asked;
}

/* Polls until the replica has reached `want`, or cannot. Returns its last state, which lies in
 * `reply`; NULL: it is unknown. */
static const Fly__V1__Vm *wait_for(struct command *command, const char *id, Fly__V1__VmWant want,
                                   int64_t until_ms, struct rpc_reply *reply)
{
    const bool stops = want == FLY__V1__VM_WANT__VM_WANT_STOP;
    const int64_t since_ms = fly_clock_boot_ms();
    int64_t progress_ms = FIRST_PROGRESS_MS;

    for (;;) {
        const Fly__V1__Vm *vm = deploy_status(command, id, reply);
        const int64_t passed_ms = fly_clock_boot_ms() - since_ms;
        const int64_t pause_ms = PAUSE_MIN_MS + passed_ms / 16;
        if (vm == NULL || has_exited(vm) || vm->want != want ||
            vm->reason == FLY__V1__VM_REASON__VM_REASON_HOST ||
            (!stops && deploy_state(vm) != ROLLOUT_STARTING) || since_ms + passed_ms >= until_ms ||
            !session_pause(pause_ms < PAUSE_MAX_MS ? pause_ms : PAUSE_MAX_MS)) {
            return vm;
        }
        if (passed_ms >= progress_ms) {
            command_say(command, "waiting for replica %s to %s (%lld s)", id,
                        stops ? "stop" : "start", (long long)passed_ms / 1000);
            progress_ms = passed_ms + PROGRESS_MS;
        }
        rpc_reply_fini(reply);
    }
}

static bool report_unreachable(const struct command *command, const Fly__V1__Vm *vm)
{
    if (vm == NULL || vm->reason != FLY__V1__VM_REASON__VM_REASON_HOST ||
        vm->state == FLY__V1__VM_STATE__VM_STATE_DESTROYED) {
        return false;
    }
    command_say(command, "host %s is unreachable: replica %s may run until the host is back",
                vm->node, vm->id);
    return true;
}

/* False: there is no exit to wait for. An edge before 0.13.0 shows that a host is unreachable only
 * until the stop request. */
static bool ask_to_stop(struct command *command, const struct rollout_copy *copy)
{
    struct rpc_reply reply = {0};
    const bool unreachable = copy->state == ROLLOUT_DEAD &&
                             report_unreachable(command, deploy_status(command, copy->id, &reply));

    rpc_reply_fini(&reply);
    return ask(command, copy->id, FLY__V1__VM_WANT__VM_WANT_STOP) && !unreachable;
}

static bool wait_for_exit(struct command *command, const struct rollout_copy *copy,
                          int64_t until_ms, bool kill_wanted)
{
    struct rpc_reply reply = {0};
    const Fly__V1__Vm *vm =
        wait_for(command, copy->id, FLY__V1__VM_WANT__VM_WANT_STOP, until_ms, &reply);
    const bool exited = vm != NULL ? has_exited(vm) : reply.status == FLY_NOT_FOUND;

    if (!exited && !session_interrupted() && !report_unreachable(command, vm)) {
        command_say(command, "the host of replica %s did not report that it stopped", copy->id);
    } else if (exited && vm != NULL && vm->signal == SIGKILL && !kill_wanted &&
               vm->reason != FLY__V1__VM_REASON__VM_REASON_MEMORY &&
               (copy->state == ROLLOUT_WELL || copy->state == ROLLOUT_UNHEALTHY)) {
        command_say(command,
                    "replica %s did not exit within its stop timeout and was killed; `flyrpc "
                    "deploy --stop-timeout` gives it more time",
                    copy->id);
    }
    rpc_reply_fini(&reply);
    return exited;
}

bool deploy_stop(struct command *command, const struct rollout_copy *copies, size_t count,
                 const Fly__V1__Workload *workload)
{
    const int64_t timeout_ms =
        workload != NULL ? workload->stop_timeout_ms : WORKLOAD_STOP_TIMEOUT_MAX_MS;
    const bool kill_wanted = workload != NULL && workload->stop_signal == SIGKILL;
    bool *asked = calloc(count + 1, sizeof *asked);
    bool all = true;

    FLY_CHECK(asked != NULL);
    for (size_t i = 0; i < count; i++) {
        asked[i] = copies[i].ends && ask_to_stop(command, &copies[i]);
    }
    /* the timeout limits the requests in flight, and then the program */
    const int64_t until_ms = fly_clock_boot_ms() + 2 * timeout_ms + MARGIN_MS;
    for (size_t i = 0; i < count; i++) {
        if (copies[i].ends &&
            !(asked[i] && wait_for_exit(command, &copies[i], until_ms, kill_wanted))) {
            all = false;
        }
    }
    free(asked);
    return all;
}

void deploy_stop_undo(struct command *command, const struct rollout_copy *copies, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct rpc_reply reply = {0};
        if (copies[i].ends && copies[i].state != ROLLOUT_DEAD &&
            ask(command, copies[i].id, FLY__V1__VM_WANT__VM_WANT_RUN)) {
            (void)wait_for(command, copies[i].id, FLY__V1__VM_WANT__VM_WANT_RUN,
                           fly_clock_boot_ms() + MARGIN_MS, &reply);
        }
        rpc_reply_fini(&reply);
    }
}

/* The edge still sends requests to this replica. */
static bool lingers(struct command *command, const char *id)
{
    struct rpc_reply reply = {0};
    const Fly__V1__Vm *vm = deploy_status(command, id, &reply);
    const bool does = vm != NULL && vm->url_lingers;

    rpc_reply_fini(&reply);
    return does;
}

int deploy_destroy(struct command *command, const struct rollout_copy *copies, size_t count)
{
    int code = EXIT_DONE;

    for (size_t i = 0; i < count; i++) {
        if (copies[i].ends) {
            const int ended = deploy_copies_end_one(command, copies[i].id);
            code = ended != EXIT_DONE ? ended : code;
        }
    }
    const int64_t until_ms = fly_clock_boot_ms() + LINGER_MS;
    for (size_t i = 0; i < count && code == EXIT_DONE; i++) {
        while (copies[i].ends && lingers(command, copies[i].id) && session_pause(PAUSE_MIN_MS)) {
            if (fly_clock_boot_ms() >= until_ms) {
                command_say(command, "the edge may still send requests to the stopped replica %s",
                            copies[i].id);
                return code;
            }
        }
    }
    return code;
}

int deploy_retire(struct command *command, const struct rollout_copy *copies, size_t count,
                  const Fly__V1__Workload *workload)
{
    (void)deploy_stop(command, copies, count, workload);
    if (session_interrupted()) {
        command_say(command, "interrupted while replicas were stopping: run the command again");
        return EXIT_INTERRUPTED;
    }
    return deploy_destroy(command, copies, count);
}
