/* named_settings - the fields of a request's body that the table of settings defines. */
#ifndef FLY_DASH_API_APPS_NAMED_SETTINGS_H
#define FLY_DASH_API_APPS_NAMED_SETTINGS_H

#include "client/lib/app_settings.h"
#include "dash/api/input.h"
#include "fly/v1/deploys.pb-c.h"

enum { NAMED_SETTINGS_MAX = 128 };

struct named_settings {
    bool changes_app; /* the caller sets it: true for `apps set`, and false for a deploy */
    char keys[APP_SETTINGS_MAX][SETTING_KEY_SIZE];
    json_t *texts; /* owns the options' values */
    Fly__V1__DeployOption options[NAMED_SETTINGS_MAX];
    Fly__V1__DeployOption *list[NAMED_SETTINGS_MAX];
};

/* Writes a field for each setting, and returns their number. */
size_t named_settings_fields(struct named_settings *settings,
                             struct input_field out[static APP_SETTINGS_MAX]);
/* Sets request->options from a validated body, for the settings that have no field in the request.
 * False: the route refuses one, or there are too many, and the call has its response. */
bool named_settings_take(struct named_settings *settings, struct http_call *call,
                         const json_t *body, Fly__V1__StartDeployRequest *request);
void named_settings_fini(struct named_settings *settings);

#endif
