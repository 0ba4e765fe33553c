/*
 * group - reads, changes and watches the group of one volume (fly.v1.VolumeGroup).
 *
 * Functions that return an int return an exit code. If the cluster refuses or abandons a change,
 * the code is not EXIT_DONE and `why` has the reason; they have shown any other failure.
 */
#ifndef FLY_CLIENT_APPS_STANDBY_GROUP_H
#define FLY_CLIENT_APPS_STANDBY_GROUP_H

#include "client/cli/command.h"
#include "fly/v1/standby.pb-c.h"
#include "fly/v1/standby_record.pb-c.h"
#include "proto/model/placement.h"

/* Set the first three members, and the others to zero. */
struct group_view {
    struct command *command;
    const char *volume;
    const char *owner; /* empty: whoever has it */
    struct rpc_reply reply;
    const Fly__V1__VolumeGroup *group;
    char why[RPC_TEXT_SIZE];
    uint64_t accepted_epoch;       /* in which the last change was accepted */
    char remaining[FLY_NAME_SIZE]; /* a volume of the group that the last change left a standby */
    bool vanished;      /* the app no longer uses the volume, and no copy of it is left */
    bool paused;        /* the last change has paused the app's protection */
    bool shows_refusal; /* then `why` stays empty for a refusal */
};

int group_read(struct group_view *view);
void group_view_fini(struct group_view *view);

/* Before a move: names the group's volumes that leave snapshots behind. */
void group_say_snapshots(const struct group_view *view);

/* Sends the change, and waits while a rollout or a lease is in its way. */
int group_change(struct group_view *view, Fly__V1__StandbyChange *change);
/* These wait for what a change has begun, and then for the app to be healthy. */
int group_await_standby(struct group_view *view);
int group_await_direct(struct group_view *view);
int group_await_primary(struct group_view *view, uint64_t epoch);

#endif
