/* history_keys - the additions and removals of SSH keys, which `history` merges in by time. */
#ifndef FLY_CLIENT_COMMAND_VM_HISTORY_KEYS_H
#define FLY_CLIENT_COMMAND_VM_HISTORY_KEYS_H

#include "client/cli/command.h"
#include "client/lib/ssh_keys.h"

struct key_event {
    const Fly__V1__SshKey *key;
    bool is_removal;
    int64_t time_ms;
    const char *by;
};

/* Start with {0}. */
struct key_events {
    struct key_event *events; /* newest first */
    size_t count;
    struct rpc_reply reply;
};

/* `owner` "": those of all users. Says so if they are missing, unless the token cannot read. */
void key_events_read(struct command *command, const char *owner, struct key_events *out);
void key_events_fini(struct key_events *events);
const char *key_event_type(const struct key_event *event);
json_t *shape_key_event(const struct key_event *event);

#endif
