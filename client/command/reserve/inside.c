#include "client/command/reserve/inside.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/cli/vm_word.h"
#include "client/lib/input/nametext.h"
#include "client/lib/output/holding.h"
#include "proto/auth/token_chain.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum {
    GRACE_MS = 5000, /* even without a wait: cron and the booking both begin on the minute */
    BEAT_MS = 300000,
    SOON_MS = 250,
};

static void add_member(struct inside *in, const char *id)
{
    for (size_t i = 0; i < in->count; i++) {
        if (strcmp(in->members[i].id, id) == 0) {
            return;
        }
    }
    struct member *grown = reallocarray(in->members, in->count + 1, sizeof *grown);

    FLY_CHECK(grown != NULL);
    in->members = grown;
    (void)fly_copy_string(grown[in->count++].id, VMID_TEXT_SIZE, id);
}

static bool has_start_of(const struct name_group *running, const Fly__V1__Vm *vm)
{
    for (size_t i = 0; i < running->count; i++) {
        if (running->vms[i]->starts_at_ms == vm->starts_at_ms) {
            return true;
        }
    }
    return false;
}

/* The bookings of a group start one by one, and those that have hide the others. One may start
 * between two lists, so the reservations are listed again. */
static int add_late_members(struct inside *in, struct command *command, const char *user,
                            const struct name_group *running)
{
    struct name_query query = {
        .name = running->vms[0]->name, .user = user, .timeout_ms = command->timeout_ms};
    struct name_group others = {0};
    struct failure failure = {0};
    int code = EXIT_DONE;

    for (int round = 0; round < 2 && code == EXIT_DONE; round++) {
        query.only_booked = round == 0;
        if (name_group_fetch(&others, &command->session, &query, &failure) != FLY_OK) {
            code = command_fail(command, &failure);
        }
        for (size_t i = 0; i < others.count; i++) {
            if (!others.vms[i]->missed && has_start_of(running, others.vms[i])) {
                add_member(in, others.vms[i]->id);
            }
        }
    }
    name_group_fini(&others);
    failure_fini(&failure);
    return code;
}

/* The lookup of a word stops at a single reservation, although bookings may belong to it. */
static int widen(struct command *command, const char *user, struct vm_group *group)
{
    char name[FLY_NAME_SIZE];
    const struct name_query query = {.name = name, .user = user, .timeout_ms = command->timeout_ms};
    struct failure failure = {0};
    struct fly_error error;
    int code = EXIT_DONE;

    if (group->named.count > 0 || strcasecmp(command->words[0], group->id) == 0 ||
        nametext_read(command->words[0], name, &error) != FLY_OK) {
        return EXIT_DONE;
    }
    if (name_group_fetch(&group->named, &command->session, &query, &failure) != FLY_OK) {
        code = command_fail(command, &failure);
    }
    failure_fini(&failure);
    return code;
}

static int find_members(struct inside *in, struct command *command, const char *user)
{
    struct vm_group group = {.id = ""};

    inside_fini(in);
    session_limit(&command->session, 0, 0);
    command_vm_group(command, 0, VM_GROUP_CHANGE, &group);
    int code = widen(command, user, &group);

    name_group_keep_next(&group.named);
    in->is_named = group.named.count > 0;
    for (size_t i = 0; i < vm_group_count(&group); i++) {
        add_member(in, vm_group_id(&group, i));
    }
    if (group.named.hidden_bookings > 0) {
        code = add_late_members(in, command, user, &group.named);
    }
    vm_group_fini(&group);
    leases_init_followed(&in->leases, command, in->count);
    for (size_t i = 0; i < in->count; i++) {
        fly__v1__vm__init(&in->members[i].vm);
        in->members[i].vm.id = in->members[i].id;
        in->leases.all[i].vm = &in->members[i].vm;
    }
    return code;
}

static int refuse(const struct command *command, const Fly__V1__Vm *vm, struct failure failure,
                  const char *why)
{
    char text[HOLDING_TEXT_SIZE];

    failure.status = failure.status != FLY_OK ? failure.status : FLY_FAILED_PRECONDITION;
    failure.connected = true;
    (void)snprintf(failure.message, sizeof failure.message, "%s: %s", why,
                   vm->machine[0] != '\0' ? holding_text(vm, text) : vm->id);
    return command_fail(command, &failure);
}

static int check_member(const struct command *command, const char *user, const struct lease *member)
{
    const Fly__V1__Vm *vm = member->vm;

    if (member->has_ended) {
        return refuse(command, vm, (struct failure){.hint = "'flyrpc status' says why"},
                      "it has ended, or does not exist");
    }
    if (strcmp(vm->subject, user) != 0) {
        return refuse(command, vm, (struct failure){.status = FLY_PERMISSION_DENIED}, "not yours");
    }
    if (!vm->reserved) {
        return refuse(command, vm, (struct failure){.hint = "'flyrpc reserve' makes one"},
                      "that is no reservation");
    }
    if (vm->held) {
        return refuse(command, vm, (struct failure){.hint = "that command can start others itself"},
                      "another command holds it");
    }
    return vm->missed
               ? refuse(command, vm, (struct failure){.reason = FLY__V1__REASON__REASON_BOOKED},
                        "the booking could not start before its end")
               : EXIT_DONE;
}

