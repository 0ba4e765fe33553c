#include "client/command/volume/suspension.h"

#include <stdio.h>
#include <string.h>

#include "client/cli/print.h"
#include "client/lib/output/text.h"
#include "fly/v1/council.rpc.h"
#include "proto/base/append.h"

enum { NAMES_MAX = 3, QUORUM_NODES = 3 };

void suspension_names(char *const *apps, size_t count, char out[static SUSPENSION_NAMES_SIZE])
{
    size_t used = 0;

    out[0] = '\0';
    for (size_t i = 0; i < count && i < NAMES_MAX; i++) {
        fly_text_append(out, SUSPENSION_NAMES_SIZE, &used, "%s%.63s", i > 0 ? ", " : "", apps[i]);
    }
    if (count > NAMES_MAX) {
        fly_text_append(out, SUSPENSION_NAMES_SIZE, &used, " and %zu more", count - NAMES_MAX);
    }
    text_clean(out, out, SUSPENSION_NAMES_SIZE);
}

/* An external etcd has no members among the nodes, and does not depend on their number. */
static bool has_too_few(const Fly__V1__ReplicasReply *store, const char *removed)
{
    size_t left = 0;

    for (size_t i = 0; i < store->n_slices; i++) {
        left += strcmp(store->slices[i]->node, removed) != 0 &&
                strcmp(store->slices[i]->slice, removed) != 0;
    }
    return store->n_replicas > 0 && left < QUORUM_NODES;
}

void suspension_warn(struct command *command, const char *node_or_slice)
{
    const Fly__V1__ReplicasRequest request = FLY__V1__REPLICAS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    char names[SUSPENSION_NAMES_SIZE];

    if (command_try(command, &rpc_council_replicas, &request.base, &reply, NULL) == FLY_OK) {
        const Fly__V1__ReplicasReply *store = (const Fly__V1__ReplicasReply *)reply.message;
        if (store->n_failover_apps > 0) {
            suspension_names(store->failover_apps, store->n_failover_apps, names);
        } else {
            suspension_names(store->suspended_apps, store->n_suspended_apps, names);
        }
        if (names[0] != '\0' && has_too_few(store, node_or_slice)) {
            command_say(command,
                        "fewer than three nodes are left, so the failover of %s is suspended until "
                        "another node joins",
                        names);
        }
    }
    rpc_reply_fini(&reply);
}

/* Whether the members have a majority now, and none without `leaver`. */
static bool ends_quorum(const Fly__V1__ReplicasReply *store, const char *leaver)
{
    size_t up = 0;
    size_t staying = 0;

    for (size_t i = 0; i < store->n_replicas; i++) {
        up += store->replicas[i]->up != 0;
        staying += store->replicas[i]->up && strcmp(store->replicas[i]->node, leaver) != 0;
    }
    return up > store->n_replicas / 2 && staying <= store->n_replicas / 2;
}

void suspension_warn_of_shutdown(struct command *command, const char *slice)
{
    const Fly__V1__ReplicasRequest request = FLY__V1__REPLICAS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    const Fly__V1__ReplicasReply *store =
        command_try(command, &rpc_council_replicas, &request.base, &reply, NULL) == FLY_OK
            ? (const Fly__V1__ReplicasReply *)reply.message
            : NULL;

    for (size_t i = 0; store != NULL && store->n_failover_apps > 0 && i < store->n_slices; i++) {
        const char *node = store->slices[i]->node;
        if (strcmp(store->slices[i]->slice, slice) == 0 && ends_quorum(store, node)) {
            command_say(command,
                        "once %s is off, etcd has no quorum: changes wait, nothing fails over, and "
                        "replicas with a failover time stop",
                        node);
        }
    }
    rpc_reply_fini(&reply);
}
