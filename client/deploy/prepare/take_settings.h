/* take_settings - takes the values of the table (client/lib/app_settings.h) into a deploy. */
#ifndef FLY_CLIENT_DEPLOY_PREPARE_TAKE_SETTINGS_H
#define FLY_CLIENT_DEPLOY_PREPARE_TAKE_SETTINGS_H

#include "client/deploy/prepare/deploy.h"

/* These call command_usage for an invalid value. */

/* A deploy with the request's settings, which lasts until the process ends. Refuses settings that
 * contradict each other. */
struct deploy *deploy_create(struct command *command, const struct deploy_request *request);
/* Takes one more value, and adds it to d->plan.options if later deploys keep it as an option. */
void deploy_take_setting(struct deploy *d, const struct app_setting *setting, const char *text);
/* Refuses the request's first setting that the entry point does not take for this kind of app. */
void deploy_refuse_settings(const struct deploy *d, enum setting_entry entry, bool is_project);

#endif
