/* tend_checker - checks all free machines in rounds, and reports the changes. */
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "client/cli/machine_list.h"
#include "client/cli/reread_token.h"
#include "client/command/lab/tend_parts.h"
#include "fly/v1/tending.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum { WITNESSES_MAX = 8, REPORT_MAX = 256 };

struct checker {
    struct tend *tend;
    bool suspects;    /* its own network */
    size_t unchecked; /* in the last round */
    struct machine_list list;
    /* Of the round, with an element for each machine that it covers. */
    const Fly__V1__Machine **machines;
    struct probe *probes;
    struct tend_check *checks;
    size_t count;
};

static bool goes_on(void *user)
{
    return !tend_stops(user, 0);
}

static struct probe probe_of(const Fly__V1__Machine *machine)
{
    struct probe probe = {.vm = FLY__V1__VM__INIT};

    probe.vm.machine = machine->name;
    probe.vm.machine_address = machine->address;
    probe.vm.machine_labels = machine->labels;
    probe.vm.region = machine->region;
    return probe;
}

static void check_all(struct checker *c)
{
    c->machines = calloc(c->list.count + 1, sizeof(const Fly__V1__Machine *));
    c->probes = calloc(c->list.count + 1, sizeof *c->probes);
    c->checks = calloc(c->list.count + 1, sizeof *c->checks);
    c->count = 0;
    FLY_CHECK(c->machines != NULL && c->probes != NULL && c->checks != NULL);
    for (size_t i = 0; i < c->list.count; i++) {
        if (c->list.machines[i]->check_stamp != 0) {
            c->machines[c->count] = c->list.machines[i];
            c->probes[c->count++] = probe_of(c->list.machines[i]);
        }
    }
    probes_run(&c->tend->check, c->probes, c->count, goes_on, c->tend);
    for (size_t i = 0; i < c->count; i++) {
        const Fly__V1__MachineCare *care = c->machines[i]->care;
        c->checks[i] = (struct tend_check){
            .was_down = care != NULL && care->state == FLY__V1__CARE_STATE__CARE_DOWN,
            .result = c->probes[i].result};
    }
}

/* A machine that has passed is asked again, because the network may have failed during the round.
 * A mere connection disturbs no holder, so a machine in use can testify too. */
static bool has_witness(const struct checker *c)
{
    struct probe witnesses[WITNESSES_MAX];
    size_t count = 0;

    for (size_t i = 0; i < c->count && count < WITNESSES_MAX; i++) {
        if (c->checks[i].result == TEND_PASSED) {
            witnesses[count++] = c->probes[i];
        }
    }
    for (size_t i = 0; c->tend->check.port != 0 && i < c->list.count && count < WITNESSES_MAX;
         i++) {
        if (c->list.machines[i]->check_stamp == 0 && c->list.machines[i]->host == NULL) {
            witnesses[count++] = probe_of(c->list.machines[i]);
        }
    }
    probes_run(&c->tend->check, witnesses, count, goes_on, c->tend);
    while (count > 0 && witnesses[count - 1].result != TEND_PASSED) {
        count--;
    }
    return count > 0;
}

/* Returns how many have this result, and the first of them. */
static size_t count_results(const struct checker *c, enum tend_result result,
                            const struct probe **first)
{
    size_t count = 0;

    for (size_t i = 0; i < c->count; i++) {
        if (c->checks[i].result == result && count++ == 0) {
            *first = &c->probes[i];
        }
    }
    return count;
}

static void tell_of_round(struct checker *c, bool suspects)
{
    const struct command *command = &c->tend->command;
    const struct probe *first = NULL;
    const size_t failed = count_results(c, TEND_FAILED, &first);

    if (suspects && !c->suspects && first != NULL) {
        command_say(command,
                    "warning: all checks fail at once, so tend suspects its own network or its "
                    "--check, and closes none of these %zu machines. %s: %s",
                    failed, first->vm.machine, first->note);
    } else if (!suspects && c->suspects) {
        command_say(command, "a check passes again, so tend trusts its network");
    }
    c->suspects = suspects;
    const size_t unchecked = count_results(c, TEND_UNCHECKED, &first);
    if (unchecked > c->unchecked && first != NULL) {
        command_say(command, "warning: cannot check %s: %s (%zu unchecked in all)",
                    first->vm.machine, first->note, unchecked);
    }
    c->unchecked = unchecked;
}

/* The next round repeats a result that has not arrived. */
static void send_results(struct checker *c, Fly__V1__CheckResult **results, size_t count)
{
    Fly__V1__ReportChecksRequest request = FLY__V1__REPORT_CHECKS_REQUEST__INIT;
    struct command *command = &c->tend->command;
    struct rpc_reply reply = {0};
    struct failure failure = {0};

    request.results = results;
    request.n_results = count;
    for (size_t i = 0; i < count; i++) {
        tend_log(c->tend, results[i]->passed ? "up" : "down", results[i]->machine,
                 results[i]->output);
    }
    if (session_call_again(&command->session, &rpc_tending_report, &request.base,
                           command->timeout_ms, &reply, &failure) != FLY_OK) {
        command_say(command, "warning: cannot report these checks: %s", failure.message);
    } else if (((const Fly__V1__ReportChecksReply *)reply.message)->unreachable > 0) {
        command_say(command, "warning: cannot report all these checks: a peer does not answer");
    }
    rpc_reply_fini(&reply);
    failure_fini(&failure);
}

static void report(struct checker *c, bool doubts)
{
    Fly__V1__CheckResult results[REPORT_MAX];
    Fly__V1__CheckResult *pointers[REPORT_MAX];
    size_t count = 0;

    session_limit(&c->tend->command.session, 0, 0);
    for (size_t i = 0; i < c->count; i++) {
        if (tend_reports(c->checks[i], doubts)) {
            Fly__V1__CheckResult *result = pointers[count] = &results[count];
            fly__v1__check_result__init(result);
            result->machine = c->machines[i]->name;
            result->stamp = c->machines[i]->check_stamp;
            result->passed = c->checks[i].result == TEND_PASSED;
            result->output = result->passed ? result->output : c->probes[i].note;
            count++;
        }
        if (count == REPORT_MAX || (count > 0 && i + 1 == c->count)) {
            send_results(c, pointers, count);
            count = 0;
        }
    }
}

static void run_round(struct checker *c)
{
    struct command *command = &c->tend->command;

    (void)command_reread_token(command);
    session_limit(&command->session, 0, 0);
    c->list = (struct machine_list){0};
    memcpy(c->list.where, c->tend->where, sizeof c->list.where);
    if (machine_list_fetch(command, "", "", 0, &c->list) == EXIT_DONE) {
        check_all(c);
        const bool suspects =
            tend_needs_witness(c->checks, c->count, c->suspects) && !has_witness(c);
        if (goes_on(c->tend)) {
            /* The network may have come back during this round, so only the next one closes. */
            const bool doubts = suspects || c->suspects;
            tell_of_round(c, suspects);
            report(c, doubts);
        }
        free((void *)c->machines);
        free(c->probes);
        free(c->checks);
    }
    machine_list_fini(&c->list);
}

void tend_checker_run(struct tend *tend, int socket)
{
    struct checker c = {.tend = tend};
    char start = 0;

    if (recv(socket, &start, 1, 0) != 1) {
        return;
    }
    tend->command.json = false; /* a failed call must not put an error among the events */
    for (int64_t due_ms = 0; !tend_stops(tend, due_ms - fly_clock_boot_ms());) {
        due_ms = fly_clock_boot_ms() + tend->every_ms;
        run_round(&c);
    }
}
