#include "client/cli/usage.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/cli/familiar.h"
#include "client/cli/hint.h"
#include "client/cli/print.h"
#include "client/cli/redact.h"
#include "client/lib/advice.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/text.h"
#include "proto/base/check.h"

enum { OPTIONS_MAX = HINT_OPTIONS_MAX };

/* What command_usage needs when something is wrong before a struct command is whole. */
static const char *usage_name = "flyrpc";
static bool usage_json;
static const char *usage_place;
static Fly__V1__Cause usage_cause;
static char *trial_refusal; /* set only in the child of usage_try, and shared with its parent */

void usage_set(const char *name, bool json)
{
    usage_name = name;
    usage_json = json;
}

void usage_set_name(const char *name)
{
    usage_name = name;
}

void usage_set_place(const char *place)
{
    usage_place = place;
}

bool usage_try(void (*check)(const void *subject), const void *subject,
               char refusal[static RPC_TEXT_SIZE])
{
    char *shared =
        mmap(NULL, RPC_TEXT_SIZE, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);

    FLY_CHECK(shared != MAP_FAILED);
    const pid_t child = fork();
    if (child == 0) {
        trial_refusal = shared;
        check(subject);
        _exit(0);
    }
    while (child > 0 && waitpid(child, NULL, 0) < 0 && errno == EINTR) {
    }
    memcpy(refusal, shared, RPC_TEXT_SIZE);
    (void)munmap(shared, RPC_TEXT_SIZE);
    return refusal[0] == '\0';
}

_Noreturn void command_usage(const char *format, ...)
{
    struct failure failure = {.status = FLY_INVALID_ARGUMENT, .cause = usage_cause};
    char text[RPC_TEXT_SIZE];
    va_list args;

    const size_t used =
        usage_place != NULL ? (size_t)snprintf(text, sizeof text, "%.300s: ", usage_place) : 0;
    va_start(args, format);
    (void)vsnprintf(text + used, sizeof text - used, format, args);
    va_end(args);
    redact(text, sizeof text);
    if (trial_refusal != NULL) {
        text_clean(text, trial_refusal, RPC_TEXT_SIZE);
        _exit(EXIT_USAGE);
    }
    text_clean(hint_skip_prefix(text), failure.message, sizeof failure.message);
    (void)fprintf(stderr, "%s: %s\n", usage_name, failure.message);
    if (advice_has_command_line()) {
        (void)fprintf(stderr, "Try '%s --help'.\n", usage_name);
    }
    if (usage_json) {
        json_t *object = shape_error(&failure);
        (void)json_object_set_new(json_object_get(object, "error"), "reason", json_string("USAGE"));
        command_put_json(object);
    }
    exit(EXIT_USAGE);
}

_Noreturn void command_usage_because(Fly__V1__Cause cause, const char *text)
{
    usage_cause = cause;
    command_usage("%s", text);
}

_Noreturn void usage_refuse_word(const struct command_spec *spec, const char *word)
{
    if (spec->words_max >= COMMAND_WORDS_MAX) {
        command_usage("too many arguments: the limit is %d", spec->words_max);
    }
    if (spec->program) {
        command_usage("unexpected argument '%.80s': give the program after --, as in -- %.80s",
                      word, word);
    }
    command_usage("unexpected argument '%.80s'", word);
}

