/* former_secrets - gives a new release the fingerprints of client/lib/release/secrecy.h. */
#ifndef FLY_CLIENT_DEPLOY_ROLLOUT_FORMER_SECRETS_H
#define FLY_CLIENT_DEPLOY_ROLLOUT_FORMER_SECRETS_H

#include "client/deploy/deploy_target.h"
#include "client/lib/release/secrecy.h"

/* Stores the result of secrecy_former in the main process's `variables`. Changes no digest. */
void former_secrets_write(struct variables *variables, struct secrecy_release before,
                          struct secrecy_release after, bool publishes);
/* The same for a new release or preset. Returns an exit code, and has shown any failure. */
int former_secrets_record(struct deploy_target *t);

#endif
