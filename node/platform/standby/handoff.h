/*
 * handoff - volumes that pass from one group of this host to another, or out of their group.
 */
#ifndef FLY_NODE_STANDBY_HANDOFF_H
#define FLY_NODE_STANDBY_HANDOFF_H

#include "node/platform/standby/parts.h"

/* Whether the step must wait for another group. The new group claims a volume before the former one
 * releases it, so that no VM starts in between, and tracks it only afterwards. */
bool handoff_delays(const struct group *g, enum duty_step step);
/* The volumes of a former primary that did not go to the new one, and that the app still uses on
 * this host. Returns how many there are. */
size_t handoff_staying(const struct group *g, const struct duty_facts *facts,
                       char *out[static STANDBY_VOLUMES_MAX]);

#endif
