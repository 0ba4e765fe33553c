#include "client/command/vm/launch_room.h"

#include <stdio.h>
#include <string.h>

#include "client/cli/print.h"
#include "client/command/vm/line_place.h"
#include "client/command/vm/line_report.h"
#include "client/command/vm/room_watch.h"
#include "client/lib/moment/moment_text.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/model/cause.h"

enum {
    SPACING_MS = 250, /* between two tries, however many events arrive */
    QUIET_MS = 15000, /* no event tells that a peer is back, or that a reservation has expired */
    DOUBT_MS = 5000,  /* between two looks for a VM that an unanswered try may have launched */
    FIRST_CONNECT_MS = 5000,
    FAILOVER_MS = 10000, /* for which a waiter believes that a silent line will be back */
};

struct room_wait {
    struct launch_input *input;
    struct command *command;
    struct launching_spec *spec;
    int64_t until_ms;
    int64_t least_ms; /* between the last try and the next one */

    struct line_place place;
    int64_t trust_ms;       /* until when a silent line keeps the waiter from launching */
    bool edge_applies_line; /* to this launch, so it confines the launch itself */
    bool said_no_place;
    bool said_at_quota;
    bool awaits_machines; /* the present ones are too few, so the line gives it no place */
    bool doubts;          /* a try with the user's key may have launched a VM, or may still do so */

    struct room_watch watch; /* without the line */
    struct line_report report;
};

enum try_kind {
    TRY_FREELY,
    TRY_IN_TURN,  /* on the machines that the line has named */
    TRY_EXISTING, /* others are ahead, so it only returns what its key already has */
};

/* The launch got some of its VMs, and the edge has destroyed them again. */
static bool was_undone(const struct launching_result *result)
{
    return result->failure.refusal != NULL && result->failure.refusal->settled;
}

/* launching_run cancels a generated key in this case. The user's key must stay usable, and any
 * later try with it returns the VM that this one may have launched. */
static bool may_learn_outcome(const struct launching_spec *spec,
                              const struct launching_result *result)
{
    return result->end == OUTCOME_UNKNOWN && spec->key_given &&
           (result->failure.status == FLY_UNAVAILABLE ||
            result->failure.status == FLY_DEADLINE_EXCEEDED || result->failure.retryable);
}

/* Other refusals speak only of their own try. */
static bool settles_key(const struct launching_result *result)
{
    const uint32_t reason = result->failure.reason;

    return result->end == OUTCOME_OK || was_undone(result) ||
           reason == FLY__V1__REASON__REASON_KEY_REUSED ||
           reason == FLY__V1__REASON__REASON_KEY_EXPIRED ||
           reason == FLY__V1__REASON__REASON_KEY_CANCELLED;
}

static bool is_at_quota(const struct launching_result *result)
{
    return result->end == OUTCOME_NOT_DONE &&
           failure_cause(&result->failure) == CAUSE(QUOTA_IN_USE);
}

