/*
 * world - the state of one simulated cluster. The parts of the simulator advance it tick by tick.
 *
 * The decisions come from node/platform/apps/core. Everything else is a model of a node's shell, of
 * a host's agent, of etcd or of the network. docs/internals/TESTING.md describes the model.
 */
#ifndef FLY_TESTS_SIM_APPS_WORLD_H
#define FLY_TESTS_SIM_APPS_WORLD_H

#include "node/platform/apps/core/decide/change.h"
#include "node/platform/apps/core/decide/host.h"
#include "node/platform/apps/core/timers.h"
#include "proto/base/arena.h"
#include "proto/base/check.h"
#include "proto/base/rng.h"
#include "tests/sim/apps/cover.h"

enum {
    NODES_MAX = 6,
    ETCD = NODES_MAX, /* as the target of a call */
    NOBODY = -1,
    APPS = 2,
    USERS_MAX = 3,
    PROCESSES = 2,
    COMMAND = PROCESSES, /* the index of the release command among a build's processes */
    BUILDS_MAX = 512,
    HOST_VMS_MAX = 64,
    HOST_CORES = 64,
    TICK_MS = 100,
    CALL_TIMEOUT_MS = 3000,
    FAILOVER_S = 12,
};

#define OWNER "ada"
#define VM_MEMORY UINT64_C(100000000)
#define TEXT(literal) ((char *)(uintptr_t)(literal))

/* --- releases --- */

enum flaw { FLAW_NONE, FLAW_CRASH, FLAW_HANG, FLAW_HTTP, FLAW_COMMAND, FLAWS };

/* What a user built and staged. A digest names its build and its process. */
struct build {
    int app;
    uint64_t generation;
    enum flaw flaw;
    int64_t late_crash_ms; /* FLAW_CRASH: it has no check, and runs for so long; 0: only a moment */
    bool migrates;     /* its process with a volume has yet to write for longer than the timeout */
    bool legacy;       /* its replicas run without a record */
    bool serves;       /* its process with a volume acknowledges writes as soon as it runs */
    uint64_t restores; /* the snapshot that its rollout asks for; 0: none */
    unsigned stored;   /* a bit for each host that has it */
    unsigned command_runs;
    bool lacks_snapshot;         /* a host has failed to take it */
    uint32_t ceiling[PROCESSES]; /* the highest count that a host may still act on */
    Fly__V1__AppRollout rollout;
    Fly__V1__AppRelease release;
    Fly__V1__AppProcess processes[PROCESSES + 1];
    Fly__V1__AppProcess *pointers[PROCESSES + 1];
    char digests[PROCESSES + 1][12];
};

/* --- records --- */

/* What the users asked for, derived from their requests and not from the record. */
struct intent {
    struct build *current;
    struct build *next;
    uint32_t counts[PROCESSES];
    uint64_t generation;
    bool stopped;
    bool unmanaged;
    bool comparable; /* the current release answered GET / well when the rollout began */
    bool took_room;  /* since then, a replica of that release has taken the room that it lacked */
    bool cancelled;  /* the rollout was, but waits for a migration */
    bool undone;     /* the rollout was cancelled, and waits only for its snapshot */
    bool uneven;     /* something may have kept the replicas from spreading */
};

/* One accepted change or planning step. The parents are its true ancestry. */
struct decision {
    const struct decision *parent;
    uint64_t change; /* 0: the cluster's own step */
    int node;
    int64_t time_ms;
    struct intent intent;
};

/* An immutable copy of a record. */
struct version {
    const Fly__V1__App *app;
    const uint8_t *bytes;
    size_t size;
    const struct decision *decision;
};

struct stored {
    const struct version *version; /* NULL: no record */
    bool revives;
};

/* --- VMs --- */

enum program { PROGRAM_ABSENT, PROGRAM_RUNS, PROGRAM_STOPS, PROGRAM_ENDED };

struct sim_vm {
    Fly__V1__Vm logged; /* as its slice's log has it */
    bool destroyed;     /* in that log */
    bool user_stopped;
    struct build *build;
    int process;
    int host;
    char id[16];
    char labels[APP_LABELS_SIZE];
    /* What the host's agent knows, and what really runs: */
    uint32_t turn;
    bool wanted;
    enum program program;
    bool failed; /* PROGRAM_ENDED */
    uint32_t restarts;
    int64_t started_ms;
    int64_t next_ms; /* of its next start, or of its exit */
};

