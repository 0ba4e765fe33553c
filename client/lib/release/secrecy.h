/*
 * secrecy - whether a text contains a secret of an app, so that nothing may show it. Pure.
 *
 * A secret that was replaced may still be in a variable, and may still be valid elsewhere. A
 * release therefore has the fingerprints of the app's former secrets, oldest first, in a member of
 * its main process's ENV_SECRETS_RECORD:
 *   {"former":[[LENGTH,SUM_OF_BYTES,"HASH"],…]}
 */
#ifndef FLY_CLIENT_LIB_RELEASE_SECRECY_H
#define FLY_CLIENT_LIB_RELEASE_SECRECY_H

#include <jansson.h>
#include <stdbool.h>

#include "fly/v1/common.pb-c.h"

#define SECRECY_FORMER "former"

enum {
    SECRECY_SEARCH_MIN = 6,   /* a shorter secret, such as "true", would match unrelated text */
    SECRECY_FORMER_MAX = 100, /* not counting those that a variable still contains */
};

/* The variables of one process. */
struct secrecy_env {
    Fly__V1__Variable *const *list;
    size_t count;
};

struct secrecy_release {
    const struct secrecy_env *processes;
    size_t count;
};

/* Whether the text contains a present or a former secret of the process. */
bool secrecy_reveals(struct secrecy_env env, const char *text);
/* The member SECRECY_FORMER of the release that follows `before`. The caller owns it. With
 * `publishes`, a former secret is forgotten if it is the whole value of a newly set variable. */
json_t *secrecy_former(struct secrecy_release before, struct secrecy_release after, bool publishes);

#endif
