/*
 * envfile - environment variables in a file, as people write them for shells, Docker and dotenv:
 *
 *   # a comment
 *   DATABASE_URL=postgres://db/app?a=1&b=2      blanks at its end do not count
 *   export GREETING="say \"hello\""
 *   PASSWORD='$ecret, as it stands'             quotes may go over several lines
 *
 * Those programs do not read all lines alike. One that means this to one of them and that to
 * another is refused, with what to write instead: a program that starts with half a password is
 * worse. Pure.
 */
#ifndef FLY_CLIENT_ENVFILE_H
#define FLY_CLIENT_ENVFILE_H

#include <stddef.h>

#include "proto/base/status.h"

struct envfile {
    const char *path; /* for words */
    char *at;
    unsigned line; /* of `at` */
};

struct envfile_variable {
    char *name; /* NULL: that was the last one */
    char *value;
    unsigned line;
};

/* `text` has `size` bytes and then a NUL; it is changed, and variables point into it. */
enum fly_status envfile_init(struct envfile *file, const char *path, char *text, size_t size,
                             struct fly_error *error);
/* INVALID_ARGUMENT: "PATH:LINE: " and what to change. */
enum fly_status envfile_next(struct envfile *file, struct envfile_variable *out,
                             struct fly_error *error);

#endif
