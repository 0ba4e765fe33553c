#include "client/cli/overrides.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/config/context.h"
#include "proto/base/append.h"
#include "proto/base/check.h"

enum { SOURCE_SIZE = 96 };

static const char *value_of(const char *variable)
{
    const char *value = getenv(variable);

    return value != NULL ? value : "";
}

bool overrides_describe(const char *context, char out[static OVERRIDES_TEXT_SIZE])
{
    static const char *const variables[] = {"FLYRPC_EDGE", "FLYRPC_ADDR", "FLYRPC_TOKEN",
                                            "FLYRPC_CA"};
    const char *chosen = value_of("FLYRPC_CONTEXT");
    char names[SOURCE_SIZE] = "";
    size_t used = 0;

    for (size_t i = 0; i < FLY_ARRAY_COUNT(variables); i++) {
        if (value_of(variables[i])[0] != '\0') {
            fly_text_append(names, sizeof names, &used, " %s", variables[i]);
        }
    }
    if (chosen[0] != '\0' && strcmp(chosen, context) != 0) {
        fly_text_append(names, sizeof names, &used, " FLYRPC_CONTEXT");
    }
    (void)snprintf(
        out, OVERRIDES_TEXT_SIZE,
        "this shell's environment overrides the context %.63s: to use that login, run 'unset%s'",
        context, names);
    return used > 0 && context[0] != '\0';
}

bool overrides_describe_current(const struct settings *settings,
                                char out[static OVERRIDES_TEXT_SIZE])
{
    char context[CONTEXT_NAME_SIZE];

    context_current(context);
    return settings->context[0] == '\0' &&
           (settings->addr_source == SETTINGS_FROM_VARIABLE ||
            settings->token_source == SETTINGS_FROM_VARIABLE) &&
           overrides_describe(context, out);
}

static void name_source(enum settings_source source, const char *option, const char *variable,
                        char out[static SOURCE_SIZE])
{
    const char *const names[] = {
        [SETTINGS_UNSTATED] = "the calling program",
        [SETTINGS_FROM_OPTION] = option,
        [SETTINGS_FROM_VARIABLE] = variable,
        [SETTINGS_FROM_CONTEXT] = "the context ",
        [SETTINGS_FROM_USER_FILE] = "your flyrpc.json",
        [SETTINGS_FROM_MACHINE_FILE] = "/etc/flylight/flyrpc.json",
        [SETTINGS_FROM_OWN_NODE] = "this machine's node",
        [SETTINGS_FROM_DEFAULT] = "the defaults",
    };
    char context[CONTEXT_NAME_SIZE] = "";

    if (source == SETTINGS_FROM_CONTEXT) {
        context_current(context);
    }
    (void)snprintf(out, SOURCE_SIZE, "%.30s%.63s", names[source], context);
}

bool overrides_name_sources(const struct settings *settings, char out[static OVERRIDES_TEXT_SIZE])
{
    const bool has_token = settings->token[0] != '\0';
    char address[SOURCE_SIZE];
    char token[SOURCE_SIZE];

    name_source(settings->addr_source, "--addr",
                value_of("FLYRPC_EDGE")[0] != '\0' ? "FLYRPC_EDGE" : "FLYRPC_ADDR", address);
    name_source(settings->token_source,
                settings->token_file[0] != '\0' ? "--token-file" : "--token", "FLYRPC_TOKEN",
                token);
    (void)snprintf(out, OVERRIDES_TEXT_SIZE, "the address comes from %s, and %s%s", address,
                   has_token ? "the token from " : "there is no token", has_token ? token : "");
    return settings->addr_source != SETTINGS_UNSTATED;
}
