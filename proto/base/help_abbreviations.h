/*
 * help_abbreviations - keeps an abbreviated option working after a new option has made it
 * ambiguous.
 *
 * argp accepts any unique prefix, so every new option could break a script. abbreviations.txt lists
 * the prefixes that releases have accepted, and each of them keeps its meaning.
 */
#ifndef FLY_BASE_HELP_ABBREVIATIONS_H
#define FLY_BASE_HELP_ABBREVIATIONS_H

#include <argp.h>
#include <stdbool.h>
#include <stddef.h>

/* Whether a release has taken the first `size` bytes of the option's name for that option.
 * `command` has its usual spelling, such as "flyrpc apps list". */
bool fly_abbreviation_is_released(const char *command, const char *option, size_t size);
/* Returns `options` and a hidden option for each of their released abbreviations among `words`.
 * The caller frees the result. NULL: `words` has no such abbreviation. */
struct argp_option *fly_abbreviations_add(const char *command, const struct argp_option *options,
                                          char *const *words, size_t word_count);

#endif
