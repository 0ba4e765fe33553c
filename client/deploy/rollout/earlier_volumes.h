/* earlier_volumes - leads an app back to the volumes that it once mounted. */
#ifndef FLY_CLIENT_DEPLOY_ROLLOUT_EARLIER_VOLUMES_H
#define FLY_CLIENT_DEPLOY_ROLLOUT_EARLIER_VOLUMES_H

#include "client/deploy/deploy_target.h"
#include "fly/v1/edge.pb-c.h"

/* For a new app: names the volumes that a destroyed app of its name has left, and that the wanted
 * release does not mount. */
void earlier_volumes_warn(struct deploy_target *t);
/* Gives a volume of single files its links again, which no option can state. */
void earlier_volumes_relink(Fly__V1__Volume *wanted, const Fly__V1__HostVolume *has);

#endif
