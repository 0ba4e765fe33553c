/* rollback_keeps - what a rollback takes from the live release: secrets, and one-shot services. */
#ifndef FLY_CLIENT_COMMAND_ROLLBACK_ROLLBACK_KEEPS_H
#define FLY_CLIENT_COMMAND_ROLLBACK_ROLLBACK_KEEPS_H

#include "client/deploy/deploy_target.h"

/* The processes get the current secrets, and unless `restores_env` is set, the current variables of
 * `flyrpc env`. */

/* All processes of `t` are those of the earlier release `number`. With `keeps_jobs`, a service that
 * runs to completion keeps its live version: an old migration may refuse the newer data.
 * Returns an exit code, and has shown any failure. */
int rollback_keep_in_release(struct deploy_target *t, uint32_t number, bool restores_env,
                             bool keeps_jobs);
/* `earlier` replaces the live service `now`, and takes its place in the project. `notes` receives
 * sentences for the user. */
void rollback_keep_in_service(struct program *earlier, const struct program *now, bool restores_env,
                              json_t *notes);
/* Narrows the ports of a process of the earlier release `number` to the live audiences. Call it
 * once `t->of` is set. */
void rollback_keep_audience(struct deploy_target *t, struct deploy_process *p, uint32_t number,
                            json_t *notes);
void rollback_say(const struct deploy_target *t, const json_t *notes);
/* Where either release is a Compose project: every process keeps the live links. */
void rollback_keep_links(struct deploy_target *t);

#endif
