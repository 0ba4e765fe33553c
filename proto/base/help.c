#include "proto/base/help.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"

enum {
    OPTIONS_MAX = 112,
    GROUPS_MAX = 12,
    TITLE_SIZE = 32,
    TEXT_SIZE = 2048,
    WIDTH = 79,
    KEY_HELP = 0x7000
};

struct asked {
    const struct argp *argp;
    struct fly_help help;
    void *input;
    bool all;
    struct argp_option told[OPTIONS_MAX + 1];
    size_t told_count;
    char named[1 + GROUPS_MAX][TEXT_SIZE]; /* the other options by group; [0]: without a title */
    int group_count;
};

void fly_help_example(const char *name, const char *example, bool all)
{
    (void)printf(all ? "\nExamples:\n  $ %s%s%s\n" : "Example: %s%s%s\n\n", name,
                 example != NULL ? " " : "", example != NULL ? example : "");
}

static void sort_options(struct asked *a, const struct argp_option *o, bool own)
{
    for (; o != NULL && (o->name != NULL || o->key != 0); o++) {
        char *named = a->named[o->group > 0 && o->group <= a->group_count ? o->group : 0];
        const size_t size = strlen(named);
        char word[64];
        if ((o->flags & (OPTION_ALIAS | OPTION_HIDDEN)) != 0) {
            continue;
        }
        (void)snprintf(word, sizeof word, " %s ", o->name);
        if (a->all || (a->help.usual != NULL ? strstr(a->help.usual, word) != NULL : own)) {
            FLY_CHECK(a->told_count < OPTIONS_MAX);
            a->told[a->told_count++] = *o;
        } else {
            (void)snprintf(named + size, TEXT_SIZE - size, " --%s", o->name);
        }
    }
}

static void add_titles(struct asked *a)
{
    static char titles[GROUPS_MAX][TITLE_SIZE];

    FLY_CHECK(a->told_count + (size_t)a->group_count <= OPTIONS_MAX);
    for (int i = 0; i < a->group_count; i++) {
        (void)snprintf(titles[i], TITLE_SIZE, "%s:", a->help.groups[i]);
        a->told[a->told_count++] = (struct argp_option){.doc = titles[i], .group = i + 1};
    }
}

/* Each of `names` follows a space. */
static void put_names(const char *title, const char *names, int indent)
{
    if (names[0] == '\0') {
        return;
    }
    int column = printf("%s:", title);
    column += printf("%*s", column < indent ? indent - column : 0, "");
    while (names[0] != '\0') {
        const int size = 1 + (int)strcspn(names + 1, " ");
        if (column + size > WIDTH) {
            (void)putchar('\n');
            column = printf("%*s", indent, "");
        }
        column += printf("%.*s", size, names);
        names += size;
    }
    (void)putchar('\n');
}

static void put_other_options(const struct asked *a)
{
    int indent = 0;

    if (a->group_count == 0) {
        put_names("With --help=all", a->named[0], 0);
        return;
    }
    for (int i = 0; i < a->group_count; i++) {
        const int size = (int)strlen(a->help.groups[i]) + 1;
        indent = size > indent ? size : indent;
    }
    (void)puts("\nOther options, which --help=all explains:");
    for (int i = 0; i < a->group_count; i++) {
        put_names(a->help.groups[i], a->named[i + 1], indent);
    }
    put_names("Client", a->named[0], indent);
}

static _Noreturn void put_help(struct asked *a, char *name)
{
    struct argp argp = {.args_doc = a->argp->args_doc, .doc = a->argp->doc};

    while (a->help.groups != NULL && a->help.groups[a->group_count] != NULL) {
        a->group_count++;
    }
    FLY_CHECK(a->group_count <= GROUPS_MAX);
    sort_options(a, a->argp->options, true);
    for (const struct argp_child *c = a->argp->children; c != NULL && c->argp != NULL; c++) {
        sort_options(a, c->argp->options, false);
    }
    if (a->all) {
        add_titles(a);
    }
    argp.options = a->told_count > 0 ? a->told : NULL; /* glibc leaks with an empty list */
    (void)setenv("ARGP_HELP_FMT", "no-dup-args-note", 0);
    if (a->help.only_options) {
        (void)printf("Without a command, this runs '%s'.\n", a->help.same_as);
        argp_help(&argp, stdout, ARGP_HELP_LONG, name);
        put_other_options(a);
        exit(0);
    }
    if (!a->all) {
        fly_help_example(name, a->help.example, false);
    }
    argp_help(&argp, stdout, ARGP_HELP_STD_HELP, name);
    if (a->help.same_as != NULL) {
        (void)printf(FLY_HELP_SAME_AS "\n", a->help.same_as);
    }
    if (a->all) {
        fly_help_example(name, a->help.example, true);
    } else {
        put_other_options(a);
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
