/*
 * hold - `flyrpc reserve -- COMMAND`: keeps a reservation for as long as a local command runs.
 *
 * The launch may have waited, so the client does not know when its lease began. It therefore renews
 * once before it starts the command. It releases the VMs only when the guard has seen the last
 * process end, which also confirms somebody else's destroy.
 */
#ifndef FLY_CLIENT_COMMAND_RESERVE_HOLD_H
#define FLY_CLIENT_COMMAND_RESERVE_HOLD_H

#include "client/workload/launch_options.h"

struct hold_options {
    uint32_t warn_s; /* not 0: the program gets SIGUSR1 so long before the end */
    bool is_inside;  /* nothing is launched or released: see inside.h */
};

/* Launches, runs command->program, releases, and ends `command`. Returns the exit code, or dies of
 * the signal that has killed the program. If the program fails, its VMs stay for input->keep_s. */
int hold_main(struct command *command, struct launch_input *input, struct hold_options options);

#endif
