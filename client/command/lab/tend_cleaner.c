/*
 * tend_cleaner - one cleaning, from its lease to its result.
 *
 * The command is a held command with the cleaning's lease: the guard kills it before the owner can
 * give the machine to another tend, or open it.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sodium.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/reread_token.h"
#include "client/command/lab/held_env.h"
#include "client/command/lab/ssh_plain.h"
#include "client/command/lab/tend_parts.h"
#include "client/command/lab/tend_reason.h"
#include "client/command/reserve/guard.h"
#include "client/command/reserve/hold_variables.h"
#include "fly/v1/tending.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/time.h"

#define OUTCOME(name) FLY__V1__CLEANING_OUTCOME__CLEANING_##name

enum {
    RENEW_MAX_MS = 2000, /* a renewal also brings the news that an admin has stopped the cleaning */
    RETRY_MS = 500,
    CALL_MAX_MS = 5000,
    LINE_SIZE = 512,
};

struct cleaner {
    struct tend *tend;
    char *machine;
    const atomic_bool *yields;
    uint64_t lease;
    const Fly__V1__Cleaning *cleaning;
    int64_t limit_at_ms;
    struct hold_grant grant;
    int64_t renew_at_ms;
    bool has_lost_lease;
    int output; /* of the command; -1: it is closed */
    char line[LINE_SIZE];
    size_t line_size;
    char note[FLY_NOTE_SIZE];
};

/* The guard is forked before the owner tells which command is due, so a variable brings it. */
static bool create_guard(struct cleaner *c)
{
    static char *program[] = {"/bin/sh", "-c", "eval \"$FLY_CLEAN_COMMAND\"", "sh", NULL};
    const int ours[] = {fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 3),
                        fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, 3)};
    struct fly_error error = {0};
    int ends[2];

    if (ours[0] < 0 || ours[1] < 0 || pipe2(ends, O_CLOEXEC) != 0) {
        command_say(&c->tend->command, "warning: cannot clean %s: %s", c->machine, strerror(errno));
        return false;
    }
    FLY_CHECK(dup2(ends[1], STDOUT_FILENO) >= 0 && dup2(ends[1], STDERR_FILENO) >= 0);
    const enum fly_status status = hold_guard_create(program, &error);
    FLY_CHECK(dup2(ours[0], STDOUT_FILENO) >= 0 && dup2(ours[1], STDERR_FILENO) >= 0);
    (void)close(ends[1]);
    c->output = ends[0];
    (void)fcntl(c->output, F_SETFL, O_NONBLOCK);
    if (status != FLY_OK) {
        command_say(&c->tend->command, "warning: cannot clean %s: %s", c->machine, error.text);
    }
    return status == FLY_OK;
}

static void put_line(struct cleaner *c)
{
    if (c->line_size > 0) {
        command_say(&c->tend->command, "%s: %.*s", c->machine, (int)c->line_size, c->line);
    }
    c->line_size = 0;
}

static void read_output(struct cleaner *c)
{
    static char bytes[64 << 10]; /* all that a pipe holds */
    const ssize_t size = c->output >= 0 ? read(c->output, bytes, sizeof bytes) : -1;

    if (size == 0) {
        (void)close(c->output);
        c->output = -1;
    }
    for (ssize_t i = 0; i < size; i++) {
        if (bytes[i] == '\n' || bytes[i] == '\r' || c->line_size == LINE_SIZE) {
            put_line(c);
        }
        if (bytes[i] != '\n' && bytes[i] != '\r') {
            c->line[c->line_size++] = bytes[i];
        }
    }
}

static void take_lease(struct cleaner *c, int64_t sent_ms, uint64_t left_ms)
{
    const int64_t lease_ms = c->tend->lease_s * INT64_C(1000);

    c->grant = tend_grant(sent_ms, left_ms < (uint64_t)lease_ms ? (int64_t)left_ms : lease_ms,
                          lease_ms, c->limit_at_ms);
    const int64_t interval_ms = hold_interval_ms(&c->grant);
    c->renew_at_ms = sent_ms + (interval_ms < RENEW_MAX_MS ? interval_ms : RENEW_MAX_MS);
}

