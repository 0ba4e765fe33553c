/*
 * shell_commands - the programs that a shell script always runs, as far as its text shows. Pure.
 */
#ifndef FLY_PROTO_MODEL_HOST_SHELL_COMMANDS_H
#define FLY_PROTO_MODEL_HOST_SHELL_COMMANDS_H

#include <stddef.h>

enum { SHELL_WORD_SIZE = 128, SHELL_COMMANDS_MAX = 32 };

/* The words have no quotes, and are not expanded. */
struct shell_command {
    char program[SHELL_WORD_SIZE];
    char argument[SHELL_WORD_SIZE]; /* the first one; may be empty */
};

/* Leaves out what is in `if`, `case` or braces, follows a test, or has an alternative after `||`.
 * Returns the number of commands. */
size_t shell_commands_find(const char *text, struct shell_command out[static SHELL_COMMANDS_MAX]);

#endif
