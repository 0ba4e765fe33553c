/*
 * node_missing - the former members that gossip no longer lists, and that nobody has removed.
 *
 * The peers file remembers every node that this one has met. It also serves quarantine and
 * revocation, so `flyrpc members forget` leaves it alone, and adds to the file `forgotten-members`.
 */
#ifndef FLY_NODE_LOOP_NODE_MISSING_H
#define FLY_NODE_LOOP_NODE_MISSING_H

#include "node/cluster/core/catalog/peers.h"
#include "node/cluster/keys/store.h"
#include "node/cluster/peers/directory.h"
#include "node/statedir/folder.h"

/* All zero: nobody was forgotten. */
struct forgotten_members {
    const struct folder *folder;
    struct node_id *ids;
    size_t count;
    struct late_file *file;
    uint64_t version;
};

/* Borrows the folder. */
void forgotten_open(struct forgotten_members *f, const struct folder *folder);
void forgotten_close(struct forgotten_members *f);
/* Forgets the remembered nodes of this name. Returns how many were not forgotten before. */
uint32_t forgotten_add(struct forgotten_members *f, const struct peers *peers, const char *name);
/* The node is alive, so its next absence counts again. */
void forgotten_drop(struct forgotten_members *f, const struct node_id *id);

bool missing_is(const struct forgotten_members *f, const struct peers_member *p,
                const struct directory *d, struct key_store *keys);
/* Writes up to peers_count distinct names, which are borrowed from `peers`. Returns how many. */
size_t missing_names(const struct forgotten_members *f, const struct peers *peers,
                     const struct directory *d, struct key_store *keys, char **out);
/* The same names as a list for people, cut to fit. */
enum { MISSING_TEXT_SIZE = 200 };
void missing_text(const struct forgotten_members *f, const struct peers *peers,
                  const struct directory *d, struct key_store *keys,
                  char out[static MISSING_TEXT_SIZE]);

#endif
