/*
 * toml - a TOML file as jansson's values, with the line of each key for words about it.
 *
 * TOML 1.0 (https://toml.io/en/v1.0.0). Dates, times, inf and nan, which JSON lacks, become strings
 * as they are written. Inline tables may go over several lines, as in TOML 1.1. Pure.
 */
#ifndef FLY_CLIENT_SOURCE_TOML_TOML_H
#define FLY_CLIENT_SOURCE_TOML_TOML_H

#include <jansson.h>
#include <stddef.h>

#include "proto/base/status.h"

enum { TOML_DEPTH_MAX = 32, TOML_KEY_SIZE = 1024 };

struct toml {
    json_t *root;      /* the file's table */
    json_t *lines;     /* by table and key */
    json_t *decimals;  /* likewise: numbers with a fraction or an exponent, as written */
    unsigned nul_line; /* of the last \u0000, which is read as U+2400; 0: there is none */
};

/* `text`: UTF-8 with a NUL behind it. INVALID_ARGUMENT: "12: what to change", and `toml` is empty.
 */
enum fly_status toml_read(struct toml *toml, const char *text, struct fly_error *error);
void toml_fini(struct toml *toml);
/* Where a key of one of its tables stands; 0: nowhere. */
unsigned toml_line(const struct toml *toml, const json_t *table, const char *key);
/* The text of a decimal number, such as 3.10; NULL: the key has another value. */
const char *toml_decimal(const struct toml *toml, const json_t *table, const char *key);

#endif
