/*
 * deploy_follow - deploys a branch of a git repository, and again whenever it has changed.
 */
#ifndef FLY_CLIENT_DEPLOY_FOLLOW_H
#define FLY_CLIENT_DEPLOY_FOLLOW_H

#include "client/cli/command.h"

/* `argv`: of `flyrpc deploy --follow BRANCH REPOSITORY …`, each time as one of --branch. Goes on
 * until it is interrupted; the exit code. */
int deploy_follow(struct command *command, const char *branch, int argc, char **argv);

#endif
