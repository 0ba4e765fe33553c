/*
 * flyrpc status, stop, start, restart - one VM, by id or the beginning of one: how it is, and what
 * is wanted of the program in it. They also take the name of an app.
 */
#include <string.h>

#include "client/apps/app_address.h"
#include "client/apps/app_argument.h"
#include "client/apps/app_lifecycle.h"
#include "client/apps/app_outage.h"
#include "client/apps/app_print.h"
#include "client/apps/app_service.h"
#include "client/apps/app_word.h"
#include "client/apps/trash/written.h"
#include "client/cli/booking_list.h"
#include "client/cli/command.h"
#include "client/cli/dispatch.h"
#include "client/cli/machine_waiters.h"
#include "client/cli/node_command.h"
#include "client/cli/print.h"
#include "client/cli/say.h"
#include "client/cli/vm_table.h"
#include "client/cli/vm_word.h"
#include "client/command/apps/orders.h"
#include "client/command/vm/app_word.h"
#include "client/command/vm/status_ended.h"
#include "client/lib/app_output/shape_app.h"
#include "client/lib/output/shape.h"
#include "client/workload/launch_wait.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/clock.h"
#include "proto/model/failover.h"

enum { PAUSE_MS = 250, PROGRESS_POLLS = 20 };

/* When the VM's program started; 0: it is not running, or its host does not answer. */
static int64_t started_at(struct command *command, char *id)
{
    Fly__V1__StatsRequest request = FLY__V1__STATS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    int64_t time_ms = 0;

    request.vm = id;
    session_limit(&command->session, 0, 0); /* the default time limit begins again */
    if (command_try(command, &rpc_edge_stats, &request.base, &reply, NULL) == FLY_OK) {
        time_ms = ((const Fly__V1__StatsReply *)reply.message)->started_at_ms;
    }
    rpc_reply_fini(&reply);
    return time_ms;
}

/* A restarting VM is `creating` while its old process stops, which may take hours. */
static void wait_for_exit(struct command *command, char *id, int64_t started_ms)
{
    for (unsigned polls = 1;
         started_ms != 0 && started_at(command, id) == started_ms && session_pause(PAUSE_MS);
         polls++) {
        if (polls % PROGRESS_POLLS == 0) {
            command_step(command, "stop_replica", id, "waiting for replica %s to stop", id);
        }
    }
}

/* `reply` is the response to the stop request, and is replaced by later ones. */
static int wait_until_stopped(struct command *command, char *id, struct rpc_reply *reply)
{
    const int64_t until_ms = fly_clock_boot_ms() + command->timeout_given_ms;
    Fly__V1__StatusRequest request = FLY__V1__STATUS_REQUEST__INIT;
    int code = EXIT_DONE;

    request.vm = id;
    for (unsigned polls = 1; code == EXIT_DONE; polls++) {
        const Fly__V1__Vm *vm = ((const Fly__V1__StatusReply *)reply->message)->vm;
        if (vm != NULL && vm->want != FLY__V1__VM_WANT__VM_WANT_STOP) {
            return command_fail_text(command, "another command started the VM again");
        }
        if (vm != NULL && vm->reason == FLY__V1__VM_REASON__VM_REASON_HOST) {
            (void)command_show_vm(command, vm);
            command_say(command,
                        "the VM's host does not answer, so the program may still be running");
            return EXIT_TRY_AGAIN;
        }
        if (vm == NULL || vm->state != FLY__V1__VM_STATE__VM_STATE_STOPPING) {
            return command_show_vm(command, vm);
        }
        if (polls % PROGRESS_POLLS == 0) {
            command_step(command, "stop_vm", id, "waiting for VM %s to stop", id);
        }
        if (!session_pause(PAUSE_MS)) {
            return EXIT_INTERRUPTED;
        }
        if (command->timeout_given_ms != 0 && fly_clock_boot_ms() >= until_ms) {
            (void)command_show_vm(command, vm);
            command_say(command, "the program is still stopping");
            return EXIT_TRY_AGAIN;
        }
        session_limit(&command->session, 0, 0);
        rpc_reply_fini(reply);
        (void)command_call(command, &rpc_edge_status, &request.base, true, reply, &code);
    }
    return code;
}

/* Only a restart has `copies`, which are the replicas of an app. */
static int show_changed(struct command *command, const Fly__V1__Vm *vm, bool waited)
{
    char words[SHAPE_VM_WORDS_SIZE] = "`flyrpc ps` shows when it is healthy";
    char line[RPC_TEXT_SIZE];

    if (command->copies == NULL || command->json || vm == NULL) {
        return command_show_vm(command, vm);
    }
    if (waited) {
        const struct running running = running_of_vm(vm);
        shape_vm_words(&running, words);
    }
    (void)snprintf(line, sizeof line, "replica %.16s of %.63s %s %.200s", vm->id, vm->name,
                   waited ? "is now" : "is restarting;", words);
    command_put_line("restart", line);
    return EXIT_DONE;
}

