/*
 * follow_loop - `flyrpc deploy --follow`: deploys a git branch whenever it changes.
 *
 * The cluster takes over if it can. Otherwise this process keeps polling the branch.
 */
#ifndef FLY_CLIENT_DEPLOY_DRIVER_FOLLOW_LOOP_H
#define FLY_CLIENT_DEPLOY_DRIVER_FOLLOW_LOOP_H

#include "client/deploy/prepare/deploy.h"

/* `argv` is the unchanged command line, which each deploy repeats. Returns the exit code. */
int deploy_follow(struct deploy *d, int argc, char **argv);

#endif