static bool may_find_room(const struct launching_spec *spec, const struct launching_result *result,
                          bool has_waited)
{
    const struct failure *failure = &result->failure;

    if (may_learn_outcome(spec, result)) {
        return !session_interrupted();
    }
    if (result->end != OUTCOME_NOT_DONE || session_interrupted() ||
        (spec->key_given && was_undone(result))) {
        return false;
    }
    if (is_at_quota(result)) {
        return true;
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

/* --- tries --- */

static bool lacks_room(const struct launching_result *result)
{
    return result->end == OUTCOME_NOT_DONE &&
           (result->failure.reason == FLY__V1__REASON__REASON_REGION_FULL ||
            result->failure.reason == FLY__V1__REASON__REASON_CORDONED);
}

/* The line may name a machine that lacks a volume or has just gone, while others are suitable. */
static bool rejects_candidates(const struct launching_result *result)
{
    return result->end == OUTCOME_NOT_DONE &&
           (result->failure.reason == FLY__V1__REASON__REASON_TOO_LARGE ||
            result->failure.reason == FLY__V1__REASON__REASON_NO_MATCH ||
            result->failure.reason == FLY__V1__REASON__REASON_NOT_FOUND);
}

void launch_advise_line(const struct launch_input *input, struct failure *failure)
{
    (void)snprintf(failure->hint, sizeof failure->hint, "%s`flyrpc list --waiting` shows the line",
                   input->wait_for_room_ms > 0 ? "" : "take a place with --wait-for-room; ");
}

static void blame_line(const struct room_wait *wait, struct failure *failure)
{
    const char *where = wait->input->where;
    const uint32_t ahead = wait->place.position > 1 ? wait->place.position - 1 : 0;
    char who[48] = "the line is opening, and others may wait";

    if (ahead > 0) {
        (void)snprintf(who, sizeof who, "%u earlier launch%s", ahead,
                       ahead == 1 ? " waits" : "es wait");
    }
    failure->status = FLY_RESOURCE_EXHAUSTED;
    failure->reason = FLY__V1__REASON__REASON_REGION_FULL;
    failure->retryable = true;
    (void)snprintf(failure->message, sizeof failure->message, "%s for the %s%s", who,
                   where[0] != '\0' ? "machines that match " : "same machines", where);
    if (wait->place.answer != NULL && wait->place.answer->at_quota) {
        (void)snprintf(failure->message, sizeof failure->message,
                       "your VMs and your earlier launches leave too little of your quota");
    }
    launch_advise_line(wait->input, failure);
}

static void try_launch(struct room_wait *wait, enum try_kind kind, struct launching_result *result)
{
    struct launching_spec spec = *wait->spec;
    const bool is_confined =
        kind == TRY_IN_TURN && wait->place.candidates.count > 0 && !wait->edge_applies_line;
    char ticket[LINE_PLACE_TICKET_SIZE]; /* the place's own changes during the launch */

    memcpy(ticket, wait->place.ticket, sizeof ticket);
    spec.only_existing = kind == TRY_EXISTING;
    spec.ticket = is_confined ? NULL : ticket; /* without it, its own place would be in the way */
    spec.newcomer = wait->edge_applies_line;
    if (is_confined) {
        spec.candidates = &wait->place.candidates;
        spec.packing = PACKING_NONE;
    }
    line_place_begin_launch(&wait->place);
    program_launch(&wait->input->program, wait->command, &spec, result);
    line_place_end_launch(&wait->place);
    wait->doubts = (wait->doubts || may_learn_outcome(&spec, result)) && !settles_key(result);
    if ((spec.only_existing && lacks_room(result) && !was_undone(result)) ||
        (is_confined && (lacks_room(result) || rejects_candidates(result)))) {
        blame_line(wait, &result->failure);
    }
    wait->place.refused =
        kind == TRY_IN_TURN && wait->place.is_taken && (lacks_room(result) || is_at_quota(result));
}

static bool is_reservation(const struct launch_input *input)
{
    return input->reserves || input->whole_machine || input->devices[0] != '\0';
}

static void try_first(struct room_wait *wait, struct launching_result *result)
{
    struct session *session = &wait->command->session;
    const bool waits = wait->input->wait_for_room_ms > 0;
    const int64_t timeout_ms = wait->spec->timeout_ms;
    const int64_t start_ms = fly_clock_boot_ms();
    struct failure failure = {0};
    bool is_connected =
        session_connect(session, timeout_ms < FIRST_CONNECT_MS ? timeout_ms : FIRST_CONNECT_MS,
                        &failure) == FLY_OK;
    bool is_behind = false;

    failure_fini(&failure);
    wait->edge_applies_line = is_reservation(wait->input);
    if (is_connected && waits) {
        is_behind = line_place_look(&wait->place, timeout_ms) == ADVICE_WAIT;
        is_connected = wait->place.answer != NULL || wait->place.failure.connected;
    }
    /* Two requests without places could each get one part. Undoing that uses up their keys. */
    if (waits && wait->spec->more_count > 0 && wait->edge_applies_line &&
        wait->place.answer != NULL) {
        is_behind =
            line_place_wait(&wait->place, 0, false) == ADVICE_WAIT && wait->place.position > 1;
    }
    wait->trust_ms = wait->place.answer != NULL ? fly_clock_boot_ms() + FAILOVER_MS : 0;
    /* An edge that accepts no connection must not cost the time twice. */
    if (!is_connected) {
        const int64_t left_ms = start_ms + timeout_ms - fly_clock_boot_ms();
        wait->spec->timeout_ms = left_ms > timeout_ms / 10 ? left_ms : timeout_ms / 10 + 1;
    }
    try_launch(wait, is_behind ? TRY_EXISTING : TRY_IN_TURN, result);
    wait->place.refused = false; /* it may not have had a turn */
    wait->spec->timeout_ms = timeout_ms;
}

/* --- waiting --- */

static void pause_within(const struct room_wait *wait, int64_t pause_ms)
{
    const int64_t left_ms = wait->until_ms - fly_clock_boot_ms();

    if (left_ms > 0 && pause_ms > 0) {
        (void)session_pause(pause_ms < left_ms ? pause_ms : left_ms);
    }
}

/* A waiter without a place stays behind all others, and keeps asking for one. */
static enum line_advice wait_behind_line(struct room_wait *wait)
{
    if (!wait->said_no_place) {
        command_say(wait->command, "waiting behind the line: %s", wait->place.failure.message);
        wait->said_no_place = true;
    }
    pause_within(wait, ROOM_POLL_MS);
    return line_place_look(&wait->place, wait->spec->timeout_ms);
}

static enum line_advice ask_line(struct room_wait *wait, const char *refusal)
{
    const bool reports = line_report_is_due(&wait->report, wait->place.answer);
    const bool was_taken = wait->place.is_taken;
    const int64_t left_ms = wait->until_ms - fly_clock_boot_ms();
    const enum line_advice given =
        line_place_wait(&wait->place, left_ms > 0 ? left_ms : 0, reports);
    const enum line_advice advice =
        given == ADVICE_NEVER_FITS && wait->awaits_machines ? ADVICE_NONE : given;

    if (advice != ADVICE_UNREACHABLE && advice != ADVICE_NONE) {
        wait->trust_ms = fly_clock_boot_ms() + FAILOVER_MS;
    }
    if (advice != ADVICE_LAUNCH && advice != ADVICE_NEVER_FITS && !session_interrupted()) {
        line_report_refusal(&wait->report, refusal);
    }
    if (given == ADVICE_WAIT && wait->place.answer->at_quota && !wait->said_at_quota) {
        command_say(wait->command, "your quota is used up, so this waits for your own VMs to end");
        wait->said_at_quota = true;
    }
    if (advice == ADVICE_WAIT && reports) {
        line_report_place(&wait->report, wait->spec, wait->place.answer);
    } else if (advice == ADVICE_PLACE_LOST && was_taken) {
        command_say(wait->command, "this launch was away for too long, and takes a new place");
        wait->report.position = 0;
    }
    line_report_beat(&wait->report, wait->place.answer);
    return advice == ADVICE_NO_PLACE ? wait_behind_line(wait) : advice;
}

/* Returns when it is time for the next try, with the advice that has led to it. */
static enum line_advice await_turn(struct room_wait *wait, const char *refusal)
{
    const int64_t start_ms = fly_clock_boot_ms();
    const int64_t rested_ms = wait->least_ms > SPACING_MS ? start_ms + wait->least_ms : start_ms;
    int64_t first_since_ms = start_ms;
    bool has_declined = false;
    bool changed = false;

    for (;;) {
        const enum line_advice advice = ask_line(wait, refusal);
        const int64_t now_ms = fly_clock_boot_ms();
        const bool is_silent = advice == ADVICE_UNREACHABLE || advice == ADVICE_NONE;
        const bool is_first = advice == ADVICE_WAIT && wait->place.position == 1;
        if ((advice == ADVICE_LAUNCH && now_ms >= rested_ms) || advice == ADVICE_NEVER_FITS ||
            session_interrupted() || now_ms >= wait->until_ms) {
            return advice;
        }
        /* The line takes the VMs of an undone launch for a competitor's, and would give this place
         * turn after turn. Only refusals without a launch make it let others pass. */
        if (advice == ADVICE_LAUNCH) {
            wait->place.refused = has_declined = true;
        }
        first_since_ms = is_first ? first_since_ms : now_ms;
        if (now_ms >= first_since_ms + QUIET_MS ||
            (is_first && has_declined && now_ms >= rested_ms)) {
            return advice; /* only the owners know for certain, and nobody is ahead */
        }
        if (advice == ADVICE_WAIT && wait->doubts && now_ms >= start_ms + DOUBT_MS) {
            return advice; /* the waiter's own VM may be what it waits for */
        }
        if (advice == ADVICE_UNREACHABLE && now_ms < wait->trust_ms) {
            pause_within(wait, SPACING_MS);
        } else if (is_silent && (changed || now_ms >= start_ms + QUIET_MS)) {
            pause_within(wait, start_ms + wait->least_ms - now_ms);
            return advice;
        } else if (is_silent) {
            changed =
                room_watch_await(&wait->watch, wait->command, wait->spec->region, wait->until_ms);
        }
    }
}

static enum try_kind choose_try(const struct room_wait *wait, enum line_advice advice, bool is_last)
{
    const bool trusts = advice == ADVICE_WAIT ||
                        (advice == ADVICE_UNREACHABLE && fly_clock_boot_ms() < wait->trust_ms);

    if (is_last && !is_reservation(wait->input)) {
        return TRY_FREELY;
    }
    return advice == ADVICE_LAUNCH              ? TRY_IN_TURN
           : trusts && wait->place.position > 1 ? TRY_EXISTING
                                                : TRY_FREELY;
}

static void report_never_fits(const struct room_wait *wait, struct failure *failure)
{
    const struct failure *verdict = &wait->place.failure;

    failure->status = verdict->status;
    failure->reason = verdict->reason;
    failure->retryable = false;
    memcpy(failure->message, verdict->message, sizeof failure->message);
    memcpy(failure->hint, verdict->hint, sizeof failure->hint);
}

static void wait_for_room(struct room_wait *wait, struct launching_result *result)
{
    bool is_last = false;

    while (!is_last) {
        /* An undone launch causes events itself, so its tries become rarer. */
        wait->least_ms = !was_undone(result)             ? SPACING_MS
                         : 4 * wait->least_ms < QUIET_MS ? 4 * wait->least_ms
                                                         : QUIET_MS;
        session_limit(&wait->command->session, 0, 0);
        if (!lacks_room(result) && wait->place.is_taken) {
            pause_within(wait, SPACING_MS); /* the turn lasts, so the line would not pause */
        }
        const enum line_advice advice = await_turn(wait, result->failure.message);
        launching_result_fini(result);
        if (session_interrupted()) {
            (void)failure_set(&result->failure, FLY_CANCELLED,
                              wait->doubts ? "an earlier try got no answer"
                                           : "interrupted: nothing was launched");
            return;
        }
        /* Scripts rely on a plain launch to wait for machines that somebody is going to add. */
        const bool gives_up = advice == ADVICE_NEVER_FITS && is_reservation(wait->input);
        is_last = fly_clock_boot_ms() >= wait->until_ms || gives_up;
        try_launch(wait, choose_try(wait, advice, is_last), result);
        if (gives_up && lacks_room(result)) {
            report_never_fits(wait, &result->failure);
        } else if (advice == ADVICE_NEVER_FITS && lacks_room(result) && !is_last) {
            command_say(wait->command, "waiting for more machines: the present ones would not "
                                       "take this launch even if they were empty");
        }
        wait->awaits_machines = wait->awaits_machines || advice == ADVICE_NEVER_FITS;
        is_last = is_last || !may_find_room(wait->spec, result, true);
    }
}

/* The edge counts an end in whole seconds. */
static int64_t time_to_end_ms(const struct room_wait *wait)
{
    return wait->spec->ends_ms / 1000 * 1000 - session_wall_ms(&wait->command->session);
}

/* The request was valid when it began to wait, so a passed --until is a lack of room. */
static void wait_for_room_until_end(struct room_wait *wait, struct launching_result *result)
{
    const int64_t end_ms = fly_clock_boot_ms() + time_to_end_ms(wait);
    struct failure *failure = &result->failure;

    wait->until_ms = end_ms < wait->until_ms ? end_ms : wait->until_ms;
    wait_for_room(wait, result);
    if (result->end == OUTCOME_NOT_DONE &&
        failure->reason == FLY__V1__REASON__REASON_INVALID_SPEC &&
        time_to_end_ms(wait) < MOMENT_DRIFT_MS) {
        failure_fini(failure);
        (void)failure_set(failure, FLY_RESOURCE_EXHAUSTED, "no machine became free before --until");
        failure->reason = FLY__V1__REASON__REASON_REGION_FULL;
        launch_advise_line(wait->input, failure);
    }
}

void launch_when_room(struct launch_input *input, struct command *command,
                      struct launching_spec *spec, struct launching_result *result)
{
    static struct room_wait wait;
    const int64_t start_ms = fly_clock_boot_ms();

    if (input->wait_for_room_ms == 0 && !is_reservation(input)) {
        program_launch(&input->program, command, spec, result);
        return;
    }
    wait = (struct room_wait){.input = input,
                              .command = command,
                              .spec = spec,
                              .until_ms = input->wait_for_room_ms < INT64_MAX - start_ms
                                              ? start_ms + input->wait_for_room_ms
                                              : INT64_MAX,
                              .least_ms = SPACING_MS};
    if (input->wait_for_room_ms > 0) {
        session_limit(&command->session, 0, 0);
    }
    line_report_init(&wait.report, command);
    line_place_init(&wait.place, &command->session, spec);
    try_first(&wait, result);
    if (input->wait_for_room_ms > 0 && may_find_room(spec, result, false)) {
        (spec->ends_ms != 0 ? wait_for_room_until_end : wait_for_room)(&wait, result);
    }
    if (wait.doubts) {
        result->end = OUTCOME_UNKNOWN;
    }
    line_place_fini(&wait.place);
    room_watch_fini(&wait.watch);
    if (input->wait_for_room_ms > 0 && spec->key_given && was_undone(result)) {
        command_say(command,
                    "cannot wait any longer: a try that got too few VMs has used up the key");
    }
}
