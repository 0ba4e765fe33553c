/*
 * narrowing - keeps a rollback or a restore from widening an audience: a private app stays private,
 * and a port on 127.0.0.1 stays there.
 */
#ifndef FLY_CLIENT_DEPLOY_KEPT_NARROWING_H
#define FLY_CLIENT_DEPLOY_KEPT_NARROWING_H

#include <jansson.h>
#include <stdbool.h>

#include "fly/v1/apps.pb-c.h"

/* Adapts a workload of an earlier release to the `live` one, which may be NULL. `is_main`: it
 * belongs to the first process. Appends a sentence to `notes` for each change, and returns whether
 * the workload has changed. */
bool narrowing_apply(const Fly__V1__AppRelease *live, Fly__V1__Workload *earlier, bool is_main,
                     json_t *notes);
/* The value of RECORD_VARIABLE with which later deploys keep the app private. It lasts until the
 * process ends. */
char *narrowing_private_record(const char *record);

#endif
