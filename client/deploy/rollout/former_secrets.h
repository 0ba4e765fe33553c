/* former_secrets - gives a new release the fingerprints of client/lib/release/secrecy.h. */
#ifndef FLY_CLIENT_DEPLOY_ROLLOUT_FORMER_SECRETS_H
#define FLY_CLIENT_DEPLOY_ROLLOUT_FORMER_SECRETS_H

#include "client/deploy/deploy_target.h"

/* Changes no digest. Returns an exit code, and has shown any failure. */
int former_secrets_record(struct deploy_target *t);

#endif
