/* options - the command line of a subcommand: its own options beside the shared ones, by argp. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/arguments.h"
#include "client/cli/command.h"
#include "client/cli/dispatch.h"
#include "client/cli/node_command.h"
#include "client/cli/time_argument.h"
#include "client/cli/usage.h"
#include "client/lib/output/holding.h"
#include "client/lib/session/session_distance.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/help.h"
#include "proto/base/text.h"
#include "proto/base/time.h"
#include "proto/wire/trace.h"

enum { TIMEOUT_DEFAULT_MS = 5000, TIMEOUT_MAX_MS = 3600000 };
enum { KEY_ADDR = 0x1000, KEY_CA, KEY_TOKEN, KEY_TOKEN_FILE, KEY_TIMEOUT, KEY_TRACE, KEY_JSON };

static const struct argp_option edge_options[] = {
    {"addr", KEY_ADDR, "ADDR", 0,
     "Edge address (host:port); repeat the option or use commas for several edges", 90},
    {"edge", KEY_ADDR, NULL, OPTION_ALIAS, NULL, 90},
    {"ca", KEY_CA, "FILE", 0,
     "The cluster's CA certificate (tls-ca.pem in a node's state directory)", 90},
    {"token", KEY_TOKEN, "TOKEN", 0,
     "Access token (visible to other users in ps; prefer FLYRPC_TOKEN)", 90},
    {"token-file", KEY_TOKEN_FILE, "FILE", 0, "Read the access token from this file", 90},
    {"timeout", KEY_TIMEOUT, "TIME", 0,
     "Time limit, such as 500ms, 5s or 2m (default: 5s for a call, 1m for a paginated list or for "
     "new replicas to become healthy)",
     90},
    {"trace", KEY_TRACE, "TRACEPARENT", OPTION_ARG_OPTIONAL,
     "Join this W3C trace; without a value, start a trace and print its id", 90},
    {0},
};
static const struct argp_option print_options[] = {
    {"json", KEY_JSON, NULL, 0, "Print JSON", 91},
    {NULL, 'j', NULL, OPTION_HIDDEN, NULL, 91},
    {0},
};
static struct argp_option app_options[] = {{"app", 'a', "APP", 0, NULL, 89}, {0}};

struct parse {
    const struct command_spec *spec;
    struct command *command;
    const char *app; /* -a */
};

static void take_setting(char *to, size_t max, const char *flag, const char *value)
{
    if (value[0] == '\0' || !fly_copy_string(to, max, value)) {
        command_usage("%s is empty or longer than %zu bytes", flag, max - 1);
    }
}

static int64_t parse_timeout(const char *source, const char *text)
{
    int64_t ms = 0;

    if (!fly_duration_parse(text, &ms) || ms > TIMEOUT_MAX_MS) {
        command_usage("%s: invalid duration '%.40s': must be at most 1h, such as 500ms, 5s or 2m",
                      source, text);
    }
    return ms;
}