/* --- volumes --- */

enum { SAVED_MAX = 128 };

struct data {
    const struct build *writer; /* the last one that ran on it */
    unsigned acknowledged;      /* writes */
};

struct saved {
    uint64_t id;
    struct data data;
};

/* One app's volume on one host, with its trash and the marks of upgrades.sh. */
struct sim_volume {
    struct data data;
    struct saved trash[SAVED_MAX];
    size_t saved_count;
    uint64_t unserved; /* a snapshot's id */
    uint32_t unserved_release;
    bool served;
    uint64_t restored;
    uint32_t taken;                 /* the release for which a snapshot was last taken */
    Fly__V1__AppSnapshotReport job; /* in the agent's memory */
    int64_t job_ms;                 /* when its script runs */
};

/* A host's slice, and the machine that runs its VMs. */
struct machine {
    bool powered;
    bool crowded; /* other VMs use all free capacity */
    int leader;
    int64_t led_ms;    /* since when */
    int64_t proved_ms; /* when its own node last proved that it leads */
    struct sim_vm *vms[HOST_VMS_MAX];
    size_t vm_count;
    struct sim_volume volumes[APPS];
};

/* --- nodes --- */

enum call_state { CALL_IDLE, CALL_SENT, CALL_ARRIVED, CALL_REPLIED, CALL_DONE, CALL_FAILED };

struct call {
    enum call_state state;
    int64_t next_ms;
    int64_t deadline_ms;
    unsigned boot; /* of the callee */
};

/* An AppExchangeReply. */
struct answer {
    const struct version *version;
    bool coordinates;
    bool hosts;
    Fly__V1__AppHostReport host;
    Fly__V1__AppReport report;
    Fly__V1__AppRefusal refusals[2 * PROCESSES + 1];
    Fly__V1__AppRefusal *refusal_pointers[2 * PROCESSES + 1];
    Fly__V1__AppRelease releases[HOST_VMS_MAX];
    Fly__V1__AppRelease *unmanaged[HOST_VMS_MAX];
    Fly__V1__AppReplica replicas[HOST_VMS_MAX];
    Fly__V1__Vm vms[HOST_VMS_MAX];
    Fly__V1__AppStart starts[HOST_VMS_MAX];
    size_t replica_count;
    Fly__V1__AppSnapshotReport snapshot;
    Fly__V1__AppSnapshotReport *snapshots[1];
};

enum stage { STAGE_IDLE, STAGE_GATHER, STAGE_OFFER, STAGE_COMMIT, STAGE_PUSH };

/* What a coordinator does for one app. */
struct operation {
    enum stage stage;
    struct user *user; /* NULL: it plans */
    struct call calls[NODES_MAX + 1];
    struct answer answers[NODES_MAX];
    const struct version *sent;
    const struct version *in_etcd; /* as this node last saw it */
    const struct version *etcd_reply;
    struct app_timers timers;
    bool attention;
    int64_t asked_ms; /* when the last exchange began */
    int64_t plan_ms;
};

struct deed {
    enum app_action_kind kind;
    struct build *build;
    int process;
    struct sim_vm *vm;
    char labels[APP_LABELS_SIZE];
    int64_t at_ms;
};

/* A node's reconciler for one app in one slice. */
struct reconciler {
    const struct version *acted; /* the record of its last step */
    struct deed deeds[APP_ACTIONS_MAX];
    size_t deed_count;
    Fly__V1__AppSnapshotReport snapshot; /* the agent's latest answer; id 0: none */
    bool busy;
    bool revived;
    bool attention;
};

struct pull {
    struct call call;
    bool due;
    const struct version *versions[APPS];
};

/* What a node loses in a crash. */
struct memory {
    struct stored records[APPS];
    int64_t flush_ms; /* when the write in progress ends; 0: there is none */
    struct stored writing[APPS];
    int64_t away_since_ms[NODES_MAX]; /* by its membership; 0: that node serves */
    int64_t notice_ms[NODES_MAX];     /* when membership will change; 0: it is right */
    struct pull pulls[NODES_MAX + 1];
    int64_t sync_ms;
    int64_t poll_ms; /* of etcd, by the coordinator */
    unsigned syncs;
    int64_t resync_ms; /* when it last began to lead a slice */
    unsigned unsynced; /* a bit for each pull that it awaits since it began to lead a slice */
    struct operation operations[APPS];
    struct reconciler reconcilers[NODES_MAX][APPS];
    bool evacuating;
};

