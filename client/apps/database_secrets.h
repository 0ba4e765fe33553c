/* database_secrets - the apps that have a database's password, and warnings about its changes. */
#ifndef FLY_CLIENT_APPS_DATABASE_SECRETS_H
#define FLY_CLIENT_APPS_DATABASE_SECRETS_H

#include <jansson.h>

#include "client/cli/command.h"
#include "fly/v1/apps.pb-c.h"
#include "fly/v1/edge.pb-c.h"

/* The name of the secret with the password; NULL: the app is not a database of `flyrpc add`. */
const char *database_secrets_password(const Fly__V1__App *app);
/* Whether the app is a database that stores its password with its data. */
bool database_secrets_are_in_data(const Fly__V1__App *app);
/* Appends the names of all apps that link to the database. The caller finishes `failure`. */
enum fly_status database_secrets_list_users(struct command *command, const Fly__V1__App *database,
                                            json_t *names, struct failure *failure);
/* Says nothing unless the app is a database of `flyrpc add`, and `name` is one of its passwords. */
void database_secrets_warn(struct command *command, const Fly__V1__App *app, const char *name);
/* Before the app's data returns to that time: warns if that brings an earlier password back. */
void database_secrets_warn_of_snapshot(struct command *command, const Fly__V1__App *app,
                                       int64_t time_ms);
/* The same for the database that mounts the volume. `snapshot` 0: the latest. */
void database_secrets_warn_of_volume(struct command *command, const Fly__V1__HostVolume *volume,
                                     uint32_t snapshot);
/* After an import, whose password is unknown. `owner` "": the caller. */
void database_secrets_warn_of_import(struct command *command, const char *owner,
                                     const char *volume);

#endif
