/*
 * volume_find - finds the host that has a volume, or chooses one for a new volume.
 */
#ifndef FLY_CLIENT_COMMAND_VOLUME_VOLUME_FIND_H
#define FLY_CLIENT_COMMAND_VOLUME_VOLUME_FIND_H

#include "client/cli/command.h"
#include "proto/model/placement.h"

struct volume_host {
    uint32_t slice;
    char machine[FLY_NAME_SIZE];
    bool exists; /* the host has the volume */
    uint64_t used_bytes;
};

struct volume_wish {
    const char *name;
    const char *subject; /* "": the caller */
    const char *machine; /* "": any */
    bool may_be_new;
};

/* Returns the exit code, and has explained a failure. */
int volume_find(struct command *command, const struct volume_wish *wish, struct volume_host *out);

#endif
