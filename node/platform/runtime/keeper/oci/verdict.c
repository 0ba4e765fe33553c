#include "node/platform/runtime/keeper/oci/verdict.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/base/state.h"
#include "node/platform/runtime/keeper/oci/cgroup_memory.h"
#include "node/platform/runtime/keeper/oci/shares.h"
#include "proto/base/time.h"

/* By the agent, or by the kernel while the VM was below its own limit. */
static bool was_evicted(const struct run *run)
{
    return cgroup_memory_take_mark() ||
           (shares_memory(run->vm) && run->oom_kills > run->old_oom_kills &&
            !cgroup_reached_limit(run->cgroup));
}

/* False: the program was started. */
static bool explain_refusal(struct run *run, struct told told)
{
    const struct vm *vm = run->vm;
    const char *group =
        json_string_value(json_array_get(vm->container.groups, (size_t)told.number));

    if (told.kind == TOLD_REFUSED) {
        (void)snprintf(run->words, sizeof run->words, "cannot run %s: %s",
                       json_string_value(json_array_get(vm->command, 0)), strerror(told.number));
    } else if (told.kind == TOLD_NO_USER) {
        (void)snprintf(
            run->words, sizeof run->words,
            "the image has no user '%.100s': use an existing user, or a numeric id below %d",
            vm->user, VM_IDS);
    } else if (told.kind == TOLD_NO_GROUP && group != NULL) {
        (void)snprintf(run->words, sizeof run->words,
                       "the image has no group '%.100s': use an existing group, or a numeric id",
                       group);
    } else {
        return false;
    }
    return true;
}

/* What flyinit told is exact; without it, the runtime's process says as much as it can. */
void keeper_verdict_judge(struct run *run, int status)
{
    struct told told = {.kind = TOLD_CODE};
    char size[FLY_TIME_TEXT_SIZE];
    bool known = read(run->told.fd, &told, sizeof told) == (ssize_t)sizeof told;

    if (known && explain_refusal(run, told)) {
        run->is_refused = true;
        return;
    }
    if (!known) {
        told = WIFSIGNALED(status) ? (struct told){TOLD_SIGNAL, WTERMSIG(status)}
                                   : (struct told){TOLD_CODE, WEXITSTATUS(status)};
    }
    run->end = (struct life_end){.known = true};
    run->oom_kills = cgroup_oom_kills(run->cgroup);
    *(told.kind == TOLD_SIGNAL ? &run->end.signal : &run->end.code) = told.number;
    if (told.number != 0 && was_evicted(run)) {
        fly_size_format(RESERVED(run->vm).memory_bytes, size);
        run->end.evicted = true;
        (void)snprintf(run->words, sizeof run->words,
                       "killed because the host ran out of memory; the VM reserves only %s", size);
    } else if (told.number != 0 && run->oom_kills > run->old_oom_kills) {
        fly_size_format(run->vm->memory_bytes, size);
        run->end.over_memory = true;
        if (run->end.signal == SIGKILL) {
            (void)snprintf(run->words, sizeof run->words, STATE_OVER_MEMORY "%s of memory", size);
        } else { /* a shell or a supervisor outlives what it started */
            (void)snprintf(run->words, sizeof run->words,
                           "exited with %d after one of its processes was " STATE_OVER_MEMORY
                           "%s of memory",
                           told.number, size);
        }
    } else if (run->end.code != 0 && cgroup_forks_refused(run->cgroup) > 0) {
        run->end.over_processes = true;
        (void)snprintf(run->words, sizeof run->words, "exited with %d: " STATE_OVER_PROCESSES "%u",
                       run->end.code, run->vm->processes_max);
    }
}
