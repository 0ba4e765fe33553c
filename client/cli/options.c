/*
 * options - the command line of a subcommand: its own options beside the shared ones, by argp.
 *
 * argp reports a bad option in its own words and only on stderr; so options are looked over here
 * first, which gives one form of error, a near miss, and the JSON that a program asked for.
 */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/arguments.h"
#include "client/cli/command.h"
#include "client/cli/dispatch.h"
#include "client/cli/hint.h"
#include "client/cli/print.h"
#include "client/cli/redact.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/text.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/help.h"
#include "proto/base/text.h"
#include "proto/base/time.h"
#include "proto/wire/trace.h"

enum { TIMEOUT_DEFAULT_MS = 5000, TIMEOUT_MAX_MS = 3600000, OPTIONS_MAX = HINT_OPTIONS_MAX };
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
     "Timeout, such as 500ms, 5s or 2m (default 5s; 1m for paginated lists)", 90},
    {"trace", KEY_TRACE, "TRACEPARENT", OPTION_ARG_OPTIONAL,
     "Join this W3C trace; without a value, start a trace and print its id", 90},
    {0},
};
static const struct argp_option print_options[] = {
    {"json", KEY_JSON, NULL, 0, "Print JSON", 91},
    {NULL, 'j', NULL, OPTION_HIDDEN, NULL, 91},
    {0},
};

/* What command_usage needs when something is wrong before a struct command is whole. */
static const char *usage_name = "flyrpc";
static bool usage_json;
static const char *usage_example; /* of the entry that led here */

struct parse {
    const struct command_spec *spec;
    struct command *command;
};

_Noreturn void command_usage(const char *format, ...)
{
    struct failure failure = {.status = FLY_INVALID_ARGUMENT};
    char text[RPC_TEXT_SIZE];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    redact(text, sizeof text);
    text_clean(hint_skip_prefix(text), failure.message, sizeof failure.message);
    (void)fprintf(stderr, "%s: %s\nTry '%s --help'.\n", usage_name, failure.message, usage_name);
    if (usage_json) {
        json_t *object = shape_error(&failure);
        (void)json_object_set_new(json_object_get(object, "error"), "reason", json_string("USAGE"));
        command_put_json(object);
    }
    exit(EXIT_USAGE);
}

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

