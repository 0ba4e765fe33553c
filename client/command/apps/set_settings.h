/*
 * set_settings - the part of `flyrpc apps set` that changes kept options, links, sizes and regions.
 *
 * Call these after deploy_target_load. `chosen` is the process that the command names, or NULL.
 * They return whether the command has such a change, and may call command_usage.
 */
#ifndef FLY_CLIENT_COMMAND_APPS_SET_SETTINGS_H
#define FLY_CLIENT_COMMAND_APPS_SET_SETTINGS_H

#include "client/deploy/prepare/deploy.h"

/* Changes the workloads, and the record from which later deploys keep the options. */
bool set_options(struct deploy *d, const struct deploy_process *chosen);
bool set_links(struct deploy *d);
/* The count, the size, the regions and the failover. */
bool set_placement(struct deploy *d, struct deploy_process *chosen);
/* Stores `record` in the main process. */
void set_write_record(struct deploy_target *t, const json_t *record);

#endif
