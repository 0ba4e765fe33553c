/*
 * redeploy - stores the source with a release (client/lib/app_source.h), and redeploys it.
 *
 * A redeploy's request has a `source_version`. Unlike another deploy, it repeats the
 * variables of --env, and it fails if the app has got another source meanwhile.
 */
#ifndef FLY_CLIENT_DEPLOY_PREPARE_REDEPLOY_H
#define FLY_CLIENT_DEPLOY_PREPARE_REDEPLOY_H

#include "client/deploy/prepare/deploy.h"

/* Functions that return an int return an exit code, and have shown any failure. */

/* Makes the live release's files, with the edits, the deploy's source. */
int redeploy_restore_files(struct deploy *d);
/* Call both after each deploy_target_read_previous. They do nothing in another deploy. */
int redeploy_check_version(const struct deploy *d);
void redeploy_repeat_variables(struct deploy *d);

/* After record_write: adds the names of --env, --env-file and --build-arg to the record,
 * and the entry point of the app's file. */
void redeploy_note_options(const struct deploy *d, struct variables *variables);
/* Stores a Compose project's record, which it takes over, among the main process's complete
 * variables. NULL: the source is a repository. */
int redeploy_keep_files(struct deploy *d, json_t *record);
/* Whether the wanted release has other kept files than the live one. */
bool redeploy_files_differ(const struct deploy_target *t);

#endif
