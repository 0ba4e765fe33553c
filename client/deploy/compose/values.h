/*
 * values - reads the values of a resolved Compose project. A number or a flag may be text there,
 * because variables produce text.
 */
#ifndef FLY_CLIENT_DEPLOY_COMPOSE_VALUES_H
#define FLY_CLIENT_DEPLOY_COMPOSE_VALUES_H

#include "client/deploy/compose/stack.h"

/* A scalar as text; "" for anything else. */
char *value_text(const json_t *value);
/* The same for a member of an object. */
char *value_member(const json_t *object, const char *key);
bool value_is_true(const json_t *value);
/* The texts of a list, or a single scalar. */
char **value_texts(const json_t *value, size_t *count);
/* "NAME=VALUE" for each entry of a mapping, or the texts of a list. */
char **value_pairs(json_t *value, size_t *count);
/* False: the value is not a whole number within the range. */
bool value_integer(const json_t *value, int64_t min, int64_t max, int64_t *out);
/* Permission bits: a number, or octal text. False: invalid. */
bool value_mode(const json_t *value, uint32_t *out);
/* Whether the text is one of the words, which are separated by spaces. */
bool value_is_one_of(const char *text, const char *words);
/* The path without ".", "..", repeated slashes or a trailing slash. A relative one may begin with
 * "..", and is "." if nothing else is left. */
char *value_clean_path(const char *path);

/* These return 0 for an absent key, and refuse an invalid value. -1 also counts as absent. */
double value_number(struct stack_key key, double max);
uint64_t value_bytes(struct stack_key key); /* "512m", in powers of 1024 */
uint32_t value_ms(struct stack_key key);    /* "1m30s", up to a day; at least 1 if present */

#endif
