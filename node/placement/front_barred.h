/* front_barred - tells a user that only the machines of other teams suit a request. */
#ifndef FLY_NODE_PLACEMENT_FRONT_BARRED_H
#define FLY_NODE_PLACEMENT_FRONT_BARRED_H

#include "node/placement/core/launch.h"
#include "node/server/handler.h"

/* The teams that the refusal below would name, or none. Returns `out`. */
char *front_barred_teams(const struct front *f, const struct launch_spec *spec,
                         char out[static FLY_TEAMS_SIZE]);
/* Sets the refusal if no machine of this user could ever take the launch, and another team's
 * could. False: that is not so, and `r` has not changed. */
bool front_barred_say(const struct front *f, const struct launch_spec *spec, const char *user,
                      struct refusal *r);
/* The same for a launch that has found no machine, whose refusal says so. */
void front_barred_explain(const struct front *f, const struct launch_spec *spec, struct refusal *r);

#endif
