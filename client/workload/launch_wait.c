#include "client/workload/launch_wait.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/print.h"
#include "client/lib/logs.h"
#include "client/lib/output/log_tail.h"
#include "client/lib/output/shape.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum {
    PAUSE_MIN_MS = 2,
    PAUSE_PART = 16, /* of the time that has passed: a start is noticed late by no more */
    PAUSE_MAX_MS = 500,
    CALL_MS = 5000,
    LAST_LINES = 50,
    /* a program that ended so often before it was well is given up: its host goes on for ever */
    RESTARTS_MAX = 3,
    NAME_MS = 5000, /* an edge hears of a VM that has started a moment later */
    CODE_NONE = -1,
};

/* A launch's answer knows no more than its id. */
static bool is_unknown(const Fly__V1__Vm *vm)
{
    return vm->cores == 0;
}

/* A program may want more disk or processes than it has, and do its work all the same. */
static bool ended_well(const Fly__V1__Vm *vm)
{
    return vm->exit_code == 0 && vm->signal == 0 &&
           (vm->reason == FLY__V1__VM_REASON__VM_REASON_NONE ||
            vm->reason == FLY__V1__VM_REASON__VM_REASON_DISK ||
            vm->reason == FLY__V1__VM_REASON__VM_REASON_PROCESSES);
}

/* CODE_NONE: it is on its way. */
static int judge(const Fly__V1__Vm *vm)
{
    switch ((int)vm->state) {
    case FLY__V1__VM_STATE__VM_STATE_STARTED:
    case FLY__V1__VM_STATE__VM_STATE_STOPPED:
        return EXIT_DONE;
    case FLY__V1__VM_STATE__VM_STATE_FAILED:
        return EXIT_ERROR;
    case FLY__V1__VM_STATE__VM_STATE_DESTROYED: /* with --rm, when it had ended */
        return ended_well(vm) ? EXIT_DONE : EXIT_ERROR;
    default:
        return vm->restarts >= RESTARTS_MAX ? EXIT_ERROR : CODE_NONE;
    }
}

/* FLY_OK: wait->vm is how it is now. */
static enum fly_status look(struct launch_wait *wait, struct session *session)
{
    Fly__V1__StatusRequest request = FLY__V1__STATUS_REQUEST__INIT;
    struct rpc_reply reply = {0};

    request.vm = wait->vm->id;
    enum fly_status status = session_call_again(session, &rpc_edge_status, &request.base, CALL_MS,
                                                &reply, &wait->failure);
    const Fly__V1__StatusReply *told = (const Fly__V1__StatusReply *)reply.message;
    if (status == FLY_OK) { /* earlier tries may have failed */
        failure_fini(&wait->failure);
        wait->failure = (struct failure){0};
    }
    if (status == FLY_OK && told->vm != NULL) {
        rpc_reply_fini(&wait->reply);
        rpc_reply_move(&wait->reply, &reply);
        wait->vm = told->vm;
    }
    rpc_reply_fini(&reply);
    return status;
}

/* Nobody told: a token may not be one for reading, all else passes. */
static int unseen(const struct failure *failure)
{
    if (session_interrupted()) {
        return EXIT_INTERRUPTED;
    }
    return exit_code(failure->status, failure->reason) == EXIT_NOT_PERMITTED ? EXIT_NOT_PERMITTED
                                                                             : EXIT_TRY_AGAIN;
}

static int64_t pause_after(int64_t passed_ms)
{
    int64_t pause_ms = PAUSE_MIN_MS + passed_ms / PAUSE_PART;

    return pause_ms < PAUSE_MAX_MS ? pause_ms : PAUSE_MAX_MS;
}

void launch_wait_init(struct launch_wait *wait, struct command *command, const Fly__V1__Vm *vm)
{
    *wait = (struct launch_wait){.vm = vm};
    if (is_unknown(vm) && look(wait, &command->session) != FLY_OK) {
        failure_fini(&wait->failure);
        wait->failure = (struct failure){0};
    }
}

