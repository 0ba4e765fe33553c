/*
 * launch_wait - launch --wait: until the program in a new VM has started, or fails.
 *
 * The VM is there in every case: how its program fares is the exit code's matter, not the key's.
 */
#ifndef FLY_CLIENT_WORKLOAD_LAUNCH_WAIT_H
#define FLY_CLIENT_WORKLOAD_LAUNCH_WAIT_H

#include "client/cli/command.h"

struct launch_wait {
    const Fly__V1__Vm *vm;  /* as it was seen last */
    struct rpc_reply reply; /* owns it, once there was one */
    struct failure failure; /* of the call that told nothing */
    int code;
};

/* `vm` is as the launch told it. Of one that was there before, an edge may know only the id: then
 * it is looked at, if the token may read. `reply` is to be freed, also without a wait. */
void launch_wait_init(struct launch_wait *wait, struct command *command, const Fly__V1__Vm *vm);
/* Looks at it again and again; with --timeout until that, from which `passed_ms` are gone. */
void launch_wait(struct launch_wait *wait, struct command *command, int64_t passed_ms);
/* Says on stderr what was not as wanted, with the last lines of a program that failed. The exit
 * code: 75 and 130 mean that the same launch with the same key goes on waiting. wait->vm is gone
 * afterwards. */
int launch_wait_end(struct launch_wait *wait, struct command *command);
/* Prints the last lines of a VM's log on stderr. */
void launch_wait_put_log(struct command *command, const char *vm);

#endif
