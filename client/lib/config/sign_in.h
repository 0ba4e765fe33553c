/*
 * sign_in - from an invite to a token, and from that token to the next one.
 *
 * The first connection trusts nobody: it only fetches the certificate of the cluster's TLS
 * authority, whose hash the invite has. The invite itself goes only to a node for which that
 * authority vouches. Shell.
 */
#ifndef FLY_CLIENT_SIGN_IN_H
#define FLY_CLIENT_SIGN_IN_H

#include "client/lib/config/context.h"
#include "client/lib/config/settings.h"
#include "client/lib/session/session.h"
#include "proto/model/invite.h"
#include "proto/rpc/tls_ca.h"

/* What a person has afterwards. */
struct signed_in {
    char ca_pem[SETTINGS_CA_MAX];
    char token[TOKEN_TEXT_MAX + 1];
    char edges[SETTINGS_ADDR_SIZE]; /* the one that signs first */
    char cluster[CLUSTER_ID_SIZE];
    char node[TOKEN_SUBJECT_SIZE]; /* that signed */
};

/* Uses `invite`, whose text is `word`. FLY_OK, or `failure` is filled; finish that in both cases. A
 * failure that may have been sent may have used the invite up. */
enum fly_status sign_in(const struct invite *invite, const char *word, int64_t timeout_ms,
                        struct signed_in *out, struct failure *failure);
/* Saves the context and makes it current. `wanted` NULL: it is named after the node. */
enum fly_status sign_in_save(const struct signed_in *in, const char *wanted,
                             char name[static CONTEXT_NAME_SIZE], struct fly_error *error);
/* Another token like `token`, which lives anew, from the edge that signed it. Errors as sign_in. */
enum fly_status sign_in_again(const char *edge, const char *ca_pem, const char *token,
                              int64_t timeout_ms, char out[static TOKEN_TEXT_MAX + 1],
                              struct failure *failure);
/* True: the edge has a newer certificate of the same CA, which is now in `out`. */
bool sign_in_update_ca(const char *edge, const char *ca_pem, int64_t timeout_ms,
                       char out[static TLS_CA_TEXT_SIZE]);

#endif
