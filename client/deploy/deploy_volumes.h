/* deploy_volumes - finds the hosts of an app's volumes, and checks that a release can use them. */
#ifndef FLY_CLIENT_DEPLOY_VOLUMES_H
#define FLY_CLIENT_DEPLOY_VOLUMES_H

#include "client/deploy/deploy_target.h"

/* Sets `slice` and `volumes_held` of each process. The exit code; a refusal was shown. */
int deploy_volumes_locate(struct deploy_target *t);
/* The volumes that the new release may share with other apps. They last until the process ends. */
char **deploy_volumes_external(const struct deploy_target *t, size_t *count);
/* Whether unchanged processes need a new release: other volumes are external now, or a process may
 * be waiting for a volume on a host that was given up. */
bool deploy_volumes_need_release(const struct deploy_target *t);

#endif
