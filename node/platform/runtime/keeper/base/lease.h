/*
 * lease - until when a VM may run, by the boot clock: soon afterwards another host starts it
 * (proto/model/failover.h). That clock goes on while the machine sleeps, and the keeper looks at it
 * whenever it wakes, before it does anything else. Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_BASE_LEASE_H
#define FLY_NODE_RUNTIME_KEEPER_BASE_LEASE_H

#include "node/platform/runtime/keeper/base/loop.h"

/* Empty files in the VM's directory, which say why its keeper has ended. The agent removes them
 * before it starts the next keeper. */
#define LEASE_ENDED_FILE "lease-ended"
#define RESTART_ORDERED_FILE "restart-ordered" /* by flyvolume, for other mounts */

struct lease {
    struct loop *loop;
    void (*over)(struct lease *lease); /* once */

    int64_t until_ms; /* 0: there is none, or it is over */
    struct loop_watch alarm;
};

/* What stands before `until_ms` is set. False: errno. */
bool lease_open(struct lease *lease, int64_t until_ms);
/* Nothing happens to one that is over. */
void lease_renew(struct lease *lease, int64_t until_ms);
/* Tells the agent why this keeper ends. It may wait for the disk, so kill the program first. */
void lease_note_end(void);

#endif
