/* flyrpc reserve - `launch` with the defaults of a team that shares machines. */
#include <stdio.h>
#include <string.h>
#include <sys/random.h>

#include "client/cli/dispatch.h"
#include "client/cli/name_mark.h"
#include "client/command/reserve/detach.h"
#include "client/command/reserve/hold.h"
#include "client/command/reserve/hold_timer.h"
#include "client/command/reserve/parts.h"
#include "client/command/reserve/reserved_text.h"
#include "client/command/vm/launch.h"
#include "client/workload/times.h"
#include "proto/base/check.h"
#include "proto/base/time.h"
#include "proto/model/workload.h"

enum {
    KEY_LEASE = 0x400,
    KEY_KEEP,
    KEY_AT,
    KEY_UNTIL,
    KEY_DETACH,
    KEY_AND,
    KEY_IN,
    KEY_WARN,
    KEY_TAKE
};

/* They are resolved after all options, because the end counts from the start. */
static const char *at_text;
static const char *until_text;

static bool detaches;
static struct hold_options hold;
static const char *in_text;
static const char *launch_option; /* one that describes a new reservation */

static const char doc[] =
    "Reserves whole listed machines, by their names or in any region, or a share of a machine with "
    "--cores and --memory, or --device.\v"
    "With a command after --, the reservation lasts while that command runs on this computer. The "
    "command gets FLY_VM, FLY_MACHINE and FLY_MACHINE_ADDRESS, and is stopped if the reservation "
    "is lost.\n\n"
    "Exit codes: those of 'flyrpc launch', or the command's own; 75 if the reservation was lost; "
    "124 if --ttl ran out.";

static const struct argp_option *list_options(void);

static void note_launch_option(int key)
{
    for (const struct argp_option *o = list_options(); o->name != NULL; o++) {
        if (o->key == key && launch_option == NULL && strcmp(o->name, "wait-for-room") != 0) {
            launch_option = o->name;
        }
    }
}

static uint32_t read_seconds(const char *option, const char *value, const char *example)
{
    int64_t ms = 0;

    if (!fly_duration_parse(command_plain(value), &ms) || ms < 1000 ||
        ms / 1000 > WORKLOAD_TTL_MAX_S) {
        command_usage("%s: invalid duration '%.40s': must be 1s to 366d, such as %s", option, value,
                      example);
    }
    return (uint32_t)(ms / 1000);
}

static void take(int key, const char *value, void *user)
{
    struct launch_input *input = user;
    int64_t ms = 0;

    if (key == KEY_WARN) {
        hold.warn_s = read_seconds("--warn", value, "10m");
        return;
    }
    if (key == KEY_IN) {
        if (in_text != NULL) {
            command_usage("--in is given twice: give the reservations one name");
        }
        in_text = command_filter("--in", value);
        return;
    }
    note_launch_option(key);
    if (key == KEY_DETACH) {
        detaches = true;
        return;
    }
    if (key == KEY_TAKE) {
        input->take = true;
        return;
    }
    if (key == KEY_AND) {
        parts_begin_next(input);
        return;
    }
    if (key == KEY_AT || key == KEY_UNTIL) {
        *(key == KEY_AT ? &at_text : &until_text) = command_plain(value);
        return;
    }
    if (key == KEY_KEEP) {
        input->keep_s = read_seconds("--keep-on-failure", value, "2h");
        return;
    }
    if (key != KEY_LEASE) {
        parts_take(key, value, input);
        return;
    }
    if (!fly_duration_parse(command_plain(value), &ms) || ms / 1000 < HOLD_LEASE_MIN_S ||
        ms / 1000 > HOLD_LEASE_MAX_S) {
        command_usage("--lease: invalid duration '%.40s': must be %ds to %dh, such as 10m", value,
                      HOLD_LEASE_MIN_S, HOLD_LEASE_MAX_S / 3600);
    }
    input->lease_s = (uint32_t)(ms / 1000);
}

static const struct argp_option *list_options(void)
{
    static const char *const shared[] = {
        "region",        "vm-region", "memory",   "vm-memory", "cores",         "vm-cores",
        "key",           "name",      "spread",   "binpack",   "candidates",    "count",
        "partial",       "label",     "not-with", "where",     "wait-for-room", "ttl",
        "whole-machine", "device",    "urgent"};
    static struct argp_option options[9 + FLY_ARRAY_COUNT(shared) + 1] = {
        {"at", KEY_AT, "WHEN", 0,
         "Book whole machines, all or none, from a time such as \"thu 14:00\", 2026-11-01T09:30 or "
         "+2h",
         0},
        {"until", KEY_UNTIL, "WHEN", 0,
         "End the reservation at this time, instead of after --ttl. With --at, it counts from the "
         "start",
         0},
        {"lease", KEY_LEASE, "TIME", 0,
         "With a command: how long the reservation outlasts its last renewal, as in an outage or "
         "after a kill (default: 1m)",
         0},
        {"keep-on-failure", KEY_KEEP, "TIME", 0,
         "With a command: if it fails, keep its machines reserved for this time, for debugging", 0},
        {"warn", KEY_WARN, "TIME", 0,
         "With a command: send it SIGUSR1 this long before the end, and again after an extension",
         0},
        {"in", KEY_IN, "NAME", 0,
         "Run the command inside your own reservation or next booking of this name, which stays "
         "afterwards. --wait-for-room waits for its start",
         0},
        {"detach", KEY_DETACH, NULL, 0,
         "With --wait-for-room and an end: an edge waits for you, and this command returns", 0},
        {"take", KEY_TAKE, NULL, 0,
         "Take the named machine over, with its files and its end, after its holder's 'flyrpc "
         "give'",
         0},
        {"and", KEY_AND, NULL, 0,
         "Also reserve the machines that the following options describe, as in --where board --and "
         "--where tgen: all parts or none. --ttl, --until, --key and the options for waiting apply "
         "to all parts",
         0}};

    launch_options_take(shared, FLY_ARRAY_COUNT(shared), options + 9);
    return options;
}

