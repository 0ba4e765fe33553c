/* shell_word - a word in a command that a person pastes into a shell. */
#ifndef FLY_PROTO_BASE_SHELL_WORD_H
#define FLY_PROTO_BASE_SHELL_WORD_H

#include <stdio.h>

/* Writes a word so that a POSIX shell reads back the same: quoted only if it must be. */
void text_put_shell_word(FILE *out, const char *word);

#endif
