/* flyrpc database - maintains a database of `flyrpc add`. */
#include "client/command/database/commands.h"

#include "client/cli/dispatch.h"
#include "proto/base/check.h"

command_main command_add;

COMMAND_MAIN(command_databases)
{
    static const struct command_entry commands[] = {
        {"add", command_add, "Add a PostgreSQL, MariaDB or Redis database to an app",
         "postgres --to shop"},
        {"list", database_list_command, "List databases with the apps that use them", NULL},
        {"update", database_update_command, "Update a database's image, and keep its variant",
         "shop-postgres"},
        {"upgrade", database_upgrade_command, "Upgrade PostgreSQL to a new major version",
         "shop-postgres --to 18"},
        {"password", database_password_command,
         "Change the password in a database and in the apps that use it", "shop-postgres"},
    };

    return command_dispatch("flyrpc databases", "Manages the databases of apps.", commands,
                            FLY_ARRAY_COUNT(commands), argc, argv);
}