static void say_scheduled_runs(struct command *command, const Fly__V1__Vm *vm)
{
    struct app_view view = {0};
    struct failure failure = {0};

    if (vm != NULL && failover_release(vm->labels) != 0 &&
        app_try_get(command, vm->subject, vm->name, &view, &failure) == FLY_OK) {
        app_say_awaited_run(command, view.status);
    }
    failure_fini(&failure);
    app_view_fini(&view);
}

static int change_and_wait(struct command *command, char *id, Fly__V1__VmWant want)
{
    const int64_t started_ms =
        want == FLY__V1__VM_WANT__VM_WANT_RESTART && command->timeout_given_ms == 0
            ? started_at(command, id)
            : 0;
    Fly__V1__WantRequest request = FLY__V1__WANT_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    int code = EXIT_DONE;

    request.vm = id;
    request.want = want;
    if (command_try(command, &rpc_edge_want, &request.base, &reply, &failure) != FLY_OK) {
        code = command_fail_vm(command, &failure, true);
    } else if (want == FLY__V1__VM_WANT__VM_WANT_STOP) {
        say_scheduled_runs(command, ((const Fly__V1__StatusReply *)reply.message)->vm);
        code = wait_until_stopped(command, id, &reply);
    } else if (((const Fly__V1__StatusReply *)reply.message)->vm != NULL) {
        struct launch_wait wait;
        say_scheduled_runs(command, ((const Fly__V1__StatusReply *)reply.message)->vm);
        wait_for_exit(command, id, started_ms);
        launch_wait_init(&wait, command, ((const Fly__V1__StatusReply *)reply.message)->vm);
        launch_wait(&wait, command, 0);
        code = show_changed(command, wait.vm, true);
        const int ended = launch_wait_end(&wait, command);
        code = code == EXIT_DONE ? ended : code;
    }
    rpc_reply_fini(&reply);
    failure_fini(&failure);
    return code;
}

/* True: the argument names an app, and the command ends with *code. For a restart of an app, it
 * fills command->copies instead. */
static bool change_app(struct command *command, Fly__V1__VmWant want, bool waits, int *code)
{
    struct app_view view = {0};
    const char *service = NULL;

    *code = app_word_existing(command, &view, &service);
    bool done = *code != EXIT_DONE;
    if (!done && view.app != NULL) {
        const bool restarts = want == FLY__V1__VM_WANT__VM_WANT_RESTART && !view.app->stopped &&
                              app_has_release(view.app) && service == NULL &&
                              !app_service_is_project(view.app->current);
        *code = restarts ? app_choose_restarts(command, &view)
                         : app_set_running(command, &view, service, want, waits);
        done = !restarts || *code != EXIT_DONE;
    }
    app_view_fini(&view);
    return done;
}

/* For a replica whose name does not work from this machine. */
static void put_app_address(struct command *command, const Fly__V1__Vm *vm)
{
    char address[APP_ADDRESS_SIZE] = "";

    if (command_place(command, vm) == NULL) {
        app_address_of_vm(command, vm, address);
    }
    if (address[0] != '\0') {
        command_put_line("address", address);
    }
}

/* Scripts read the fields of the VM where an app has one replica. The edge completes that VM. */
static int put_app_json(struct command *command, const Fly__V1__AppStatus *status)
{
    Fly__V1__StatusRequest request = FLY__V1__STATUS_REQUEST__INIT;
    const Fly__V1__Vm *vm = status->n_replicas == 1 ? status->replicas[0]->vm : NULL;
    struct rpc_reply reply = {0};
    int code = EXIT_DONE;

    if (vm != NULL) {
        request.vm = vm->id;
        vm = command_call(command, &rpc_edge_status, &request.base, false, &reply, &code) == FLY_OK
                 ? ((const Fly__V1__StatusReply *)reply.message)->vm
                 : NULL;
    }
    if (code == EXIT_DONE) {
        json_t *object =
            vm != NULL ? shape_vm(vm) : json_pack("{s:o}", "name", shape_text(status->app->name));
        (void)json_object_set_new(object, "app",
                                  app_json_with_url(command, status, shape_app_status(status)));
        (void)json_object_set_new(object, "written_files", written_read(command, status));
        command_put_json(object);
    }
    rpc_reply_fini(&reply);
    return code;
}

