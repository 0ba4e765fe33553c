/*
 * deploy_stage - stores a release on hosts before its rollout: on those that need it, and on two in
 * all, so that the app and its secrets survive the loss of one.
 */
#ifndef FLY_CLIENT_DEPLOY_STAGE_H
#define FLY_CLIENT_DEPLOY_STAGE_H

#include "client/deploy/deploy_target.h"

struct deploy_staged {
    uint32_t slices[APP_PROCESSES_MAX + 2]; /* of the hosts that store all its processes */
    size_t count;
};

/* `plan` is the reply to a dry run. The exit code; a failure was shown. */
int deploy_stage(struct deploy_target *t, const Fly__V1__ChangeAppReply *plan,
                 struct deploy_staged *staged);
/* Removes the release from the hosts, after the cluster has refused it. */
void deploy_stage_undo(struct deploy_target *t);
/* Shows a refusal with a hint that suits this command. The exit code. */
int deploy_fail(struct command *command, struct failure *failure);

#endif