static error_t parse_edge(int key, char *arg, struct argp_state *state)
{
    struct command *command = state->input;

    switch (key) {
    case KEY_ADDR:
        if (!settings_add_addr(&command->flags, arg)) {
            command_usage("--addr is empty or longer than %d bytes", SETTINGS_ADDR_SIZE - 1);
        }
        return 0;
    case KEY_CA:
        take_setting(command->flags.ca, sizeof command->flags.ca, "--ca", arg);
        return 0;
    case KEY_TOKEN:
        take_setting(command->flags.token, sizeof command->flags.token, "--token", arg);
        return 0;
    case KEY_TOKEN_FILE:
        take_setting(command->flags.token_file, sizeof command->flags.token_file, "--token-file",
                     arg);
        return 0;
    case KEY_TIMEOUT:
        command->timeout_given_ms = parse_timeout("--timeout", arg);
        command->timeout_ms = command->timeout_given_ms;
        return 0;
    case KEY_TRACE:
        command->trace_said = true;
        command->trace_given = arg != NULL;
        if (arg != NULL && !trace_parse(arg, strlen(arg), &command->trace)) {
            command_usage("--trace: '%.80s' is not a traceparent such as "
                          "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01",
                          arg);
        }
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

static error_t parse_print(int key, char *arg, struct argp_state *state)
{
    struct command *command = state->input;

    (void)arg;
    switch (key) {
    case KEY_JSON:
    case 'j':
        command->json = true;
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

static error_t parse_app(int key, char *arg, struct argp_state *state)
{
    struct parse *parse = state->input;

    if (key != 'a') {
        return ARGP_ERR_UNKNOWN;
    }
    if (arg[0] == '\0' || parse->app != NULL) {
        command_usage("--app takes the name of one app");
    }
    parse->app = arg;
    return 0;
}

static error_t parse_own(int key, char *arg, struct argp_state *state)
{
    struct parse *parse = state->input;
    const struct argp_option *own = parse->spec->options;

    switch (key) {
    case ARGP_KEY_INIT:
        state->child_inputs[0] = parse->command;
        if (!parse->spec->local) {
            state->child_inputs[1] = parse->command;
        }
        if (parse->spec->app != NULL) {
            state->child_inputs[2] = parse;
        }
        return 0;
    case ARGP_KEY_ARG:
        if (parse->command->word_count == 0) {
            command_check_first_word(arg);
        }
        if (parse->command->word_count == parse->spec->words_max) {
            const int count = parse->command->word_count;
            time_argument_check_rest(count > 0 ? parse->command->words[count - 1] : NULL, arg);
            usage_refuse_word(parse->spec, arg);
        }
        parse->command->words[parse->command->word_count++] = arg;
        return 0;
    default:
        for (; own != NULL && (own->name != NULL || own->key != 0); own++) {
            if (own->key == key && own->key != 0) {
                parse->spec->take(key, arg, parse->spec->user);
                return 0;
            }
        }
        return ARGP_ERR_UNKNOWN;
    }
}

static const char *typed_name(const struct command_spec *spec)
{
    return command_route()->spelling != NULL ? command_route()->spelling : spec->name;
}

/* Returns the value of -a, or NULL. */
static const char *parse_line(struct command *command, const struct command_spec *spec, int argc,
                              char **argv)
{
    struct parse parse = {.spec = spec, .command = command};
    const struct argp print_argp = {.options = print_options, .parser = parse_print};
    const struct argp edge_argp = {.options = edge_options, .parser = parse_edge};
    const struct argp app_argp = {.options = app_options, .parser = parse_app};
    const struct argp_child children[] = {{&print_argp, 0, NULL, 0},
                                          {spec->local ? NULL : &edge_argp, 0, NULL, 0},
                                          {spec->app != NULL ? &app_argp : NULL, 0, NULL, 0},
                                          {0}};
    const struct argp argp = {
        .options = spec->options,
        .parser = parse_own,
        .args_doc = spec->args_doc,
        .doc = spec->doc,
        .children = children,
    };
    const struct fly_help help = {
        .example = spec->example != NULL ? spec->example : command_route()->example,
        .usual = spec->usual,
        .groups = spec->groups,
        .same_as = strcmp(typed_name(spec), spec->name) != 0 ? spec->name : NULL,
        .only_options = command_route()->ends_help,
    };

    FLY_CHECK(spec->app == NULL || !spec->local);
    app_options[0].doc = spec->app != NULL ? spec->app->help : NULL;
    argv[0] = (char *)(uintptr_t)typed_name(spec);
    argp_err_exit_status = EXIT_USAGE;
    if (fly_help_parse(&argp, help, argc, argv, &parse) != 0) {
        command_usage("invalid command line");
    }
    return parse.app;
}

/* Puts the app, unless it is NULL, before the other arguments, and checks their number. */
static void complete_words(struct command *command, const struct command_spec *spec,
                           const char *app)
{
    if (app != NULL && command->word_count == spec->words_max) {
        if (spec->program) {
            usage_refuse_word(spec, command->words[0]);
        }
        command_usage("too many arguments: the app is already %.80s", app);
    }
    if (app != NULL) {
        memmove((void *)(command->words + 1), (const void *)command->words,
                (size_t)command->word_count++ * sizeof command->words[0]);
        command->words[0] = app;
        command->names_app = true;
    }
    if (command->word_count < spec->words_min) {
        command_usage("%s is missing", spec->args_doc);
    }
}

/* --trace, then FLYRPC_TRACEPARENT, then TRACEPARENT: the last one is for everybody, and who cannot
 * read it begins a trace of his own (W3C Trace Context, 4.3). */
static void begin_trace(struct command *command)
{
    const char *ours = getenv("FLYRPC_TRACEPARENT");
    const char *all = getenv("TRACEPARENT");
    char text[TRACE_TEXT_SIZE];

    if (!command->trace_said && ours != NULL && ours[0] != '\0') {
        command->trace_given = trace_parse(ours, strlen(ours), &command->trace);
        if (!command->trace_given) {
            command_usage("FLYRPC_TRACEPARENT: '%.80s' is not a traceparent", ours);
        }
    } else if (!command->trace_said && all != NULL) {
        command->trace_given = trace_parse(all, strlen(all), &command->trace);
    }
    if (command->trace_given) {
        session_trace(&command->session, &command->trace);
    } else if (command->trace_said) {
        command->trace = command->session.trace;
        session_trace(&command->session, &command->trace);
        trace_format(&command->trace, text);
        command_say(command, "trace %s", text);
    }
}

static void prepare_session(struct command *command, bool over_nng)
{
    const char *timeout = getenv("FLYRPC_TIMEOUT");
    struct fly_error error = {0};

    if (command->timeout_given_ms == 0 && timeout != NULL && timeout[0] != '\0') {
        command->timeout_ms = parse_timeout("FLYRPC_TIMEOUT", timeout);
    }
    if (settings_resolve(&command->flags, &command->settings, &error) != FLY_OK) {
        command_usage("%s", error.text);
    }
    if (address_list_check(command->settings.addr, &error) != FLY_OK ||
        (command->settings.ca[0] != '\0' &&
         settings_read_ca(command->settings.ca, command->ca_pem, &error) != FLY_OK)) {
        command_usage("%s", error.text);
    }
    if (command->timeout_given_ms != 0) {
        session_set_user_deadline(fly_clock_boot_ms() + command->timeout_ms);
    }
    session_init(&command->session, command->settings.addr, command->settings.token);
    command->session.ca_pem = command->ca_pem[0] != '\0' ? command->ca_pem : NULL;
    command->session.prefers_nng =
        over_nng && command->settings.transport != SETTINGS_TRANSPORT_SOCKET;
    begin_trace(command);
}

void command_begin_for_node(struct command *command, const char *name, const char *app)
{
    *command = (struct command){.name = name, .json = true, .timeout_ms = TIMEOUT_DEFAULT_MS};
    usage_set(name, true);
    if (app != NULL) {
        command->words[command->word_count++] = app;
        command->takes_app = true;
    }
    prepare_session(command, false);
    command->settings.addr_source = command->settings.token_source = SETTINGS_UNSTATED;
}

/* A command that runs another as one of its steps passes its own name as the program's name. */
static const char *name_in_messages(const struct command_spec *spec)
{
    static const char prefix[] = "flyrpc ";

    return strncmp(program_invocation_name, prefix, strlen(prefix)) == 0 ? program_invocation_name
                                                                         : typed_name(spec);
}

void command_begin(struct command *command, const struct command_spec *spec, int argc, char **argv)
{
    const struct argp_option *const tables[] = {spec->options,
                                                spec->app != NULL ? app_options : NULL,
                                                spec->local ? NULL : edge_options, print_options};

    *command = (struct command){.name = name_in_messages(spec), .timeout_ms = TIMEOUT_DEFAULT_MS};
    usage_set_name(typed_name(spec));
    if (!spec->bare_program) { /* or the words may be the program's */
        argc = time_argument_join(tables, FLY_ARRAY_COUNT(tables), argc, argv);
    }
    int end = usage_check(spec, tables, FLY_ARRAY_COUNT(tables), argc, argv);
    if (spec->program && end < argc) {
        const int first = strcmp(argv[end], "--") == 0 ? end + 1 : end;
        command->program = argv + first;
        command->program_count = (size_t)(argc - first);
        if (first > end) {
            argv[end] = NULL;
        }
        argc = end;
    }
    const char *app = parse_line(command, spec, argc, argv);
    usage_set(command->name, command->json);
    if (!command->json) {
        holding_use_local_times();
    }
    command->takes_app = spec->app != NULL;
    const bool finds_app = app == NULL && spec->app != NULL && spec->app->find != NULL;
    if (!finds_app) {
        complete_words(command, spec, app);
    }
    if (spec->local) {
        return;
    }
    prepare_session(command, spec->over_nng);
    if (finds_app) {
        complete_words(command, spec, spec->app->find(command, spec));
    }
}

const char *command_filter(const char *option, const char *value)
{
    if (command_plain(value)[0] == '\0' || strlen(value) >= FLY_NAME_SIZE) {
        command_usage("%s: a name has 1 to %d characters", option, FLY_NAME_SIZE - 1);
    }
    return value;
}

const char *command_plain(const char *value)
{
    fly_text_plain((char *)(uintptr_t)value);
    return value;
}
