#include "client/worker/arguments.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/usage.h"
#include "client/lib/output/exits.h"
#include "client/worker/named_settings.h"
#include "proto/base/check.h"
#include "proto/base/program.h"
#include "proto/base/reservation.h"

#define ACTION(name) FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_##name

static const struct action {
    const char *command;
    const char *subcommand; /* NULL: none */
} actions[] = {
    [ACTION(ROLLBACK)] = {"rollback", NULL},
    [ACTION(SCALE)] = {"scale", NULL},
    [ACTION(SET_ENV)] = {"env", "set"},
    [ACTION(UNSET_ENV)] = {"env", "unset"},
    [ACTION(SET_SECRETS)] = {"secrets", "set"},
    [ACTION(UNSET_SECRETS)] = {"secrets", "unset"},
    [ACTION(RESTART)] = {"restart", NULL},
    [ACTION(CONFIGURE)] = {"apps", "set"},
    [ACTION(RESTORE_TRASH)] = {"trash", "restore"},
    [ACTION(CHECK_IMAGES)] = {"apps", "outdated"},
    [ACTION(ADD_DATABASE)] = {"add", NULL},
};

static _Noreturn void refuse(const char *reason)
{
    fly_program_say("%s", reason);
    exit(EXIT_USAGE);
}

__attribute__((format(printf, 2, 3))) static void deploy_arguments_add(struct deploy_arguments *a,
                                                                       const char *format, ...)
{
    const size_t capacity = sizeof a->text - a->size;
    va_list values;

    va_start(values, format);
    const int size = vsnprintf(a->text + a->size, capacity, format, values);
    va_end(values);
    if (size < 0 || (size_t)size >= capacity || a->count > EDGE_WORKER_ARGUMENTS_MAX) {
        refuse("the node's request is too large");
    }
    a->list[a->count++] = a->text + a->size;
    a->size += (size_t)size + 1;
}

/* Every value without an option of its own comes through here, except a program's words after --.
 * The node's checks refuse such a request first. */
static void add_operand(struct deploy_arguments *a, const char *first, const char *separator,
                        const char *second)
{
    if (first[0] == '-') {
        refuse("a name or source in the request begins with -");
    }
    deploy_arguments_add(a, "%s%s%s", first, separator, second);
}

static void add_word(struct deploy_arguments *a, const char *word)
{
    add_operand(a, word, "", "");
}

/* With --OPTION=VALUE, no value can become an option. */
static void add_text(struct deploy_arguments *a, const char *option, const char *value)
{
    if (value[0] != '\0') {
        deploy_arguments_add(a, "--%s=%s", option, value);
    }
}

static void add_number(struct deploy_arguments *a, const char *option, uint64_t value,
                       const char *unit)
{
    if (value != 0) {
        deploy_arguments_add(a, "--%s=%" PRIu64 "%s", option, value, unit);
    }
}

static void add_variables(struct deploy_arguments *a, Fly__V1__DeployVariable *const *list,
                          size_t count)
{
    for (size_t i = 0; i < count; i++) {
        add_operand(a, list[i]->name, "=", list[i]->value);
    }
}

static void add_texts(struct deploy_arguments *a, const char *option, char *const *values,
                      size_t count)
{
    for (size_t i = 0; i < count; i++) {
        deploy_arguments_add(a, "--%s=%s", option, values[i]);
    }
}

static void add_change(struct deploy_arguments *a, const Fly__V1__StartDeployRequest *q)
{
    const Fly__V1__DeploySettings *s = q->settings;

    if (q->n_env + q->n_secrets + q->n_names > 0 && q->process[0] != '\0') {
        add_operand(a, q->app, "/", q->process);
    } else {
        add_word(a, q->app);
        add_text(a, "process", q->process);
    }
    if (q->restore_env) {
        deploy_arguments_add(a, "--restore-env");
    }
    if (q->with_data) {
        deploy_arguments_add(a, "--with-data");
    }
    if (s != NULL) {
        add_texts(a, "publish", s->publish, s->n_publish);
        add_texts(a, "unpublish", s->unpublish, s->n_unpublish);
        add_texts(a, "schedule", s->schedule, s->n_schedule);
        add_texts(a, "unschedule", s->unschedule, s->n_unschedule);
        add_texts(a, "volume", s->volume, s->n_volume);
        add_texts(a, "unmount", s->unmount, s->n_unmount);
    }
    if (q->release != 0 || q->n_count > 0) {
        deploy_arguments_add(a, "%u", q->n_count > 0 ? q->count[0] : q->release);
    }
    add_variables(a, q->env, q->n_env);
    add_variables(a, q->secrets, q->n_secrets);
    for (size_t i = 0; i < q->n_names; i++) {
        add_word(a, q->names[i]);
    }
    if (q->n_command > 0) {
        deploy_arguments_add(a, "--");
    }
    for (size_t i = 0; i < q->n_command; i++) {
        deploy_arguments_add(a, "%s", q->command[i]);
    }
}

