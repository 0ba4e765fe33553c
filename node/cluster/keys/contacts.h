/*
 * contacts - the nodes that this node can ask for the cluster's keys without gossip, which stops
 * working for a node that has missed a rotation: all key holders, and a few other nodes.
 *
 *   DIR/key-contacts   a KeyContactsFile
 *
 * Any thread. Only contacts_save waits for the disk.
 */
#ifndef FLY_NODE_CLUSTER_KEYS_CONTACTS_H
#define FLY_NODE_CLUSTER_KEYS_CONTACTS_H

#include "node/cluster/peers/directory.h"
#include "node/statedir/folder.h"

/* A key holder that was not seen for this long no longer counts, just as gossip forgets it. */
#define CONTACT_FRESH_MS INT64_C(86400000)

enum { CONTACTS_MAX = 128 };

struct contact {
    struct credential credential;
    char url[DIRECTORY_URL_SIZE];
    int64_t seen_ms; /* wall; may be an hour behind */
};

struct contacts;

/* Borrows the folder. A damaged file is logged and ignored. */
struct contacts *contacts_open(const struct folder *folder);
void contacts_close(struct contacts *c);
void contact_of(const struct gossip_member *member, int64_t now_ms, struct contact *out);
bool contact_is_holder(const struct contact *contact);
void contacts_note(struct contacts *c, const struct contact *contact);
void contacts_drop(struct contacts *c, const struct node_id *id);
/* Returns how many had the name. */
uint32_t contacts_drop_named(struct contacts *c, const char *name);
/* Key holders first, and among equals the most recently seen. The caller frees the array. */
struct contact *contacts_copy(struct contacts *c, uint32_t *count);
/* If something changed. One thread at a time. */
enum fly_status contacts_save(struct contacts *c, struct fly_error *error);

#endif
