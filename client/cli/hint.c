#include "client/cli/hint.h"

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/advice.h"
#include "client/lib/app_settings.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/model/env.h"

static const char *options[HINT_OPTIONS_MAX];
static size_t option_count;

void hint_set_options(const char *const *names, size_t count)
{
    FLY_CHECK(count <= HINT_OPTIONS_MAX);
    for (option_count = 0; option_count < count; option_count++) {
        options[option_count] = names[option_count];
    }
}

static bool accepts(const char *name, size_t size)
{
    for (size_t i = 0; i < option_count; i++) {
        if (strlen(options[i]) == size && strncmp(options[i], name, size) == 0) {
            return true;
        }
    }
    return false;
}

static bool starts_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* The size of the name if `text` starts with "--name", else 0. */
static size_t option_size(const char *text)
{
    return starts_with(text, "--") ? strspn(text + 2, "abcdefghijklmnopqrstuvwxyz-") : 0;
}

const char *hint_skip_prefix(const char *message)
{
    const size_t size = option_size(message);

    if (size > 0 && starts_with(message + 2 + size, ": ") && !accepts(message + 2, size)) {
        return message + 2 + size + 2;
    }
    return message;
}

/* For a command that lacks the recommended option. NULL: the node's hint suits every command. */
static const char *hint_without_option(const char *setting)
{
    static const struct {
        const char *setting;
        const char *hint;
    } hints[] = {
        {"allow-downtime", "free capacity first"},
        {"disk", "free disk space on the host, or deploy the app with a smaller disk"},
        {"publish", "free that port, or deploy the app with another published port"},
    };

    for (size_t i = 0; i < FLY_ARRAY_COUNT(hints); i++) {
        if (strcmp(setting, hints[i].setting) == 0) {
            return hints[i].hint;
        }
    }
    return NULL;
}

void hint_word_advice(struct failure *failure)
{
    const char *setting = failure->advice.setting;
    const char *value = failure->advice.value[0] != '\0' ? failure->advice.value : NULL;
    const char *other = accepts(setting, strlen(setting)) ? NULL : hint_without_option(setting);

    if (!advice_has_command_line() && app_setting_find(setting) != NULL) {
        (void)snprintf(failure->hint, sizeof failure->hint, "%s %s", failure->advice.lead,
                       ADVISE_SETTING(setting, value));
    } else if (other != NULL) {
        (void)fly_copy_string(failure->hint, sizeof failure->hint, other);
    }
}

void hint_omit_launch_key(struct failure *failure)
{
    if (failure->reason == FLY__V1__REASON__REASON_KEY_EXPIRED ||
        failure->reason == FLY__V1__REASON__REASON_KEY_CANCELLED ||
        failure->reason == FLY__V1__REASON__REASON_OUTCOME_UNKNOWN) {
        (void)fly_copy_string(failure->hint, sizeof failure->hint, "try again");
    }
}
