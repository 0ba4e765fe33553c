/* database_secrets - the apps that have a database's password, and a warning about its secret. */
#ifndef FLY_CLIENT_APPS_DATABASE_SECRETS_H
#define FLY_CLIENT_APPS_DATABASE_SECRETS_H

#include <jansson.h>

#include "client/cli/command.h"
#include "fly/v1/apps.pb-c.h"

/* Appends the names of all apps that link to the database. The caller finishes `failure`. */
enum fly_status database_secrets_list_users(struct command *command, const Fly__V1__App *database,
                                            json_t *names, struct failure *failure);
/* Says nothing unless the app is a database of `flyrpc add`, and `name` is one of its passwords. */
void database_secrets_warn(struct command *command, const Fly__V1__App *app, const char *name);

#endif
