/*
 * follower - deploys the git branches that apps follow.
 *
 * The live node with the lowest id among those with issuer.key runs `flyrpc follow sync` for each
 * such app every 15 s. The command gets a short-lived token of the user who began following, which
 * has no admin scope and ends when that user's own token is revoked.
 */
#ifndef FLY_NODE_APPS_DEPLOYS_FOLLOWER_H
#define FLY_NODE_APPS_DEPLOYS_FOLLOWER_H

#include "fly/v1/apps.pb-c.h"
#include "node/server/method.h"

struct follower;

struct follower *follower_create(void);
void follower_destroy(struct follower *follower);
void follower_turn(struct front *f, struct owner_now now);
int64_t follower_deadline(const struct front *f);
/* Makes the next check of the app's branch due now, or as soon as a running one has ended. False:
 * following is paused. */
bool follower_wake(struct front *f, const Fly__V1__App *app);

#endif
