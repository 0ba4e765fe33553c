/* flyrpc secrets, env - the environment variables that all later releases of an app keep. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/apps/app_argument.h"
#include "client/apps/database_secrets.h"
#include "client/cli/arguments.h"
#include "client/cli/dispatch.h"
#include "client/cli/node_command.h"
#include "client/cli/redact.h"
#include "client/command/apps/orders.h"
#include "client/command/apps/secret_references.h"
#include "client/command/apps/variable_list.h"
#include "client/deploy/kept/built_with.h"
#include "client/deploy/kept/filled.h"
#include "client/deploy/kept/persistent.h"
#include "client/deploy/rollout/rollout.h"
#include "client/lib/advice.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/model/container/env_names.h"

enum { KEY_SINGLE_HOST = 0x200, KEY_DOWNTIME, KEY_DETACH };

static struct deploy_target target;
static struct command command;
static struct variables given;
static const char *const *names; /* to unset */
static size_t name_count;
static struct secrets_process processes[DEPLOY_PROCESSES_MAX];
static struct service_secrets owners;
static const char *named_service; /* of `unset`, for which it may be a removed one */
static const struct argp_option secret_options[] = {DEPLOY_SINGLE_HOST_OPTION(KEY_SINGLE_HOST),
                                                    DEPLOY_DOWNTIME_OPTION(KEY_DOWNTIME),
                                                    DEPLOY_DETACH_OPTION(KEY_DETACH),
                                                    {0}};
static const struct argp_option env_options[] = {
    DEPLOY_DOWNTIME_OPTION(KEY_DOWNTIME), DEPLOY_DETACH_OPTION(KEY_DETACH), {0}};

static void take(int key, const char *value, void *user)
{
    (void)value;
    (void)user;
    *(key == KEY_DETACH     ? &target.detaches
      : key == KEY_DOWNTIME ? &target.allow_downtime
                            : &target.allow_single_host) = true;
}

/* --- set and unset --- */

static void refuse_secret(const struct deploy_target *t, const char *name)
{
    for (size_t i = 0; i < t->process_count && !t->secrets_change; i++) {
        const struct deploy_process *p = &t->processes[i];
        const Fly__V1__Variable *old = variables_get(&p->program->variables, name);
        if (old != NULL && old->secret && deploy_target_includes(t, p)) {
            command_usage("%.64s is a secret of %s: change it with %s", name, t->name,
                          ADVISE_ACTION(ADVICE_CHANGE_SECRET));
        }
    }
}

static void refuse_internal(const char *name)
{
    if (env_is_withheld(name) || env_is_sealed(name) ||
        (!target.secrets_change && persistent_is_internal(name))) {
        command_usage("environment variable %.64s: names that begin with FLYLIGHT_ are reserved",
                      name);
    }
}

/* The processes of other apps share their variables, and the next deploy would restore that. */
static int load(struct deploy_target *t)
{
    if (t->service != NULL && !app_service_is_project(t->live)) {
        command_usage("only the services of a Compose project have variables of their own");
    }
    const int code = deploy_target_load(t);
    if (code == EXIT_DONE) {
        variable_list_read_owners(t, processes, &owners);
    }
    return code;
}

static void clear_filled(const struct deploy_target *t)
{
    for (size_t i = 0; i < t->process_count; i++) {
        filled_clear(t->processes[i].program);
    }
}

/* Fills the services again, and records which secrets belong to single services. */
static void finish(struct deploy_target *t)
{
    const size_t count = given.count > 0 ? given.count : name_count;

    for (size_t i = 0; i < t->process_count; i++) {
        const json_t *seen = filled_apply(t->processes[i].program);
        for (size_t k = 0; k < count && t->secrets_change; k++) {
            secret_references_say(t, &t->processes[i], seen,
                                  given.count > 0 ? given.list[k]->name : names[k],
                                  given.count > 0);
        }
    }
    t->record_changes = service_secrets_write(&owners, processes, t->process_count);
}

static void share(const struct deploy_target *t, const char *name)
{
    const bool was_own = json_object_get(owners.own, name) != NULL;

    if (service_secrets_share(&owners, name) || was_own) {
        command_say(t->command,
                    "%s now applies to all services, and replaces the values that were set for "
                    "single services",
                    name);
    }
}

/* Before the change. `after` is NULL for a removal. A build gets no secrets. */
static void say_if_built_with(struct deploy_target *t, const char *name,
                              const Fly__V1__Variable *after)
{
    const Fly__V1__Variable *before =
        variables_get(&deploy_target_chosen(t)->program->variables, name);
    const char *old_value = before != NULL && !before->secret ? before->value : NULL;
    const char *new_value = after != NULL && !after->secret ? after->value : NULL;
    const bool changes = old_value != NULL && new_value != NULL ? strcmp(old_value, new_value) != 0
                                                                : old_value != new_value;

    if (changes && built_with_note_change(&t->processes[0].program->variables, name)) {
        command_say(t->command,
                    "the build of %s gets %.64s too, and this command does not build: if the build "
                    "uses the variable, deploy again to build with the change",
                    t->name, name);
    }
}

