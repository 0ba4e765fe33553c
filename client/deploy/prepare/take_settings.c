#include "client/deploy/prepare/take_settings.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "client/cli/arguments.h"
#include "client/cli/setting_option.h"
#include "client/deploy/kept/publishing.h"
#include "client/deploy/kept/record.h"
#include "client/deploy/prepare/expected.h"
#include "client/deploy/source/submodules.h"
#include "client/workload/program_settings.h"
#include "proto/base/append.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/time.h"
#include "proto/model/failover.h"
#include "proto/model/min_uptime_limits.h"
#include "proto/model/word_list.h"

typedef void take_function(struct deploy *d, const struct request_value *value);

/* --- the app --- */

static void take_failover(struct deploy *d, const struct request_value *value)
{
    int64_t ms = 0;

    if (strcasecmp(value->text, "off") == 0) {
        d->failover = FLY__V1__APP_FAILOVER__APP_FAILOVER_OFF;
    } else if (strcasecmp(value->text, "default") == 0) {
        d->failover = FLY__V1__APP_FAILOVER__APP_FAILOVER_DEFAULT;
    } else if (fly_duration_parse(value->text, &ms) && ms >= FAILOVER_MIN_S * 1000 &&
               ms <= FAILOVER_MAX_S * 1000) {
        d->failover = FLY__V1__APP_FAILOVER__APP_FAILOVER_LEASE;
    } else {
        command_usage("--failover: invalid duration '%.40s': must be 10s to 1h, such as 60s, or "
                      "off, or default",
                      value->text);
    }
    d->failover_given = true;
    d->failover_s = (uint32_t)(ms / 1000);
}

static void take_protect(struct deploy *d, const struct request_value *value)
{
    (void)value;
    d->protects = true;
}

static void take_protect_sync(struct deploy *d, const struct request_value *value)
{
    (void)value;
    d->protects_sync = true;
}

static void take_public(struct deploy *d, const struct request_value *value)
{
    (void)value;
    d->public_ports = FLY__V1__APP_PUBLIC__APP_PUBLIC_ON;
}

static void take_min_uptime(struct deploy *d, const struct request_value *value)
{
    int64_t ms = 0;

    if (!fly_duration_parse(value->text, &ms) || ms < MIN_UPTIME_SHORTEST_MS ||
        ms > MIN_UPTIME_LONGEST_MS) {
        command_usage("--min-uptime: invalid duration '%.40s': must be 1s to 1h, such as 30s",
                      value->text);
    }
    record_set(d->plan.options, value->setting->name, value->text);
}

static void take_network(struct deploy *d, const struct request_value *value)
{
    d->target.network =
        strcmp(value->text, "routed") == 0 ? DEPLOY_NETWORK_ROUTED : DEPLOY_NETWORK_RELAYED;
}

static void take_ports(struct deploy *d, const struct request_value *value)
{
    publishing_take(d->plan.options, value->setting->name, value->text);
}

static void take_secret(struct deploy *d, const struct request_value *value)
{
    if (d->secret_count == FLY_ARRAY_COUNT(d->secrets)) {
        command_usage("a program can have at most %d environment variables",
                      WORKLOAD_VARIABLES_MAX);
    }
    d->secrets[d->secret_count++] = value->text;
}

/* --- the source and its build --- */

static void take_selection(struct deploy *d, const struct request_value *value)
{
    if (value->text[0] == '\0') {
        command_usage("--%s: the value is empty", value->setting->name);
    }
    record_append(d->compose, value->setting->name, value->text);
}

static void take_private_submodule(struct deploy *d, const struct request_value *value)
{
    if (!submodules_url_ok(value->text)) {
        command_usage(
            "--private-submodule: expected the whole URL of a repository, without a password");
    }
    record_append(d->plan.options, value->setting->name, value->text);
}

static void take_build_target(struct deploy *d, const struct request_value *value)
{
    record_set(d->plan.options, value->setting->name, command_plain(value->text));
}

static void take_build_arg(struct deploy *d, const struct request_value *value)
{
    deploy_source_take_build_arg(&d->plan.build_args, value->text);
}

static void take_builder(struct deploy *d, const struct request_value *value)
{
    d->plan.builder.place = strcmp(value->text, "host") == 0 ? BUILDER_HOST : BUILDER_LOCAL;
}

static void take_build_timeout(struct deploy *d, const struct request_value *value)
{
    builder_take_timeout(&d->plan.builder, value->text);
}

static void take_pull(struct deploy *d, const struct request_value *value)
{
    d->pull = value->text;
    d->plan.input.program.live.pull =
        strcmp(value->text, "always") == 0 ? IMAGE_PULL_ALWAYS : IMAGE_PULL_MISSING;
}

static void take_branch(struct deploy *d, const struct request_value *value)
{
    d->plan.branch = command_plain(value->text);
}

static void take_follow(struct deploy *d, const struct request_value *value)
{
    take_branch(d, value);
    d->follows = true;
}

static void take_isolated(struct deploy *d, const struct request_value *value)
{
    (void)value;
    d->plan.isolated = true;
}

/* --- removals --- */

