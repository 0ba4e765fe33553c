/*
 * env_names - variables in which clients store their own data with a release. Since 0.14.0, hosts
 * pass neither of them to a program.
 */
#ifndef FLY_PROTO_MODEL_CONTAINER_ENV_NAMES_H
#define FLY_PROTO_MODEL_CONTAINER_ENV_NAMES_H

#include <stdbool.h>
#include <string.h>

#define ENV_SERVICE_RECORD "FLYLIGHT_SERVICE" /* client/redeploy/filled.h */
#define ENV_SECRETS_RECORD "FLYLIGHT_SECRETS" /* client/redeploy/service_secrets.h */

static inline bool env_is_withheld(const char *name)
{
    return strcmp(name, ENV_SERVICE_RECORD) == 0 || strcmp(name, ENV_SECRETS_RECORD) == 0;
}

#endif