static int apply_set(struct deploy_target *t, void *user)
{
    const int code = load(t);

    (void)user;
    if (code != EXIT_DONE) {
        return code;
    }
    for (size_t i = 0; i < given.count; i++) {
        refuse_secret(t, given.list[i]->name);
        say_if_built_with(t, given.list[i]->name, given.list[i]);
        database_secrets_warn(t->command, t->view.app, given.list[i]->name);
    }
    clear_filled(t);
    for (size_t i = 0; i < given.count; i++) {
        if (t->service != NULL) {
            service_secrets_separate(&owners, given.list[i]->name);
        } else {
            share(t, given.list[i]->name);
        }
        for (size_t k = 0; k < t->process_count; k++) {
            if (deploy_target_includes(t, &t->processes[k])) {
                persistent_set(&t->processes[k].program->variables, given.list[i]);
            }
        }
    }
    finish(t);
    return EXIT_DONE;
}

static _Noreturn void refuse_missing(const struct deploy_target *t, const char *name)
{
    command_usage("%s has no %s %.64s: see `flyrpc %s list %s`", t->name,
                  t->secrets_change ? "secret" : "environment variable", name,
                  t->secrets_change ? "secrets" : "env", t->name);
}

static void unset_one(struct deploy_target *t, const char *name)
{
    bool found = t->service == NULL && service_secrets_share(&owners, name);
    const char *filled = NULL;

    for (size_t i = 0; i < t->process_count; i++) {
        struct variables *variables = &t->processes[i].program->variables;
        if (!deploy_target_includes(t, &t->processes[i])) {
            continue;
        }
        if (filled_has(filled_read(variables), name)) {
            filled = t->processes[i].name;
        } else {
            found = persistent_unset(variables, name) || found;
        }
    }
    if (!found && filled != NULL) {
        command_usage("the Compose file fills %.64s of %s with another secret: unset that secret, "
                      "or change the file",
                      name, filled);
    }
    if (!found) {
        refuse_missing(t, name);
    }
    if (t->service != NULL) {
        service_secrets_separate(&owners, name);
    }
}

static void unset_removed(struct deploy_target *t, json_t *variables)
{
    for (size_t i = 0; i < name_count; i++) {
        if (json_object_del(variables, names[i]) != 0) {
            refuse_missing(t, names[i]);
        }
    }
    t->record_changes = service_secrets_write(&owners, processes, t->process_count);
    t->service = t->processes[0].name; /* it stores the record */
}

static int apply_unset(struct deploy_target *t, void *user)
{
    (void)user;
    t->service = named_service;
    const int code = load(t);
    if (code != EXIT_DONE) {
        return code;
    }
    json_t *removed = t->service != NULL ? service_secrets_of_removed(&owners, t->service) : NULL;
    if (removed != NULL) {
        unset_removed(t, removed);
        return EXIT_DONE;
    }
    if (t->service != NULL) {
        app_service_require(t->view.app, t->service);
    }
    for (size_t i = 0; i < name_count; i++) {
        refuse_internal(names[i]);
        refuse_secret(t, names[i]);
        say_if_built_with(t, names[i], NULL);
        unset_one(t, names[i]);
    }
    clear_filled(t);
    finish(t);
    return EXIT_DONE;
}

/* The arguments, or else the lines of stdin as --env-file takes them. */
static void read_variables(bool secrets)
{
    for (int i = 1; i < command.word_count; i++) {
        secrets ? variables_take_secret(&given, command.words[i])
                : variables_take(&given, command.words[i]);
    }
    if (command.word_count == 1) {
        if (isatty(STDIN_FILENO) == 1) {
            (void)fputs("Enter one NAME=VALUE per line, then press Ctrl-D\n", stderr);
        }
        variables_take_file(&given, "/dev/stdin");
    }
    if (given.count == 0) {
        command_usage("no %s given: pass NAME=VALUE after %s, or on stdin",
                      secrets ? "secrets" : "environment variables", target.name);
    }
}

