/* reschedule - what `flyrpc extend` shares with it, because a booking gets its end by a move. */
#ifndef FLY_CLIENT_COMMAND_RESERVE_RESCHEDULE_H
#define FLY_CLIENT_COMMAND_RESERVE_RESCHEDULE_H

#include "client/cli/command.h"
#include "client/lib/rescheduling.h"

/* Explains why the moves have stopped, and returns the exit code. `name` is that of the bookings if
 * the command is another one than reschedule, and otherwise NULL. */
int reschedule_fail(struct command *command, const struct rescheduling *r, const char *name,
                    struct failure *failure);

#endif
