#include "client/apps/app_databases.h"

#include <stdio.h>
#include <string.h>

#include "client/cli/print.h"
#include "client/lib/app_status.h"

const char *app_databases_join(char *const *names, size_t count, char out[static RPC_TEXT_SIZE])
{
    out[0] = '\0';
    for (size_t i = 0; i < count; i++) {
        const size_t size = strlen(out);
        (void)snprintf(out + size, RPC_TEXT_SIZE - size, "%s%s", i > 0 ? ", " : "", names[i]);
    }
    return out;
}

void app_databases_say_shared(const struct command *command, const Fly__V1__AppStatus *status,
                              const char *outcome)
{
    for (size_t i = 0; i < status->n_shared_databases; i++) {
        command_say(command, "another app also uses the database %s, so it %s",
                    status->shared_databases[i], outcome);
    }
}

void app_databases_say_outside_snapshot(const struct command *command,
                                        const Fly__V1__AppStatus *status)
{
    for (size_t i = 0; i < status->n_databases; i++) {
        command_say(command,
                    "the snapshot does not include the database %s, which keeps its newer data in "
                    "a rollback",
                    status->databases[i]);
    }
    app_databases_say_shared(command, status, "keeps its newer data in a rollback");
}

void app_databases_warn_of_stop(const struct command *command, const Fly__V1__AppStatus *status)
{
    char users[RPC_TEXT_SIZE];

    if (status->n_database_users > 0) {
        command_say(command, APP_DATABASE_STOPS_FORMAT, status->app->name,
                    app_databases_join(status->database_users, status->n_database_users, users));
    }
}

void app_databases_put(const Fly__V1__AppStatus *status)
{
    char line[2 * RPC_TEXT_SIZE];
    char users[RPC_TEXT_SIZE];

    for (size_t i = 0; i < status->n_databases; i++) {
        command_put_line("database", status->databases[i]);
    }
    for (size_t i = 0; i < status->n_shared_databases; i++) {
        (void)snprintf(line, sizeof line, "%s, which other apps also use",
                       status->shared_databases[i]);
        command_put_line("database", line);
    }
    if (status->database_of[0] != '\0') {
        (void)snprintf(line, sizeof line, "%s, as its database", status->database_of);
        command_put_line("part of", line);
    } else if (status->n_database_users > 0) {
        command_put_line(
            "used by", app_databases_join(status->database_users, status->n_database_users, users));
    }
}