/* Also takes a setting's key in files, and its field in the HTTP API. */
static const struct app_setting *find_any_name(const char *word)
{
    char key[SETTING_KEY_SIZE];

    for (size_t i = 0; i < app_setting_count; i++) {
        if (strcmp(app_setting_key(&app_settings[i], key), word) == 0 ||
            strcmp(app_setting_api_name(&app_settings[i], key), word) == 0) {
            return &app_settings[i];
        }
    }
    return app_setting_find(word);
}

static void take_unset(struct deploy *d, const struct request_value *value)
{
    const char *rest = value->text;
    char word[WORD_LIST_WORD_SIZE] = "";
    char text[SETTING_REASON_SIZE];

    (void)word_list_next(&rest, word);
    do {
        const struct app_setting *setting = find_any_name(word);
        if (setting == NULL) {
            command_usage("--unset: '%.40s' is not one of %s; see also --unmount and --unlink",
                          word, setting_option_unset_names());
        }
        const char *reason = app_setting_refusal(setting, SETTING_IN_UNSET, false, text);
        if (reason != NULL) {
            command_usage("--unset %s: %s", word, reason);
        }
        record_set(d->inherit.unset, setting->name, NULL);
        d->unsets_private = d->unsets_private || strcmp(setting->name, "private") == 0;
    } while (word_list_next(&rest, word));
}

static void add_name(json_t *names, const struct request_value *value)
{
    if (json_array_append_new(names, json_string(value->text)) != 0) {
        command_usage("--%s takes a name", value->setting->name);
    }
}

static void take_unmount(struct deploy *d, const struct request_value *value)
{
    add_name(d->inherit.unmount, value);
}

static void take_unlink(struct deploy *d, const struct request_value *value)
{
    add_name(d->inherit.unlink, value);
}

/* --- how the command works --- */

static void take_plan(struct deploy *d, const struct request_value *value)
{
    (void)value;
    d->inherit.only_plan = true;
}

static void take_write_dockerfile(struct deploy *d, const struct request_value *value)
{
    take_plan(d, value);
    d->plan.runtime.writes = true;
}

static void take_recreate(struct deploy *d, const struct request_value *value)
{
    (void)value;
    d->target.recreates = true;
}

static void take_single_host(struct deploy *d, const struct request_value *value)
{
    (void)value;
    d->target.allow_single_host = true;
}

static void take_downtime(struct deploy *d, const struct request_value *value)
{
    (void)value;
    d->target.allow_downtime = true;
}

static void take_required_snapshot(struct deploy *d, const struct request_value *value)
{
    (void)value;
    (void)d; /* it is the default */
}

static void take_skipped_snapshot(struct deploy *d, const struct request_value *value)
{
    (void)value;
    d->target.skips_snapshot = true;
}

static void take_detach(struct deploy *d, const struct request_value *value)
{
    (void)value;
    d->target.detaches = true;
}

/* --- the table --- */

#define PROGRAM_SETTING(take, ...) NULL,
#define DEPLOY_SETTING(take, ...) take,
static take_function *const functions[] = {
#include "client/lib/app_setting_rows.h"
};

static void check_choice(const struct app_setting *setting, const char *text)
{
    char listed[SETTING_REASON_SIZE] = "";
    size_t used = 0;

    for (const char *at = setting->value_name; *at != '\0'; at += strspn(at, "|")) {
        const size_t size = strcspn(at, "|");
        if (size == strlen(text) && strncmp(at, text, size) == 0) {
            return;
        }
        fly_text_append(listed, sizeof listed, &used, "%s%.*s", used > 0 ? ", " : "", (int)size,
                        at);
        at += size;
    }
    command_usage("--%s: '%.40s' is not one of %s", setting->name, text, listed);
}

void deploy_take_setting(struct deploy *d, const struct app_setting *setting, const char *text)
{
    take_function *const take = functions[setting - app_settings];

    if (setting->type == SETTING_CHOICE) {
        check_choice(setting, text);
    }
    workload_setting_take(setting, text, &d->plan.input);
    if (setting->type == SETTING_NUMBER && command_number(text, 9) > setting->max) {
        command_usage("--%s: the limit is %u", setting->name, setting->max);
    }
    if (take != NULL) {
        take(d, &(struct request_value){setting, text});
    } else if (setting->kept == SETTING_KEPT_AS_OPTION && setting->type == SETTING_LIST) {
        record_append(d->plan.options, setting->name, text);
    } else if (setting->kept == SETTING_KEPT_AS_OPTION) {
        record_set(d->plan.options, setting->name, text);
    }
}

/* --- the whole request --- */

