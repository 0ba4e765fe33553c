/*
 * min_uptime - the setting that says how long a rollout observes replicas without a health check.
 *
 * No workload has it, so every rollout reads it from its release's record, also one that a changed
 * variable or a rollback starts.
 */
#ifndef FLY_CLIENT_DEPLOY_KEPT_MIN_UPTIME_H
#define FLY_CLIENT_DEPLOY_KEPT_MIN_UPTIME_H

#include "client/deploy/kept/record.h"

#define MIN_UPTIME_OPTION "min-uptime"
/* The member of a record with the value of flylight.toml or x-flylight, if that applied. */
#define RECORD_FILE_MIN_UPTIME "file_min_uptime"

/* Calls command_usage unless the text is a valid time. */
void min_uptime_check(const char *text);
/* As AppRollout.min_uptime_ms. `variables` are those of a release's main process. */
uint32_t min_uptime_read(const struct variables *variables);

#endif
