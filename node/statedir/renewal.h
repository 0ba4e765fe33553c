/*
 * renewal - another credential for a node that has one: it stays the node that it is, with its
 * keys, its name and its slice.
 *
 * A credential lasts a year, and a node asks for the next one when a third of that is left
 * (node/cluster/join/renewing.h). One that has run out while the node was off needs a join token,
 * and the folder it is in. Shell.
 */
#ifndef FLY_NODE_STATEDIR_RENEWAL_H
#define FLY_NODE_STATEDIR_RENEWAL_H

#include "node/statedir/identity.h"

/* From when on there should be another; wall. */
int64_t renewal_due_ms(const struct credential *c);

/* The credential in force. Any thread: it may be renewed meanwhile. Its id, key, name, roles, slice
 * tag and TLS hash never change, and may be read in the identity itself. */
void renewal_credential(const struct identity *identity, struct credential *out);
/* From now on this one is in force. */
void renewal_take(struct identity *identity, const struct credential *c);

/* What another node gave *identity, a copy of the one in force, written down. */
enum fly_status renewal_save(struct identity *identity, struct fly_error *error);

/* Takes the folder of a node whose credential has run out, to join once more (identity_join_save).
 * ALREADY_EXISTS: it is good still. Otherwise as identity_open_made. */
enum fly_status renewal_begin(const char *dir, int64_t now_ms, struct identity *out,
                              struct fly_error *error);

#endif
