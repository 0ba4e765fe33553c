/* flyrpc extend - gives an allocation a new end. */
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "client/cli/arguments.h"
#include "client/cli/dispatch.h"
#include "client/cli/free_times.h"
#include "client/cli/machine_waiters.h"
#include "client/cli/print.h"
#include "client/cli/vm_word.h"
#include "client/command/reserve/reschedule.h"
#include "client/command/reserve/reserved_text.h"
#include "client/lib/output/holding.h"
#include "client/lib/output/shape.h"
#include "client/workload/times.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/clock.h"
#include "proto/base/id.h"
#include "proto/base/time.h"
#include "proto/model/workload.h"

enum { KEY_SHORTEN = 0x200, KEY_KEY, KEY_UNTIL, KEY_RESTORE, RANDOM_SIZE = 8 };

struct extend {
    struct command command;
    Fly__V1__ExtendRequest request;
    bool shortens;
    const char *until; /* NULL: the time is a duration */
    const char *key;   /* of --key; NULL: none */
    json_t *results;   /* of a group, with --json; else NULL */
    struct machine_waiters waiters;
    bool knows_waiters;
    char random_key[2 * RANDOM_SIZE + 1];
};

static void take(int key, const char *value, void *user)
{
    struct extend *e = user;

    if (key == KEY_SHORTEN) {
        e->shortens = true;
    } else if (key == KEY_RESTORE) {
        e->request.restore = true;
    } else if (key == KEY_UNTIL) {
        e->until = command_plain(value);
    } else if (value[0] == '\0' || strlen(value) > FLY_KEY_TEXT_MAX) {
        command_usage("--key: a key has 1 to %d bytes", FLY_KEY_TEXT_MAX);
    } else {
        e->key = value;
    }
}

static void read_end(struct extend *e)
{
    if (e->command.word_count > 1) {
        command_usage("--until and the duration '%.40s' both set the end: give only one",
                      e->command.words[1]);
    }
    if (e->key != NULL) {
        command_usage("--key is only for a time with +: any other is safe to repeat");
    }
    *(e->shortens ? &e->request.ends_at_ms : &e->request.until_ms) =
        times_end(e->until, 0, fly_clock_wall_ms());
}

static void read_duration(struct extend *e)
{
    if (e->command.word_count < 2) {
        command_usage("the time is missing: give a duration such as 4h, or --until 18:00");
    }
    const char *word = command_plain(e->command.words[1]);
    const bool adds = word[0] == '+';
    uint8_t random[RANDOM_SIZE];
    int64_t ms = 0;

    if (!fly_duration_parse(word + adds, &ms) || ms < 1000 || ms / 1000 > WORKLOAD_TTL_MAX_S) {
        command_usage("invalid duration '%.40s': must be 1s to %dd, such as 10m or +2h; a time of "
                      "day needs --until",
                      word, WORKLOAD_TTL_MAX_S / 86400);
    }
    if (adds && e->shortens) {
        command_usage("--shorten takes a time from now, without +");
    }
    if (!adds && e->key != NULL) {
        command_usage("--key is only for a time with +: any other is safe to repeat");
    }
    if (adds) {
        randombytes_buf(random, sizeof random);
        fly_hex_encode(random, sizeof random, e->random_key);
        e->request.key = e->key != NULL ? (char *)(uintptr_t)e->key : e->random_key;
        e->request.add_s = (uint32_t)(ms / 1000);
    } else {
        *(e->shortens ? &e->request.ttl_s : &e->request.at_least_s) = (uint32_t)(ms / 1000);
    }
}

static void put_json(const struct extend *e, json_t *object)
{
    if (e->results != NULL) {
        (void)json_array_append_new(e->results, object);
    } else {
        command_put_json(object);
    }
}

