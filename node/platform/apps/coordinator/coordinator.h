/* coordinator - what the other subjects of the node ask of that role. The loop's thread only. */
#ifndef FLY_NODE_APPS_COORDINATOR_COORDINATOR_H
#define FLY_NODE_APPS_COORDINATOR_COORDINATOR_H

#include <stdint.h>

#include "fly/v1/apps.pb-c.h"
#include "node/platform/standby/core/entry.h"

struct front;

/* As the primary of the standby group `id`, this node changes that very version of the app's
 * record itself. The caller repeats the call for as long as a withdrawal is needed. */
void reconciler_withdraw(struct front *f, const Fly__V1__App *app, uint64_t id,
                         enum withdrawal withdrawal);

#endif
