#include "node/cluster/keys/strays.h"

#include <stdio.h>
#include <string.h>

#include "node/cluster/keys/store_parts.h"
#include "proto/base/clock.h"

/* systemd starts a stray again about once a minute. */
enum { REMEMBER_MS = 300000 };

/* The node's own entry, or else the oldest one. */
static struct stray *entry_for(struct key_store *store, const struct node_id *id)
{
    struct stray *oldest = &store->strays[0];

    for (size_t i = 0; i < STRAYS_MAX; i++) {
        if (node_id_equal(&store->strays[i].id, id)) {
            return &store->strays[i];
        }
        oldest = store->strays[i].until_ms < oldest->until_ms ? &store->strays[i] : oldest;
    }
    return oldest;
}

void strays_note(struct key_store *store, const struct credential *caller, const char *remote)
{
    const char *port = remote != NULL ? strrchr(remote, ':') : NULL;

    (void)pthread_mutex_lock(&store->read_lock);
    struct stray *entry = entry_for(store, &caller->id);
    if (port != NULL) {
        const int bracket = remote[0] == '[' ? 1 : 0;
        *entry = (struct stray){.id = caller->id, .until_ms = fly_clock_boot_ms() + REMEMBER_MS};
        (void)fly_copy_string(entry->name, sizeof entry->name, caller->name);
        (void)snprintf(entry->address, sizeof entry->address, "%.*s",
                       (int)(port - remote) - 2 * bracket, remote + bracket);
    } else if (node_id_equal(&entry->id, &caller->id)) {
        entry->until_ms = 0;
    }
    (void)pthread_mutex_unlock(&store->read_lock);
}

void strays_list(struct key_store *store, const struct directory *directory, struct stray_list *out)
{
    const int64_t now_ms = fly_clock_boot_ms();

    (void)pthread_mutex_lock(&store->read_lock);
    memcpy(out->strays, store->strays, sizeof out->strays);
    (void)pthread_mutex_unlock(&store->read_lock);
    out->count = 0;
    for (size_t i = 0; i < STRAYS_MAX; i++) {
        struct stray *stray = &out->strays[i];
        const struct gossip_member *member = directory_member(directory, &stray->id);
        if (now_ms < stray->until_ms && (member == NULL || member->state != GOSSIP_ALIVE) &&
            key_store_accepts(store, &stray->id)) {
            Fly__V1__StrayNode *message = &out->messages[out->count];
            fly__v1__stray_node__init(message);
            message->name = stray->name;
            message->address = stray->address;
            out->pointers[out->count++] = message;
        }
    }
}
