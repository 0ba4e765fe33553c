/*
 * service_additions - the volumes and ports that `flyrpc apps set` has added to a Compose service.
 *
 * A project's record lists them by service, and a deploy copies them from the live release:
 *   "added":{"job":{"volumes":["uploads"],"ports":["1999/tcp"]}}
 */
#ifndef FLY_CLIENT_DEPLOY_KEPT_SERVICE_ADDITIONS_H
#define FLY_CLIENT_DEPLOY_KEPT_SERVICE_ADDITIONS_H

#include <jansson.h>

#include "fly/v1/common.pb-c.h"

/* The member of the option RECORD_COMPOSE. */
#define RECORD_ADDED "added"

/* Returns a service's new entry after a change of its workload, or NULL if that would be empty.
 * `entry` may be NULL. */
json_t *service_additions_update(const json_t *entry, const Fly__V1__Workload *before,
                                 const Fly__V1__Workload *after);
/* Gives `wanted` what the entry lists and `live` still has, unless the file now uses that name,
 * path or port. Describes each in the array `kept`, which may be NULL. Returns the new entry. */
json_t *service_additions_keep(const json_t *entry, const Fly__V1__Workload *live,
                               Fly__V1__Workload *wanted, json_t *kept);

#endif
