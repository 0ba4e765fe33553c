/*
 * stage - stores a release on hosts before its rollout: on those that need it, and on two in
 * all, so that the app and its secrets survive the loss of one.
 */
#ifndef FLY_CLIENT_DEPLOY_ROLLOUT_STAGE_H
#define FLY_CLIENT_DEPLOY_ROLLOUT_STAGE_H

#include "client/deploy/deploy_target.h"

struct deploy_staged {
    uint32_t slices[DEPLOY_PROCESSES_MAX + 2]; /* of the hosts that store all its processes */
    size_t count;
    bool began;            /* for the caller: hosts may store a part of the release */
    bool replans;          /* a host has denied a service access, so placement must run again */
    struct failure denial; /* the first such refusal; the caller finishes it */
};

/* `plan` is the reply to a dry run. The exit code; a failure was shown. After `replans`,
 * repeat the dry run and this call. */
int deploy_stage(struct deploy_target *t, const Fly__V1__ChangeAppReply *plan,
                 struct deploy_staged *staged);
/* Stores one workload on one host, and waits while that host fetches its files from others. */
enum fly_status deploy_stage_call(struct command *command, const Fly__V1__StageRequest *request,
                                  struct failure *failure);
/* Removes the release from the hosts, after the cluster has refused it. */
void deploy_stage_undo(struct deploy_target *t);
/* Shows a refusal with a hint that suits this command. The exit code. */
int deploy_fail(struct command *command, struct failure *failure);

#endif
