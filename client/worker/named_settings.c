#include "client/worker/named_settings.h"

#include <string.h>

#include "client/cli/command.h"

const struct app_setting *worker_named_setting(const Fly__V1__StartDeployRequest *request,
                                               const Fly__V1__DeployOption *option)
{
    const struct app_setting *setting = app_setting_find(option->name);
    const bool changes_app = request->action == FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_CONFIGURE;
    char text[SETTING_REASON_SIZE];

    if (setting == NULL) {
        command_usage("options: this edge knows no setting '%.40s'", option->name);
    }
    const char *reason = app_setting_refusal(setting, SETTING_IN_API, false, text);
    if (reason == NULL && changes_app) {
        reason = app_setting_refusal(setting, SETTING_IN_APPS_SET, false, text);
    }
    if (reason == NULL && app_setting_has_field(setting, changes_app)) {
        reason = "the request has a field for it";
    }
    if (reason != NULL) {
        command_usage("options: %s does not apply here: %s", setting->name, reason);
    }
    if (setting->type == SETTING_FLAG && option->value[0] != '\0') {
        command_usage("options: %s takes no value", setting->name);
    }
    /* NAME alone would pass on a variable of the worker's own environment. */
    if (setting->type == SETTING_VARIABLES && strchr(option->value, '=') == NULL) {
        command_usage("options: %s needs NAME=VALUE", setting->name);
    }
    if (request->follow && setting->scope == SETTING_OF_DEPLOY &&
        (strncmp(setting->name, "build-", strlen("build-")) == 0 ||
         strncmp(setting->name, "expect-", strlen("expect-")) == 0)) {
        command_usage("options: %s cannot be combined with follow, which does not repeat it",
                      setting->name);
    }
    return setting;
}
