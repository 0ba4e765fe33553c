/*
 * branch - what followers of a git branch share: its newest commit, and one deploy of it.
 */
#ifndef FLY_CLIENT_DEPLOY_FOLLOW_BRANCH_H
#define FLY_CLIENT_DEPLOY_FOLLOW_BRANCH_H

#include "client/cli/command.h"

/* Is set for a follower's deploy, which waits for the end even of an extended rollout. After exit
 * code 75, the follower would deploy a failing migration again and again. */
#define BRANCH_DEPLOY_VARIABLE "FLYRPC_BRANCH_DEPLOY"

enum { BRANCH_COMMIT_SIZE = 65, BRANCH_SHORT_COMMIT = 8 };

struct branch {
    const char *url;
    const char *name;
    bool untrusted; /* only https or a stored deploy key; the server must answer within 20 s */
};

/* False: the branch cannot be read, or does not exist. */
bool branch_head(const struct branch *branch, char commit[static BRANCH_COMMIT_SIZE]);

struct branch_outcome {
    int exit_code;
    bool temporary;            /* it failed, and the same commit may succeed later */
    char error[RPC_TEXT_SIZE]; /* only with `json` */
};

/* Runs flyrpc with `argv`, which deploys the branch. `json`: argv has --json; the output is then
 * also examined for an error. */
struct branch_outcome branch_deploy(const struct command *command, const struct branch *branch,
                                    const char *const *argv, bool json);

#endif
