/* file_settings - where the settings of an app's files meet the options of a deploy. */
#ifndef FLY_CLIENT_DEPLOY_KEPT_FILE_SETTINGS_H
#define FLY_CLIENT_DEPLOY_KEPT_FILE_SETTINGS_H

#include "client/source/detect/app.h"
#include "client/workload/launch_options.h"

/* Adds a note to the app for each setting that an option overrides, or that a worker cannot use.
 * `options` is as in record.h. `input` must not have any value from the files yet. */
void file_settings_note_overrides(struct app *app, const json_t *options,
                                  const struct launch_input *input);
/* Applies app->scalars to the workload, unless options override them. Calls command_usage if one is
 * invalid. */
void file_settings_take_scalars(const struct app *app, const json_t *options,
                                struct launch_input *input);
/* Adds the files' environment variables, and reports those that already have another value. */
void file_settings_take_variables(const struct app *app, struct variables *variables,
                                  const struct command *command);
/* The files' settings that --plan --json shows nowhere else. The caller frees the object. */
json_t *file_settings_describe(const struct app *app);

#endif
