/* volumes - finds the hosts of an app's volumes, and checks that a release can use them. */
#ifndef FLY_CLIENT_DEPLOY_ROLLOUT_VOLUMES_H
#define FLY_CLIENT_DEPLOY_ROLLOUT_VOLUMES_H

#include "client/deploy/deploy_target.h"

/* Mounts the volumes for the VOLUME paths of each image, or unmounts them from a process with
 * several replicas, and says which paths are temporary. Reads the programs if a new count needs a
 * new release. The exit code; a failure was shown. */
int deploy_volumes_fit(struct deploy_target *t);
/* For a plan, which does not read the image. */
void deploy_volumes_say_plan(const struct deploy_target *t);
/* Whether the live process has this volume for a VOLUME path of its image. */
bool deploy_volumes_is_for_image(const struct deploy_target *t, const struct deploy_process *p,
                                 const char *volume);
/* Sets `slice` and `volumes_held` of each process. The exit code; a refusal was shown. */
int deploy_volumes_locate(struct deploy_target *t);
/* Whether unchanged processes need a new release: other volumes are external now, or a process may
 * be waiting for a volume on a host that was given up. */
bool deploy_volumes_need_release(const struct deploy_target *t);

#endif