static void renew_if_due(struct cleaner *c)
{
    Fly__V1__RenewCleaningRequest request = FLY__V1__RENEW_CLEANING_REQUEST__INIT;
    struct command *command = &c->tend->command;
    const int64_t sent_ms = fly_clock_boot_ms();
    struct rpc_reply reply = {0};
    struct failure failure = {0};

    if (sent_ms < c->renew_at_ms) {
        return;
    }
    request.machine = c->machine;
    request.claim = c->lease;
    request.lease_s = c->tend->lease_s;
    if (session_call(&command->session, &rpc_tending_renew, &request.base, CALL_MAX_MS, &reply,
                     &failure) == FLY_OK) {
        const uint64_t left_ms = ((const Fly__V1__RenewCleaningReply *)reply.message)->left_ms;
        c->has_lost_lease = left_ms == 0;
        if (left_ms > 0) {
            take_lease(c, sent_ms, left_ms);
        }
    } else {
        c->has_lost_lease = failure.reason == FLY__V1__REASON__REASON_NOT_FOUND;
        c->renew_at_ms = fly_clock_boot_ms() + RETRY_MS;
    }
    if (failure.status == FLY_UNAUTHENTICATED) {
        (void)command_reread_token(command);
    }
    c->renew_at_ms = c->has_lost_lease ? INT64_MAX : c->renew_at_ms;
    rpc_reply_fini(&reply);
    failure_fini(&failure);
}

/* The starter knows only the edge's cache, in which a first cleaning may look like a retry. */
static bool must_yield(const struct cleaner *c)
{
    return c->cleaning->failures > 0 && atomic_load(c->yields);
}

static struct guard_report watch_command(struct cleaner *c)
{
    struct guard_report report = {.news = GUARD_NOTHING};
    bool is_stopping = false;

    c->tend->command.session.stop_fd = hold_guard_fd();
    while (report.news != GUARD_FINISHED) {
        const int64_t wait_ms = c->renew_at_ms - fly_clock_boot_ms();
        struct pollfd fds[] = {{.fd = hold_guard_fd(), .events = POLLIN},
                               {.fd = c->output, .events = POLLIN},
                               {.fd = is_stopping ? -1 : c->tend->lifeline, .events = POLLIN}};
        (void)poll(fds, FLY_ARRAY_COUNT(fds),
                   wait_ms < 0 ? 0 : (int)(wait_ms < RENEW_MAX_MS ? wait_ms : RENEW_MAX_MS));
        read_output(c);
        report = hold_guard_wait(0);
        if (report.news == GUARD_STUCK) {
            command_say(&c->tend->command, "warning: %s: may not kill process %d, and waits for it",
                        c->machine, (int)report.process);
        }
        if (report.news == GUARD_NOTHING && fly_clock_boot_ms() >= c->renew_at_ms) {
            renew_if_due(c);
            hold_guard_renewed(&c->grant);
        }
        if (!is_stopping && (c->has_lost_lease || fds[2].revents != 0 || must_yield(c))) {
            hold_guard_stop(HOLD_DESTROYED);
            is_stopping = true;
        }
    }
    c->tend->command.session.stop_fd = -1;
    read_output(c);
    put_line(c);
    return report;
}

static bool check_goes_on(void *user)
{
    struct cleaner *c = user;

    renew_if_due(c);
    return !c->has_lost_lease && !tend_stops(c->tend, 0);
}

static Fly__V1__CleaningOutcome stopped(struct cleaner *c, enum hold_cause cause)
{
    (void)fly_copy_string(c->note, sizeof c->note,
                          tend_stops(c->tend, 0) ? "tend stops"
                          : c->has_lost_lease
                              ? "an admin has declared it ready, or the lease has ended"
                          : must_yield(c)           ? "another machine waits for its first cleaning"
                          : cause == HOLD_UNRENEWED ? "the lease was not renewed in time"
                                                    : "the guard of the command was killed");
    return OUTCOME(STOPPED);
}