static void add_database(struct deploy_arguments *a, const Fly__V1__StartDeployRequest *q)
{
    add_word(a, q->database->kind);
    deploy_arguments_add(a, "--to=%s%s%s", q->app, q->process[0] != '\0' ? "/" : "", q->process);
    add_text(a, "name", q->database->name);
    add_text(a, "variable", q->database->variable);
    add_text(a, "image", q->image);
}

static void add_request(struct deploy_arguments *a, const Fly__V1__StartDeployRequest *q)
{
    char cores[CORES_TEXT_SIZE];

    if ((size_t)q->action >= FLY_ARRAY_COUNT(actions) || actions[q->action].command == NULL) {
        refuse("flyrpc does not know the node's action");
    }
    const struct action *action = &actions[q->action];
    deploy_arguments_add(a, "%s", action->command);
    if (action->subcommand != NULL) {
        deploy_arguments_add(a, "%s", action->subcommand);
    }
    deploy_arguments_add(a, "--json");
    add_text(a, "region", q->region);
    add_number(a, "cores", q->cores, "");
    if (q->millicores != 0) {
        deploy_arguments_add(a, "--cores=%s", millicores_format(q->millicores, cores));
    }
    if (q->allow_downtime) {
        deploy_arguments_add(a, "--allow-downtime");
    }
    if (q->public_ports != FLY__V1__APP_PUBLIC__APP_PUBLIC_KEEP) {
        deploy_arguments_add(
            a, "%s",
            q->public_ports == FLY__V1__APP_PUBLIC__APP_PUBLIC_ON ? "--public" : "--unset=public");
    }
    add_number(a, "memory", q->memory_bytes, "B");
    usage_set("flyrpc", true); /* the node reads a refusal as JSON */
    for (size_t i = 0; i < q->n_options; i++) {
        const struct app_setting *setting = worker_named_setting(q, q->options[i]);
        deploy_arguments_add(a, "--%s%s%s", setting->name, setting->type == SETTING_FLAG ? "" : "=",
                             q->options[i]->value);
    }
    if (q->database != NULL) {
        add_database(a, q);
    } else if (q->trash_id[0] != '\0') {
        add_text(a, "name", q->trash_name);
        add_word(a, q->trash_id);
    } else {
        add_change(a, q);
    }
}

static void add_follow(struct deploy_arguments *a, const Fly__Worker__Follow *follow)
{
    static const char *const steps[] = {[FLY__WORKER__FOLLOW__STEP__SYNC] = "sync",
                                        [FLY__WORKER__FOLLOW__STEP__RECORD] = "record",
                                        [FLY__WORKER__FOLLOW__STEP__REVOKED] = "revoked"};

    if ((size_t)follow->step >= FLY_ARRAY_COUNT(steps)) {
        refuse("flyrpc does not know the node's action");
    }
    deploy_arguments_add(a, "follow");
    deploy_arguments_add(a, "%s", steps[follow->step]);
    if (follow->git_url[0] != '\0') {
        add_word(a, follow->git_url);
    }
    add_text(a, "branch", follow->branch);
    add_text(a, "app", follow->app);
}

static void add_command_line(struct deploy_arguments *a, ProtobufCBinaryData line)
{
    for (size_t at = 0; at < line.len;) {
        const char *word = (const char *)line.data + at;
        const size_t size = strnlen(word, line.len - at);
        deploy_arguments_add(a, "%.*s", (int)size, word);
        at += size + 1;
    }
}

void deploy_arguments_of(const Fly__Worker__Order *order, char *program, struct deploy_arguments *a)
{
    a->size = 0;
    a->count = 0;
    a->list[a->count++] = program;
    if (order->job_case == FLY__WORKER__ORDER__JOB_DEPLOY) {
        add_request(a, order->deploy);
    } else if (order->job_case == FLY__WORKER__ORDER__JOB_FOLLOW) {
        add_follow(a, order->follow);
    } else {
        FLY_CHECK(order->job_case == FLY__WORKER__ORDER__JOB_COMMAND_LINE);
        add_command_line(a, order->command_line);
    }
    a->list[a->count] = NULL;
}
