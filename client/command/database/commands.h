/* commands - the subcommands of `flyrpc database`. */
#ifndef FLY_CLIENT_COMMAND_DATABASE_COMMANDS_H
#define FLY_CLIENT_COMMAND_DATABASE_COMMANDS_H

int database_list_command(int argc, char **argv);
int database_update_command(int argc, char **argv);
int database_upgrade_command(int argc, char **argv);
int database_password_command(int argc, char **argv);

#endif
