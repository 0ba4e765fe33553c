/*
 * envfile - environment variables in a file, as Docker Compose and the dotenv libraries read them:
 *
 *   # a comment
 *   DATABASE_URL=postgres://${DB_HOST:-db}/app   # a comment after a space
 *   export GREETING="say \"hello\"\n"
 *   PASSWORD='$ecret, unchanged'                 # quotes may span lines
 *   HTTP_PROXY                                   # copied from the environment
 *
 * Those programs expand an unset variable to nothing, and disagree about $$ and commands. Such a
 * line is refused, because a program that starts with half a password is worse. Pure.
 */
#ifndef FLY_CLIENT_ENVFILE_H
#define FLY_CLIENT_ENVFILE_H

#include <jansson.h>
#include <stddef.h>

#include "client/lib/input/interpolate.h"
#include "proto/base/bytes.h"
#include "proto/base/status.h"

struct envfile {
    const char *path; /* for messages */
    char *text;       /* `size` bytes and a NUL; reading changes it */
    size_t size;
    /* The caller's environment, as getenv. Earlier lines take precedence, and $NAME without braces
     * sees only them. */
    char *(*environment)(const char *name);
    /* If present, the file belongs to a Compose project and Docker Compose's rules apply instead:
     * these variables take precedence in references, $$ is a dollar sign, NAME: VALUE is accepted,
     * and a bare name that is unset is skipped. */
    const struct interpolation *compose;
    unsigned *line; /* if present, receives the line of each variable before it is expanded */
    bool pasted;    /* `path` is the label of a form's field, and its user has no shell */
};

/* An object that maps each name to {"value": …, "line": …}, in the order of the file. If a name has
 * several lines, the last one counts and "replaces" is the line before. NULL: INVALID_ARGUMENT,
 * with "PATH:LINE: " and what to change. */
json_t *envfile_read(const struct envfile *file, struct fly_error *error);

/* Files for other platforms often set PORT or FLY_ names, so an app's variables leave those out
 * instead of refusing the file. */
bool envfile_is_skipped(const char *name);

/* Whether `text`, which looks like NAME= or NAME==, is rather the last line of the unquoted value
 * `before`. `openssl rand -base64 64` and `base64` print such lines. */
bool envfile_continues(struct fly_bytes before, const char *text);

#endif
