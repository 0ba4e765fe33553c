/* secret_references - says what a changed secret means for the ${NAME} in a Compose file. */
#ifndef FLY_CLIENT_COMMAND_APPS_SECRET_REFERENCES_H
#define FLY_CLIENT_COMMAND_APPS_SECRET_REFERENCES_H

#include "client/deploy/deploy_target.h"

/* For one service, after filled_apply has returned `seen`. `sets`: the secret is set, not unset. */
void secret_references_say(const struct deploy_target *t, const struct deploy_process *p,
                           const json_t *seen, const char *name, bool sets);

#endif
