/*
 * interpolate - references to variables, as shells and Docker Compose expand them: $NAME, ${NAME},
 * and ${NAME-WORD}, ${NAME+WORD} and ${NAME?WORD}. With a colon before the operator, an empty
 * variable counts as unset. WORD may contain further references. Pure.
 */
#ifndef FLY_CLIENT_INTERPOLATE_H
#define FLY_CLIENT_INTERPOLATE_H

#include <stdbool.h>
#include <stddef.h>

#include "proto/base/bytes.h"
#include "proto/base/status.h"

struct interpolation {
    /* NULL: the variable is unset. `braces`: the reference has them. */
    const char *(*find)(void *user, const char *name, bool braces);
    void *user;
    /* If present, an unset variable without a default is reported here and expands to nothing. */
    void (*unset)(void *user, const char *name, bool braces);
    /* If present, the result is a template (template.h), and so are the values from `find`. A name
     * for which it returns true counts as set, because a secret will fill it. */
    bool (*is_secret)(void *user, const char *name);
};

/* Whether a reference begins at `text`. */
bool interpolate_begins(const char *text);
/* Expands the reference at *at, and moves *at behind it. NOT_FOUND: a variable without a default is
 * unset. INVALID_ARGUMENT: the reference is malformed, or `?` refuses it. */
enum fly_status interpolate(const struct interpolation *with, const char **at,
                            struct fly_writer *out, struct fly_error *error);

#endif
