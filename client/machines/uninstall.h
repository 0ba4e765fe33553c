/* uninstall - deletes Flylight with its data from the machine of a removed node, over ssh. */
#ifndef FLY_CLIENT_MACHINES_UNINSTALL_H
#define FLY_CLIENT_MACHINES_UNINSTALL_H

#include "client/machines/removal_plan.h"
#include "client/machines/target.h"

enum uninstall_state {
    UNINSTALL_NOTHING, /* the machine has no Flylight */
    UNINSTALL_FOUND,
    UNINSTALL_CHECKED, /* a removal has found or accepted all that the machine's disk has */
};

/* Connects, and refuses a machine that is another node. The caller has set the command, and the
 * destination and identity of `ssh`. Call target_close in every case. */
enum fly_status uninstall_open(struct target *target, const struct removal_node *node,
                               enum uninstall_state *state, struct fly_error *error);
/* Makes the state UNINSTALL_CHECKED for a repeated command, which can no longer ask the node. */
enum fly_status uninstall_mark(struct target *target, struct fly_error *error);
enum fly_status uninstall_run(struct target *target, struct fly_error *error);

#endif