/* After its last share, the commands have the whole machine. */
static Fly__V1__Vm vm_for_commands(const Fly__V1__Cleaning *cleaning)
{
    Fly__V1__Vm vm = *cleaning->vm;

    vm.whole_machine = !cleaning->share;
    vm.machine_labels = cleaning->labels;
    return vm;
}

static Fly__V1__CleaningOutcome check_machine(struct cleaner *c)
{
    struct probe probe = {.vm = vm_for_commands(c->cleaning)};

    held_env_set("FLY_LAST_OWNER", c->cleaning->vm->subject);
    probes_run(&c->tend->check, &probe, 1, check_goes_on, c);
    if (probe.result == TEND_UNCHECKED && probe.note[0] == '\0') {
        return stopped(c, HOLD_DESTROYED);
    }
    if (probe.result == TEND_UNCHECKED || probe.result == TEND_UNRUNNABLE) {
        command_say(&c->tend->command, "warning: cannot check %s: %s", c->machine, probe.output);
    }
    if (atomic_load(&c->tend->shared->is_busy)) {
        atomic_store(&c->tend->shared->unrunnable_checks, probe.result == TEND_UNRUNNABLE);
    }
    if (probe.result != TEND_FAILED) {
        return OUTCOME(SUCCEEDED);
    }
    tend_log_check(c->tend, &probe);
    memcpy(c->note, probe.note, sizeof c->note);
    return OUTCOME(LEFT_DOWN);
}

static Fly__V1__CleaningOutcome clean_in(struct cleaner *c, const char *command,
                                         const char *directory)
{
    const Fly__V1__Cleaning *cleaning = c->cleaning;
    char why[FLY_NOTE_SIZE];
    char limit[FLY_TIME_TEXT_SIZE];
    char reason[TEND_REASON_PATH_SIZE];

    (void)snprintf(why, sizeof why, "after %.63s's %s %.16s", cleaning->vm->subject,
                   cleaning->share ? "share" : "reservation", cleaning->vm->id);
    tend_log(c->tend, "cleaning", c->machine,
             cleaning->vm->id[0] != '\0' ? why : "after a loss of the cluster's data");
    const Fly__V1__Vm vm = vm_for_commands(cleaning);
    hold_variables_of_vm(&vm, hold_guard_set_variable);
    hold_guard_set_variable("FLY_LAST_OWNER", cleaning->vm->subject);
    hold_guard_set_variable("FLY_CLEAN_COMMAND", command);
    hold_guard_set_variable(TEND_REASON_VARIABLE, tend_reason_path(directory, 0, reason));
    hold_guard_start(&c->grant, "");
    const struct guard_report report = watch_command(c);
    if (report.cause == HOLD_EXITED && report.status == 0) {
        return cleaning->share || !probe_method_given(&c->tend->check) ? OUTCOME(SUCCEEDED)
                                                                       : check_machine(c);
    }
    if (report.cause == HOLD_TIME_UP) {
        fly_duration_format(cleaning->limit_s, limit);
        (void)snprintf(why, sizeof why, "killed after %s", limit);
    } else if (report.cause == HOLD_EXITED && !tend_stops(c->tend, 0)) {
        (void)probe_status_text(report.status, why);
    } else {
        return stopped(c, report.cause);
    }
    tend_reason_note(reason, why, c->note);
    return OUTCOME(FAILED);
}

static Fly__V1__CleaningOutcome clean(struct cleaner *c, const char *command)
{
    char directory[SCRATCH_PATH_SIZE];

    if (!ssh_plain_enter_path(directory)) {
        (void)snprintf(c->note, sizeof c->note, "tend cannot write %.100s: %s", directory,
                       strerror(errno));
        return OUTCOME(FAILED);
    }
    const Fly__V1__CleaningOutcome outcome = clean_in(c, command, directory);
    scratch_remove(directory);
    return outcome;
}