static void refuse_conflicts(const struct deploy *d)
{
    const json_t *given = d->plan.options;
    bool once = json_array_size(d->inherit.unmount) + json_array_size(d->inherit.unlink) > 0;
    const char *name = NULL;
    json_t *value = NULL;

    publishing_check(given);
    if (d->public_ports == FLY__V1__APP_PUBLIC__APP_PUBLIC_ON &&
        (json_object_get(given, "private") != NULL ||
         json_object_get(d->inherit.unset, "public") != NULL)) {
        command_usage("--public cannot be combined with --private or --unset public");
    }
    once = once || json_object_get(given, "unpublish") != NULL;
    if (d->follows && d->plan.word == NULL) {
        command_usage("--follow requires a git repository: flyrpc deploy --follow main https://…");
    }
    for (size_t i = 0; i < d->secret_count; i++) {
        once = once || variables_reads_stdin(d->secrets[i]);
    }
    if (d->follows && d->target.allow_downtime) {
        command_usage("--follow cannot be combined with --allow-downtime");
    }
    if (d->target.skips_snapshot && (d->follows || request_has(d->request, "require-snapshot"))) {
        command_usage("--skip-snapshot cannot be combined with --follow or --require-snapshot");
    }
    if (d->follows &&
        (request_has(d->request, "expect-commit") || request_has(d->request, "expect-image"))) {
        command_usage("--follow cannot be combined with --expect-commit or --expect-image");
    }
    if (d->plan.runtime.writes && (d->follows || json_object_get(given, "runtime") != NULL)) {
        command_usage("--write-dockerfile cannot be combined with --follow or --runtime");
    }
    if (d->plan.isolated && d->plan.builder.place == BUILDER_LOCAL) {
        command_usage("--isolated cannot be combined with --builder local");
    }
    if (d->follows && d->pull != NULL) {
        command_usage("--follow cannot be combined with --pull: set pull_policy in the project");
    }
    if (d->follows && once) {
        command_usage("--follow repeats the deploy, but --unmount, --unlink, --unpublish and "
                      "--secret NAME=- work only once: deploy with them first");
    }
    if (json_object_get(given, "worker") != NULL &&
        (json_object_get(given, "port") != NULL || json_object_get(given, "health") != NULL)) {
        command_usage("--worker cannot be combined with --port or --health");
    }
    json_object_foreach(d->inherit.unset, name, value)
    {
        const char *option = strcmp(name, RECORD_COMPOSE) == 0 ? "file" : name;
        if ((json_object_get(given, name) != NULL && strcmp(name, "publish") != 0) ||
            json_object_get(d->compose, option) != NULL) {
            command_usage("--unset %s: this command line also sets it", name);
        }
    }
}

struct deploy *deploy_create(struct command *command, const struct deploy_request *request)
{
    struct deploy *d = deploy_allocate(sizeof *d);

    d->request = request;
    d->command = command;
    d->compose = json_object();
    d->plan.options = json_object();
    d->plan.kept = json_array();
    d->plan.word = request->source;
    d->plan.trust = request->trust;
    d->plan.isolated = request->trust != REQUEST_OWN_SOURCE;
    d->inherit = (struct deploy_inherit){.plan = &d->plan,
                                         .target = &d->target,
                                         .unset = json_object(),
                                         .unmount = json_array(),
                                         .unlink = json_array()};
    d->redeploy = (struct redeploy){.version = request->source_version, .edits = request->edits};
    d->target.beside = request->beside;
    d->target.only_new = request->only_new;
    d->target.hides_result = request->hides_result;
    d->target.stays_stopped = request->stays_stopped;
    (void)fly_copy_string(d->target.what, sizeof d->target.what,
                          request->what != NULL ? request->what : "");
    d->inherit.keeps_env = request->keeps_env;
    d->target.approve = request->approve;
    d->target.approver = request->approver;
    d->target.since_ms = fly_clock_boot_ms();
    program_init(&d->plan.input.program);
    for (size_t i = 0; i < request->value_count; i++) {
        deploy_take_setting(d, request->values[i].setting, request->values[i].text);
    }
    if (request->command_count > 0) {
        record_set_command(d->plan.options, request->command, request->command_count);
    }
    refuse_conflicts(d);
    if (json_object_del(d->inherit.unset, "public") == 0) {
        d->public_ports = FLY__V1__APP_PUBLIC__APP_PUBLIC_OFF;
    }
    return d;
}

static void refuse_setting(const char *prefix, const struct app_setting *setting,
                           enum setting_entry entry, bool is_project)
{
    char text[SETTING_REASON_SIZE];
    const char *reason = app_setting_refusal(setting, entry, is_project, text);
    const bool is_command = setting->type == SETTING_WORDS && strcmp(prefix, "--") == 0;

    if (reason != NULL) {
        command_usage("%s%s does not apply %s: %s", is_command ? "a command after " : prefix,
                      is_command ? "--" : setting->name,
                      reason == setting->not_for_compose ? "to a Compose project" : "here", reason);
    }
}

void deploy_refuse_settings(const struct deploy *d, enum setting_entry entry, bool is_project)
{
    const char *name = NULL;
    const json_t *unused = NULL;

    if (d->request->command_count > 0) {
        refuse_setting("--", app_setting_named("command"), entry, is_project);
    }
    for (size_t i = 0; i < d->request->value_count; i++) {
        refuse_setting("--", d->request->values[i].setting, entry, is_project);
    }
    json_object_foreach(d->inherit.unset, name, unused)
    {
        refuse_setting("--unset ", app_setting_named(name),
                       entry == SETTING_IN_DEPLOY ? SETTING_IN_UNSET : entry, is_project);
    }
}
