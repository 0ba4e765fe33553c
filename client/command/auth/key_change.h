/*
 * key_change - what the commands that change the cluster's keys share. The cluster finishes a
 * change by itself; a command starts the change and watches it spread.
 */
#ifndef FLY_CLIENT_COMMAND_AUTH_KEY_CHANGE_H
#define FLY_CLIENT_COMMAND_AUTH_KEY_CHANGE_H

#include "client/cli/command.h"
#include "fly/v1/keys.pb-c.h"

/* NULL: the listing shows the change as complete. Otherwise, the step that is under way. */
typedef const char *key_change_step(const Fly__V1__ListKeysReply *list,
                                    const Fly__V1__ChangeKeysReply *change);

struct key_change {
    Fly__V1__KeyChange what;
    const char *node; /* NULL: none */
    bool force;
    key_change_step *step;
    struct rpc_reply changed; /* ChangeKeysReply */
    struct rpc_reply list;    /* the last ListKeysReply */
};

/* Makes the change, and reports progress until all live nodes have it. Returns the exit code. */
int key_change_run(struct command *command, struct key_change *change);
/* After success: names the nodes that are down, and prints `result` (which it frees) or `line`. */
void key_change_report(const struct command *command, const struct key_change *change,
                       json_t *result, const char *line);
void key_change_fini(struct key_change *change);

/* NULL: there is none. */
const Fly__V1__ClusterKey *key_active(Fly__V1__ClusterKey *const *keys, size_t count);

key_change_step key_revoke_step;
key_change_step key_rotate_gossip_step;
key_change_step key_rotate_token_step;
/* After a rotation of the token key. */
void key_warn_of_webhooks(const struct command *command);

#endif