static int put_app(struct command *command, const Fly__V1__AppStatus *whole, const char *service)
{
    const Fly__V1__AppStatus status = app_service_status(whole, service);
    int code = EXIT_DONE;

    if (command->json) {
        code = put_app_json(command, &status);
    } else if (service != NULL) {
        app_put_service_summary(&status, service);
        (void)putchar('\n');
        app_put_replicas((const Fly__V1__AppStatus *const[]){&status}, 1);
    } else {
        app_put_status(command, whole);
    }
    if (!command->json) {
        written_put(command, &status);
    }
    if (code == EXIT_DONE && app_outage_hides_replicas(whole)) {
        (void)fflush(stdout);
        command_say(command, "incomplete result: host %s does not answer", whole->unreachable[0]);
        code = EXIT_TRY_AGAIN;
    }
    return code;
}

/* True: the argument names an app, and the command ends with *code. For `open`, it instead puts the
 * id of a running replica into `vm`, if there is one. */
static bool show_app(struct command *command, const struct command_about *about,
                     char vm[static VMID_TEXT_SIZE], int *code)
{
    struct app_view view = {0};
    const char *service = NULL;

    *code = app_word_existing(command, &view, &service);
    bool done = *code != EXIT_DONE;
    if (view.app != NULL && service != NULL) {
        app_service_require(view.app, service);
    }
    if (view.app != NULL && about->show == NULL) {
        *code = put_app(command, view.status, service);
        done = true;
    } else if (view.app != NULL) {
        const Fly__V1__Vm *best = app_word_best_replica(view.status, service);
        if (best == NULL && service != NULL) {
            *code = command_fail_text(command, "the service has no running replica");
            done = true;
        }
        (void)snprintf(vm, VMID_TEXT_SIZE, "%s", best != NULL ? best->id : "");
    }
    app_view_fini(&view);
    return done;
}

/* True: the name covers several VMs, which are shown. Otherwise `vm` gets the id of the one. */
static bool show_group(struct command *command, char vm[static VMID_TEXT_SIZE])
{
    struct vm_group group = {.id = ""};
    const struct name_group *named = &group.named;
    struct machine_waiters waiters;

    command_vm_group(command, 0, VM_GROUP_SHOW, &group);
    const bool is_several = vm_group_count(&group) > 1;
    (void)fly_copy_string(vm, VMID_TEXT_SIZE, vm_group_id(&group, 0));
    machine_waiters_fetch(&waiters, command, named->vms, is_several ? named->count : 0);
    if (is_several && command->json) {
        for (size_t i = 0; i < named->count; i++) {
            command_put_json_element(
                machine_waiters_shape(&waiters, named->vms[i], shape_vm(named->vms[i])), i);
        }
        command_end_json_elements(named->count);
    } else if (is_several) {
        table_finish((named->is_booked ? booking_table : vm_table)(named->vms, named->count),
                     stdout);
        (void)fflush(stdout);
        machine_waiters_say(&waiters, command);
    }
    machine_waiters_fini(&waiters);
    vm_group_fini(&group);
    return is_several;
}

static int show_status(struct command *command, const Fly__V1__Vm *vm)
{
    struct machine_waiters waiters;

    if (vm == NULL || vm->id[0] == '\0') {
        return command_show_vm(command, vm); /* which says what is wrong */
    }
    machine_waiters_fetch(&waiters, command, &vm, 1);
    if (command->json) {
        command_put_json(machine_waiters_shape(&waiters, vm, shape_vm(vm)));
    } else {
        (void)command_show_vm(command, vm);
        put_app_address(command, vm);
        command_put_volumes(command, vm);
        booking_put_delay(command, vm);
        machine_waiters_put(&waiters, command);
    }
    machine_waiters_fini(&waiters);
    return EXIT_DONE;
}

