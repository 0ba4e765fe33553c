#include "client/deploy/request/request.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"

void request_add(struct deploy_request *request, const struct app_setting *setting,
                 const char *text)
{
    if (setting->alias_of != NULL) {
        text = setting->alias_value;
        setting = app_setting_named(setting->alias_of);
    }
    request->values =
        reallocarray(request->values, request->value_count + 1, sizeof *request->values);
    FLY_CHECK(request->values != NULL);
    request->values[request->value_count++] =
        (struct request_value){setting, text != NULL ? text : ""};
}

bool request_has(const struct deploy_request *request, const char *name)
{
    const struct app_setting *setting = app_setting_named(name);

    for (size_t i = 0; i < request->value_count; i++) {
        if (request->values[i].setting == setting) {
            return true;
        }
    }
    return false;
}
