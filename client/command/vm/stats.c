/* flyrpc stats - what VMs take, once or each second. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/apps/app_argument.h"
#include "client/apps/app_list.h"
#include "client/apps/app_outage.h"
#include "client/apps/app_service.h"
#include "client/apps/app_word.h"
#include "client/cli/absent_peer.h"
#include "client/cli/command.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/cli/vm_word.h"
#include "client/lib/app_output/shape_app.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/shape_reply.h"
#include "client/lib/output/text.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/base/program.h"
#include "proto/base/time.h"

enum { EVERY_MS = 1000, VMS_MAX = 1000, CELL_SIZE = 64 };

struct input {
    struct command command;
    bool follow;
    char vm[16];          /* "": all that run a program, and are the caller's */
    struct app_view view; /* with an `app`: its replicas instead */
    const char *service;
    struct app_list apps; /* without an `app`: these name the services of replicas */
};

static const struct argp_option options[] = {
    {"follow", 'f', NULL, 0, "Refresh every second until interrupted", 0},
    {"watch", 0, NULL, OPTION_ALIAS, NULL, 0},
    {0},
};

static double cores_of(const Fly__V1__StatsReply *stats)
{
    return stats->n_samples > 0 ? stats->samples[stats->n_samples - 1]->millicores / 1000.0 : 0;
}

/* The apps whose replicas may be shown. NULL: `index` is beyond them. */
static const Fly__V1__AppStatus *app_at(const struct input *input, size_t index)
{
    if (input->view.app != NULL) {
        return index == 0 ? input->view.status : NULL;
    }
    return index < input->apps.count ? input->apps.apps[index] : NULL;
}

/* "": the VM is no known replica. */
static const char *process_of(const struct input *input, const Fly__V1__Vm *vm)
{
    const Fly__V1__AppStatus *app = NULL;

    for (size_t i = 0; (app = app_at(input, i)) != NULL; i++) {
        for (size_t k = 0; k < app->n_replicas; k++) {
            if (app->replicas[k]->vm != NULL && strcmp(app->replicas[k]->vm->id, vm->id) == 0) {
                return app->replicas[k]->process;
            }
        }
    }
    return "";
}

/* Whether some app's name does not say what a replica runs. */
static bool has_services(const struct input *input)
{
    const Fly__V1__AppStatus *app = NULL;

    for (size_t i = 0; (app = app_at(input, i)) != NULL; i++) {
        const Fly__V1__AppRelease *release = shape_app_release(app->app);
        if (release != NULL && release->n_processes > 1) {
            return true;
        }
    }
    return false;
}

static json_t *to_json(const struct input *input, const Fly__V1__Vm *vm,
                       const Fly__V1__StatsReply *stats)
{
    json_t *object =
        json_pack("{s:o, s:o, s:i, s:I}", "id", shape_text(vm->id), "name", shape_text(vm->name),
                  "cores", (int)vm->cores, "memory_bytes", (json_int_t)vm->memory_bytes);

    FLY_CHECK(json_object_update_new(object, shape_stats(&stats->base)) == 0);
    const char *process = process_of(input, vm);
    FLY_CHECK(process[0] == '\0' ||
              json_object_set_new(object, "process", shape_text(process)) == 0);
    return object;
}

