/* beside - relates a Compose file to the application in the same directory. */
#ifndef FLY_CLIENT_DEPLOY_PREPARE_BESIDE_H
#define FLY_CLIENT_DEPLOY_PREPARE_BESIDE_H

#include "client/deploy/prepare/deploy.h"

/* Whether a service of `config` (struct compose_project) builds or mounts the application in
 * `directory`, which is a real path. */
bool beside_runs_application(const json_t *config, const char *directory);

/* For a program whose volumes are known: sets d->alternative, and notes what the deploy leaves out
 * of a Compose file that runs the same application. */
void beside_note_left_out(struct deploy *d);

#endif
