#include "client/deploy/plan/cron.h"

#include <stdio.h>
#include <string.h>

#include "proto/auth/token_chain.h"

bool deploy_queue(const struct command *command, const char *prefix, const char *app,
                  char out[static APP_QUEUE_SIZE])
{
    struct token_claims claims = {.subject = ""};

    (void)token_claims_peek(command->settings.token, &claims);
    return snprintf(out, APP_QUEUE_SIZE, "%s%s.%s", prefix, claims.subject, app) < APP_QUEUE_SIZE;
}

void deploy_cron_take(const struct app *app, struct variables *v)
{
    static char before[APP_SCRIPT_SIZE];
    static char text[2 * APP_SCRIPT_SIZE];
    struct fly_error error = {0};
    const char *entry = NULL;
    json_t *value = NULL;

    if (app->kind == APP_PROGRAM) {
        app_script_beside(before);
    }
    json_object_foreach(app->cron, entry, value)
    {
        const char *times = json_string_value(value);
        const int size = (int)strcspn(times, "\n");
        (void)snprintf(text, sizeof text, APP_CRON_VARIABLE "%s=# %.*s\n%s%s", entry, size, times,
                       before, times + size + 1);
        if (!variables_take_image(v, text, &error)) {
            command_usage("[cron] %s: %s", entry, error.text);
        }
    }
}
