/* setting_option - the command-line option of a setting (client/lib/app_settings.h). */
#ifndef FLY_CLIENT_CLI_SETTING_OPTION_H
#define FLY_CLIENT_CLI_SETTING_OPTION_H

#include <argp.h>

#include "client/lib/app_settings.h"

struct argp_option setting_option(const struct app_setting *setting);
/* NULL: the key is that of another option. */
const struct app_setting *setting_option_find(int key);
/* "port, health, ...": the names that --unset takes. */
const char *setting_option_unset_names(void);

#endif
