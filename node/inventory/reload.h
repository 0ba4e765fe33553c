/*
 * reload - `flynode reload`, which sends a node SIGHUP and reports whether it accepted its files.
 *
 * Only the running node knows its options, so the command does not read the files itself. It makes
 * the named pipe DIR/reload. A node opens that pipe before it reads the files, so its answer is
 * never about an earlier version of them. The answer is one line: the error, or nothing.
 */
#ifndef FLY_NODE_INVENTORY_RELOAD_H
#define FLY_NODE_INVENTORY_RELOAD_H

#include "proto/base/status.h"

/* Returns once the node with this state directory has read its files. */
enum fly_status reload_request(const char *state, struct fly_error *error);

/* The node's end of the pipe; -1: no command waits. */
int reload_open_answer(int state_fd);
/* Closes `fd`, which may be -1. `problem` is empty if the files are valid. */
void reload_answer(int fd, const char *problem);

#endif
