/* missing_volume - what a deploy does about a volume that no host has. */
#ifndef FLY_CLIENT_DEPLOY_ROLLOUT_MISSING_VOLUME_H
#define FLY_CLIENT_DEPLOY_ROLLOUT_MISSING_VOLUME_H

#include "client/deploy/deploy_target.h"

/* After a major upgrade, a database's volume has this and the version at the end of its name. */
#define UPGRADED_VOLUME_INFIX "-pg"

/* Says that the volume starts empty if the cluster has no record of it (`is_new`), or refuses. The
 * exit code; a refusal was shown. */
int missing_volume_check(const struct deploy_target *t, const struct deploy_process *p,
                         const Fly__V1__Volume *wanted, bool is_new);
/* For a volume that exists: warns if the process leaves another version's volume for it. */
void missing_volume_warn_of_upgrade(const struct deploy_target *t, const struct deploy_process *p,
                                    const Fly__V1__Volume *wanted);
/* The cluster places a volume anew only if the slice of its host was forgotten or retired.
 * `otherwise` is the answer if the edge does not tell. */
bool missing_volume_host_is_forgotten(struct command *command, uint32_t slice, bool otherwise);
/* The length of a volume's name without UPGRADED_VOLUME_INFIX and the version. */
size_t missing_volume_stem(const char *name);
/* Whether `a` is the same database's volume as `b`, from an earlier major version. */
bool missing_volume_precedes(const char *a, const char *b);

#endif
