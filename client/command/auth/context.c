/* flyrpc context - the clusters that this user has signed in to. */
#include <stdio.h>
#include <string.h>

#include "client/cli/command.h"
#include "client/cli/dispatch.h"
#include "client/cli/overrides.h"
#include "client/cli/print.h"
#include "client/lib/config/context.h"
#include "client/lib/output/text.h"
#include "proto/auth/token_chain.h"
#include "proto/base/check.h"
#include "proto/base/time.h"

static int fail(struct command *command, const struct fly_error *error)
{
    struct failure failure = {.status = error->status, .connected = true};

    (void)fly_copy_string(failure.message, sizeof failure.message, error->text);
    return command_fail_as(command, &failure, EXIT_ERROR);
}

/* What a context's token says of itself; zero when it says nothing. */
static struct token_claims claims_of(const struct settings *settings)
{
    struct token_claims claims = {.scopes = 0};

    (void)token_claims_peek(settings->token, &claims);
    return claims;
}

static json_t *shape(const char *name, bool used, const struct settings *settings,
                     const struct token_claims *claims, const char *expires)
{
    char scope[TOKEN_SCOPES_TEXT_SIZE];

    token_scopes_format(claims->scopes, ',', scope);
    json_t *object =
        json_pack("{ss,sb,ss,ss,ss,ss}", "name", name, "used", used, "subject", claims->subject,
                  "scope", scope, "edges", settings->addr, "expires_at", expires);
    FLY_CHECK(object != NULL);
    return object;
}

/* A token from the environment or from this machine's node takes the place of the context's. */
static void say_user(const struct command *command)
{
    struct settings settings = {0};
    struct fly_error error = {0};
    const bool is_resolved = settings_resolve(&command->flags, &settings, &error) == FLY_OK;
    char overrides[OVERRIDES_TEXT_SIZE];
    const struct token_claims claims = claims_of(&settings);

    (void)fflush(stdout);
    if (!is_resolved) {
        command_say(command, "%s", error.text);
    } else if (claims.subject[0] != '\0') {
        command_say(command, "commands use a token of %s", claims.subject);
    } else {
        command_say(command, "you are not signed in: run 'flyrpc login INVITE'");
    }
    if (is_resolved && overrides_describe_current(&settings, overrides)) {
        command_say(command, "warning: %s", overrides);
    }
    explicit_bzero(&settings, sizeof settings);
}

static int list_contexts(int argc, char **argv, bool says_user)
{
    static const struct table_column columns[] = {
        {"USED", false}, {"NAME", false}, {"SUBJECT", false}, {"EXPIRES", false}, {"EDGES", false}};
    const struct command_spec spec = {
        .name = "flyrpc context list",
        .doc = "Lists the clusters that you are signed in to; * marks the current context.",
        .local = true,
    };
    static char names[CONTEXTS_MAX][CONTEXT_NAME_SIZE];
    char current[CONTEXT_NAME_SIZE];
    struct table *table = table_create(columns, FLY_ARRAY_COUNT(columns));
    json_t *array = json_array();
    struct command command;

    TABLE_RANK(table, "SUBJECT", "EXPIRES", "EDGES");
    table_set_content(table, "EXPIRES", TABLE_TIMES);
    table_set_content(table, "EDGES", TABLE_SENTENCES);
    FLY_CHECK(array != NULL);
    command_begin(&command, &spec, argc, argv);
    context_current(current);
    size_t count = context_names(names);
    for (size_t i = 0; i < count; i++) {
        struct settings settings = {0};
        struct fly_error error = {0};
        char expires[FLY_TIME_TEXT_SIZE] = "";
        if (context_read(names[i], &settings, &error) != FLY_OK) {
            command_say(&command, "%s", error.text);
            continue;
        }
        const struct token_claims claims = claims_of(&settings);
        bool used = strcmp(names[i], current) == 0;
        if (claims.expires_ms != 0) {
            fly_time_format(claims.expires_ms, expires);
        }
        FLY_CHECK(
            json_array_append_new(array, shape(names[i], used, &settings, &claims, expires)) == 0);
        FLY_CHECK(table_add(table, (const char *const[]){used ? "*" : "-", names[i], claims.subject,
                                                         expires, settings.addr}));
        explicit_bzero(&settings, sizeof settings);
    }
    if (command.json) {
        command_put_json_lines(array);
    } else {
        json_decref(array);
        table_print(table, stdout);
    }
    table_destroy(table);
    if (says_user) {
        say_user(&command);
    }
    return command_end(&command, EXIT_DONE);
}

static int list(int argc, char **argv)
{
    return list_contexts(argc, argv, false);
}

COMMAND_MAIN(command_whoami)
{
    return list_contexts(argc, argv, true);
}

static int use(int argc, char **argv)
{
    const struct command_spec spec = {
        .name = "flyrpc context use",
        .args_doc = "NAME",
        .doc = "Sets the current context.\v"
               "To select a context for one shell or one command, set FLYRPC_CONTEXT=NAME.",
        .words_min = 1,
        .words_max = 1,
        .local = true,
    };
    struct fly_error error = {0};
    struct command command;

    command_begin(&command, &spec, argc, argv);
    if (context_use(command.words[0], &error) != FLY_OK) {
        return command_end(&command, fail(&command, &error));
    }
    if (command.json) {
        command_put_json(json_pack("{ss}", "context", command.words[0]));
    } else {
        command_put_line("context", command.words[0]);
    }
    command_warn_of_overrides(&command, command.words[0]);
    return command_end(&command, EXIT_DONE);
}

static int drop(int argc, char **argv)
{
    const struct command_spec spec = {
        .name = "flyrpc context remove",
        .args_doc = "NAME",
        .doc = "Removes a context and its token.",
        .words_min = 1,
        .words_max = 1,
        .local = true,
    };
    struct settings settings = {0};
    struct fly_error error = {0};
    struct command command;

    command_begin(&command, &spec, argc, argv);
    enum fly_status status = context_read(command.words[0], &settings, &error);
    explicit_bzero(&settings, sizeof settings);
    if (status == FLY_NOT_FOUND || context_remove(command.words[0], &error) != FLY_OK) {
        return command_end(&command, fail(&command, &error));
    }
    if (command.json) {
        command_put_json(json_pack("{ss}", "removed", command.words[0]));
    } else {
        command_put_line("removed", command.words[0]);
    }
    return command_end(&command, EXIT_DONE);
}

COMMAND_MAIN(command_context)
{
    static const struct command_entry commands[] = {
        {"list", list, "List contexts", NULL},
        {"use", use, "Set the current context", "alpha"},
        {"remove", drop, "Remove a context and its token", "alpha"},
    };

    return command_dispatch("flyrpc context",
                            "Manages contexts: the clusters that you are signed in to.", commands,
                            FLY_ARRAY_COUNT(commands), argc, argv);
}