static void add_row(const struct input *input, struct table *table, const Fly__V1__Vm *vm,
                    const Fly__V1__StatsReply *stats)
{
    char cores[CELL_SIZE];
    char share[CORES_TEXT_SIZE];
    char memory[CELL_SIZE];
    char used[FLY_TIME_TEXT_SIZE];
    char limit[FLY_TIME_TEXT_SIZE];
    char processes[CELL_SIZE];
    char disk[CELL_SIZE] = "-";
    char up[COMMAND_AGE_TEXT] = "-";
    int64_t up_ms = session_wall_ms(&input->command.session) - stats->started_at_ms;

    command_cores_text(vm->cores, RESERVATION_OF(vm), share);
    (void)snprintf(cores, sizeof cores, "%.2f/%s", cores_of(stats), share);
    fly_size_format(stats->memory_bytes, used);
    fly_size_format(vm->memory_bytes, limit);
    (void)snprintf(memory, sizeof memory, "%s/%s", used, limit);
    (void)snprintf(processes, sizeof processes, "%u", stats->processes);
    fly_size_format(stats->disk_bytes, used);
    fly_size_format(stats->disk_max_bytes, limit);
    if (stats->disk_max_bytes != 0) {
        (void)snprintf(disk, sizeof disk, "%s/%s%s", used, limit, stats->disk_full ? " full" : "");
    } else if (stats->disk_bytes != 0) {
        (void)snprintf(disk, sizeof disk, "%s", used);
    }
    if (stats->started_at_ms != 0) {
        command_age_text(up_ms > 0 ? (uint64_t)up_ms : 0, up);
    }
    FLY_CHECK(table_add(table, (const char *const[]){vm->id, vm->name, cores, memory, processes,
                                                     disk, up, process_of(input, vm)}));
}

/* Asks for one VM and shows it; the exit code. */
static int show_one(struct input *input, struct table *table, const Fly__V1__Vm *vm)
{
    struct command *command = &input->command;
    Fly__V1__StatsRequest request = FLY__V1__STATS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    bool all = input->vm[0] == '\0';
    int code = EXIT_DONE;

    request.vm = vm->id;
    enum fly_status status = command_try(command, &rpc_edge_stats, &request.base, &reply, &failure);
    if (status == FLY_OK && command->json) {
        command_put_json(to_json(input, vm, (const Fly__V1__StatsReply *)reply.message));
    } else if (status == FLY_OK) {
        add_row(input, table, vm, (const Fly__V1__StatsReply *)reply.message);
    } else if (!all || (status != FLY_NOT_FOUND &&
                        (status != FLY_PERMISSION_DENIED || input->view.app != NULL))) {
        code = command_fail_vm(command, &failure, false);
    }
    rpc_reply_fini(&reply);
    failure_fini(&failure);
    return code;
}

/* Who does not answer is named, and the others are shown. False: nobody can be. */
static bool show_all(struct input *input, struct table *table, int *missing)
{
    Fly__V1__ListRequest list = FLY__V1__LIST_REQUEST__INIT;

    list.limit = VMS_MAX;
    do {
        struct rpc_reply reply = {0};
        int code = EXIT_DONE;
        if (command_call(&input->command, &rpc_edge_list, &list.base, false, &reply, &code) !=
            FLY_OK) {
            rpc_reply_fini(&reply);
            *missing = code;
            return false;
        }
        const Fly__V1__ListReply *page = (const Fly__V1__ListReply *)reply.message;
        for (size_t i = 0; i < page->n_vms && !session_interrupted(); i++) {
            if (page->vms[i]->want != FLY__V1__VM_WANT__VM_WANT_NONE) {
                code = show_one(input, table, page->vms[i]);
                *missing = code != EXIT_DONE ? code : *missing;
            }
        }
        for (size_t i = 0; i < page->n_unreachable; i++) {
            char peer[ABSENT_PEER_TEXT_SIZE];
            command_say(&input->command,
                        "incomplete result: %s does not answer, so its VMs are missing",
                        absent_peer_text(page->unreachable[i], page->absent, page->n_absent, peer));
            *missing = EXIT_TRY_AGAIN;
        }
        list.after = page->next > list.after ? page->next : 0;
        rpc_reply_fini(&reply);
    } while (list.after != 0 && !session_interrupted());
    return true;
}

static bool show_given(struct input *input, struct table *table, int *code)
{
    Fly__V1__StatusRequest one = FLY__V1__STATUS_REQUEST__INIT;
    struct rpc_reply reply = {0};

    one.vm = input->vm;
    if (command_call(&input->command, &rpc_edge_status, &one.base, false, &reply, code) == FLY_OK) {
        const Fly__V1__StatusReply *status = (const Fly__V1__StatusReply *)reply.message;
        *code = status->vm != NULL ? show_one(input, table, status->vm) : *code;
    }
    rpc_reply_fini(&reply);
    return *code == EXIT_DONE;
}

