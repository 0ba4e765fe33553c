/* deploy_unfinished - recognizes a release that a killed command left behind before it was healthy.
 */
#ifndef FLY_CLIENT_DEPLOY_UNFINISHED_H
#define FLY_CLIENT_DEPLOY_UNFINISHED_H

#include "client/deploy/deploy_rollout.h"

/* The first replica of a release with a volume has this label, with the previous release's number.
 */
#define UNFINISHED_LABEL "replaces="

/* If the latest release is one, sets `r->unfinished`, and takes `r->current` and the app's size
 * from the release that it was to replace. When in doubt it changes nothing, because skipping a
 * release that was live would lose acknowledged secrets. */
void unfinished_skip(struct deploy_rollout *r);
/* Removes the unfinished release from its hosts, unless `release` is another attempt at it. */
void unfinished_drop(const struct deploy_rollout *r, const struct release *release);

#endif
