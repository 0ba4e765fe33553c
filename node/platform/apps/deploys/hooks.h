/*
 * hooks - the webhooks of followed branches. A verified delivery only makes the follower check the
 * branch at once; nothing reads its payload.
 *
 * Every user can read an app's record, so the record has no secret. Key holders derive the secret
 * from issuer.key and the record's salt. The key holder that verifies a delivery tells the other
 * key holders, because any of them may be the follower. If that message is lost, the next poll
 * finds the commit.
 */
#ifndef FLY_NODE_APPS_DEPLOYS_HOOKS_H
#define FLY_NODE_APPS_DEPLOYS_HOOKS_H

#include "node/server/method.h"

struct hooks;

extern const struct front_method hook_methods[];

struct hooks *hooks_create(void);
void hooks_destroy(struct hooks *hooks);

#endif
