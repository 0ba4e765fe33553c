/*
 * import - founds an earlier cluster again from a copy of its key files: `flynode init --keys`.
 *
 * The cluster keeps its id, its two CAs, its token keys and its token registry, so users' tokens
 * and CA files stay valid. It gets a new gossip key and a new first slice, and refuses the earlier
 * cluster's nodes.
 */
#ifndef FLY_NODE_CLUSTER_KEYS_IMPORT_H
#define FLY_NODE_CLUSTER_KEYS_IMPORT_H

#include "node/statedir/identity.h"

struct key_import;

/* Reads and checks the files in `dir`, and changes nothing. */
enum fly_status key_import_read(struct key_import **out, const char *dir, struct fly_error *error);
/* As identity_found. */
enum fly_status key_import_found(struct key_import *import, const char *state,
                                 const struct node_settings *settings, int64_t now_ms,
                                 struct identity *out, struct fly_error *error);
/* NULL is fine. */
void key_import_free(struct key_import *import);

#endif
