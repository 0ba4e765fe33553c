/* instruction - splits the text of a Dockerfile into instructions and words. */
#ifndef FLY_CLIENT_SOURCE_DOCKERFILE_INSTRUCTION_H
#define FLY_CLIENT_SOURCE_DOCKERFILE_INSTRUCTION_H

#include <stdbool.h>

#define INSTRUCTION_BLANKS " \t\r"

/* Joins the lines of one instruction into `out`, which is as large as the text, without comments.
 * Advances `line`, and sets `first` to the instruction's first line. Returns the remaining text. */
const char *instruction_read(const char *text, char *out, unsigned *line, unsigned *first);
/* The lines of a heredoc are not instructions. Returns the text after those of `instruction`. */
const char *instruction_skip_heredocs(const char *instruction, const char *text);
/* Ignores case. The word may also end with =. */
bool instruction_starts_with(const char *text, const char *word);
const char *instruction_next_word(const char *text);
/* The same within an ARG, where a default value may have blanks between quotes. */
const char *instruction_next_declaration(const char *at);
/* The first word after the instruction's name and its flags. */
const char *instruction_skip_flags(const char *instruction);

enum { INSTRUCTION_STAGE_SIZE = 128 };
/* Copies a word in lower case, in which the names of stages are compared. */
void instruction_copy_stage(const char *word, char out[static INSTRUCTION_STAGE_SIZE]);

#endif
