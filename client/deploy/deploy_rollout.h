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
    bool secrets_change;        /* two hosts must store the release before it starts */
    bool allow_single_host;     /* … unless the user waives that */
    /* Hooks that return the exit code, and may be NULL. `build` completes the program's files;
     * `migrate` runs the release command, after all checks. */
    int (*build)(void *user);
    int (*migrate)(void *user);
    /* Not 0: the program may be a worker. If it runs so long without answering, the rollout is
     * undone and sets `is_worker` instead of showing a failure. */
    int64_t worker_after_ms;
    bool is_worker;
    void *user;
    int64_t since_ms;

    struct deploy_copies copies; /* deploy_rollout_look fills these */
    struct deploy_releases releases;
    const struct deploy_release *current; /* the release to be replaced; NULL: none is stored */
    struct program previous;              /* what `current` runs, with all its variables */
    struct variables failed_variables;    /* of a release that `previous` has replaced again */
    int previous_status;                  /* its answer to GET /; not positive: unknown */
    bool replaced;                        /* a replica ended before the new one started */
    bool restarted;      /* `current` was stopped, and started again after a failure */
    bool superseded;     /* another command changed the app meanwhile */
    uint32_t unfinished; /* a release after `current` that never became healthy; 0: none */
};

/* The option that sets `allow_single_host`. */
#define DEPLOY_SINGLE_HOST_OPTION(key)                                                             \
    {                                                                                              \
        "allow-single-host", key, NULL, 0, "Change secrets even if no second host can store them", \
            0                                                                                      \
    }

/* What there is of the app. The exit code. */
int deploy_rollout_look(struct deploy_rollout *r);
/* Whether VMs that are not this app's have its name; `why` then says whose they are. */
bool deploy_rollout_name_taken(const struct deploy_rollout *r, char why[static RPC_TEXT_SIZE]);
/* The latest release as it runs now, into `input` and `of`: its program, regions, size and count.
 * The exit code; an app that is not there is said. */
int deploy_rollout_latest(struct deploy_rollout *r);
/* It is made of the same, and goes where that went. */
void deploy_rollout_like(struct deploy_rollout *r, const struct deploy_release *release);
/* From what is there to what is wanted, and says what was done. The exit code. */
int deploy_rollout_run(struct deploy_rollout *r);

#endif
