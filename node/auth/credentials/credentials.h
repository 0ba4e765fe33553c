/*
 * credentials - the registry logins, git tokens and deploy keys of users. The nodes that hold the
 * cluster's keys store them, and lend them to workers. The loop's thread only.
 */
#ifndef FLY_NODE_AUTH_CREDENTIALS_CREDENTIALS_H
#define FLY_NODE_AUTH_CREDENTIALS_CREDENTIALS_H

#include "fly/v1/credential_nodes.pb-c.h"
#include "node/server/pool.h"

struct front;

/* For a backup: all credentials and SSH keys, without removals. Valid until the node's next turn or
 * call. */
Fly__V1__CredentialRecord credentials_stored(struct front *f, struct pool *pool);

#endif
