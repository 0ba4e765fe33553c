#include "client/cli/dispatch.h"

#include <string.h>

#include "client/cli/familiar.h"
#include "client/cli/usage.h"
#include "client/lib/output/text.h"
#include "proto/base/check.h"
#include "proto/base/help.h"

static const char *example;

const char *command_dispatched_example(void)
{
    return example;
}

static bool wants_help(const char *word)
{
    return strcmp(word, "--help") == 0 || strcmp(word, "-h") == 0 || strcmp(word, "-?") == 0 ||
           strcmp(word, "help") == 0 || strcmp(word, "--help=all") == 0;
}

/* The short help has room only for the names of the commands below the second and later headings.
 */
static void put_help(const char *name, const char *doc, const struct command_entry *entries,
                     size_t count, bool all)
{
    const bool headed = entries[0].run == NULL;
    bool only_names = false;
    char first[64];

    (void)snprintf(first, sizeof first, "%s %s", name, entries[headed].name);
    if (!all) {
        fly_help_example(first, entries[headed].example, false);
    }
    (void)printf("Usage: %s COMMAND [OPTION...]\n%s\n%s", name, doc, headed ? "" : "\nCommands:\n");
    for (const struct command_entry *e = entries; e < entries + count; e++) {
        if (e->run == NULL) {
            only_names = !all && e > entries;
            (void)printf(only_names ? "\n%-13s" : "\n%s\n", e->name);
        } else if (e->help != NULL && only_names) {
            (void)printf(" %s", e->name);
        } else if (e->help != NULL) {
            (void)printf("  %-11s %s\n", e->name, e->help);
        }
    }
    (void)printf("\nRun '%s COMMAND --help' for details%s.\n", name,
                 only_names ? ", or use --help=all for all summaries" : "");
}

_Noreturn void command_refuse_unknown(const char *name, const char *word, const char *const *names,
                                      size_t count)
{
    const struct familiar *other = familiar_command(name, word, names, count);
    const char *meant = other != NULL ? other->meant : text_nearest(word, names, count);
    const char *note = other != NULL ? other->note : NULL;

    usage_set_name(name);
    if (word[0] == '-') {
        command_usage("unknown command '%.40s': options go after the command", word);
    }
    if (meant != NULL) {
        command_usage("unknown command '%.40s'; did you mean '%s'?%s%s", word, meant,
                      note != NULL ? " " : "", note != NULL ? note : "");
    }
    command_usage("unknown command '%.40s'%s%s", word, note != NULL ? ": " : "",
                  note != NULL ? note : "");
}

int command_dispatch(const char *name, const char *doc, const struct command_entry *entries,
                     size_t count, int argc, char **argv)
{
    static char help[] = "--help";
    const char *names[128];
    size_t known = 0;
    bool json = false;

    FLY_CHECK(count <= FLY_ARRAY_COUNT(names));
    for (int i = 1; i < argc; i++) {
        json = json || strcmp(argv[i], "--json") == 0;
    }
    usage_set(name, json);
    if (argc > 2 && strcmp(argv[1], "help") == 0) {
        memmove((void *)(argv + 1), (const void *)(argv + 2), (size_t)(argc - 2) * sizeof *argv);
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
            example = entries[i].example;
            return entries[i].run(argc - 1, argv + 1);
        }
    }
    command_refuse_unknown(name, argv[1], names, known);
}
