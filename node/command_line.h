/*
 * command_line - a node's subcommands and their options. A program lists the commands that it
 * offers, so that the RPC cluster runs with or without the app platform.
 */
#ifndef FLY_NODE_COMMAND_LINE_H
#define FLY_NODE_COMMAND_LINE_H

#include <argp.h>

#include "node/config/config.h"
#include "proto/base/help.h"

enum { OPTION_FIRST = 0x100 }; /* the first key of an option without a short name */

struct node_command {
    const char *name; /* NULL ends a list */
    int (*run)(int argc, char **argv);
    const char *help;
};

/* Runs the command that argv[1] names, and returns its exit code. */
int command_line_main(const struct node_command *commands, int argc, char **argv);

int command_line_dev(int argc, char **argv);
int command_line_run(int argc, char **argv);
int command_line_reload(int argc, char **argv);
int command_line_check(int argc, char **argv);
int command_line_version(int argc, char **argv);

/* Parses options, each of which is the setting of the same name. Exits after a usage error. */
void command_line_settings(int argc, char **argv, struct node_config *config,
                           const struct argp_option *options, struct fly_help help,
                           const char *doc);
/* Reports a usage error, and exits. */
void command_line_die(const struct fly_error *error);

#endif
