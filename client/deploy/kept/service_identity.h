/* service_identity - recognises a Compose service under another name, by its image and volumes. */
#ifndef FLY_CLIENT_DEPLOY_KEPT_SERVICE_IDENTITY_H
#define FLY_CLIENT_DEPLOY_KEPT_SERVICE_IDENTITY_H

#include "client/deploy/kept/service_secrets.h"

/* The service as an entry of "removed". It lasts until the process ends. */
json_t *service_identity_describe(const char *app, const struct secrets_process *p);
bool service_identity_equal(const json_t *a, const json_t *b);

#endif
