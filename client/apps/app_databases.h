/*
 * app_databases - what the commands for an app say about its databases.
 */
#ifndef FLY_CLIENT_APPS_APP_DATABASES_H
#define FLY_CLIENT_APPS_APP_DATABASES_H

#include "client/cli/command.h"
#include "fly/v1/apps.pb-c.h"

#define APP_DATABASES_OPTION(key, help)                                                            \
    {                                                                                              \
        "with-databases", key, NULL, 0, help, 0                                                    \
    }

/* "a, b", cut to fit. Returns `out`. */
const char *app_databases_join(char *const *names, size_t count, char out[static RPC_TEXT_SIZE]);
/* Names each database that the app shares with other apps. `outcome` completes "it …". */
void app_databases_say_shared(const struct command *command, const Fly__V1__AppStatus *status,
                              const char *outcome);
/* Names each database, because a snapshot of the app's volumes has none of its data. */
void app_databases_say_outside_snapshot(const struct command *command,
                                        const Fly__V1__AppStatus *status);
/* The lines of `apps show`. */
void app_databases_put(const Fly__V1__AppStatus *status);

/* For a database that stops. Says nothing unless apps use it. */
void app_databases_warn_of_stop(const struct command *command, const Fly__V1__AppStatus *status);

#endif
