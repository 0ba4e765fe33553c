/*
 * keeper - keeps one VM: the program `flykeeper DIR` without its beginning and its arguments.
 *
 * DIR has vm.json, written before; the keeper writes all else there:
 *
 *   lock        locked while a keeper lives, with its pid for people; free means that none does
 *   ctl         the socket for commands (ctl.h)
 *   network.KEY the socket at which other services get its network (shared_network.h)
 *   state.json  the VM's state (state.h)
 *   start       whether the starting program writes to its volumes (start_watch.h)
 *   lease-ended the last keeper ended with a lease of the VM or of its volumes (lease.h)
 *   log.0 log.1 what the VM printed, and what the keeper did (ring.h)
 *   disk, data/ the VM's /data, or what it wrote into its image (root.h); only this outlives its
 *               restarts (disk.h)
 *   bundle/ run/   for the OCI runtime
 *   keeper.err  empty, unless the keeper itself failed
 *
 * One thread, one loop.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_KEEPER_H
#define FLY_NODE_RUNTIME_KEEPER_KEEPER_H

#include "node/platform/runtime/keeper/base/child.h"
#include "node/platform/runtime/keeper/base/gate.h"
#include "node/platform/runtime/keeper/base/life.h"
#include "node/platform/runtime/keeper/base/loop.h"
#include "node/platform/runtime/keeper/base/sleep.h"
#include "node/platform/runtime/keeper/base/state.h"
#include "node/platform/runtime/keeper/base/vm.h"
#include "node/platform/runtime/keeper/ctl.h"
#include "node/platform/runtime/keeper/drain.h"
#include "node/platform/runtime/keeper/fs/disk.h"
#include "node/platform/runtime/keeper/fs/root.h"
#include "node/platform/runtime/keeper/fs/tmp_disk.h"
#include "node/platform/runtime/keeper/health.h"
#include "node/platform/runtime/keeper/log/output.h"
#include "node/platform/runtime/keeper/log/ring.h"
#include "node/platform/runtime/keeper/memory_watch.h"
#include "node/platform/runtime/keeper/net/relay.h"
#include "node/platform/runtime/keeper/oci/bundle.h"
#include "node/platform/runtime/keeper/oci/cgroup.h"
#include "node/platform/runtime/keeper/oci/run.h"
#include "node/platform/runtime/keeper/oci/stats.h"
#include "node/platform/runtime/keeper/private_net/links.h"
#include "node/platform/runtime/keeper/start_watch.h"
#include "proto/base/status.h"

enum { KEEPER_STORE_AGAIN_MS = 5000, KEEPER_LOOK_MS = 10000, KEEPER_OVER_SIZE = 80 };
enum { KEEPER_REMOUNT_MS = 20000 }; /* between two restarts for a read-only volume */

struct keeper {
    struct loop loop;
    struct fly_list children;
    struct vm vm;
    char bind[INET6_ADDRSTRLEN]; /* vm.bind points here once the host has a new address */
    struct cgroup cgroup;
    struct ring ring;
    struct output output;
    struct disk disk;
    struct tmp_disk tmp;
    struct root root;
    struct run run;
    struct life life;
    struct sleep sleep;
    struct loop_timer sleep_tick;
    struct gate gate;
    struct relay relay;
    struct drain drain;
    struct links links;
    struct health health;
    struct start_watch start;
    struct memory_watch memory;
    struct ctl ctl;
    struct stats stats;
    struct lease lease;
    struct loop_watch signals;
    struct loop_timer tick; /* life's */
    struct loop_timer publish;
    struct loop_timer store; /* state.json could not be written */
    struct loop_timer look;  /* whether it is at its limits */
    bool looking;            /* `look` is set */
    uint64_t forks_refused;  /* when that was looked at last */
    char over[KEEPER_OVER_SIZE];
    enum life_limit limit; /* that `over` describes */
    int64_t remount_ms;    /* no read-only volume restarts the program before */
    bool ending;           /* with the VM, so does the keeper; nobody can change that */
    int64_t turn;
    int64_t since_ms;
    enum life_state since_state;
    char boot_id[STATE_BOOT_SIZE];
    char missing[CGROUP_MISSING_SIZE];
    char line[STATE_SIZE];               /* the present state */
    char logged[STATE_REASON_SIZE + 16]; /* and what the log has of it */
};

/* In the keeper's folder, which is locked, with k->vm read. Afterwards ctl answers. If k->ending is
 * set already, this keeper is there only to remove what an earlier one left. */
enum fly_status keeper_open(struct keeper *k, struct fly_error *error);
/* Runs the VM until the keeper is told to end, and leaves nothing of it but files. */
void keeper_run(struct keeper *k);

#endif