/* The address that is told next is to answer. */
static void wait_for_name(struct launch_wait *wait, struct command *command, int64_t until_ms)
{
    int64_t since_ms = fly_clock_boot_ms();

    until_ms = until_ms - since_ms < NAME_MS ? until_ms : since_ms + NAME_MS;
    while (wait->vm->url_waits && fly_clock_boot_ms() < until_ms &&
           session_pause(pause_after(fly_clock_boot_ms() - since_ms)) &&
           look(wait, &command->session) == FLY_OK) {
    }
    if (wait->vm->url_waits) {
        command_say(command, "the edge does not route requests to the VM's name yet");
    }
}

void launch_wait(struct launch_wait *wait, struct command *command, int64_t passed_ms)
{
    int64_t since_ms = fly_clock_boot_ms();
    int64_t until_ms = command->timeout_given_ms == 0
                           ? INT64_MAX
                           : since_ms + command->timeout_given_ms - passed_ms;

    wait->code = is_unknown(wait->vm) ? CODE_NONE : judge(wait->vm);
    while (wait->code == CODE_NONE) {
        if (!session_pause(pause_after(fly_clock_boot_ms() - since_ms))) {
            wait->code = EXIT_INTERRUPTED;
        } else if (fly_clock_boot_ms() >= until_ms) {
            wait->code = EXIT_TRY_AGAIN;
        } else if (look(wait, &command->session) != FLY_OK) {
            wait->code = unseen(&wait->failure);
        } else {
            wait->code = judge(wait->vm);
        }
    }
    if (wait->code == EXIT_DONE) {
        wait_for_name(wait, command, until_ms);
    }
}

struct tail {
    char *lines[LAST_LINES];
    size_t count;
};

static void keep(void *user, const char *line, size_t size)
{
    struct tail *tail = user;
    char *copy = malloc(size + 1);

    FLY_CHECK(copy != NULL);
    for (size_t i = 0; i < size; i++) {
        copy[i] = (char)(line[i] != '\0' ? line[i] : '?');
    }
    copy[size] = '\0';
    if (tail->count == LAST_LINES) { /* the program may still be writing */
        free(tail->lines[0]);
        memmove((void *)tail->lines, (const void *)(tail->lines + 1), --tail->count * sizeof copy);
    }
    tail->lines[tail->count++] = copy;
}

static void put(void *user, const char *line)
{
    (void)user;
    command_put_log_line(stderr, line, strlen(line));
}

static bool more(void *user)
{
    (void)user;
    return true;
}

void launch_wait_put_log(struct command *command, const char *vm)
{
    struct tail tail = {.count = 0};
    struct logs logs = {.session = &command->session,
                        .vm = vm,
                        .last_lines = LAST_LINES,
                        .timeout_ms = CALL_MS,
                        .put = keep,
                        .more = more,
                        .user = &tail};
    struct failure failure = {0};

    const enum fly_status status = logs_read(&logs, &failure);
    const size_t omitted = log_tail_put(tail.lines, tail.count, put, NULL);
    for (size_t i = 0; i < tail.count; i++) {
        free(tail.lines[i]);
    }
    if (omitted > 0) {
        command_say(command, "omitted %zu restart%s with the same output", omitted,
                    omitted == 1 ? "" : "s");
    }
    if (status != FLY_OK) {
        command_say(command, "cannot read the VM's log: %s", failure.message);
    }
    failure_fini(&failure);
}

int launch_wait_end(struct launch_wait *wait, struct command *command)
{
    const struct running running = running_of_vm(wait->vm);
    char words[SHAPE_VM_WORDS_SIZE];

    shape_vm_words(&running, words);
    if (wait->code == EXIT_ERROR) {
        command_say(command, "the program did not start (%s); last log lines:", words);
        launch_wait_put_log(command, wait->vm->id);
    } else if (wait->code != EXIT_DONE) {
        command_say(command, "the VM exists, but its program has not started yet (%s)%s%s", words,
                    wait->failure.message[0] != '\0' ? ": " : "", wait->failure.message);
    }
    rpc_reply_fini(&wait->reply);
    failure_fini(&wait->failure);
    return wait->code;
}
