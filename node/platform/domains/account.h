/*
 * account - this peer's ACME account key, in the file `acme.key` of the state directory.
 *
 * Each peer has an account of its own, so the key never leaves the node.
 */
#ifndef FLY_NODE_DOMAINS_ACCOUNT_H
#define FLY_NODE_DOMAINS_ACCOUNT_H

#include "node/platform/domains/core/record.h"
#include "node/statedir/folder.h"

struct acme_account {
    char key[512];                           /* PEM, as lego reads it */
    char thumbprint[DOMAIN_THUMBPRINT_SIZE]; /* RFC 7638 */
};

/* Creates the key if it does not exist. The caller wipes `out`. */
enum fly_status acme_account_load(const struct folder *folder, struct acme_account *out,
                                  struct fly_error *error);

#endif