struct stock {
    enum app_stock state;
    int64_t until_ms;
    bool full; /* APP_STOCK_REFUSED: for lack of capacity */
};

struct node {
    char name[8];
    bool peer; /* or else an edge, which only stores records */
    bool runs; /* programs */
    bool up;
    unsigned boot;
    int side; /* of a partition */
    int64_t paused_until_ms;
    int64_t start_ms;    /* when it starts again */
    int64_t shutdown_ms; /* when its evacuation ends */
    int64_t skew_ms;
    struct stored disk[APPS];
    struct stored backup[APPS];
    struct stock stocks[BUILDS_MAX];
    struct memory m;
};

/* --- users --- */

enum outcome { OUTCOME_NONE, OUTCOME_ACKNOWLEDGED, OUTCOME_REFUSED, OUTCOME_UNKNOWN };

struct user {
    int app;
    Fly__V1__ChangeAppRequest request; /* id 0: the user is idle */
    struct build *build;
    Fly__V1__AppCount count;
    Fly__V1__AppCount *counts[1];
    uint32_t staged[2];
    bool waits; /* for a coordinator */
    enum outcome outcome;
    unsigned tries;
    int64_t next_ms;
};

enum { ACKNOWLEDGED_MAX = 256 };

struct app {
    const char *name;
    const struct version *in_etcd;
    uint32_t volume_slice; /* where its volume was first used, or until then first placed */
    bool volume_is_used;
    uint64_t acknowledged[ACKNOWLEDGED_MAX];
    size_t acknowledged_count;
    uint64_t destroyed_below;     /* the destruction of all earlier generations was acknowledged */
    const struct version *latest; /* of all decisions */
    bool forked;                  /* a decision was made without knowing an earlier one */
    bool disjoint;                /* a change was made while only stopped nodes had another one */
    bool half_seen;               /* it was adopted while a host did not answer */
    int64_t active_ms;            /* of the last decision or action */
};

/* --- the whole --- */

enum fault {
    FAULT_CRASH,     /* of a node; its VMs keep running */
    FAULT_POWER,     /* of a machine */
    FAULT_SHUTDOWN,  /* with an evacuation */
    FAULT_PARTITION, /* into two or three sides */
    FAULT_PAUSE,
    FAULT_LOSS,     /* calls are lost or slow */
    FAULT_OLD_DISK, /* a node starts with the records of a backup */
    FAULT_CROWD,
    FAULT_PROGRAM, /* a good replica crashes, or a user stops it */
    FAULTS,
};

struct world {
    uint64_t seed;
    bool verbose;
    struct fly_rng rng;
    struct fly_arena arena;
    int64_t now_ms;
    int node_count;
    int peer_count;
    bool etcd;
    uint32_t host_cores; /* below HOST_CORES, rollouts lack spare capacity, and there is one app */
    unsigned faults;     /* a bit for each kind that this seed has */
    bool one_outage;     /* a fault strikes only while all nodes are up and connected */
    bool lossy;
    bool split; /* nodes have been unable to reach each other, or have lost records */
    int64_t fault_ms;
    int64_t rejoin_ms;
    struct node nodes[NODES_MAX];
    struct machine machines[NODES_MAX];
    struct app apps[APPS];
    struct user users[USERS_MAX];
    int user_count;
    struct build *builds[BUILDS_MAX];
    size_t build_count;
    unsigned vm_serial;
};

/* Ends the process, and prints the command that replays the seed. */
__attribute__((format(printf, 2, 3))) _Noreturn void violated(const struct world *w,
                                                              const char *format, ...);
#define REQUIRE(w, condition, ...) ((condition) ? (void)0 : violated(w, __VA_ARGS__))
__attribute__((format(printf, 2, 3))) void trace(const struct world *w, const char *format, ...);

/* Zeroed memory that lasts as long as the seed. */
void *world_alloc(struct world *w, size_t size);
bool chance(struct world *w, unsigned per_mille);
int64_t between(struct world *w, int64_t low, int64_t high);
int pick(struct world *w, int count);

static inline uint32_t slice_of(int host)
{
    return (uint32_t)host + 1;
}

static inline int host_of(uint32_t slice)
{
    return (int)slice - 1;
}

#endif
