#include "client/command/vm/exec_call.h"

#include <stdio.h>
#include <string.h>

#include "client/apps/app_outage.h"
#include "client/apps/app_service.h"
#include "client/cli/vm_word.h"
#include "client/command/vm/app_word.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/clock.h"
#include "proto/rpc/widening.h"

enum { PAUSE_MS = 200 };

struct port_count {
    uint32_t port;
    bool has_several;
};

static void count_port(struct port_count *count, uint32_t port)
{
    count->has_several =
        count->has_several || (count->port != 0 && port != 0 && port != count->port);
    count->port = port != 0 ? port : count->port;
}

static uint16_t find_only_port(const Fly__V1__AppRelease *release, const char *process)
{
    struct port_count count = {.port = 0};

    for (size_t i = 0; release != NULL && i < release->n_processes; i++) {
        const Fly__V1__AppProcess *p = release->processes[i];
        if (strcmp(p->name, process) != 0) {
            continue;
        }
        count_port(&count, p->port);
        for (size_t k = 0; k < p->n_publish; k++) {
            count_port(&count, p->publish[k]->udp ? 0 : p->publish[k]->target);
        }
        for (size_t k = 0; p->service != NULL && k < p->service->n_link_ports; k++) {
            count_port(&count, p->service->link_ports[k]);
        }
    }
    return count.has_several ? 0 : (uint16_t)count.port;
}

static int choose_replica(struct command *command, struct exec_target *t,
                          const struct app_view *view)
{
    const char *name = view->app->name;

    if (!app_has_release(view->app)) {
        return app_fail_missing(command, name);
    }
    if (!view->got->may_change) {
        return app_fail_not_shared(command, view->app);
    }
    if (t->process != NULL) {
        app_service_require(view->app, t->process);
    }
    const Fly__V1__Vm *vm = app_word_best_replica(view->status, t->process);
    const char *process = t->process != NULL ? t->process : app_word_main_process(view->app);
    if (vm == NULL && app_outage_process(view->status, process) != NULL) {
        return app_outage_fail(command, view->status);
    }
    if (vm == NULL) {
        struct failure failure = {.connected = true, .status = FLY_FAILED_PRECONDITION};
        (void)snprintf(failure.message, sizeof failure.message,
                       "%s has no running replica of the process %s", name, process);
        (void)snprintf(failure.hint, sizeof failure.hint,
                       "'flyrpc run %s -- PROGRAM' starts a VM for one command", name);
        return command_fail(command, &failure);
    }
    for (size_t i = 0; i < view->status->n_replicas; i++) {
        t->replicas += strcmp(view->status->replicas[i]->process, process) == 0;
    }
    t->port = find_only_port(view->app->current, process);
    (void)fly_copy_string(t->vm, sizeof t->vm, vm->id);
    (void)fly_copy_string(t->app, sizeof t->app, name);
    (void)fly_copy_string(t->owner, sizeof t->owner, view->app->owner);
    return EXIT_DONE;
}

int exec_target_choose(struct command *command, struct exec_target *target)
{
    struct app_view view = {0};

    if (app_word_read(command, &view)) {
        const int code = choose_replica(command, target, &view);
        app_view_fini(&view);
        return code;
    }
    command->takes_copies = true;
    (void)command_vm_word(command, 0, target->vm);
    target->replicas = command->copies != NULL ? command->copy_count : 1;
    /* A word that names nothing can pass for the beginning of a VM's id. */
    if (target->process != NULL && strlen(target->vm) < VMID_DIGITS && !command->nameless) {
        return app_fail_missing(command, command->words[0]);
    }
    if (target->process != NULL) {
        command_usage("--process needs the name of an app");
    }
    return EXIT_DONE;
}

static bool try_once(const struct exec_call *call, struct failure *failure)
{
    struct command *command = call->command;
    struct rpc_stream *stream = NULL;
    struct fly_error error;

    *failure = (struct failure){.status = FLY_OK};
    if (session_connect(&command->session, command->timeout_ms, failure) != FLY_OK) {
        return false;
    }
    const struct rpc_call_options options =
        session_options(&command->session, command->timeout_given_ms);
    const enum fly_status status =
        rpc_stream_open(&stream, command->session.channel, &rpc_edge_exec, NULL, &options, &error);
    if (status != FLY_OK) {
        (void)failure_set(failure, status, error.text);
        return false;
    }
    rpc_stream_widen(stream);
    (void)rpc_stream_send(stream, &call->first->base, command->timeout_ms);
    failure->connected = true;
    return call->attempt(call->user, stream, failure);
}

void exec_call_run(const struct exec_call *call, struct failure *failure)
{
    struct session *session = &call->command->session;
    const int64_t until_ms = fly_clock_boot_ms() + call->command->timeout_ms;
    bool was_connected = false;

    while (!try_once(call, failure) && !failure->sent && !session_interrupted() &&
           failure->status != FLY_OK) {
        session_move_on(session, failure);
        was_connected = was_connected || failure->connected;
        const bool again = session_worth_again(session, failure, was_connected) ||
                           (failure->status == FLY_UNIMPLEMENTED && failure->moved);
        if (!again || fly_clock_boot_ms() >= until_ms || !session_pause(PAUSE_MS)) {
            break;
        }
        failure_fini(failure);
    }
}
