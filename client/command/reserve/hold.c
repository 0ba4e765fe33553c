#include "client/command/reserve/hold.h"

#include <errno.h>
#include <limits.h>
#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/cli/name_mark.h"
#include "client/cli/print.h"
#include "client/command/reserve/descendants.h"
#include "client/command/reserve/guard.h"
#include "client/command/reserve/hold_variables.h"
#include "client/command/reserve/hold_warning.h"
#include "client/command/reserve/inside.h"
#include "client/command/reserve/reserved_text.h"
#include "client/command/vm/launch.h"
#include "client/lib/config/context_renew.h"
#include "client/lib/moment/moment_text.h"
#include "client/lib/output/holding.h"
#include "client/lib/output/shape.h"
#include "proto/auth/token_chain.h"
#include "proto/base/clock.h"
#include "proto/base/program.h"
#include "proto/base/time.h"
#include "proto/events/notice.h"

enum {
    PATIENCE_MS = 30000, /* of the first renewal and the release; enough for a takeover */
    NOTE_SIZE = 160,
};

struct hold {
    struct command *command;
    struct leases *leases;
    struct hold_warning warning;
    char last_failure[RPC_TEXT_SIZE]; /* empty: the last renewal succeeded */
    bool lacks_token;                 /* which was the reason for that failure */
    bool has_run;
    bool has_failed; /* the command, by itself */
    bool has_warned;
    bool has_explained;
    int64_t told_limit_ms; /* of which the user was warned */
};

static uint32_t warn_s;
static int fatal_signal; /* of the command; 0: it has exited */

static bool needs_no_call(const struct leases *leases)
{
    const struct hold_grant grant = leases_grant(leases);

    return leases->releases
               ? leases_due_ms(leases) == INT64_MAX
               : leases->cause != HOLD_RUNNING || hold_notice_ms(&grant) > fly_clock_boot_ms();
}

/* Returns whether all VMs are released, or it is certain whether the command may start. */
static bool call_patiently(struct leases *leases, int64_t until_ms)
{
    const int64_t most_ms = fly_clock_boot_ms() + PATIENCE_MS;

    for (;;) {
        leases_pass(leases);
        const bool is_done = needs_no_call(leases);
        const int64_t due_ms = leases_due_ms(leases);
        if (is_done || due_ms >= until_ms || due_ms >= most_ms ||
            leases->failure.status == FLY_PERMISSION_DENIED ||
            !session_pause(due_ms - fly_clock_boot_ms())) {
            return is_done;
        }
    }
}

static void say_kept(const struct leases *leases)
{
    const struct command *command = leases->command;
    size_t kept = 0;

    for (size_t i = 0; i < leases->count; i++) {
        const struct lease *lease = &leases->all[i];
        if (lease->has_ended) {
            command_say(command, "%s is not kept: it was destroyed, or your quota leaves no time",
                        lease->vm->machine);
        } else if (!lease->vm->held) {
            if (kept++ == 0) {
                command_say(command, "the command has failed, so the reservation stays");
            }
            reserved_put(stderr, command, lease->vm);
        }
    }
    if (kept > 0) {
        command_say(command, "hint: 'flyrpc destroy' releases it earlier");
    }
}

static void release(struct hold *hold, uint32_t keep_s)
{
    struct leases *leases = hold->leases;
    const int64_t until_ms = leases_grant(leases).until_ms;

    if (!session_resume() && !hold->has_run) {
        hold_guard_shield();
    }
    hold->command->session.stop_fd = -1;
    leases_begin_release(leases, keep_s);
    if (!call_patiently(leases, until_ms)) {
        command_say(hold->command, "warning: cannot %s the reservation, which %s within %u s: %s",
                    keep_s != 0 ? "keep" : "release", keep_s != 0 ? "may end" : "ends",
                    leases->lease_s, leases->failure.message);
    }
    if (keep_s != 0) {
        say_kept(leases);
    }
}

