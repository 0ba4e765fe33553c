/* target - a machine that is installed or upgraded over ssh. */
#ifndef FLY_CLIENT_MACHINES_TARGET_H
#define FLY_CLIENT_MACHINES_TARGET_H

#include "client/cli/command.h"
#include "client/machines/preflight.h"
#include "client/machines/release.h"
#include "client/machines/roster.h"
#include "client/machines/ssh.h"

/* Holds the uploaded files until they are installed. */
#define TARGET_INCOMING "/var/cache/flylight/incoming"

struct target {
    struct command *command;
    const struct release *release;
    struct ssh ssh;
    char claim[33]; /* names this upgrade, which takes the machine over from others; "": none */
    char client[sizeof TARGET_INCOMING + RELEASE_NAME_SIZE]; /* the copy of flyrpc there */
    bool has_uploads;
    json_t *facts;
    int64_t asked_ms; /* this computer's clock before and after the facts were taken */
    int64_t answered_ms;
    struct findings findings;
};

/* Connects, and copies flyrpc to the machine. The caller has set the first two members, `claim`,
 * and the destination and identity of `ssh`. Call target_close in every case. */
enum fly_status target_open(struct target *target, struct fly_error *error);
/* Removes uploaded files, unless they may save time at the next attempt. */
void target_close(struct target *target, bool keeps_uploads);

/* A line of progress. */
__attribute__((format(printf, 2, 3))) void target_say(const struct target *target,
                                                      const char *format, ...);
/* Replaces the facts. `peer` is as for inspect_machine. */
enum fly_status target_inspect(struct target *target, const char *peer, struct fly_error *error);
/* Whether the machine is a node of the cluster that the command is signed in to. */
bool target_is_member(const struct target *target);
/* The member that the machine is. NULL: none, although another member may have its name. */
const Fly__V1__Member *target_member(const struct target *target, const Fly__V1__MembersReply *all);
/* Prints the findings. FAILED_PRECONDITION: one is a problem. */
enum fly_status target_judge(const struct target *target, struct fly_error *error);
/* Uploads the package, and adds a finding unless apt could install it. */
enum fly_status target_check_package(struct target *target, struct fly_error *error);
enum fly_status target_upload(struct target *target, struct fly_error *error);
/* Runs the uploaded release's installer, which restarts a running node. ABORTED: a later upgrade
 * has claimed the machine, and the installer did not run. */
enum fly_status target_install(struct target *target, struct fly_error *error);
/* Prints the end of the node's log on stderr. */
void target_show_log(struct target *target);

/* The destination by which a node was last reached from this computer; "": none. */
void target_recall(const char *node_id, char out[static SSH_DESTINATION_SIZE]);
void target_remember(const struct target *target, const char *node_id);

#endif
