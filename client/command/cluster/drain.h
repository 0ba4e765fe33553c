/* drain - the work of `flyrpc drain`, as a step of `flyrpc machines remove`. */
#ifndef FLY_CLIENT_COMMAND_CLUSTER_DRAIN_H
#define FLY_CLIENT_COMMAND_CLUSTER_DRAIN_H

#include "client/cli/command.h"

struct drain_limits {
    const char *host; /* the slice's node, whose standbys move too; NULL: it does not run */
    bool (*stays)(const void *user, const Fly__V1__Vm *vm); /* NULL: every VM should move */
    const void *user;
};

/* Moves what can move off the slice's machines, which the caller has cordoned, and reports on
 * stderr. The exit code is no error if something stays. */
int drain_slice(struct command *command, const char *slice, struct drain_limits limits);

#endif
