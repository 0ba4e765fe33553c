/*
 * database - the app that holds a database of `flyrpc add`.
 *
 * A server stores its password when it first starts, and a first release that is cancelled loses
 * its secrets. The first release therefore has no replica. Once it is live, the password is safe,
 * and the app is scaled up. Any later attempt reads the password from the app.
 *
 * Functions return an exit code, and have shown any failure.
 */
#ifndef FLY_CLIENT_COMMAND_DATABASE_DATABASE_H
#define FLY_CLIENT_COMMAND_DATABASE_DATABASE_H

#include "client/command/database/kinds.h"
#include "client/deploy/deploy_target.h"

#define DATABASE_REFUSED FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE
#define DATABASE_UPGRADE_SERVICE "upgrade" /* only in the first release of a major upgrade */
#define DATABASE_EARLIER_SECRET "EARLIER_PASSWORDS" /* a JSON array, the newest first */

enum { DATABASE_ARGUMENTS_MAX = 16 };

struct database {
    const struct database_kind *kind;
    const char *image;  /* NULL: the template's */
    const char *region; /* NULL: any */
    const char *beside; /* the app whose host a new database prefers; may be NULL */
    bool allow_single_host;
    struct deploy_target app; /* the caller initializes it */
    /* database_read sets these. */
    char *url;      /* without a query; NULL: the app does not exist */
    bool has_query; /* the database was created with the query of its kind */
};

/* Refuses a name that is in other use, and data whose password is unknown. Changes nothing. */
int database_read(struct database *d);
/* After database_read: creates the app unless it exists, and waits until the server is healthy.
 * A stopped server stays stopped. */
int database_provide(struct database *d);

/* Reads an existing database of any kind, with its programs. */
int database_open(struct database *d, struct command *command, const char *name,
                  enum deploy_purpose purpose);
/* These need a database that exists. */
const char *database_image(const struct database *d);
bool database_is_upgrading(const struct database *d);
int database_refuse_upgrading(const struct database *d);
int database_require_owner(const struct database *d);   /* or an admin */
int database_require_running(const struct database *d); /* waits for a start */

bool database_release_is_upgrade(const Fly__V1__AppRelease *release);
/* Calls command_usage unless it is a name that needs no quoting. */
void database_check_image(const char *image);
/* The text lasts until the process ends. */
const char *database_new_password(void);
bool database_password_is_generated(const char *password);
/* Runs a shell script in the server's container, and shows only its stderr. */
int database_run_script(const struct deploy_target *database, const char *script);
/* The same, and writes its stdout to the descriptor `output`. */
int database_ask(const struct deploy_target *database, const char *script, int output);
/* By a user, as of the last read. */
bool database_is_stopped(const struct deploy_target *database);

/* Both run flyrpc and return its exit code. The first drops its output. The second adds the shared
 * options to `argv`, and leaves the result to it. */
int database_run_quietly(const struct command *command, const char *const *argv);
int database_run_instead(const struct command *command,
                         const char *argv[static DATABASE_ARGUMENTS_MAX]);

#endif