static int put_answer(const struct extend *e, const Fly__V1__Vm *vm, bool unchanged)
{
    const struct command *command = &e->command;

    if (vm == NULL) {
        return command_show_vm(command, vm);
    }
    if (command->json) {
        json_t *object = shape_vm(vm);
        (void)json_object_set_new(object, "unchanged", json_boolean(unchanged));
        put_json(e, machine_waiters_shape(&e->waiters, vm, object));
    } else {
        reserved_put(stdout, command, vm);
        (void)fflush(stdout);
    }
    if (unchanged && e->request.restore) {
        command_say(command, "it has no former end to return to, so its end stays");
    } else if (unchanged && holding_end_ms(vm) == 0) {
        command_say(command, "it has no end, and stays so: to give it one, use --shorten");
    } else if (unchanged && e->until != NULL) {
        command_say(command, "it already lasts until then: to end it earlier, use --shorten");
    } else if (unchanged && e->request.add_s == 0) {
        command_say(command,
                    "its end is already later, and stays: to add to the end, write +%s; "
                    "to end it earlier, use --shorten",
                    command_plain(command->words[1]));
    } else if (unchanged && e->key != NULL) {
        command_say(command, "this key had already added the time");
    }
    return EXIT_DONE;
}

static int put_refusal(struct extend *e, struct failure *failure)
{
    struct command *command = &e->command;
    const struct free_times times = free_times_of_extension(failure->refusal);
    const bool json = command->json;

    free_times_reword(failure);
    command->json = json && e->results == NULL; /* the error becomes an element of the array */
    const int code = command_fail_vm(command, failure, true);
    command->json = json;
    if (e->results != NULL) {
        json_t *error = shape_error(failure);
        (void)json_object_set_new(error, "id", json_string(e->request.vm));
        put_json(e, error);
    }
    if (!json) {
        free_times_say(command, &times);
    }
    return code;
}

/* Only after the first extension, which a silent line must not delay. */
static void find_waiters(struct extend *e, const struct name_group *named, const Fly__V1__Vm *vm)
{
    if (!e->knows_waiters) {
        machine_waiters_fetch(&e->waiters, &e->command, named->count > 0 ? named->vms : &vm,
                              named->count > 0 ? named->count : 1);
    }
    e->knows_waiters = true;
}

static int extend_one(struct extend *e, const struct name_group *named, const char *id)
{
    struct command *command = &e->command;
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    int code = EXIT_DONE;

    e->request.vm = (char *)(uintptr_t)id;
    if (command_try(command, &rpc_edge_extend, &e->request.base, &reply, &failure) == FLY_OK) {
        const Fly__V1__ExtendReply *answer = (const Fly__V1__ExtendReply *)reply.message;
        command_did(command, answer->unchanged ? "VM %s keeps its end" : "VM %s has a new end", id);
        find_waiters(e, named, answer->vm);
        code = put_answer(e, answer->vm, answer->unchanged);
    } else {
        code = put_refusal(e, &failure);
    }
    rpc_reply_fini(&reply);
    failure_fini(&failure);
    return code;
}

/* A refusal spares none of the others. An unknown outcome needs a repeat, so its code wins. */
static int extend_group(struct extend *e, const struct vm_group *group)
{
    struct command *command = &e->command;
    const size_t count = vm_group_count(group);
    size_t extended = 0;
    int code = EXIT_DONE;
    int last = EXIT_DONE;

    if ((e->until != NULL && !command_requires(command, CHANGE_EXTEND_UNTIL, &code)) ||
        (e->request.restore && !command_requires(command, CHANGE_IDLE_RESERVATIONS, &code))) {
        return code;
    }
    e->results = count > 1 && command->json ? json_array() : NULL;
    for (size_t i = 0; i < count && last != EXIT_NO_EDGE && (i == 0 || !session_interrupted());
         i++) {
        last = extend_one(e, &group->named, vm_group_id(group, i));
        extended += last == EXIT_DONE;
        code = code == EXIT_DONE || last == EXIT_TRY_AGAIN ? last : code;
    }
    if (e->results != NULL) {
        command_put_json_lines(e->results);
    }
    if (!command->json) {
        machine_waiters_say(&e->waiters, command);
    }
    machine_waiters_fini(&e->waiters);
    if (extended == count) {
        return EXIT_DONE;
    }
    if (group->named.is_booked && !command->json) {
        command_say(command, "hint: before its start, use 'flyrpc reschedule %.63s --until WHEN'",
                    command->words[0]);
    }
    if (extended > 0) {
        command_say(command, "only %zu of %zu VMs have the new end", extended, count);
    }
    if (e->request.key == e->random_key &&
        (code == EXIT_TRY_AGAIN || session_interrupted() || extended > 0)) {
        command_say(command, "to add the time only once, repeat the command with --key %s",
                    e->random_key);
    }
    return code == EXIT_DONE ? EXIT_INTERRUPTED : code;
}

