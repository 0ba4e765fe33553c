#include "client/deploy/deploy_cron.h"

#include <stdio.h>
#include <string.h>

#include "client/work/work_plans.h"
#include "proto/auth/token_chain.h"
#include "proto/base/check.h"

bool deploy_queue(const struct command *command, const char *prefix, const char *app,
                  char out[static APP_QUEUE_SIZE])
{
    struct token_claims claims = {.subject = ""};

    (void)token_claims_peek(command->settings.token, &claims);
    return snprintf(out, APP_QUEUE_SIZE, "%s%s.%s", prefix, claims.subject, app) < APP_QUEUE_SIZE;
}

void deploy_cron_take(const struct command *command, const char *name, const struct app *app,
                      struct variables *v)
{
    static char before[APP_SCRIPT_SIZE];
    static char text[2 * APP_SCRIPT_SIZE];
    char queue[APP_QUEUE_SIZE];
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
        if (!deploy_queue(command, APP_CRON_QUEUE, name, queue)) {
            command_usage("with [cron], the user name and app name can have at most %zu characters "
                          "in total: deploy the app with a shorter name",
                          APP_QUEUE_SIZE - sizeof APP_CRON_QUEUE - 1);
        }
        if (!variables_take_image(v, text, &error)) {
            command_usage("[cron] %s: %s", entry, error.text);
        }
    }
}

/* One attempt: who lost sight of a run cannot tell whether it is over. */
static int plan(struct command *command, char *queue, const Fly__V1__Variable *one, json_t *kept)
{
    Fly__V1__WorkRequest q = FLY__V1__WORK_REQUEST__INIT;
    char times[APP_QUEUE_SIZE] = "";
    struct rpc_reply reply = {0};
    int code = EXIT_DONE;

    (void)sscanf(one->value, "# %63[^\n]", times);
    q.kind = FLY__V1__WORK_KIND__WORK_KIND_PLAN;
    q.queue = queue;
    q.plan = one->name + strlen(APP_CRON_VARIABLE);
    q.times = times;
    q.attempts = 1;
    q.data = (ProtobufCBinaryData){strlen(q.plan), (uint8_t *)q.plan};
    if (work_call(command, &q, &reply, &code) == FLY_OK && work_job_of(&reply) != NULL) {
        FLY_CHECK(json_object_set_new(kept, q.plan, json_string(work_job_of(&reply)->id)) == 0);
    }
    rpc_reply_fini(&reply);
    return code;
}

int deploy_cron_plan(struct command *command, const char *owner, const char *app,
                     const struct variables *v)
{
    char queue[APP_QUEUE_SIZE];
    int code = EXIT_DONE;

    if (snprintf(queue, sizeof queue, APP_CRON_QUEUE "%s.%s", owner, app) >= APP_QUEUE_SIZE) {
        return code;
    }
    json_t *kept = json_object();
    FLY_CHECK(kept != NULL);
    for (size_t i = 0; v != NULL && i < v->count && code == EXIT_DONE; i++) {
        if (strncmp(v->list[i]->name, APP_CRON_VARIABLE, strlen(APP_CRON_VARIABLE)) == 0) {
            code = plan(command, queue, v->list[i], kept);
        }
    }
    /* a plan that is left of an entry that is gone runs nothing */
    const bool left = code == EXIT_DONE && !work_plans_end(command, queue, NULL, kept);
    if (left && v == NULL) {
        command_say(command,
                    "schedules from the app's [cron] may remain: list them with `flyrpc work cron "
                    "%s`, and remove them with `flyrpc work cancel ID`",
                    queue);
    } else if (left && json_object_size(kept) > 0) {
        command_say(command, "a slice did not answer and may still have old [cron] schedules: "
                             "deploy again when the slice is reachable");
    }
    json_decref(kept);
    return code;
}