/* Returns whether each member's state is known. */
static bool ask_all(struct leases *leases)
{
    for (size_t i = 0; i < leases->count; i++) {
        leases->all[i].due_ms = 0;
    }
    leases_pass(leases);
    return leases->failure.status == FLY_OK;
}

static bool is_passing(enum fly_status status)
{
    return status == FLY_UNAVAILABLE || status == FLY_DEADLINE_EXCEEDED ||
           status == FLY_RESOURCE_EXHAUSTED || status == FLY_ABORTED;
}

/* NULL: all have started. */
static const Fly__V1__Vm *first_booked(const struct leases *leases)
{
    for (size_t i = 0; i < leases->count; i++) {
        if (leases->all[i].vm->state == FLY__V1__VM_STATE__VM_STATE_BOOKED) {
            return leases->all[i].vm;
        }
    }
    return NULL;
}

static int refuse_unstarted(const struct command *command, const Fly__V1__Vm *vm, bool is_late)
{
    struct failure failure = {.reason = FLY__V1__REASON__REASON_BOOKED, .retryable = true};

    if (is_late) {
        (void)snprintf(
            failure.hint, sizeof failure.hint,
            "'flyrpc status %.16s' names what it waits for, and a longer --wait-for-room "
            "waits for it",
            vm->id);
    } else {
        (void)snprintf(failure.hint, sizeof failure.hint,
                       "a --wait-for-room that reaches its start waits for it");
    }
    return refuse(command, vm, failure, "the booking has not started");
}

struct waiting {
    int64_t until_ms; /* these two are of the boot clock */
    int64_t told_ms;
};

enum { GOES_ON = -1 };

/* Returns an exit code, or GOES_ON after a pause. */
static int await_start(struct inside *in, const char *user, struct waiting *w)
{
    struct leases *leases = &in->leases;
    struct command *command = leases->command;
    const bool is_known = ask_all(leases);
    const int64_t now_ms = fly_clock_boot_ms();
    char text[HOLDING_TEXT_SIZE];
    int code = EXIT_DONE;

    if (!is_known && (!is_passing(leases->failure.status) || now_ms >= w->until_ms)) {
        return command_fail(command, &leases->failure);
    }
    /* A moved booking has another id. A group moves one by one, so this may repeat. */
    if (leases->cause == HOLD_ENDED && in->is_named && now_ms < w->until_ms) {
        if (!session_pause(SOON_MS)) {
            return EXIT_INTERRUPTED;
        }
        w->told_ms = 0;
        code = find_members(in, command, user);
        return code == EXIT_DONE ? GOES_ON : code;
    }
    for (size_t i = 0; is_known && i < leases->count && code == EXIT_DONE; i++) {
        code = check_member(command, user, &leases->all[i]);
    }
    const Fly__V1__Vm *booked = is_known ? first_booked(leases) : NULL;
    if (is_known && (code != EXIT_DONE || booked == NULL)) {
        return code;
    }
    const int64_t ahead_ms =
        booked != NULL ? booked->starts_at_ms - session_wall_ms(&command->session) : 0;
    if (booked != NULL && now_ms + (ahead_ms > 0 ? ahead_ms : 0) >= w->until_ms) {
        return refuse_unstarted(command, booked, ahead_ms <= 0);
    }
    if (booked != NULL && now_ms >= w->told_ms) {
        command_say(command, "waiting for the start of %s", holding_text(booked, text));
        w->told_ms = now_ms + BEAT_MS;
    }
    const int64_t pause_ms = llabs(ahead_ms) < GRACE_MS ? SOON_MS : leases_follow_ms(leases);
    return session_pause(pause_ms) ? GOES_ON : EXIT_INTERRUPTED;
}

int inside_await(struct inside *in, struct command *command, int64_t wait_ms)
{
    struct waiting waiting = {.until_ms =
                                  fly_clock_boot_ms() + (wait_ms > GRACE_MS ? wait_ms : GRACE_MS)};
    struct token_claims claims;
    int code = EXIT_DONE;

    if (!command_connect(command, &code)) {
        return code;
    }
    const char *user = token_claims_peek(command->settings.token, &claims) ? claims.subject : "";

    code = find_members(in, command, user);
    if (code == EXIT_DONE) {
        do {
            code = await_start(in, user, &waiting);
        } while (code == GOES_ON);
    }
    return code;
}

void inside_fini(struct inside *in)
{
    leases_fini(&in->leases);
    free(in->members);
    *in = (struct inside){.count = 0};
}
