/*
 * dispatch - tables of subcommands.
 */
#ifndef FLY_CLIENT_CLI_DISPATCH_H
#define FLY_CLIENT_CLI_DISPATCH_H

#include <stddef.h>

/* One subcommand: argv[0] is its name. Returns the exit code. */
typedef int command_main(int argc, char **argv);

/* Begins the definition of a command. Only its row in client/commands.h makes it known. */
#define COMMAND_MAIN(function)                                                                     \
    command_main function;                                                                         \
    int function(int argc, char **argv)

/* A table of subcommands: finds argv[1] and runs it; --help lists them, `help NAME` is NAME's. */
struct command_entry {
    const char *name;
    command_main *run;   /* NULL: a heading */
    const char *help;    /* NULL: another name of one that is listed */
    const char *example; /* what follows its name; NULL: nothing */
};
int command_dispatch(const char *name, const char *doc, const struct command_entry *entries,
                     size_t count, int argc, char **argv);
/* The example of the entry that led to this command; NULL: it has none. */
const char *command_dispatched_example(void);
/* Refuses `word`, which is none of the subcommands `names` of the command `name`. */
_Noreturn void command_refuse_unknown(const char *name, const char *word, const char *const *names,
                                      size_t count);

#endif
