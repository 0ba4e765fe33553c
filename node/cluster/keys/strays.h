/*
 * strays - nodes that cannot start, because their machine no longer has their address.
 *
 * Such a node cannot gossip, but it can call Keys.Sync from the address that it has now. The nodes
 * that it calls remember that for some minutes, so that `flyrpc doctor` can name the cause.
 */
#ifndef FLY_NODE_CLUSTER_KEYS_STRAYS_H
#define FLY_NODE_CLUSTER_KEYS_STRAYS_H

#include "fly/v1/admin.pb-c.h"
#include "node/cluster/keys/store.h"
#include "node/cluster/peers/directory.h"

enum { STRAYS_MAX = 16 };

struct stray {
    struct node_id id;
    char name[NODE_NAME_SIZE];
    char address[DIRECTORY_HOST_SIZE];
    int64_t until_ms; /* boot clock; 0: the entry is free */
};

struct stray_list {
    struct stray strays[STRAYS_MAX];
    Fly__V1__StrayNode messages[STRAYS_MAX];
    Fly__V1__StrayNode *pointers[STRAYS_MAX];
    size_t count;
};

/* Any thread. `remote` is ADDRESS:PORT of a stray, and NULL for a caller that is none. */
void strays_note(struct key_store *store, const struct credential *caller, const char *remote);
/* Omits the nodes that are alive again, or revoked. */
void strays_list(struct key_store *store, const struct directory *directory,
                 struct stray_list *out);

#endif
