/*
 * run - one VM's processes, made and ended by an OCI runtime, a step at a time. Shell.
 *
 *   run_begin ── create ── start ── its network ──▶ running … ──▶ delete ──▶ ended
 *                   └────────┴───────────┴───────── refused ─────▶ delete ──▶ refused
 *
 * The network is made while the runtime starts process 1, flyinit. It holds the program until both
 * are done, and then starts it as a child, or becomes it (guard.h).
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_OCI_RUN_H
#define FLY_NODE_RUNTIME_KEEPER_OCI_RUN_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "node/platform/runtime/guest/told.h"
#include "node/platform/runtime/keeper/base/child.h"
#include "node/platform/runtime/keeper/base/life.h"
#include "node/platform/runtime/keeper/base/vm.h"
#include "node/platform/runtime/keeper/log/output.h"
#include "node/platform/runtime/keeper/net/ethernet.h"
#include "node/platform/runtime/keeper/net/inside.h"
#include "node/platform/runtime/keeper/net/localhost.h"
#include "node/platform/runtime/keeper/net/outbound.h"
#include "node/platform/runtime/keeper/net/shared_network.h"
#include "node/platform/runtime/keeper/oci/cgroup.h"
#include "node/platform/runtime/keeper/oci/guard.h"
#include "node/platform/runtime/keeper/oci/input.h"
#include "node/platform/runtime/keeper/oci/stop_signal.h"

enum { RUN_WORDS_SIZE = 300 };

enum run_stage {
    RUN_NONE,
    RUN_CREATE,
    RUN_START,
    RUN_NETWORK,
    RUN_RUNNING,
    RUN_DELETE,
};

struct run {
    const struct vm *vm;
    const struct cgroup *cgroup;
    struct loop *loop;
    struct fly_list *children;
    struct output *output;
    void (*running)(struct run *run);
    /* Process 1 ends, and with it all that is in the VM; refused or ended follow. */
    void (*ending)(struct run *run);
    /* `words`: why there are none, in the runtime's own */
    void (*refused)(struct run *run, const char *words);
    /* `end` says how, and `words` may have a better reason than the number */
    void (*ended)(struct run *run);
    void (*cleaned)(struct run *run);

    char root[PATH_MAX + 16]; /* where the runtime keeps its own notes */
    char pid_file[PATH_MAX + 16];
    enum run_stage stage;
    struct child tool;           /* the runtime, at one of its commands */
    struct loop_timer late;      /* it has had its time for that */
    struct child first;          /* process 1 of the VM */
    struct loop_timer exec_poll; /* until that process has become flyinit */
    struct outbound outbound;
    struct inside inside;
    struct ethernet ethernet;
    struct localhost localhost;
    struct shared_network shared; /* the keeper initialises it */
    struct guard guard;
    struct input input;
    struct stop_signal stop;
    struct loop_watch told; /* flyinit's words; it ends when this is hung up */
    int let_go;             /* it holds the program until this is closed */
    struct life_end end;
    uint64_t oom_kills;     /* in this run, when they were last counted */
    uint64_t old_oom_kills; /* those that are too old to explain its end */
    bool is_refused;
    char words[RUN_WORDS_SIZE];
};

/* What stands before `stage` is set. False: errno. */
bool run_init(struct run *run);
/* Removes what an earlier keeper of this folder left; `cleaned` follows. */
void run_clean(struct run *run);
/* Reserves the VM's address, or finds the network that it joins. ABORTED: try again later. */
enum fly_status run_claim_network(struct run *run, struct fly_error *error);
/* Call it after root_open and before each run_begin. It mounts what a container gets of the host.
 */
enum fly_status run_prepare(struct run *run, struct fly_error *error);
/* `running` or `refused` follows. */
void run_begin(struct run *run);
/* More programs can begin in the VM. */
bool run_lives(const struct run *run);
/* Process 1 has begun to exit. Its end is reported only after that of all other processes. */
bool run_is_exiting(const struct run *run);
/* SIGKILL ends it at any stage. Other signals only reach one that runs; if its program has not
 * begun, `refused` follows. */
void run_signal(struct run *run, int number);

#endif
