/* flyrpc secrets - variables of an app that all its releases have. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/arguments.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/deploy/deploy_rollout.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

static struct deploy_rollout r;
static struct launch_input input;
static struct command command;
static bool allow_single_host;
static const struct argp_option options[] = {DEPLOY_SINGLE_HOST_OPTION(1), {0}};

/* Reads the app as it runs. */
static int begin(const struct command_spec *spec, int argc, char **argv)
{
    program_init(&input.program);
    command_begin(&command, spec, argc, argv);
    r = (struct deploy_rollout){.command = &command,
                                .input = &input,
                                .secrets_change = true,
                                .allow_single_host = allow_single_host,
                                .since_ms = fly_clock_boot_ms()};
    input.name = command_plain(command.words[0]);
    return deploy_rollout_latest(&r);
}

static int list(int argc, char **argv)
{
    const struct variables *variables = &input.program.variables;
    const struct command_spec spec = {.name = "flyrpc secrets list",
                                      .args_doc = "APP",
                                      .doc = "Lists the names of an app's secrets.",
                                      .words_min = 1,
                                      .words_max = 1};
    const int code = begin(&spec, argc, argv);
    size_t count = 0;

    for (size_t i = 0; code == EXIT_DONE && i < variables->count; i++) {
        const Fly__V1__Variable *one = variables->list[i];
        if (one->secret && command.json) {
            command_put_json_element(json_string(one->name), count++);
        } else if (one->secret) {
            (void)puts(one->name);
        }
    }
    if (code == EXIT_DONE && command.json) {
        command_end_json_elements(count);
    }
    return command_end(&command, code);
}

/* What stdin has, as --env-file takes it. */
static void take_stdin(struct variables *variables)
{
    struct variables file = {.count = 0};

    if (isatty(STDIN_FILENO) == 1) {
        (void)fputs("Enter one NAME=VALUE per line, then press Ctrl-D\n", stderr);
    }
    variables_take_file(&file, "/dev/stdin");
    if (file.count == 0) {
        command_usage("no secrets given: pass NAME=VALUE after %s, or on stdin", input.name);
    }
    for (size_t i = 0; i < file.count; i++) {
        (void)variables_drop(variables, file.list[i]->name);
        file.list[i]->secret = true;
        variables_take_over(variables, file.list[i]);
        free(file.list[i]);
    }
}

static int set(int argc, char **argv)
{
    struct variables *variables = &input.program.variables;
    const struct command_spec spec = {
        .name = "flyrpc secrets set",
        .args_doc = "APP [NAME[=VALUE]...]",
        .doc = "Sets secrets of an app and replaces its replicas to apply the change.\v"
               "NAME without a value takes the value from your environment, and NAME=- reads the "
               "value from stdin. Without names, reads the secrets from stdin, as in: flyrpc "
               "secrets set shop <.env",
        .options = options,
        .take = command_take_flag,
        .user = &allow_single_host,
        .words_min = 1,
        .words_max = COMMAND_WORDS_MAX};
    int code = begin(&spec, argc, argv);

    for (int i = 1; code == EXIT_DONE && i < command.word_count; i++) {
        variables_take_secret(variables, command.words[i]);
    }
    if (code == EXIT_DONE && command.word_count == 1) {
        take_stdin(variables);
    }
    code = code == EXIT_DONE ? deploy_rollout_run(&r) : code;
    return command_end(&command, code);
}

static int unset(int argc, char **argv)
{
    const struct command_spec spec = {
        .name = "flyrpc secrets unset",
        .args_doc = "APP NAME...",
        .doc = "Removes secrets from an app and replaces its replicas to apply the change.",
        .options = options,
        .take = command_take_flag,
        .user = &allow_single_host,
        .words_min = 2,
        .words_max = COMMAND_WORDS_MAX};
    int code = begin(&spec, argc, argv);

    for (int i = 1; code == EXIT_DONE && i < command.word_count; i++) {
        if (!variables_drop(&input.program.variables, command.words[i])) {
            command_usage("%s has no secret %.64s: see `flyrpc secrets list %s`", input.name,
                          command.words[i], input.name);
        }
    }
    code = code == EXIT_DONE ? deploy_rollout_run(&r) : code;
    return command_end(&command, code);
}

COMMAND_MAIN(command_secrets)
{
    static const struct command_entry commands[] = {
        {"list", list, "List the names of secrets", "shop"},
        {"ls", list, NULL, NULL},
        {"set", set, "Set secrets", "shop API_KEY=abc"},
        {"unset", unset, "Remove secrets", "shop API_KEY"},
    };

    return command_dispatch(
        "flyrpc secrets",
        "Manages secrets: environment variables shared by all releases of an app.", commands,
        FLY_ARRAY_COUNT(commands), argc, argv);
}