/* The first end of its VMs stops the command. NULL: none has one. */
static const Fly__V1__Vm *first_to_end(const struct leases *leases)
{
    const Fly__V1__Vm *first = NULL;

    for (size_t i = 0; i < leases->count; i++) {
        const Fly__V1__Vm *vm = leases->all[i].vm;
        if (holding_end_ms(vm) != 0 &&
            (first == NULL || holding_end_ms(vm) < holding_end_ms(first))) {
            first = vm;
        }
    }
    return first;
}

static const char *left_text(int64_t left_ms, char out[static FLY_TIME_TEXT_SIZE])
{
    fly_duration_format((uint32_t)(left_ms < 120000 ? left_ms / 1000 : left_ms / 60000 * 60), out);
    return out;
}

static void warn_of_end(struct hold *hold)
{
    const Fly__V1__Vm *first = first_to_end(hold->leases);
    char left[FLY_TIME_TEXT_SIZE];

    if (first == NULL || hold->leases->cause != HOLD_RUNNING ||
        llabs(holding_end_ms(first) - hold->told_limit_ms) < HOLD_SAME_END_MS) {
        return;
    }
    const int64_t left_ms = holding_end_ms(first) - session_wall_ms(&hold->command->session);
    const int64_t lead_ms = notice_lead_ms(holding_end_ms(first) - first->created_at_ms);

    /* The next renewal may come only after the command is stopped. */
    if (lead_ms > 0 && left_ms >= 1000 &&
        left_ms <= lead_ms + (leases_due_ms(hold->leases) - fly_clock_boot_ms())) {
        command_say(hold->command, "warning: the reservation %s on %s ends in %s", first->id,
                    first->machine, left_text(left_ms, left));
        hold->told_limit_ms = holding_end_ms(first);
    }
}

static void plan_signal(struct hold *hold)
{
    const Fly__V1__Vm *first = first_to_end(hold->leases);
    const int64_t to_boot_ms = fly_clock_boot_ms() - session_wall_ms(&hold->command->session);

    hold_warning_follow(&hold->warning, first != NULL ? holding_end_ms(first) + to_boot_ms : 0,
                        leases_grant(hold->leases).pace_ms);
}

static void send_signal(struct hold *hold)
{
    const bool was_handled = descendants_signal_handlers(SIGUSR1) > 0;
    const int64_t now_ms = fly_clock_boot_ms();
    const int64_t left_ms = hold->warning.end_ms - now_ms + 500;
    char left[FLY_TIME_TEXT_SIZE];

    if (was_handled) {
        command_say(hold->command, "sent SIGUSR1: the reservation ends in %s",
                    left_text(left_ms > 1000 ? left_ms : 1000, left));
    } else if (!hold->warning.has_missed) {
        command_say(hold->command, "warning: SIGUSR1 is due, and waits for a process of the "
                                   "command that has a handler for it");
    }
    hold_warning_tried(&hold->warning, was_handled, now_ms);
}

/* Pings would cost the edge as much as the renewals. A short lease needs their early warning. */
static void spare_pings(struct hold *hold)
{
    const struct hold_grant grant = leases_grant(hold->leases);

    if (hold->leases->lease_s != 0 && hold_interval_ms(&grant) == HOLD_INTERVAL_MAX_S * 1000LL) {
        session_stop_pinging(&hold->command->session);
    }
}

static void say_outage(const struct hold *hold, int64_t left_ms)
{
    const char *cause = hold->leases->failure.message;

    if (hold->leases->lease_s == 0) {
        command_say(hold->command,
                    "warning: cannot follow the reservation, so its last known end counts: %s",
                    cause);
    } else {
        command_say(hold->command,
                    "warning: cannot renew the reservation, and keeps trying for %lld s: %s",
                    (long long)(left_ms + 999) / 1000, cause);
    }
}

