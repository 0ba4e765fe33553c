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

struct database {
    const struct database_kind *kind;
    const char *image;  /* NULL: the template's */
    const char *region; /* NULL: any */
    bool allow_single_host;
    struct deploy_target app; /* the caller initializes it */
    char *url;                /* database_read sets it; NULL: the app does not exist */
};

/* Refuses a name that is in other use, and data whose password is unknown. Changes nothing. */
int database_read(struct database *d);
/* After database_read: creates the app unless it exists, and waits until the server is healthy. */
int database_provide(struct database *d);

#endif
