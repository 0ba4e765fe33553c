/*
 * check - tells the agent whether a primary's volumes still equal a round. It is one process for as
 * long as the group has rounds, so that an idle volume starts none.
 *
 * Standard input and output are a packet socket. A request is a packed fly.v1.StandbyOrder, and its
 * answer one byte: 1 if nothing was written after `round`, or else 0. An error ends the program.
 */
#ifndef FLY_NODE_RUNTIME_STANDBY_TOOL_CHECK_H
#define FLY_NODE_RUNTIME_STANDBY_TOOL_CHECK_H

/* Exits when the agent closes the socket. */
_Noreturn void check_serve(const char *state_dir);

#endif
