/* flyrpc secrets, env - the environment variables that all later releases of an app keep. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/arguments.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/deploy/deploy_rollout.h"
#include "client/redeploy/persistent.h"
#include "proto/base/check.h"

enum { KEY_SINGLE_HOST = 0x200, KEY_DOWNTIME, KEY_DETACH };

static struct deploy_target target;
static struct command command;
static struct variables given;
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

static void begin(const struct command_spec *spec, int argc, char **argv)
{
    command_begin(&command, spec, argc, argv);
    deploy_target_init_word(&target, &command, NULL);
}

/* --- list --- */

/* Reads the chosen process. */
static int read_app(void)
{
    int code = deploy_target_read(&target, DEPLOY_TO_READ);

    code = code == EXIT_DONE ? deploy_target_require(&target) : code;
    if (code == EXIT_DONE && target.service == NULL && !app_service_is_project(target.live)) {
        target.process_count = 1;
    }
    return code == EXIT_DONE ? deploy_target_load(&target) : code;
}

static void put_variable(const struct variables *variables, const Fly__V1__Variable *one,
                         size_t index)
{
    if (one->secret && command.json) {
        command_put_json_element(json_string(one->name), index);
    } else if (one->secret) {
        (void)puts(one->name);
    } else if (command.json) {
        command_put_json_element(json_pack("{s:s,s:s,s:b}", "name", one->name, "value", one->value,
                                           "persistent", persistent_has(variables, one->name)),
                                 index);
    } else {
        (void)printf("%s=", one->name);
        command_put_log_line(stdout, one->value, strlen(one->value));
    }
}

static int by_name(const void *a, const void *b)
{
    return strcmp((*(Fly__V1__Variable *const *)a)->name, (*(Fly__V1__Variable *const *)b)->name);
}

/* The secrets of a whole Compose project are those of all its services. */
static struct variables *listed_variables(bool secrets)
{
    struct variables *own = &deploy_target_chosen(&target)->program->variables;

    for (size_t i = 1; secrets && target.service == NULL && i < target.process_count; i++) {
        const struct variables *other = &target.processes[i].program->variables;
        for (size_t k = 0; k < other->count; k++) {
            if (other->list[k]->secret) {
                variables_replace(own, other->list[k]);
            }
        }
    }
    return own;
}

static int list(const struct command_spec *spec, int argc, char **argv, bool secrets)
{
    size_t count = 0;

    begin(spec, argc, argv);
    const int code = read_app();
    struct variables *variables = code == EXIT_DONE ? listed_variables(secrets) : &given;
    qsort((void *)variables->list, variables->count, sizeof(Fly__V1__Variable *), by_name);
    for (size_t i = 0; code == EXIT_DONE && i < variables->count; i++) {
        const Fly__V1__Variable *one = variables->list[i];
        if (secrets ? one->secret : !one->secret && !persistent_is_internal(one->name)) {
            put_variable(variables, one, count++);
        }
    }
    if (code == EXIT_DONE && command.json) {
        command_end_json_elements(count);
    }
    return command_end(&command, code);
}

/* --- set and unset --- */

static void refuse_secret(const struct deploy_target *t, const char *name)
{
    for (size_t i = 0; i < t->process_count && !t->secrets_change; i++) {
        const struct deploy_process *p = &t->processes[i];
        const Fly__V1__Variable *old = variables_get(&p->program->variables, name);
        if (old != NULL && old->secret && deploy_target_includes(t, p)) {
            command_usage("%.64s is a secret of %s: change it with `flyrpc secrets`", name,
                          t->name);
        }
    }
}

static void refuse_internal(const char *name)
{
    if (!target.secrets_change && persistent_is_internal(name)) {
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
    return deploy_target_load(t);
}

static int apply_set(struct deploy_target *t, void *user)
{
    const int code = load(t);

    (void)user;
    for (size_t i = 0; code == EXIT_DONE && i < given.count; i++) {
        refuse_secret(t, given.list[i]->name);
        for (size_t k = 0; k < t->process_count; k++) {
            if (deploy_target_includes(t, &t->processes[k])) {
                persistent_set(&t->processes[k].program->variables, given.list[i]);
            }
        }
    }
    return code;
}

static int apply_unset(struct deploy_target *t, void *user)
{
    const int code = load(t);

    (void)user;
    for (int i = 1; code == EXIT_DONE && i < command.word_count; i++) {
        const char *name = command.words[i];
        bool found = false;
        refuse_internal(name);
        refuse_secret(t, name);
        for (size_t k = 0; k < t->process_count; k++) {
            if (deploy_target_includes(t, &t->processes[k])) {
                found = persistent_unset(&t->processes[k].program->variables, name) || found;
            }
        }
        if (!found) {
            command_usage("%s has no %s %.64s: see `flyrpc %s list %s`", t->name,
                          t->secrets_change ? "secret" : "environment variable", name,
                          t->secrets_change ? "secrets" : "env", t->name);
        }
    }
    return code;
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
    for (size_t i = 0; i < given.count; i++) {
        refuse_internal(given.list[i]->name);
        given.list[i]->secret = secrets;
    }
}

/* `spec` has the command's texts. */
static int change(struct command_spec spec, int argc, char **argv, bool secrets, bool sets)
{
    spec.args_doc = sets ? "APP[/SERVICE] [NAME[=VALUE]...]" : "APP[/SERVICE] NAME...";
    spec.options = secrets ? secret_options : env_options;
    spec.take = take;
    spec.words_min = sets ? 1 : 2;
    spec.words_max = COMMAND_WORDS_MAX;
    begin(&spec, argc, argv);
    target.secrets_change = secrets;
    (void)snprintf(target.what, sizeof target.what, "%s changed",
                   secrets ? "secrets" : "environment variables");
    if (sets) {
        read_variables(secrets);
    }
    return command_end(&command,
                       deploy_rollout_change(&target, sets ? apply_set : apply_unset, NULL));
}

/* --- the commands --- */

static int secrets_list(int argc, char **argv)
{
    const struct command_spec spec = {.name = "flyrpc secrets list",
                                      .args_doc = "APP[/SERVICE]",
                                      .doc = "Lists the names of an app's secrets.",
                                      .words_min = 1,
                                      .words_max = 1};

    return list(&spec, argc, argv, true);
}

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

static int env_list(int argc, char **argv)
{
    const struct command_spec spec = {
        .name = "flyrpc env list",
        .args_doc = "APP[/SERVICE]",
        .doc = "Lists the environment variables of an app's main process, except its secrets.",
        .words_min = 1,
        .words_max = 1};

    return list(&spec, argc, argv, false);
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
        {"list", secrets_list, "List the names of secrets", "shop"},
        {"ls", secrets_list, NULL, NULL},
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
        {"list", env_list, "List environment variables", "shop"},
        {"ls", env_list, NULL, NULL},
        {"set", env_set, "Set environment variables", "shop LOG=debug"},
        {"unset", env_unset, "Remove environment variables", "shop LOG"},
    };

    return command_dispatch("flyrpc env",
                            "Manages the environment variables that later releases of an app keep.",
                            commands, FLY_ARRAY_COUNT(commands), argc, argv);
}