/* NAME=VALUE, or a NAME that no app can have. */
static bool is_variable(const char *word)
{
    static const char letters[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_";

    return strchr(word, '=') != NULL ||
           (word[0] != '\0' && word[strspn(word, letters)] == '\0' && !fly_name_ok(word));
}

static int run(bool secrets, bool sets)
{
    target.secrets_change = secrets;
    target.needs_no_release = true;
    (void)snprintf(target.what, sizeof target.what, "%s changed",
                   secrets ? "secrets" : "environment variables");
    for (size_t i = 0; i < given.count; i++) {
        refuse_internal(given.list[i]->name);
        given.list[i]->secret = secrets;
    }
    if (!sets) {
        named_service = target.service;
        target.service = NULL;
    }
    const int code = deploy_rollout_change(&target, sets ? apply_set : apply_unset, NULL);
    if (code == EXIT_ERROR && secrets && sets && target.view.app != NULL &&
        target.process_count == 0) {
        command_say(&command,
                    "hint: give the secrets of a first release with `flyrpc deploy --secret NAME`");
    }
    return command_end(&command, code);
}

/* `spec` has the command's texts. */
static int change(struct command_spec spec, int argc, char **argv, bool secrets, bool sets)
{
    spec.args_doc = sets ? "APP[/SERVICE] [NAME[=VALUE]...]" : "APP[/SERVICE] NAME...";
    spec.options = secrets ? secret_options : env_options;
    spec.take = take;
    spec.app = &app_argument;
    spec.follows_app = is_variable;
    spec.words_min = sets ? 1 : 2;
    spec.words_max = COMMAND_VARIABLE_WORDS_MAX;
    command_begin(&command, &spec, argc, argv);
    deploy_target_init_word(&target, &command, NULL);
    if (sets) {
        read_variables(secrets);
    } else {
        names = command.words + 1;
        name_count = (size_t)command.word_count - 1;
    }
    return run(secrets, sets);
}

static void take_ordered(Fly__V1__DeployVariable *const *list, size_t count, bool secrets)
{
    for (size_t i = 0; i < count; i++) {
        char *text = NULL;
        FLY_CHECK(asprintf(&text, "%s=%s", list[i]->name, list[i]->value) > 0);
        redact_learn_value(text, true);
        secrets ? variables_take_secret(&given, text) : variables_take(&given, text);
        free(text);
    }
}

int variables_order_main(const Fly__V1__StartDeployRequest *order)
{
    const bool secrets = order->action == FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_SET_SECRETS ||
                         order->action == FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_UNSET_SECRETS;
    const bool sets = order->n_names == 0;

    if (secrets) {
        command_begin_for_node(&command, sets ? "flyrpc secrets set" : "flyrpc secrets unset",
                               order->app);
    } else {
        command_begin_for_node(&command, sets ? "flyrpc env set" : "flyrpc env unset", order->app);
    }
    target.allow_downtime = order->allow_downtime;
    deploy_target_init_word(&target, &command, order->process[0] != '\0' ? order->process : NULL);
    take_ordered(order->env, order->n_env, false);
    take_ordered(order->secrets, order->n_secrets, true);
    names = (const char *const *)order->names;
    name_count = order->n_names;
    return run(secrets, sets);
}

/* --- the commands --- */

static int secrets_set(int argc, char **argv)
{
    const struct command_spec spec = {
        .name = "flyrpc secrets set",
        .doc = "Sets secrets of an app and replaces its replicas to apply the change.\v"
               "NAME without a value takes the value from your environment, and NAME=- reads the "
               "value from stdin. Without names, reads the secrets from stdin, as in: flyrpc "
               "secrets set shop <.env"};

    return change(spec, argc, argv, true, true);
}

static int secrets_unset(int argc, char **argv)
{
    const struct command_spec spec = {
        .name = "flyrpc secrets unset",
        .doc = "Removes secrets from an app and replaces its replicas to apply the change."};

    return change(spec, argc, argv, true, false);
}

static int env_set(int argc, char **argv)
{
    const struct command_spec spec = {
        .name = "flyrpc env set",
        .doc = "Sets environment variables of an app and replaces its replicas to apply the "
               "change.\v"
               "Later deploys and rollbacks keep the variables. NAME without a value takes the "
               "value from your environment. Without names, reads NAME=VALUE lines from stdin."};

    return change(spec, argc, argv, false, true);
}

static int env_unset(int argc, char **argv)
{
    const struct command_spec spec = {
        .name = "flyrpc env unset",
        .doc = "Removes environment variables from an app and replaces its replicas to apply the "
               "change.\v"
               "A variable that [env] or the image sets returns with the next deploy."};

    return change(spec, argc, argv, false, false);
}

COMMAND_MAIN(command_secrets)
{
    static const struct command_entry commands[] = {
        {"list", secrets_list_main, "List the names of secrets", "shop"},
        {"set", secrets_set, "Set secrets", "shop API_KEY=abc"},
        {"unset", secrets_unset, "Remove secrets", "shop API_KEY"},
    };

    return command_dispatch(
        "flyrpc secrets",
        "Manages secrets: environment variables shared by all releases of an app.", commands,
        FLY_ARRAY_COUNT(commands), argc, argv);
}

COMMAND_MAIN(command_env)
{
    static const struct command_entry commands[] = {
        {"list", env_list_main, "List environment variables", "shop"},
        {"set", env_set, "Set environment variables", "shop LOG=debug"},
        {"unset", env_unset, "Remove environment variables", "shop LOG"},
    };

    return command_dispatch("flyrpc env",
                            "Manages the environment variables that later releases of an app keep.",
                            commands, FLY_ARRAY_COUNT(commands), argc, argv);
}
