#include "client/cli/hint.h"

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/advice.h"
#include "client/lib/app_settings.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/model/compat/sentences.h"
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

static size_t separator_size(const char *text)
{
    return starts_with(text, ", or ") ? strlen(", or ")
           : starts_with(text, "; ")  ? strlen("; ")
                                      : 0;
}

static bool clause_applies(const char *clause, const char *end)
{
    for (const char *at = clause; at < end; at++) {
        if (starts_with(at, "flyrpc ") || starts_with(at, "flynode ")) {
            return true;
        }
        const size_t size = at == clause || strchr(" (`", at[-1]) != NULL ? option_size(at) : 0;
        if (size > 0 && !accepts(at + 2, size)) {
            return false;
        }
    }
    return true;
}

void hint_fit(char *hint)
{
    char *out = hint;

    for (const char *at = hint; *at != '\0';) {
        const char *clause = at + separator_size(at);
        const char *end = clause;
        while (*end != '\0' && separator_size(end) == 0) {
            end++;
        }
        if (clause_applies(clause, end)) {
            const char *from = out == hint ? clause : at;
            memmove(out, from, (size_t)(end - from));
            out += end - from;
        }
        at = end;
    }
    *out = '\0';
    /* A command without --key chooses its idempotency keys itself. */
    char *key = strstr(hint, " with the same key");
    key = key != NULL ? key : strstr(hint, " with a fresh key");
    if (key != NULL && !accepts("key", strlen("key"))) {
        *key = '\0';
    }
}

const char *hint_skip_prefix(const char *message)
{
    const size_t size = option_size(message);

    if (size > 0 && starts_with(message + 2 + size, ": ") && !accepts(message + 2, size)) {
        return message + 2 + size + 2;
    }
    return message;
}

void hint_word_advice(struct failure *failure)
{
    const char *setting = failure->advice.setting;
    const char *value = failure->advice.value[0] != '\0' ? failure->advice.value : NULL;

    if (!advice_has_command_line() && app_setting_find(setting) != NULL) {
        (void)snprintf(failure->hint, sizeof failure->hint, "%s %s", failure->advice.lead,
                       ADVISE_SETTING(setting, value));
    }
}

void hint_explain_old_limit(struct failure *failure)
{
    if (failure->status == FLY_INVALID_ARGUMENT &&
        compat_refused_variables_size(failure->message) <= ENV_BYTES_MAX) {
        failure->cause = CAUSE(NEEDS_UPGRADE);
        (void)fly_copy_string(failure->hint, sizeof failure->hint,
                              "upgrade all nodes to 0.14.0, which allows this size");
    }
}