static void renew(struct hold *hold)
{
    struct leases *leases = hold->leases;

    leases_pass(leases);
    spare_pings(hold);
    const struct hold_grant grant = leases_grant(leases);
    const int64_t now_ms = fly_clock_boot_ms();
    hold_guard_renewed(&grant);
    if (leases->cause != HOLD_RUNNING) {
        hold_guard_stop(leases->cause);
    }
    if (leases->failure.status == FLY_OK) {
        if (hold->has_warned && !hold->has_explained) {
            command_say(hold->command, leases->lease_s != 0 ? "the reservation is renewed again"
                                                            : "the cluster answers again");
        }
        hold->has_warned = hold->lacks_token = false;
        hold->last_failure[0] = '\0';
        warn_of_end(hold);
        plan_signal(hold);
        context_renew(&hold->command->settings, hold->command->session.ca_pem);
    } else if (leases->failure.status != FLY_CANCELLED) { /* by a report of the guard */
        const int64_t left_ms = hold_notice_ms(&grant) - now_ms;
        /* A single failure is only the loss of an edge. */
        if (!hold->has_warned && hold->last_failure[0] != '\0' && left_ms > 0) {
            say_outage(hold, left_ms);
            hold->has_warned = true;
        }
        hold->lacks_token = leases->failure.status == FLY_UNAUTHENTICATED;
        (void)fly_copy_string(hold->last_failure, sizeof hold->last_failure,
                              leases->failure.message);
    }
}

static void explain(struct hold *hold, enum hold_cause cause, const char *result)
{
    const struct command *command = hold->command;

    if (hold->has_explained) {
        return;
    }
    hold->has_explained = true;
    if (cause == HOLD_TIME_UP) {
        command_say(command, "%s: the reservation's time is up", result);
        command_say(command,
                    "hint: --ttl, --until, 'flyrpc extend', your quota and bookings set that time");
    } else if (cause == HOLD_DESTROYED ||
               (cause == HOLD_ENDED && hold->leases->revoked_by[0] != '\0')) {
        command_say(command, "%s: %s has destroyed the reservation%s%s", result,
                    hold->leases->revoked_by, hold->leases->end_reason[0] != '\0' ? ": " : "",
                    hold->leases->end_reason);
    } else if (cause == HOLD_ENDED) {
        command_say(command, "%s: the reservation has ended", result);
    } else if (cause == HOLD_UNRENEWED) {
        command_say(command, "%s: the reservation was not renewed in time: %s", result,
                    hold->last_failure[0] != '\0' ? hold->last_failure
                                                  : "flyrpc was suspended, or got no answer");
        command_say(command, "hint: %s",
                    hold->lacks_token
                        ? "use a token that outlasts the command, or renew it in a --token-file"
                        : "a longer --lease outlasts a longer interruption");
    } else if (cause == HOLD_ABANDONED) {
        command_say(command, "%s: the process that guards it was killed", result);
    } else {
        command_say(command, "stopping the processes that the command has left running");
    }
}

static int code_of(enum hold_cause cause, int status)
{
    if (cause != HOLD_EXITED) {
        return cause == HOLD_TIME_UP ? EXIT_DEADLINE : EXIT_TRY_AGAIN;
    }
    fatal_signal = WIFSIGNALED(status) ? WTERMSIG(status) : 0;
    return fatal_signal != 0 ? 128 + fatal_signal : WEXITSTATUS(status);
}

/* A shell that one of these signals has ended may exit with the code instead. */
static bool is_cancellation(int code)
{
    return code == 128 + SIGHUP || code == 128 + SIGINT || code == 128 + SIGTERM;
}