static _Noreturn void refuse_word(const struct command_spec *spec, const char *word)
{
    if (spec->words_max >= COMMAND_WORDS_MAX) {
        command_usage("too many arguments: the limit is %d", spec->words_max);
    }
    command_usage("unexpected argument '%.80s'", word);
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
        return 0;
    case ARGP_KEY_ARG:
        if (parse->command->word_count == parse->spec->words_max) {
            refuse_word(parse->spec, arg);
        }
        parse->command->words[parse->command->word_count++] = arg;
        return 0;
    case ARGP_KEY_END:
        if (parse->command->word_count < parse->spec->words_min) {
            command_usage("%s is missing", parse->spec->args_doc);
        }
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

struct known {
    const char *names[OPTIONS_MAX];
    bool valued[OPTIONS_MAX];
    bool optional[OPTIONS_MAX]; /* its value only behind = */
    char letters[OPTIONS_MAX];
    size_t count;
};

static void know(struct known *known, const struct argp_option *options)
{
    bool valued = false;
    bool optional = false;

    for (; options != NULL && (options->name != NULL || options->key != 0); options++) {
        /* an alias has its original's value */
        valued = (options->flags & OPTION_ALIAS) != 0 ? valued : options->arg != NULL;
        optional = (options->flags & OPTION_ARG_OPTIONAL) != 0;
        if (options->key > ' ' && options->key < 0x7f) {
            size_t letters = strlen(known->letters);
            FLY_CHECK(letters + 1 < sizeof known->letters);
            known->letters[letters] = (char)options->key;
        }
        if (options->name != NULL) {
            FLY_CHECK(known->count < OPTIONS_MAX);
            known->valued[known->count] = valued;
            known->optional[known->count] = optional;
            known->names[known->count++] = options->name;
        }
    }
}

/* The option that `name` of `size` bytes means, as getopt_long has it: exactly, or as the only one
 * that begins so. -1: none; -2: several. */
static int find_option(const struct known *known, const char *name, size_t size)
{
    int found = -1;

    for (size_t i = 0; i < known->count; i++) {
        if (strncmp(known->names[i], name, size) != 0) {
            continue;
        }
        if (strlen(known->names[i]) == size) {
            return (int)i;
        }
        found = found == -1 ? (int)i : -2;
    }
    return found;
}

/* Refuses one "--name[=value]"; says whether the next word is its value. */
static bool check_long(const struct known *known, const char *word)
{
    const char *name = word + 2;
    size_t size = strcspn(name, "=");
    int at = find_option(known, name, size);
    char typed[64];

    if (at == -2) {
        command_usage("option '--%.*s' is ambiguous", (int)size, name);
    }
    if (at == -1) {
        (void)snprintf(typed, sizeof typed, "%.*s", (int)size, name);
        const char *near = text_nearest(typed, known->names, known->count);
        if (near != NULL) {
            command_usage("unknown option '--%s'; did you mean '--%s'?", typed, near);
        }
        command_usage("unknown option '--%s'", typed);
    }
    if (name[size] == '=' && !known->valued[at]) {
        command_usage("option '--%s' takes no value", known->names[at]);
    }
    return known->valued[at] && !known->optional[at] && name[size] != '=';
}

/* Returns where the options end: at --, or at argc. */
static int check_options(const struct command_spec *spec, int argc, char **argv)
{
    static const struct argp_option builtin[] = {
        {.name = "help", .arg = "all", .flags = OPTION_ARG_OPTIONAL},
        {.name = "usage"},
        {.name = "version"},
        {0}};
    struct known known = {.letters = "jh?V"};
    int i = 1;

    know(&known, spec->options);
    know(&known, spec->local ? NULL : edge_options);
    know(&known, print_options);
    know(&known, builtin);
    hint_set_options(known.names, known.count);
    for (int k = 1; k < argc && !(spec->program && strcmp(argv[k], "--") == 0); k++) {
        usage_json = usage_json || strcmp(argv[k], "--json") == 0 || strcmp(argv[k], "-j") == 0;
    }
    for (; i < argc && strcmp(argv[i], "--") != 0; i++) {
        if (strncmp(argv[i], "--", 2) == 0) {
            if (check_long(&known, argv[i])) {
                if (i + 1 == argc) {
                    command_usage("option '%s' needs a value", argv[i]);
                }
                i++;
            }
        } else if (argv[i][0] == '-' && argv[i][1] != '\0' &&
                   strspn(argv[i] + 1, known.letters) != strlen(argv[i] + 1)) {
            command_usage("unknown option '%.40s'", argv[i]);
        } else if (argv[i][0] != '-' && spec->program && spec->words_max == 0) {
            command_usage("unexpected argument '%.80s': give the program after --, as in -- %.80s",
                          argv[i], argv[i]);
        }
    }
    return i;
}

static void parse_line(struct command *command, const struct command_spec *spec, int argc,
                       char **argv)
{
    struct parse parse = {.spec = spec, .command = command};
    const struct argp print_argp = {.options = print_options, .parser = parse_print};
    const struct argp edge_argp = {.options = edge_options, .parser = parse_edge};
    const struct argp_child children[] = {
        {&print_argp, 0, NULL, 0}, {spec->local ? NULL : &edge_argp, 0, NULL, 0}, {0}};
    const struct argp argp = {
        .options = spec->options,
        .parser = parse_own,
        .args_doc = spec->args_doc,
        .doc = spec->doc,
        .children = children,
    };
    const struct fly_help help = {spec->example != NULL ? spec->example : usage_example,
                                  spec->usual};

    argv[0] = (char *)(uintptr_t)spec->name;
    argp_err_exit_status = EXIT_USAGE;
    if (fly_help_parse(&argp, help, argc, argv, &parse) != 0) {
        command_usage("invalid command line");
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

void command_begin(struct command *command, const struct command_spec *spec, int argc, char **argv)
{
    struct fly_error error = {0};

    *command = (struct command){.name = spec->name, .timeout_ms = TIMEOUT_DEFAULT_MS};
    usage_name = spec->name;
    int end = check_options(spec, argc, argv);
    if (spec->program && end < argc) {
        command->program = argv + end + 1;
        command->program_count = (size_t)(argc - end - 1);
        argv[end] = NULL;
        argc = end;
    }
    parse_line(command, spec, argc, argv);
    usage_json = command->json;
    if (spec->local) {
        return;
    }
    const char *timeout = getenv("FLYRPC_TIMEOUT");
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
    session_init(&command->session, command->settings.addr, command->settings.token);
    command->session.ca_pem = command->ca_pem[0] != '\0' ? command->ca_pem : NULL;
    begin_trace(command);
}

const char *command_plain(const char *value)
{
    fly_text_plain((char *)(uintptr_t)value);
    return value;
}

/* Does `word` ask for help in any of its spellings? */
static bool wants_help(const char *word)
{
    return strcmp(word, "--help") == 0 || strcmp(word, "-h") == 0 || strcmp(word, "-?") == 0 ||
           strcmp(word, "help") == 0 || strcmp(word, "--help=all") == 0;
}

/* Under headings there is room only for names. */
static void put_help(const char *name, const char *doc, const struct command_entry *entries,
                     size_t count, bool all)
{
    const bool headed = entries[0].run == NULL;
    char first[64];

    (void)snprintf(first, sizeof first, "%s %s", name, entries[headed].name);
    if (!all) {
        fly_help_example(first, entries[headed].example, false);
    }
    (void)printf("Usage: %s COMMAND [OPTION...]\n%s\n%s", name, doc, headed ? "" : "\nCommands:\n");
    for (const struct command_entry *e = entries; e < entries + count; e++) {
        if (e->run == NULL) {
            (void)printf(all ? "\n%s\n" : "\n  %-13s", e->name);
        } else if (e->help != NULL && headed && !all) {
            (void)printf(" %s", e->name);
        } else if (e->help != NULL) {
            (void)printf("  %-11s %s\n", e->name, e->help);
        }
    }
    (void)printf("%s\nRun '%s COMMAND --help' for details.\n",
                 headed && !all ? "\n\nUse --help=all for a summary of each command." : "", name);
}

/* The command that is meant by what other tools call it, or by a typo; NULL: none. */
static const char *likeliest(const char *word, const char *const *names, size_t count)
{
    static const char *const others[][2] = {
        {"create", "launch"}, {"show", "status"}, {"delete", "destroy"}, {"rm", "destroy"},
        {"shell", "exec"},    {"ssh", "exec"},    {"nodes", "members"},  {"events", "watch"},
    };

    for (size_t i = 0; i < FLY_ARRAY_COUNT(others); i++) {
        for (size_t k = 0; k < count && strcmp(word, others[i][0]) == 0; k++) {
            if (strcmp(names[k], others[i][1]) == 0) {
                return names[k];
            }
        }
    }
    return text_nearest(word, names, count);
}

int command_dispatch(const char *name, const char *doc, const struct command_entry *entries,
                     size_t count, int argc, char **argv)
{
    static char help[] = "--help";
    const char *names[128];
    size_t known = 0;

    usage_name = name;
    FLY_CHECK(count <= FLY_ARRAY_COUNT(names));
    for (int i = 1; i < argc; i++) {
        usage_json = usage_json || strcmp(argv[i], "--json") == 0;
    }
    if (argc > 2 && strcmp(argv[1], "help") == 0) {
        memmove(argv + 1, argv + 2, (size_t)(argc - 2) * sizeof *argv);
        argv[argc - 1] = help;
    }
    if (argc >= 2 && wants_help(argv[1])) {
        put_help(name, doc, entries, count, strcmp(argv[1], "--help=all") == 0);
        return EXIT_DONE;
    }
    if (argc < 2) {
        command_usage("missing command; '%s --help' lists the commands", name);
    }
    for (size_t i = 0; i < count; i++) {
        names[known] = entries[i].name;
        known += entries[i].run != NULL;
        if (entries[i].run != NULL && strcmp(argv[1], entries[i].name) == 0) {
            usage_example = entries[i].example;
            return entries[i].run(argc - 1, argv + 1);
        }
    }
    const char *near = likeliest(argv[1], names, known);
    if (near != NULL) {
        command_usage("unknown command '%.40s'; did you mean '%s'?", argv[1], near);
    }
    command_usage("unknown command '%.40s'", argv[1]);
}
