/*
 * renewal - another credential for a node that has one: it stays the node that it is, with its
 * keys, its name and its slice.
 *
 * A credential lasts a year, and a node asks for the next one when a third of that is left
 * (node/cluster/join/renewing.h). One that has run out while the node was off needs a join token,
 * and the folder it is in. Each renewal also brings new certificates (decision 0088). Shell.
 */
#ifndef FLY_NODE_STATEDIR_RENEWAL_H
#define FLY_NODE_STATEDIR_RENEWAL_H

#include "node/statedir/identity.h"

/* From when on there should be another; wall. */
int64_t renewal_due_ms(const struct credential *c);
/* Whether a clock that was ahead has signed certificates that nobody accepts yet. */
bool renewal_is_postdated(struct x509_period period, int64_t now_ms);
/* `tls`: when the node's certificate, its issuer and the CA are all valid. */
bool renewal_is_due(const struct credential *c, struct x509_period tls, int64_t now_ms);
/* Whether the credential ends over a day later than a new one would. */
bool renewal_is_overlong(const struct credential *c, int64_t now_ms);
/* Whether a running node must restart to use its renewed certificates: those in use are invalid, or
 * expire within `margin_ms`, and the renewed ones are better. */
bool renewal_needs_restart(struct x509_period in_use, struct x509_period renewed, int64_t margin_ms,
                           int64_t now_ms);

/* The credential in force. Any thread: it may be renewed meanwhile. Its id, key, name, roles, slice
 * tag and TLS hash never change, and may be read in the identity itself. */
void renewal_credential(const struct identity *identity, struct credential *out);
/* The same for the TLS CA's certificates, in the form of tls.ca. */
void renewal_tls_ca(const struct identity *identity, char out[static X509_CERT_TEXT_SIZE]);
/* identity_ca_earlier_end_ms for those certificates. */
int64_t renewal_earlier_ca_end_ms(const struct identity *identity, int64_t now_ms);
/* Brings a copy of the identity up to date with all that a key holder signs with. Any thread. */
void renewal_refresh(const struct identity *identity, struct identity *copy);
/* Puts the credential, the admission and the CA's certificates of `renewed` in force. */
void renewal_take(struct identity *identity, const struct identity *renewed);

/* What another node gave *identity, a copy of the one in force, written down. */
enum fly_status renewal_save(struct identity *identity, struct fly_error *error);

/* Takes the folder of a node whose credential has run out, to join once more (identity_join_save).
 * ALREADY_EXISTS: it is good still. Otherwise as identity_open_made. */
enum fly_status renewal_begin(const char *dir, int64_t now_ms, struct identity *out,
                              struct fly_error *error);

#endif
