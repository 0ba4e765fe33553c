#include "client/cli/dispatch.h"

#include <string.h>
#include <unistd.h>

#include "client/cli/familiar.h"
#include "client/cli/usage.h"
#include "client/lib/output/text.h"
#include "proto/base/check.h"
#include "proto/base/help.h"

enum { ENTRIES_MAX = 128, WORD_SIZE = 24, SPELLING_SIZE = 5 * WORD_SIZE, SHORT_GROUPS = 3 };

struct command_table {
    const char *name;
    const char *doc;
    const struct command_entry *entries;
    size_t count;
};

static char spelling[SPELLING_SIZE];
static struct command_route route;
static struct command_table table; /* the innermost one so far */

const struct command_route *command_route(void)
{
    return &route;
}

bool command_is_list_word(const char *word)
{
    return strcmp(word, "list") == 0 || strcmp(word, "ls") == 0;
}

static bool has_name(const struct command_entry *entry, const char *word)
{
    for (const char *name = entry->names; *name != '\0'; name += strspn(name, " ")) {
        const size_t size = strcspn(name, " ");
        if (size == strlen(word) && strncmp(name, word, size) == 0) {
            return true;
        }
        name += size;
    }
    return false;
}

static const struct command_entry *find_entry(const char *word)
{
    const char *name = command_is_list_word(word) ? "list"
                       : strcmp(word, "rm") == 0  ? "remove"
                                                  : word;

    for (size_t i = 0; i < table.count; i++) {
        if (table.entries[i].run != NULL && has_name(&table.entries[i], name)) {
            return &table.entries[i];
        }
    }
    return NULL;
}

static const char *first_name(const struct command_entry *entry, char out[static WORD_SIZE])
{
    (void)snprintf(out, WORD_SIZE, "%.*s", (int)strcspn(entry->names, " "), entry->names);
    return out;
}

static bool wants_help(const char *word)
{
    return strcmp(word, "--help") == 0 || strcmp(word, "-h") == 0 || strcmp(word, "-?") == 0 ||
           strcmp(word, "help") == 0 || strcmp(word, "--help=all") == 0;
}

/* The short help has the first groups, without blank lines so that it fits a screen. Returns the
 * number of commands that it omits. */
static size_t put_entries(bool all)
{
    char word[WORD_SIZE];
    size_t groups = 0;
    size_t omitted = 0;

    for (const struct command_entry *e = table.entries; e < table.entries + table.count; e++) {
        groups += e->run == NULL;
        if (!all && groups > SHORT_GROUPS) {
            omitted += e->help != NULL;
        } else if (e->run == NULL) {
            (void)printf("%s%s\n", all ? "\n" : "", e->names);
        } else if (e->help != NULL) {
            (void)printf("  %-11s %s\n", first_name(e, word), e->help);
        }
    }
    return omitted;
}

static void put_help(bool all)
{
    const bool has_headings = table.entries[0].run == NULL;
    const struct command_entry *first = &table.entries[has_headings ? 1 : 0];
    char example[SPELLING_SIZE + WORD_SIZE];
    char word[WORD_SIZE];

    (void)snprintf(example, sizeof example, "%s %s", spelling, first_name(first, word));
    if (!all) {
        fly_help_example(example, first->example, false);
    }
    (void)printf("Usage: %s COMMAND [OPTION...]\n%s\n", spelling, table.doc);
    if (strcmp(spelling, table.name) != 0) {
        (void)printf(FLY_HELP_SAME_AS "\n", table.name);
    }
    (void)fputs(has_headings ? "" : "\nCommands:\n", stdout);
    const size_t omitted = put_entries(all);
    (void)printf("\nRun '%s COMMAND --help' for details", spelling);
    if (omitted > 0) {
        (void)printf(", or --help=all for %zu more commands", omitted);
    }
    (void)puts(".");
}

static _Noreturn void refuse_unknown(const char *word)
{
    char words[ENTRIES_MAX][WORD_SIZE];
    const char *names[ENTRIES_MAX] = {0};
    size_t count = 0;

    if (word[0] == '-') {
        command_usage("unknown command '%.40s': options go after the command", word);
    }
    for (size_t i = 0; i < table.count; i++) {
        if (table.entries[i].run != NULL) {
            names[count++] = first_name(&table.entries[i], words[i]);
        }
    }
    const struct familiar *other = familiar_command(table.name, word, names, count);
    const char *nearest = text_nearest(word, names, count);
    if (other == NULL && nearest != NULL && find_entry(nearest)->help == NULL) {
        other = familiar_command(table.name, nearest, names, count);
    }
    const char *meant = other != NULL ? other->meant : nearest;
    const char *note = other != NULL ? other->note : NULL;
    if (meant != NULL) {
        command_usage("unknown command '%.40s'; did you mean '%s'?%s%s", word, meant,
                      note != NULL ? " " : "", note != NULL ? note : "");
    }
    command_usage("unknown command '%.40s'%s%s", word, note != NULL ? ": " : "",
                  note != NULL ? note : "");
}

void command_check_first_word(const char *word)
{
    if (route.is_implied && find_entry(word) != NULL) {
        command_usage("options go after the command '%s'", word);
    }
}

static int run_implied(const char *name, int argc, char **argv)
{
    const struct command_entry *entry = find_entry(name);

    FLY_CHECK(entry != NULL);
    route.is_implied = true;
    route.example = NULL;
    return entry->run(argc, argv);
}

int command_dispatch_or(const char *implied, const char *name, const char *doc,
                        const struct command_entry *entries, size_t count, int argc, char **argv)
{
    static char help[] = "--help";
    bool json = false;

    FLY_CHECK(count <= ENTRIES_MAX);
    table = (struct command_table){name, doc, entries, count};
    if (route.spelling == NULL) {
        (void)snprintf(spelling, sizeof spelling, "%s", name);
        route.spelling = spelling;
    }
    for (int i = 1; i < argc; i++) {
        json = json || strcmp(argv[i], "--json") == 0 ||
               (implied != NULL && strcmp(argv[i], "-j") == 0 && find_entry(argv[1]) == NULL);
    }
    usage_set(spelling, json);
    if (argc >= 2 && strcmp(argv[1], "help") == 0) {
        memmove((void *)(argv + 1), (const void *)(argv + 2), (size_t)(argc - 2) * sizeof *argv);
        argv[argc - 1] = help;
    }
    if (argc >= 2 && wants_help(argv[1])) {
        const bool all = strcmp(argv[1], "--help=all") == 0;
        char *asked[] = {argv[0], all ? argv[1] : help, NULL};
        put_help(all);
        route.ends_help = true;
        return implied != NULL ? run_implied(implied, 2, asked) : EXIT_DONE;
    }
    if (implied != NULL && (argc < 2 || argv[1][0] == '-')) {
        return run_implied(implied, argc, argv);
    }
    if (argc < 2) {
        /* The program's name alone is still a usage error, which leaves stdout empty. */
        (void)dup2(STDERR_FILENO, STDOUT_FILENO);
        put_help(false);
        return EXIT_USAGE;
    }
    const struct command_entry *entry = find_entry(argv[1]);
    if (entry == NULL) {
        refuse_unknown(argv[1]);
    }
    const size_t size = strlen(spelling);
    (void)snprintf(spelling + size, sizeof spelling - size, " %s", argv[1]);
    route.example = entry->example;
    return entry->run(argc - 1, argv + 1);
}

int command_dispatch(const char *name, const char *doc, const struct command_entry *entries,
                     size_t count, int argc, char **argv)
{
    return command_dispatch_or("list", name, doc, entries, count, argc, argv);
}
