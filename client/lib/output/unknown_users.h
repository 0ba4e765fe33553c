/* unknown_users - the warning for sharing an app with a name that may be mistyped. */
#ifndef FLY_CLIENT_LIB_OUTPUT_UNKNOWN_USERS_H
#define FLY_CLIENT_LIB_OUTPUT_UNKNOWN_USERS_H

#include <jansson.h>

#include "fly/v1/apps.pb-c.h"

#define UNKNOWN_USER_WARNING                                                                       \
    "the cluster knows no user named %s. Check the spelling: anyone who later signs in under "     \
    "this name gets access"

/* A new array with those of `users` who are among the app's unknown collaborators. */
json_t *unknown_users_among(const Fly__V1__AppStatus *status, char *const *users, size_t count);

#endif
