/*
 * deploy_rollout - puts what is wanted of an app in place of what there is (client/app/rollout.h):
 * for deploy, and for whatever changes an app that was deployed.
 */
#ifndef FLY_CLIENT_DEPLOY_ROLLOUT_H
#define FLY_CLIENT_DEPLOY_ROLLOUT_H

#include "client/deploy/deploy_copies.h"
#include "client/deploy/deploy_releases.h"
#include "client/spec/launch_options.h"

struct deploy_rollout {
    struct command *command;
    struct launch_input *input; /* name, regions, size and count; its program has all that runs */
    struct deploy_release of;   /* `made_of` and `source` are told, the rest is found */
    uint32_t failover_s;        /* proto/model/failover.h; 0: copies stay with their hosts */
    bool installs;              /* copies take their time before they are well */
    /* Called before the first copy begins, for what takes long; the exit code. NULL: nothing. */
    int (*prepare)(void *user);
    void *user;
    int64_t since_ms;

    struct deploy_copies copies; /* deploy_rollout_look fills these */
    struct deploy_releases releases;
};

/* What there is of the app. EXIT_DONE: it may be changed. */
int deploy_rollout_look(struct deploy_rollout *r);
/* The latest release as it runs now, into `input` and `of`: its program, regions, size and count.
 * The exit code; an app that is not there is said. */
int deploy_rollout_latest(struct deploy_rollout *r);
/* It is made of the same, and goes where that went. */
void deploy_rollout_like(struct deploy_rollout *r, const struct deploy_release *release);
/* From what is there to what is wanted, and says what was done. The exit code. */
int deploy_rollout_run(struct deploy_rollout *r);

#endif
