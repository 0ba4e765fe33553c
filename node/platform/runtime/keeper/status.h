/*
 * status - what a keeper reports about its VM: in state.json, in the log, and to watchers. Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_STATUS_H
#define FLY_NODE_RUNTIME_KEEPER_STATUS_H

#include "node/platform/runtime/keeper/keeper.h"

void status_init(struct keeper *k);
/* Reports the state if it has changed. */
void status_publish(struct keeper *k);
/* The VM cannot start yet. */
void status_publish_wait(struct keeper *k, const char *reason);
void status_publish_soon(struct keeper *k);
/* Notes which limits the VM has reached. */
void status_check_limits(struct keeper *k);
/* The same a little later, and then status_publish. */
void status_check_limits_soon(struct keeper *k);
/* For `blocked` of struct disk: reports the full disk, and restarts the program if asked to. */
void status_disk_blocked(struct disk *disk, bool restart);
/* Takes a last look at the limits. The caller publishes the state. */
void status_run_ended(struct keeper *k, struct life_end end);
/* The present state, for the keeper that has this `ctl`. */
const char *status_line(struct ctl *ctl);
/* The program has ended, but its volumes do not have the linked files yet. */
void status_saving(struct keeper *k);
void status_output_grown(struct output *output);

#endif