static int run_program(struct hold *hold)
{
    static char note[NOTE_SIZE];
    struct command *command = hold->command;
    const struct hold_grant grant = leases_grant(hold->leases);
    struct guard_report report = {.news = GUARD_NOTHING};

    (void)snprintf(note, sizeof note,
                   "\n%.40s: a suspended job renews nothing, so resume it before its lease of %u s "
                   "runs out\n",
                   command->name, hold->leases->lease_s);
    hold_guard_start(&grant, hold->leases->lease_s != 0 ? note : "");
    hold->warning.lead_ms = warn_s * 1000LL;
    plan_signal(hold);
    if (session_resume()) { /* the signal came just before the handler that passes it on */
        (void)raise(SIGTERM);
    }
    command->session.stop_fd = hold_guard_fd();
    spare_pings(hold);
    while (report.news != GUARD_FINISHED) {
        const int64_t due_ms = leases_due_ms(hold->leases);
        const int64_t signal_ms =
            hold->has_explained ? INT64_MAX : hold_warning_due_ms(&hold->warning);
        report = hold_guard_wait(signal_ms < due_ms ? signal_ms : due_ms);
        if (report.news == GUARD_NOTHING && fly_clock_boot_ms() >= signal_ms) {
            send_signal(hold);
        } else if (report.news == GUARD_NOTHING && fly_clock_boot_ms() >= due_ms) {
            renew(hold);
        } else if (report.news == GUARD_STOPPING) {
            explain(hold, report.cause, "stopping the command");
        } else if (report.news == GUARD_STUCK) {
            command_say(command, "warning: may not kill process %d, and waits for its end",
                        (int)report.process);
        }
    }
    if (report.cause != HOLD_EXITED) {
        explain(hold, report.cause, "the command was stopped");
    }
    const int code = code_of(report.cause, report.status);
    hold->has_run = true;
    hold->leases->time_is_up = report.cause == HOLD_TIME_UP;
    hold->has_failed = report.cause == HOLD_EXITED && code != EXIT_DONE && !is_cancellation(code) &&
                       !hold_guard_was_cancelled();
    return code;
}

static void warn_of_expiry(const struct command *command, const Fly__V1__Vm *vm)
{
    const struct settings *settings = &command->settings;
    const bool may_change = settings->token_file[0] != '\0' || settings->context[0] != '\0' ||
                            settings->token_source == SETTINGS_FROM_OWN_NODE;
    struct token_claims claims;
    char time[MOMENT_TEXT_SIZE];

    if (!may_change && token_claims_peek(settings->token, &claims) &&
        claims.expires_ms < vm->limit_at_ms) {
        (void)moment_text(claims.expires_ms, session_wall_ms(&command->session), MOMENT_DOWN, time);
        command_say(command, "warning: your token expires at %s, which also ends the reservation",
                    time);
    }
}

/* Standard output belongs to the command, unless the user has asked for JSON. */
static bool announce(const struct leases *leases, const struct launch_input *input,
                     const struct launching_result *result)
{
    struct command *command = leases->command;

    warn_of_expiry(command, leases->all[0].vm);
    if (command->json) {
        return launch_put(command, input, result) == EXIT_DONE && fly_program_flush();
    }
    for (size_t i = 0; i < leases->count; i++) {
        reserved_put(stderr, command, leases->all[i].vm);
    }
    if (result->many != NULL && result->many->lack[0] != '\0') {
        command_say(command, "%zu of %u VMs: %s", result->many->n_vms, input->count,
                    result->many->lack);
    }
    return true;
}

static int put_unrenewed(const struct command *command, struct failure *failure)
{
    command_say(command, "the command has not run");
    if (session_interrupted() || failure->status == FLY_OK) {
        failure_fini(failure);
        (void)failure_set(failure, FLY_UNAVAILABLE,
                          session_interrupted() ? "interrupted"
                                                : "renewals take too long for this --lease");
        failure->sent = true;
    }
    return command_fail(command, failure);
}

static int hold_granted(struct command *command, const struct launch_input *input,
                        const struct launching_result *result)
{
    struct leases leases;
    struct hold hold = {.command = command, .leases = &leases};
    int code = EXIT_ERROR;

    leases_init(&leases, command, result, input->lease_s);
    for (size_t i = 0; i < leases.count; i++) {
        name_mark_clear(command, leases.all[i].vm->name);
    }
    if (!call_patiently(&leases, INT64_MAX) || session_interrupted()) {
        code = put_unrenewed(command, &leases.failure);
    } else if (leases.cause != HOLD_RUNNING) {
        explain(&hold, leases.cause, "the command has not run");
        code = code_of(leases.cause, 0);
    } else if (announce(&leases, input, result)) {
        hold_variables_set(&leases);
        code = run_program(&hold);
    }
    release(&hold, hold.has_failed ? input->keep_s : 0);
    leases_fini(&leases);
    return code;
}