/* The name becomes the command's word, so that it is resolved like any other. */
static void complete_inside(struct command *command)
{
    if (command->program_count == 0) {
        command_usage("--in needs a command after --, as in -- ./tests.sh");
    }
    if (launch_option != NULL) {
        command_usage("--in reserves nothing, so it takes no --%s", launch_option);
    }
    if (command->word_count > 0) {
        command_usage("--in gives the command all machines of that name: omit '%.40s'",
                      command->words[0]);
    }
    command->words[command->word_count++] = in_text;
    hold.is_inside = true;
}

static void check_take(const struct launch_input *input, const struct command *command)
{
    if (input->candidates.count != 1 || !input->whole_machine || input->count > 1 ||
        input->more_count > 0) {
        command_usage("--take is for one whole machine by its name, as in: flyrpc reserve --take "
                      "pi-01");
    }
    if (command->program != NULL || at_text != NULL || input->wait_for_room_ms > 0 || detaches) {
        command_usage("--take begins at once, and runs no command: omit --at, --wait-for-room, "
                      "--detach and what follows --");
    }
}

static void complete_input(struct launch_input *input, const struct command *command)
{
    if (command->program != NULL && command->program_count == 0) {
        command_usage("missing command: give it after --, as in -- ./tests.sh");
    }
    if (command->program == NULL && input->lease_s != 0) {
        command_usage("--lease needs a command after --; to end a reservation after a fixed time, "
                      "use --ttl");
    }
    if (command->program == NULL && input->keep_s != 0) {
        command_usage("--keep-on-failure needs a command after --");
    }
    if (command->program == NULL && hold.warn_s != 0) {
        command_usage("--warn needs a command after --");
    }
    if (hold.warn_s != 0 && input->program.workload.ttl_s != 0 &&
        hold.warn_s >= input->program.workload.ttl_s) {
        command_usage("--warn must be shorter than --ttl");
    }
    if (command->program != NULL) {
        input->lease_s = input->lease_s != 0 ? input->lease_s : HOLD_LEASE_DEFAULT_S;
        FLY_CHECK(getrandom(&input->holder, sizeof input->holder, 0) ==
                  (ssize_t)sizeof input->holder);
    }
    if (command->word_count > 0) {
        parts_take_machines(input, command->words, (size_t)command->word_count, at_text != NULL);
    }
    parts_complete(input);
    if (input->take) {
        check_take(input, command);
    }
    times_complete(input, at_text, until_text);
}

static int put_reserved(struct command *command, const struct launch_input *input,
                        const struct launching_result *result)
{
    const Fly__V1__Vm *vm = launching_vm(result, 0);

    if (vm->continues[0] != '\0') {
        command_say(command, "the previous holder's `flyrpc ssh` sessions end, but that user's "
                             "other open logins to a shared account stay");
    }
    /* A repeated key may lead to a VM that has ended, or whose slice is down. */
    if (command->json || result->many != NULL ||
        (vm->state != FLY__V1__VM_STATE__VM_STATE_STARTED &&
         (vm->state != FLY__V1__VM_STATE__VM_STATE_BOOKED || vm->missed))) {
        return launch_put(command, input, result);
    }
    command_did(command, "VM %s was reserved", vm->id);
    reserved_put(stdout, command, vm);
    if (launching_replayed(result)) {
        command_say(command, "this key had already made the reservation");
    }
    return EXIT_DONE;
}

/* The clean-up of a script that books is meant to cancel. */
static void mark_names(const struct command *command, const struct launch_input *input,
                       void (*mark)(const struct command *command, const char *name))
{
    for (size_t i = 0; at_text == NULL && i <= input->more_count; i++) {
        const struct launch_input *part = i == 0 ? input : &input->more[i - 1];
        if (part->name != NULL) {
            mark(command, part->name_text);
        }
    }
}

COMMAND_MAIN(command_reserve)
{
    static struct launch_input input;
    const struct command_spec spec = {
        .name = "flyrpc reserve",
        .over_nng = true,
        .args_doc = "[MACHINE...] [-- COMMAND [ARGUMENT...]]",
        .words_max = FLY_PARTS_VMS_MAX,
        .doc = doc,
        .usual = " where ttl at until wait-for-room detach device ",
        .options = list_options(),
        .take = take,
        .user = &input,
        .program = true,
    };
    struct command command;

    /* program_init would touch 80 pages that are zero already, which a short job notices. */
    fly__v1__workload__init(&input.program.workload);
    command_begin(&command, &spec, argc, argv);
    mark_names(&command, &input, name_mark_set); /* first, because a signal may end the wait */
    if (in_text != NULL) {
        complete_inside(&command);
    } else {
        complete_input(&input, &command);
    }
    if (detaches) {
        detach_check(&input, &command);
        return command_end(&command, detach_perform(&command, &input));
    }
    if (command.program != NULL) {
        return hold_main(&command, &input, hold);
    }
    const int code = launch_perform(&command, &input, put_reserved);

    mark_names(&command, &input, code == EXIT_DONE ? name_mark_clear : name_mark_set);
    return command_end(&command, code);
}
