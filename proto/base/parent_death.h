/*
 * parent_death - ends a child process together with its parent. Shell.
 */
#ifndef FLY_BASE_PARENT_DEATH_H
#define FLY_BASE_PARENT_DEATH_H

#include <stdbool.h>
#include <sys/prctl.h>
#include <unistd.h>

/* Asks the kernel to send this process the signal `number` when its parent dies. Returns false if
 * the parent is dead already: no signal will come, and the caller must exit. Safe after fork().
 *
 * - `parent` is what getpid() returned in the parent, which must be in the same PID namespace.
 * - Call it after the last change of credentials. A new user or group ID, or a gain of
 *   capabilities, cancels the request.
 * - The signal also comes when the thread that created this process ends, so that thread must live
 *   as long as the child is needed. */
static inline bool parent_death_signal(pid_t parent, int number)
{
    return prctl(PR_SET_PDEATHSIG, number) == 0 && getppid() == parent;
}

#endif
