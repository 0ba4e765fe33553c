#include "proto/base/help.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"

enum { OPTIONS_MAX = 96, TEXT_SIZE = 2048, KEY_HELP = 0x7000 };

struct asked {
    const struct argp *argp;
    struct fly_help help;
    void *input;
    bool all;
    struct argp_option told[OPTIONS_MAX + 1];
    size_t told_count;
    char named[TEXT_SIZE];
};

void fly_help_example(const char *name, const char *example, bool all)
{
    (void)printf(all ? "\nExamples:\n  $ %s%s%s\n" : "Example: %s%s%s\n\n", name,
                 example != NULL ? " " : "", example != NULL ? example : "");
}

static void sort_options(struct asked *a, const struct argp_option *o, bool own)
{
    for (; o != NULL && (o->name != NULL || o->key != 0); o++) {
        const size_t size = strlen(a->named);
        char word[64];
        if ((o->flags & (OPTION_ALIAS | OPTION_HIDDEN)) != 0) {
            continue;
        }
        (void)snprintf(word, sizeof word, " %s ", o->name);
        if (a->all || (a->help.usual != NULL ? strstr(a->help.usual, word) != NULL : own)) {
            FLY_CHECK(a->told_count < OPTIONS_MAX);
            a->told[a->told_count++] = *o;
        } else {
            (void)snprintf(a->named + size, sizeof a->named - size, " --%s", o->name);
        }
    }
}

static _Noreturn void put_help(struct asked *a, char *name)
{
    char doc[2 * TEXT_SIZE];
    struct argp argp = {.args_doc = a->argp->args_doc, .doc = doc};

    sort_options(a, a->argp->options, true);
    for (const struct argp_child *c = a->argp->children; c != NULL && c->argp != NULL; c++) {
        sort_options(a, c->argp->options, false);
    }
    argp.options = a->told_count > 0 ? a->told : NULL; /* glibc leaks with an empty list */
    (void)snprintf(doc, sizeof doc, "%s%s%s%s", a->argp->doc,
                   a->named[0] == '\0'                  ? ""
                   : strchr(a->argp->doc, '\v') != NULL ? "\n"
                                                        : "\v",
                   a->named[0] != '\0' ? "With --help=all:" : "", a->named);
    (void)setenv("ARGP_HELP_FMT", "no-dup-args-note", 0);
    if (!a->all) {
        fly_help_example(name, a->help.example, false);
    }
    argp_help(&argp, stdout, ARGP_HELP_STD_HELP, name);
    if (a->all) {
        fly_help_example(name, a->help.example, true);
    }
    exit(0);
}

static error_t parse(int key, char *value, struct argp_state *state)
{
    struct asked *a = state->input;

    if (key == ARGP_KEY_INIT) {
        state->child_inputs[0] = a->input;
        return 0;
    }
    if (key == KEY_HELP || key == 'h' || key == '?') {
        a->all = value != NULL;
        put_help(a, state->name);
    }
    return ARGP_ERR_UNKNOWN;
}

error_t fly_help_parse(const struct argp *argp, struct fly_help help, int argc, char **argv,
                       void *input)
{
    static const struct argp_option options[] = {
        {"help", KEY_HELP, "all", OPTION_ARG_OPTIONAL | OPTION_HIDDEN, NULL, 0},
        {NULL, 'h', NULL, OPTION_HIDDEN, NULL, 0},
        {NULL, '?', NULL, OPTION_HIDDEN, NULL, 0},
        {0}};
    const struct argp_child children[] = {{.argp = argp}, {0}};
    const struct argp whole = {.options = options, .parser = parse, .children = children};
    struct asked asked = {.argp = argp, .help = help, .input = input};

    return argp_parse(&whole, argc, argv, 0, NULL, &asked);
}