struct known {
    const char *command; /* in its usual spelling */
    const char *names[OPTIONS_MAX];
    bool valued[OPTIONS_MAX];
    bool optional[OPTIONS_MAX]; /* its value only behind = */
    char letters[OPTIONS_MAX];
    bool letter_valued[OPTIONS_MAX];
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
            known->letter_valued[letters] = valued && !optional;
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

static _Noreturn void refuse_option(const struct known *known, const char *word)
{
    const char *name = word + strspn(word, "-");
    char typed[48];

    (void)snprintf(typed, sizeof typed, "%.*s", (int)strcspn(word, "="), word);
    const struct familiar *other =
        familiar_option(known->command, typed, known->names, known->count);
    const char *near = other != NULL ? other->meant : NULL;
    if (other != NULL && near == NULL) {
        command_usage("unknown option '%s': %s", typed, other->note);
    }
    if (near != NULL) {
        command_usage("unknown option '%s'; did you mean '%s'?", typed, near);
    }
    if (name - word == 2 || strlen(typed) > 3) {
        near = text_nearest(typed + strspn(typed, "-"), known->names, known->count);
    }
    if (near != NULL) {
        command_usage("unknown option '%s'; did you mean '--%s'?", typed, near);
    }
    command_usage("unknown option '%s'", typed);
}

/* Refuses one "-abc" or "-aVALUE"; says whether the next word is the value of its last letter. */
static bool check_short(const struct known *known, const char *word)
{
    const int at = find_option(known, word + 1, strlen(word + 1));

    if (at >= 0 && strlen(word) > 3 && strcmp(known->names[at], word + 1) == 0) {
        refuse_option(known, word); /* "-addr" is not the app "ddr" */
    }
    for (const char *c = word + 1; *c != '\0'; c++) {
        const char *letter = strchr(known->letters, *c);
        if (letter == NULL) {
            refuse_option(known, word);
        }
        if (known->letter_valued[letter - known->letters]) {
            return c[1] == '\0';
        }
    }
    return false;
}

/* Refuses one "--name[=value]"; says whether the next word is its value. */
static bool check_long(const struct known *known, const char *word)
{
    const char *name = word + 2;
    size_t size = strcspn(name, "=");
    int at = find_option(known, name, size);

    if (at == -2) {
        command_usage("option '--%.*s' is ambiguous", (int)size, name);
    }
    if (at == -1) {
        refuse_option(known, word);
    }
    if (name[size] == '=' && !known->valued[at]) {
        command_usage("option '--%s' takes no value", known->names[at]);
    }
    return known->valued[at] && !known->optional[at] && name[size] != '=';
}

/* Replaces another tool's option that this command lacks with ours, if the meaning is the same. */
static char *translate(const struct known *known, char *word)
{
    const bool is_known = word[1] == '-' ? find_option(known, word + 2, strlen(word + 2)) != -1
                                         : strchr(known->letters, word[1]) != NULL;
    const struct familiar *other =
        is_known ? NULL : familiar_option(known->command, word, known->names, known->count);

    return other != NULL && other->meant != NULL ? (char *)(uintptr_t)other->meant : word;
}

static bool has_separator(int argc, char **argv)
{
    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--") == 0) {
            return true;
        }
    }
    return false;
}

static bool is_app_option(const char *word)
{
    return strncmp(word, "-a", 2) == 0 ||
           (strcspn(word, "=") == 5 && strncmp(word, "--app", 5) == 0);
}

int usage_check(const struct command_spec *spec, const struct argp_option *const *tables,
                size_t table_count, int argc, char **argv)
{
    static const struct argp_option builtin[] = {
        {.name = "help", .arg = "all", .flags = OPTION_ARG_OPTIONAL},
        {.name = "usage"},
        {.name = "version"},
        {0}};
    struct known known = {.command = spec->name, .letters = "jh?V"};
    bool has_app = false;
    int words = 0;
    int i = 1;

    for (size_t k = 0; k < table_count; k++) {
        know(&known, tables[k]);
    }
    know(&known, builtin);
    hint_set_options(known.names, known.count);
    for (int k = 1; k < argc && !(spec->program && strcmp(argv[k], "--") == 0); k++) {
        usage_json = usage_json || strcmp(argv[k], "--json") == 0 || strcmp(argv[k], "-j") == 0;
    }
    for (; i < argc && strcmp(argv[i], "--") != 0; i++) {
        if (argv[i][0] != '-' || argv[i][1] == '\0') {
            if (spec->bare_program && (words == spec->words_max || has_app) &&
                (spec->bare_keeps_separator || !has_separator(argc, argv))) {
                break;
            }
            if (++words > spec->words_max && spec->program) { /* before its options are ours */
                usage_refuse_word(spec, argv[i]);
            }
            continue;
        }
        argv[i] = translate(&known, argv[i]);
        has_app = has_app || is_app_option(argv[i]);
        if ((argv[i][1] == '-' ? check_long : check_short)(&known, argv[i]) && ++i == argc) {
            command_usage("option '%s' needs a value", argv[i - 1]);
        }
    }
    return i;
}