static int run(struct command *command, const struct command_about *about, bool waits)
{
    const bool asks = about->want == FLY__V1__VM_WANT__VM_WANT_NONE;
    const bool is_status = asks && about->show == NULL;
    Fly__V1__StatusRequest status = FLY__V1__STATUS_REQUEST__INIT;
    Fly__V1__WantRequest want = FLY__V1__WANT_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    char vm[16] = "";
    int code = EXIT_DONE;

    if (asks ? show_app(command, about, vm, &code)
             : change_app(command, about->want, waits, &code)) {
        return command_end(command, code);
    }
    command->takes_copies = about->copies != NULL || about->show != NULL;
    if (is_status && show_group(command, vm)) {
        return command_end(command, EXIT_DONE);
    }
    status.vm = want.vm = command->copies != NULL ? command->copies[0]
                          : vm[0] != '\0'         ? vm
                                          : (char *)(uintptr_t)command_vm_word(command, 0, vm);
    want.want = about->want;
    if (command->copy_count > 1 && about->copies != NULL) {
        return command_end(command, about->copies(command));
    }
    if (waits) {
        return command_end(command, change_and_wait(command, want.vm, want.want));
    }
    if (command_try(command, asks ? &rpc_edge_status : &rpc_edge_want,
                    asks ? &status.base : &want.base, &reply, &failure) != FLY_OK) {
        if (!is_status || failure.status != FLY_NOT_FOUND ||
            !status_show_ended(command, status.vm, NULL)) {
            code = command_fail_vm(command, &failure, !asks);
        }
    } else if (!is_status ||
               !status_show_ended(command, status.vm,
                                  ((const Fly__V1__StatusReply *)reply.message)->vm)) {
        const Fly__V1__Vm *told = ((const Fly__V1__StatusReply *)reply.message)->vm;
        if (!asks && told != NULL) {
            command_did(command, "VM %s was asked to %s", told->id, strrchr(about->name, ' ') + 1);
            say_scheduled_runs(command, told);
        }
        /* of an answer without a VM the latter says what is wrong */
        code = is_status                             ? show_status(command, told)
               : told != NULL && about->show != NULL ? about->show(command, told)
                                                     : show_changed(command, told, false);
    }
    rpc_reply_fini(&reply);
    failure_fini(&failure);
    return command_end(command, code);
}

int command_about_vm(int argc, char **argv, const struct command_about *about)
{
    static const struct argp_option options[] = {
        {"wait", 1, NULL, 0, "Wait until the program has stopped or started", 0}, {0}};
    const bool asks = about->want == FLY__V1__VM_WANT__VM_WANT_NONE;
    bool waits = false;
    const struct command_spec spec = {
        .name = about->name,
        .args_doc = "VM|APP[/SERVICE]",
        .app = &app_argument_or_service,
        .doc = about->doc,
        .options = asks ? NULL : options,
        .take = asks ? NULL : command_take_flag,
        .user = &waits,
        .words_min = 1,
        .words_max = 1,
    };
    struct command command;

    command_begin(&command, &spec, argc, argv);
    return run(&command, about, waits);
}

COMMAND_MAIN(command_status)
{
    return command_about_vm(
        argc, argv,
        &(struct command_about){
            .name = "flyrpc status",
            .doc = "Shows an app, or a VM given by its name, id or id prefix.\v"
                   "A name covers all your reservations that have it, or else your bookings. "
                   "A machine's name means your reservation on it. A reservation "
                   "that has ended is shown with the cause of its end.",
        });
}

COMMAND_MAIN(command_stop)
{
    return command_about_vm(
        argc, argv,
        &(struct command_about){
            .name = "flyrpc stop",
            .doc = "Stops the program in a VM, or all replicas of an app.\v"
                   "A stopped VM keeps its cores and memory. A stopped app stays stopped until you "
                   "start or deploy it. "
                   "Requests in flight finish first. The program then gets its stop signal, and "
                   "SIGKILL after its stop timeout (default 10s). Exit code 75 means that the "
                   "response was lost: run the command again.",
            .want = FLY__V1__VM_WANT__VM_WANT_STOP,
        });
}

COMMAND_MAIN(command_start)
{
    return command_about_vm(
        argc, argv,
        &(struct command_about){
            .name = "flyrpc start",
            .doc =
                "Starts a stopped app, or the program in a VM that was stopped or has exited.\v"
                "A running program is not affected. For an app, this also restarts broken replicas "
                "and replaces those on unreachable hosts. Exit code 75 means that the response was "
                "lost: run the command again.",
            .want = FLY__V1__VM_WANT__VM_WANT_RUN,
        });
}

/* One after the other, so that others answer meanwhile. */
static int restart_copies(struct command *command)
{
    int code = EXIT_DONE;

    for (size_t i = 0; i < command->copy_count && code == EXIT_DONE; i++) {
        code = change_and_wait(command, command->copies[i], FLY__V1__VM_WANT__VM_WANT_RESTART);
    }
    return code;
}

static const struct command_about restart = {
    .name = "flyrpc restart",
    .doc = "Restarts the program in a VM, or the replicas of an app.\v"
           "The replicas of an app restart one at a time. Exit code 75 means that the "
           "response was lost and the program may have restarted: check 'flyrpc status'.",
    .want = FLY__V1__VM_WANT__VM_WANT_RESTART,
    .copies = restart_copies,
};

COMMAND_MAIN(command_restart)
{
    return command_about_vm(argc, argv, &restart);
}

int restart_order_main(const Fly__V1__StartDeployRequest *order)
{
    struct command command;

    command_begin_for_node(&command, restart.name, order->app);
    return run(&command, &restart, false);
}