static bool announce_inside(const struct leases *leases)
{
    const bool is_json = leases->command->json;

    for (size_t i = 0; i < leases->count; i++) {
        if (!is_json) {
            reserved_put(stderr, leases->command, leases->all[i].vm);
        } else if (leases->count == 1) {
            command_put_json(shape_vm(leases->all[i].vm));
        } else {
            command_put_json_element(shape_vm(leases->all[i].vm), i);
        }
    }
    if (is_json && leases->count > 1) {
        command_end_json_elements(leases->count);
    }
    return fly_program_flush();
}

static int hold_inside(struct command *command, int64_t wait_ms)
{
    struct inside inside = {.count = 0};
    struct hold hold = {.command = command, .leases = &inside.leases};
    int code = inside_await(&inside, command, wait_ms);

    if (code == EXIT_DONE && !needs_no_call(hold.leases)) {
        explain(&hold, HOLD_TIME_UP, "the command has not run");
        code = EXIT_DEADLINE;
    } else if (code == EXIT_DONE) {
        hold_variables_set(hold.leases);
        code = announce_inside(hold.leases) ? run_program(&hold) : EXIT_ERROR;
        command->session.stop_fd = -1;
    }
    inside_fini(&inside);
    return code;
}

static int check_file(const char *path)
{
    struct stat info;

    return stat(path, &info) != 0                              ? ENOENT
           : !S_ISREG(info.st_mode) || access(path, X_OK) != 0 ? EACCES
                                                               : 0;
}

/* Returns the error that execvp would, so that nobody waits for a machine to learn of a typo. */
static int check_program(const char *name)
{
    const char *at = getenv("PATH");
    int error = ENOENT;

    if (strchr(name, '/') != NULL) {
        return check_file(name);
    }
    for (at = at != NULL ? at : "/bin:/usr/bin"; error != 0; at++) {
        const int size = (int)strcspn(at, ":");
        char path[PATH_MAX];
        (void)snprintf(path, sizeof path, "%.*s%s%s", size, at, size > 0 ? "/" : "", name);
        const int its = check_file(path);
        error = its != ENOENT ? its : error;
        at += size;
        if (*at == '\0') {
            break;
        }
    }
    return error;
}

/* A shell ends a loop or a script only if its child has died of the user's Ctrl-C. */
static void die_of(int number)
{
    const struct sigaction standard = {.sa_handler = SIG_DFL};

    (void)prctl(PR_SET_DUMPABLE, 0); /* our core would replace the command's */
    (void)sigaction(number, &standard, NULL);
    (void)raise(number);
}

int hold_main(struct command *command, struct launch_input *input, struct hold_options options)
{
    const int refusal = check_program(command->program[0]);
    struct fly_error error = {0};
    struct failure failure = {0};

    /* libnng's threads take turns, and an arena for each would only delay the command's start. */
    (void)mallopt(M_ARENA_MAX, 1);
    hold_variables_clear();
    if (refusal != 0) {
        (void)fly_error_set(&error, refusal == ENOENT ? FLY_NOT_FOUND : FLY_INVALID_ARGUMENT,
                            "cannot run %.200s on this computer: %s", command->program[0],
                            strerror(refusal));
    }
    if (refusal != 0 || hold_guard_create(command->program, &error) != FLY_OK) {
        (void)failure_set(&failure, error.status, error.text);
        return command_end(command,
                           command_fail_as(command, &failure,
                                           refusal == ENOENT ? GUARD_NOT_FOUND : GUARD_CANNOT_RUN));
    }
    warn_s = options.warn_s;
    const int code =
        command_end(command, options.is_inside ? hold_inside(command, input->wait_for_room_ms)
                                               : launch_perform(command, input, hold_granted));
    if (fatal_signal != 0) {
        die_of(fatal_signal);
    }
    return code;
}