static bool show_app(struct input *input, struct table *table, int *code)
{
    const Fly__V1__App *app = input->view.app;
    bool shown = false;

    *code =
        input->follow ? app_get(&input->command, app->owner, app->name, &input->view) : EXIT_DONE;
    if (*code != EXIT_DONE) {
        return false;
    }
    const Fly__V1__AppStatus status = app_service_status(input->view.status, input->service);
    for (size_t i = 0;
         i < status.n_replicas && !session_interrupted() && *code != EXIT_NOT_PERMITTED; i++) {
        const Fly__V1__Vm *vm = status.replicas[i]->vm;
        const int one = vm != NULL ? show_one(input, table, vm) : EXIT_DONE;
        *code = one != EXIT_DONE ? one : *code;
        shown = shown || one == EXIT_DONE;
    }
    if (*code == EXIT_DONE && app_outage_hides_replicas(input->view.status)) {
        command_say(&input->command, "incomplete result: host %s does not answer",
                    status.unreachable[0]);
        *code = EXIT_TRY_AGAIN;
    }
    return shown || status.n_replicas == 0;
}

static int look(struct input *input)
{
    static const struct table_column columns[] = {
        {"ID", false},       {"NAME", false}, {"CORES", true}, {"MEMORY", true},
        {"PROCESSES", true}, {"DISK", true},  {"UP", true},    {"SERVICE", false}};
    struct failure ignored = {0}; /* the figures are right without the services */
    int code = EXIT_DONE;

    if (input->view.app == NULL && input->vm[0] == '\0') {
        (void)app_list_records(&input->command, &input->apps, &ignored);
    }
    struct table *table = table_create(columns, FLY_ARRAY_COUNT(columns));
    if (!has_services(input)) {
        table_keep_for_pipe(table, "SERVICE");
    }
    TABLE_RANK(table, "DISK", "UP", "PROCESSES", input->view.app != NULL ? "NAME" : NULL);
    bool shown = input->view.app != NULL ? show_app(input, table, &code)
                 : input->vm[0] == '\0'  ? show_all(input, table, &code)
                                         : show_given(input, table, &code);
    if (shown && !input->command.json) {
        table_print(table, stdout);
    }
    table_destroy(table);
    failure_fini(&ignored);
    app_list_fini(&input->apps);
    input->apps = (struct app_list){.count = 0};
    return code;
}

COMMAND_MAIN(command_stats)
{
    static struct input input;
    const struct command_spec spec = {
        .name = "flyrpc stats",
        .args_doc = "[VM|APP[/SERVICE]]",
        .app = &app_argument_explicit,
        .doc = "Shows the resource usage of VMs: cores, memory, processes and disk (/data).\v"
               "For an app, shows each replica. Without an argument, shows all your VMs that run a "
               "program.",
        .words_max = 1,
        .options = options,
        .take = command_take_flag,
        .user = &input.follow,
    };
    int code = EXIT_DONE;

    command_begin(&input.command, &spec, argc, argv);
    if (input.command.word_count > 0) {
        app_argument_find_service(&input.command);
        code = app_word_existing(&input.command, &input.view, &input.service);
    }
    if (code != EXIT_DONE) {
        return command_end(&input.command, code);
    }
    if (input.service != NULL) {
        app_service_require(input.view.app, input.service);
    }
    if (input.command.word_count > 0 && input.view.app == NULL) {
        (void)command_vm_word(&input.command, 0, input.vm);
    }
    do {
        session_limit(&input.command.session, 0, 0); /* it counts anew each time */
        if (input.follow && !input.command.json && isatty(STDOUT_FILENO) == 1) {
            (void)fputs("\033[H\033[J", stdout);
        }
        code = look(&input);
    } while (code == EXIT_DONE && input.follow && fly_program_flush() && !fly_program_unread() &&
             session_pause(EVERY_MS));
    app_view_fini(&input.view);
    return command_end(&input.command, session_interrupted() ? EXIT_INTERRUPTED : code);
}
