/* expectations - compares a new app's deploy with the way in which its authors run the app. */
#ifndef FLY_CLIENT_DEPLOY_PREPARE_EXPECTATIONS_H
#define FLY_CLIENT_DEPLOY_PREPARE_EXPECTATIONS_H

#include "client/deploy/prepare/deploy.h"

/* Notes the keys of `variables` that the deploy does not set, but never a value. `place` is where
 * the authors set them, such as "README.md:12". */
void expectations_note_variables(struct deploy *d, const char *place, json_t *variables);
/* Does that for the README's `docker run`, and sets `likely_server` of the target. */
void expectations_read(struct deploy *d);

#endif
