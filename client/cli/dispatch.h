/*
 * dispatch - tables of subcommands, and the grammar that all of them share.
 */
#ifndef FLY_CLIENT_CLI_DISPATCH_H
#define FLY_CLIENT_CLI_DISPATCH_H

#include <stdbool.h>
#include <stddef.h>

/* One subcommand: argv[0] is its name. Returns the exit code. */
typedef int command_main(int argc, char **argv);

/* Begins the definition of a command. Only its row in client/commands.h makes it known. */
#define COMMAND_MAIN(function)                                                                     \
    command_main function;                                                                         \
    int function(int argc, char **argv)

struct command_entry {
    const char *names;   /* separated by spaces; the help shows only the first */
    command_main *run;   /* NULL: a heading */
    const char *help;    /* NULL: the help omits it */
    const char *example; /* what follows its name; NULL: nothing */
};

/* Runs the entry that argv[1] names, or `list` if there are only options. `ls` means `list`, and
 * `rm` means `remove`. --help lists the entries, and `help NAME` is the help of one. */
int command_dispatch(const char *name, const char *doc, const struct command_entry *entries,
                     size_t count, int argc, char **argv);
/* The same with another entry than `list` as the default; NULL: there is no default. */
int command_dispatch_or(const char *implied, const char *name, const char *doc,
                        const struct command_entry *entries, size_t count, int argc, char **argv);

/* How the tables led to this command. All zero if they did not. */
struct command_route {
    const char *spelling; /* as typed: "flyrpc volumes ls" */
    const char *example;  /* may be NULL */
    bool is_implied;      /* the noun stood alone */
    bool ends_help;       /* the noun's help is printed, except for this command's options */
};
const struct command_route *command_route(void);
/* Refuses a first argument that was meant as the subcommand, as in `secrets --json set`. */
void command_check_first_word(const char *word);
/* For a noun without a table: whether the word is `list` or `ls`. */
bool command_is_list_word(const char *word);

#endif
