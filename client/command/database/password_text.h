/* password_text - finds a database's password in the value of an app's variable. */
#ifndef FLY_CLIENT_COMMAND_DATABASE_PASSWORD_TEXT_H
#define FLY_CLIENT_COMMAND_DATABASE_PASSWORD_TEXT_H

#include <stddef.h>

struct password_change {
    const char *database; /* the name of its app */
    const char *user;
    const char *password; /* the new one, which needs no escapes in a URL */
    const char *const *earlier;
    size_t earlier_count;
    /* The app's other databases. A restored copy has the same password, and must keep it. */
    const char *const *others;
    size_t other_count;
};

/* The password in the value's URL of the database, if it is long enough to be recognized in other
 * values; otherwise NULL. */
const char *password_in_url(const struct password_change *change, const char *value);
/* The value with the new password, which lasts until the process ends; NULL: it has no old one. In
 * a URL of the database and its user, any password counts. Elsewhere only an earlier one does. */
char *password_replace(const struct password_change *change, const char *name, const char *value);

#endif
