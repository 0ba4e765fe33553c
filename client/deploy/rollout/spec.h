/* spec - the wanted release of an app, as the messages that the cluster takes. */
#ifndef FLY_CLIENT_DEPLOY_ROLLOUT_SPEC_H
#define FLY_CLIENT_DEPLOY_ROLLOUT_SPEC_H

#include "client/deploy/deploy_target.h"

/* Whether a host's policy must allow something that the container asks for. */
bool deploy_spec_needs_permission(const Fly__V1__Container *c);
/* Whether the workload is a service that uses paths, devices or the network of its host. */
bool deploy_spec_is_host_bound(const Fly__V1__Workload *w);
void deploy_spec_digest(const struct deploy_target *t, struct deploy_process *p);
/* As in AppProcess.image. `image` may be NULL. The result lasts until the process ends. */
char *deploy_spec_image(const Fly__V1__Image *image);
/* Sets the digest of each process and of the release command. */
void deploy_spec_digests(struct deploy_target *t);
/* Gives the release its number and time, and describes it. The result lasts until the process ends.
 * Calls command_usage if a workload is invalid. */
Fly__V1__AppRollout *deploy_spec_rollout(struct deploy_target *t);
/* The volumes that the new release may share with other apps. They last until the process ends. */
char **deploy_spec_external(const struct deploy_target *t, size_t *count);

#endif
