/*
 * deploy_options - the command line of `flyrpc deploy`.
 */
#ifndef FLY_CLIENT_DEPLOY_OPTIONS_H
#define FLY_CLIENT_DEPLOY_OPTIONS_H

#include "client/deploy/deploy_inherit.h"

struct deploy {
    struct deploy_plan plan;
    struct deploy_inherit inherit;
    bool follows;
    bool detaches;
    bool failover_given;
    Fly__V1__AppFailover failover;
    uint32_t failover_s;
    const char *secrets[WORKLOAD_VARIABLES_MAX];
    size_t secret_count;
    struct command command;
    struct deploy_target target;
};

/* Initializes `d`, which is zero, and begins its command. May call command_usage. */
void deploy_options_parse(struct deploy *d, int argc, char **argv);

#endif
