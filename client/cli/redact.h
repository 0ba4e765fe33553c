/*
 * redact - keeps secrets out of messages: the passwords of URLs, and whatever on the command line
 * may be a secret. A message can therefore quote any argument.
 */
#ifndef FLY_CLIENT_CLI_REDACT_H
#define FLY_CLIENT_CLI_REDACT_H

#include <stdbool.h>
#include <stddef.h>

/* Remembers the secret parts of a command line, in place of those of an earlier one. */
void redact_learn(int argc, char *const *argv);
/* Also remembers those of a value that is on no command line. */
void redact_learn_value(const char *value, bool is_variable);
/* Whether the value of a variable or an option with this name may be a secret. */
bool redact_names_a_secret(const char *word, size_t size);
/* Replaces each secret in text[max] with ***. */
void redact(char *text, size_t max);

#endif
