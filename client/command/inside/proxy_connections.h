/*
 * proxy_connections - serves a listening socket for `flyrpc proxy`. Each connection has its own
 * exec stream, and goes to a replica that runs at that time.
 */
#ifndef FLY_CLIENT_COMMAND_INSIDE_PROXY_CONNECTIONS_H
#define FLY_CLIENT_COMMAND_INSIDE_PROXY_CONNECTIONS_H

#include "client/command/vm/exec_call.h"

/* Further clients wait to be accepted. */
enum { PROXY_CONNECTIONS_MAX = 200 };

/* Runs until an interrupt, or a failure that every connection would meet. Returns the exit code. */
int proxy_connections_serve(struct command *command, struct exec_target *target, int listener,
                            uint16_t port);

#endif
