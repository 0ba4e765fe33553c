/*
 * usage - refuses a wrong command line; command_usage (command.h) is defined here too.
 *
 * argp reports a bad option in its own words and only on stderr. Options are therefore checked here
 * first, which gives one form of error, a suggestion, and the JSON that a program asked for.
 */
#ifndef FLY_CLIENT_CLI_USAGE_H
#define FLY_CLIENT_CLI_USAGE_H

#include "client/cli/command.h"

/* Sets the command that errors name, and whether they are also printed as JSON. */
void usage_set(const char *name, bool json);
void usage_set_name(const char *name);
/* Errors begin with this place in a file, such as "flylight.toml:3: disk", until it is NULL. */
void usage_set_place(const char *place);
/* Runs `check` in a child process, because command_usage does not return. False: `check` has called
 * command_usage, whose message is then in `refusal` and was not printed. */
bool usage_try(void (*check)(const void *subject), const void *subject,
               char refusal[static RPC_TEXT_SIZE]);
/* Refuses an argument that the command has no place for. */
_Noreturn void usage_refuse_word(const struct command_spec *spec, const char *word);
/* Checks argv against the option tables, some of which may be NULL, and replaces other tools'
 * options with their equivalents. Returns where the options end: at --, at a bare program,
 * or at argc. */
int usage_check(const struct command_spec *spec, const struct argp_option *const *tables,
                size_t table_count, int argc, char **argv);

#endif
