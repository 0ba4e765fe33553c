/*
 * edit - changes the settings of a finished workload: a stored process for `flyrpc apps set`, or a
 * service that was translated from its Compose file.
 */
#ifndef FLY_CLIENT_DEPLOY_KEPT_EDIT_H
#define FLY_CLIENT_DEPLOY_KEPT_EDIT_H

#include <jansson.h>

#include "client/lib/app_settings.h"
#include "fly/v1/common.pb-c.h"

/* `changes` has the form of a record's options (record.h), in which null restores a default. The
 * workload borrows its texts. `may_get_check`: the image, which may have a check, is not read yet.
 * Calls command_usage if a setting is invalid, or would have no effect. */
void edit_workload(Fly__V1__Workload *workload, json_t *changes, bool may_get_check);

#endif