/* --- bookings --- */

/* A time from now says nothing of a later period, and a move cannot keep the promise of a key. The
 * edge refuses these. */
static bool moves_bookings(struct extend *e, const struct name_group *named)
{
    return named->is_booked && (e->until != NULL || e->request.add_s != 0) && e->key == NULL &&
           name_group_has_one_time(named) && !vm_group_may_have_ended(&e->command, named);
}

static int64_t booked_end_ms(const struct extend *e, const Fly__V1__Vm *booking)
{
    if (e->until == NULL) {
        return booking->ends_at_ms + e->request.add_s * INT64_C(1000);
    }
    const int64_t end_ms = times_end(e->until, booking->starts_at_ms, fly_clock_wall_ms());

    return e->shortens || end_ms > booking->ends_at_ms ? end_ms : booking->ends_at_ms;
}

static int extend_bookings(struct extend *e, const Fly__V1__Vm *first)
{
    struct command *command = &e->command;
    const struct rescheduling_time time = {.ends_ms = booked_end_ms(e, first)};
    struct rescheduling r = {.user = first->subject, .timeout_ms = command->timeout_ms};
    struct failure failure = {0};
    int code = EXIT_DONE;

    if (rescheduling_add(&r, &command->session, first->name, &failure) != FLY_OK ||
        rescheduling_run(&r, &command->session, time, &failure) != FLY_OK) {
        code = reschedule_fail(command, &r, first->name, &failure);
    } else {
        command_did(command, "%zu bookings have the new end", r.count);
        e->results = r.count > 1 && command->json ? json_array() : NULL;
        for (size_t i = 0; i < r.count; i++) {
            (void)put_answer(e, r.vms[i], r.moved == 0);
        }
        if (e->results != NULL) {
            command_put_json_lines(e->results);
        }
    }
    failure_fini(&failure);
    rescheduling_fini(&r);
    return code;
}

COMMAND_MAIN(command_extend)
{
    static const struct argp_option options[] = {
        {"until", KEY_UNTIL, "WHEN", 0,
         "Instead of TIME: last at least until then, such as 18:00 or \"fri 9:30\"", 0},
        {"restore", KEY_RESTORE, NULL, 0, "Instead of TIME: undo a shortening for being idle", 0},
        {"shorten", KEY_SHORTEN, NULL, 0, "Set the end even if that makes it earlier", 0},
        {"key", KEY_KEY, "TEXT", 0, "With +TIME: add the time only once for this key", 0},
        {0}};
    static struct extend e = {.request = FLY__V1__EXTEND_REQUEST__INIT};
    const struct command_spec spec = {
        .name = "flyrpc extend",
        .args_doc = "VM [TIME]",
        .doc = "Lets a reservation last at least this time from now, such as 4h, or adds to its "
               "end, as with +2h.\v"
               "A name covers all your reservations that have it. A later end stays, unless you "
               "pass --shorten. For a reservation that a command "
               "holds, this changes the limit of the total time. Only the owner or an admin may "
               "extend a VM, and a VM that has ended stays ended. Exit code 75 means that the "
               "response was lost: run the command again, with the --key that it names.",
        .words_min = 1,
        .words_max = 2,
        .options = options,
        .take = take,
        .user = &e,
    };
    struct vm_group group = {.id = ""};

    command_begin(&e.command, &spec, argc, argv);
    if (e.request.restore &&
        (e.until != NULL || e.shortens || e.key != NULL || e.command.word_count > 1)) {
        command_usage("--restore takes no time, and neither --shorten nor --key");
    }
    if (e.until != NULL) {
        read_end(&e);
    } else if (!e.request.restore) {
        read_duration(&e);
    }
    command_vm_group(&e.command, 0, VM_GROUP_CHANGE, &group);
    const int code = moves_bookings(&e, &group.named) ? extend_bookings(&e, group.named.vms[0])
                                                      : extend_group(&e, &group);
    vm_group_fini(&group);
    return command_end(&e.command, code);
}
