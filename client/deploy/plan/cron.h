/*
 * cron - the [cron] of an app as variables of its release
 * (proto/model/app_cron.h).
 */
#ifndef FLY_CLIENT_DEPLOY_PLAN_CRON_H
#define FLY_CLIENT_DEPLOY_PLAN_CRON_H

#include "client/cli/command.h"
#include "client/source/detect/app.h"
#include "client/workload/variables.h"
#include "proto/model/app_cron.h"

/* The user's queue for this app, behind `prefix`. False: their names are too long for one. */
bool deploy_queue(const struct command *command, const char *prefix, const char *app,
                  char out[static APP_QUEUE_SIZE]);
/* Its entries become variables. May call command_usage. */
void deploy_cron_take(const struct app *app, struct variables *v);

#endif
