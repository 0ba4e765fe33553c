/* program_settings - takes the values of the rows PROGRAM_SETTING (client/lib/app_setting_rows.h).
 */
#ifndef FLY_CLIENT_WORKLOAD_PROGRAM_SETTINGS_H
#define FLY_CLIENT_WORKLOAD_PROGRAM_SETTINGS_H

#include "client/lib/app_settings.h"
#include "client/workload/launch_options.h"

/* Borrows `value`, which is "" for a flag. Does nothing for a row DEPLOY_SETTING. Calls
 * command_usage if the value is invalid.
 *
 * NULL restores the default. Only a setting of a process that is kept as an option takes NULL, and
 * not one that `needs_source` or is `detected`. */
void workload_setting_take(const struct app_setting *setting, const char *value,
                           struct launch_input *input);

#endif