/* Tries for as long as the lease may last, because a lost success costs a second cleaning. */
static void finish(struct cleaner *c, Fly__V1__CleaningOutcome outcome)
{
    static const char *const events[] = {[OUTCOME(SUCCEEDED)] = "cleaned",
                                         [OUTCOME(FAILED)] = "failed",
                                         [OUTCOME(STOPPED)] = "stopped",
                                         [OUTCOME(LEFT_DOWN)] = "down"};
    Fly__V1__FinishCleaningRequest request = FLY__V1__FINISH_CLEANING_REQUEST__INIT;
    struct command *command = &c->tend->command;
    const int64_t until_ms = fly_clock_boot_ms() + c->tend->lease_s * INT64_C(1000);
    struct failure failure = {0};

    tend_log(c->tend, events[outcome], c->machine, c->note);
    request.machine = c->machine;
    request.claim = c->lease;
    request.outcome = outcome;
    request.output = outcome != OUTCOME(STOPPED) ? c->note : request.output;
    for (bool is_done = false; !is_done;) {
        struct rpc_reply reply = {0};
        is_done = session_call_again(&command->session, &rpc_tending_finish, &request.base,
                                     CALL_MAX_MS, &reply, &failure) == FLY_OK;
        if (!is_done && (fly_clock_boot_ms() >= until_ms || tend_stops(c->tend, RETRY_MS))) {
            command_say(command, "warning: cannot report the cleaning of %s, so it is repeated: %s",
                        c->machine, failure.message);
            is_done = true;
        } else if (failure.status == FLY_UNAUTHENTICATED) {
            (void)command_reread_token(command);
        }
        rpc_reply_fini(&reply);
        failure_fini(&failure);
    }
}

enum tend_attempt tend_cleaner_run(struct tend *tend, const char *machine,
                                   const atomic_bool *yields)
{
    Fly__V1__ClaimCleaningRequest request = FLY__V1__CLAIM_CLEANING_REQUEST__INIT;
    struct cleaner c = {.tend = tend, .machine = (char *)(uintptr_t)machine, .yields = yields};
    struct rpc_reply reply = {0};
    struct failure failure = {0};

    if (!create_guard(&c)) {
        return TEND_CANNOT_LEASE;
    }
    randombytes_buf(&c.lease, sizeof c.lease);
    request.machine = c.machine;
    request.claim = c.lease |= 1;
    request.lease_s = tend->lease_s;
    const int64_t sent_ms = fly_clock_boot_ms();
    if (session_call_again(&tend->command.session, &rpc_tending_claim, &request.base,
                           tend->command.timeout_ms, &reply, &failure) != FLY_OK) {
        command_say(&tend->command, "warning: cannot begin the cleaning of %s: %s", machine,
                    failure.message);
        if (failure.sent) { /* or the machine would wait for the end of a lease that nobody uses */
            (void)fly_copy_string(c.note, sizeof c.note, "the request got no answer");
            finish(&c, OUTCOME(STOPPED));
        }
        return TEND_CANNOT_LEASE;
    }
    const Fly__V1__ClaimCleaningReply *answer = (const Fly__V1__ClaimCleaningReply *)reply.message;
    if (answer->cleaning == NULL || answer->cleaning->vm == NULL) {
        return TEND_NOTHING_TO_LEASE;
    }
    c.cleaning = answer->cleaning;
    c.limit_at_ms = fly_clock_boot_ms() + c.cleaning->limit_s * INT64_C(1000);
    take_lease(&c, sent_ms, answer->left_ms);
    const char *command = c.cleaning->share ? tend->clean_share : tend->clean;
    if (command == NULL) {
        (void)fly_copy_string(c.note, sizeof c.note, "a share, and there is no --clean-share");
    }
    finish(&c, command != NULL ? clean(&c, command) : OUTCOME(SUCCEEDED));
    return TEND_LEASED;
}
