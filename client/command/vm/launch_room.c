#include "client/command/vm/launch_room.h"

#include <string.h>

#include "client/cli/print.h"
#include "client/lib/watching.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum {
    SPACING_MS = 250, /* between two tries, however many events arrive */
    POLL_MS = 1000,
    QUIET_MS = 15000, /* no event tells that a peer is back, or that a reservation has expired */
    REPORT_MS = 10000,
    CONNECT_MS = 2000,
};

static const Fly__V1__EventType hopeful_events[] = {
    FLY__V1__EVENT_TYPE__EVENT_VM_DESTROYED,    FLY__V1__EVENT_TYPE__EVENT_MACHINE_ADDED,
    FLY__V1__EVENT_TYPE__EVENT_MACHINE_RESIZED, FLY__V1__EVENT_TYPE__EVENT_MACHINE_UNCORDONED,
    FLY__V1__EVENT_TYPE__EVENT_MACHINE_CHANGED,
};

struct room_wait {
    struct session session; /* of the watch, because a launch may replace its own connection */
    struct watching watching;
    bool polls;
    int64_t until_ms;
    int64_t report_ms;
    char reported[RPC_TEXT_SIZE];
};

/* The launch got some of its VMs, and the edge has destroyed them again. */
static bool was_undone(const struct launching_result *result)
{
    return result->failure.refusal != NULL && result->failure.refusal->settled;
}

static bool may_find_room(const struct launching_spec *spec, const struct launching_result *result,
                          bool has_waited)
{
    const struct failure *failure = &result->failure;

    if (result->end != OUTCOME_NOT_DONE || session_interrupted() ||
        (spec->key_given && was_undone(result))) {
        return false;
    }
    if (failure->reason == FLY__V1__REASON__REASON_REGION_FULL ||
        failure->reason == FLY__V1__REASON__REASON_CORDONED ||
        failure->reason == FLY__V1__REASON__REASON_OWNER_UNREACHABLE) {
        return failure->retryable;
    }
    /* A long wait outlasts the restart of an edge. */
    return has_waited &&
           (failure->status == FLY_UNAVAILABLE || failure->status == FLY_DEADLINE_EXCEEDED ||
            exit_code(failure->status, failure->reason) == EXIT_TRY_AGAIN);
}

static void begin_watch(struct room_wait *wait, const struct command *command, const char *regions)
{
    const bool one_region = strchr(regions, ',') == NULL && !region_is_any(regions);
    struct fly_error error;

    session_init(&wait->session, command->session.addr, command->session.token);
    wait->session.ca_pem = command->session.ca_pem;
    FLY_CHECK(watching_init(&wait->watching, &wait->session, "", one_region ? regions : "",
                            CONNECT_MS, &error) == FLY_OK);
    wait->watching.types = hopeful_events;
    wait->watching.type_count = FLY_ARRAY_COUNT(hopeful_events);
}

/* Returns after `most_ms`, or after `least_ms` if something may have made room. */
static void await_change(struct room_wait *wait, int64_t least_ms, int64_t most_ms)
{
    const int64_t start_ms = fly_clock_boot_ms();
    struct watching *watching = &wait->watching;
    bool changed = false;

    while (!session_interrupted()) {
        const int64_t quiet_ms = wait->polls || watching->lost ? POLL_MS : most_ms;
        const int64_t due_ms = start_ms + (changed || least_ms > quiet_ms ? least_ms : quiet_ms);
        const int64_t left_ms =
            (due_ms < wait->until_ms ? due_ms : wait->until_ms) - fly_clock_boot_ms();
        if (left_ms <= 0) {
            return;
        }
        if (wait->polls) {
            (void)session_pause(left_ms);
            continue;
        }
        watching->patience_ms = left_ms;
        const enum watching_step step = watching_next(watching);
        if (step == WATCHING_MESSAGE) {
            changed = changed || watching->message->n_events > 0 || watching->message->reset;
            watching_taken(watching);
        }
        changed = changed || step == WATCHING_BACK;
        wait->polls = step == WATCHING_END;
    }
}

static void report(struct room_wait *wait, const struct command *command, const char *message)
{
    if (strcmp(message, wait->reported) != 0 && fly_clock_boot_ms() >= wait->report_ms) {
        command_say(command, "waiting for room: %s", message);
        (void)fly_copy_string(wait->reported, sizeof wait->reported, message);
        wait->report_ms = fly_clock_boot_ms() + REPORT_MS;
    }
}

void launch_when_room(struct launch_input *input, struct command *command,
                      struct launching_spec *spec, struct launching_result *result)
{
    static struct room_wait wait;
    const int64_t start_ms = fly_clock_boot_ms();
    int64_t least_ms = SPACING_MS;
    int64_t most_ms = POLL_MS; /* the first pause covers what happened before the watch began */

    program_launch(&input->program, command, spec, result);
    if (input->wait_for_room_ms > 0 && may_find_room(spec, result, false)) {
        wait.until_ms = input->wait_for_room_ms < INT64_MAX - start_ms
                            ? start_ms + input->wait_for_room_ms
                            : INT64_MAX;
        begin_watch(&wait, command, spec->region);
        do {
            report(&wait, command, result->failure.message);
            /* An undone launch causes events itself, so its tries become rarer. */
            least_ms = !was_undone(result)       ? SPACING_MS
                       : 4 * least_ms < QUIET_MS ? 4 * least_ms
                                                 : QUIET_MS;
            await_change(&wait, least_ms, most_ms);
            most_ms = QUIET_MS;
            launching_result_fini(result);
            if (session_interrupted()) {
                (void)failure_set(&result->failure, FLY_CANCELLED,
                                  "interrupted: nothing was launched");
                break;
            }
            session_limit(&command->session, 0, 0);
            spec->key_kept = false;
            program_launch(&input->program, command, spec, result);
        } while (may_find_room(spec, result, true) && fly_clock_boot_ms() < wait.until_ms);
        watching_fini(&wait.watching);
        session_fini(&wait.session);
    }
    if (input->wait_for_room_ms > 0 && spec->key_given && was_undone(result)) {
        command_say(command,
                    "cannot wait any longer: a try that got too few VMs has used up the key");
    }
}
