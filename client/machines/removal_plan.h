/* removal_plan - which node a name means, and what its removal would lose. Pure. */
#ifndef FLY_CLIENT_MACHINES_REMOVAL_PLAN_H
#define FLY_CLIENT_MACHINES_REMOVAL_PLAN_H

#include "client/lib/holdings.h"
#include "client/machines/node_name.h"
#include "client/machines/roster.h"
#include "fly/v1/apps.pb-c.h"
#include "fly/v1/backups.pb-c.h"
#include "fly/v1/council.pb-c.h"
#include "fly/v1/keys.pb-c.h"
#include "fly/v1/standby.pb-c.h"
#include "fly/v1/trash.pb-c.h"
#include "fly/v1/work.pb-c.h"

enum { REMOVAL_ID_SIZE = 33, REMOVAL_SLICE_SIZE = 7, LOSS_NAME_SIZE = 176, LOSS_TEXT_SIZE = 400 };
enum { REMOVAL_WHY_SIZE = 256 };

/* What the cluster reports about its nodes. */
struct removal_cluster {
    const Fly__V1__MembersReply *members;
    const Fly__V1__SlicesReply *slices;
    const Fly__V1__ReplicasReply *store;
    const Fly__V1__ListKeysReply *keys;
    const Fly__V1__Machine *const *machines;
    size_t machine_count;
};

/* What the cluster reports about the data of all users. */
struct removal_data {
    const Fly__V1__VolumesReply *volumes;
    const Fly__V1__ListStandbysReply *standbys;
    const Fly__V1__TrashReply *trash;
    /* For each app, the entries that removing its replicas would add. NULL: the node is not up. */
    const Fly__V1__TrashReply *const *predictions;
    const Fly__V1__WorkReply *queues;
    const Fly__V1__BackupStatus *backups;
    const Fly__V1__AppStatus *const *apps;
    size_t app_count;
    const Fly__V1__Vm *const *vms; /* only those of the node's slice */
    size_t vm_count;
    bool vms_unknown;                      /* that slice did not answer */
    const Fly__V1__Vm *const *retired_vms; /* of the retired slices that the removal ends */
    size_t retired_vm_count;
    const char *silent_retired; /* one of those slices did not answer; may be NULL */
    struct holdings of_node;    /* its detached waiters and its cleanings */
    bool waiters_stay;          /* no other edge can take those waiters */
};

enum removal_state {
    REMOVAL_LIVE,
    REMOVAL_DRAINED, /* live, and this command has moved away what can move */
    REMOVAL_STOPPED, /* by a removal, which had checked the node's disk */
    REMOVAL_DOWN,
    REMOVAL_REVOKED,
};

struct removal_node {
    char name[NODE_NAME_TEXT_SIZE];
    char id[REMOVAL_ID_SIZE];       /* "": gossip no longer lists the node */
    char slice[REMOVAL_SLICE_SIZE]; /* "": it has none, or none is left to remove */
    enum removal_state state;
    bool is_slice;    /* the user has named a slice whose node nobody knows any more */
    bool has_drained; /* this command has moved what it can out of slices that others lead */
};

/* `word` is a node's name or id, the name of a node's machine, or a slice that was left behind.
 * UNAVAILABLE: ask again. */
enum fly_status removal_find(const struct removal_cluster *cluster, const char *word,
                             struct removal_node *out, struct fly_error *error);
/* NULL: gossip does not list the node. */
const Fly__V1__Member *removal_member(const struct removal_cluster *cluster,
                                      const struct removal_node *node);
bool removal_lacks_quorum(const struct removal_cluster *cluster);
/* Refuses what no option can allow, because the cluster could not finish the removal. */
enum fly_status removal_check(const struct removal_cluster *cluster,
                              const struct removal_node *node, struct fly_error *error);

/* The only key holder that the removal of another one leaves. NULL: there is no such case. */
const char *removal_last_key_holder(const struct removal_cluster *cluster,
                                    const struct removal_node *node);

/* NULL: the cluster has no such slice. */
const Fly__V1__SliceInfo *removal_slice(const struct removal_cluster *cluster, const char *slice);
/* NULL: gossip does not list the slice's own node. */
const Fly__V1__SharedSlice *removal_home(const struct removal_cluster *cluster, const char *slice);
/* Whether a removal has emptied this slice, if it has no home. */
bool removal_is_cleared(const Fly__V1__SliceInfo *slice);
/* `slice` NULL: in any slice. */
bool removal_lists_file_machines(const struct removal_cluster *cluster, const char *slice);

/* removal_fate.c */
enum slice_fate {
    SLICE_ABSENT,
    SLICE_FORGOTTEN,
    SLICE_CLEARED, /* the home of text keys stays in etcd, and loses its VMs and machines */
    SLICE_RETIRED, /* it stays in etcd, and keeps the allocations on the file's machines */
};
enum slice_fate removal_slice_fate(const struct removal_cluster *cluster,
                                   const struct removal_node *node);
/* Says why the slice does not retire. False: it does, or the cluster has no machines file. */
bool removal_explain_fate(const struct removal_cluster *cluster, const struct removal_node *node,
                          char out[static REMOVAL_WHY_SIZE]);
/* Whether too few peers remain for the slices that earlier removals have retired. */
bool removal_ends_retired(const struct removal_cluster *cluster, const struct removal_node *node);
/* Whether this is such a slice. The home of text keys only loses its VMs and machines. */
bool removal_ends_slice(const struct removal_cluster *cluster, const struct removal_node *node,
                        const Fly__V1__SliceInfo *slice);
/* Whether another peer leads the node's slice. */
bool removal_has_stand_in(const struct removal_cluster *cluster, const struct removal_node *node);
/* Whether one will, with allocations that are worth waiting for, once the node does not run. */
bool removal_expects_stand_in(const struct removal_cluster *cluster,
                              const struct removal_node *node);
/* Whether the command has yet to drain the slice of this node, which does not run. */
bool removal_drains_absent(const struct removal_cluster *cluster, const struct removal_node *node);
/* Whether the command that stopped or revoked the node may have left VMs that cannot stay: it may
 * have expected to retire the slice, or may not have found it. */
bool removal_has_unchecked_vms(const struct removal_cluster *cluster,
                               const struct removal_node *node);
/* Whether this is an allocation that a retired slice keeps. */
bool removal_is_on_file_machine(const struct removal_cluster *cluster, const Fly__V1__Vm *vm);
/* Whether the removal ends this VM of removal_data, unless it has moved. */
bool removal_ends_vm(const struct removal_cluster *cluster, const struct removal_node *node,
                     const Fly__V1__Vm *vm);

struct loss {
    char name[LOSS_NAME_SIZE]; /* for --accept-loss: "volume:ada/db", "failover" */
    char text[LOSS_TEXT_SIZE];
};

/* Start with {0}, and free `items`. */
struct losses {
    struct loss *items;
    size_t count;
};

/* Adds a loss, unless one has its name. `name` NULL: the loss is named by its kind alone. */
__attribute__((format(printf, 5, 6))) void losses_add(struct losses *losses, const char *kind,
                                                      const char *owner, const char *name,
                                                      const char *format, ...);
/* Replaces the losses. Before the drain, they omit what the drain can move. UNAVAILABLE: a live
 * node has not reported its data, or is still saving the files of a removed replica. */
enum fly_status removal_losses(const struct removal_cluster *cluster,
                               const struct removal_data *data, const struct removal_node *node,
                               struct losses *out, struct fly_error *error);
/* Whether the node will give its detached waiters to other edges when it stops. */
bool removal_moves_waiters(const struct removal_data *data, const struct removal_node *node);
/* False also for a moment after the edge or the node has started. */
bool removal_runs_programs(const struct removal_cluster *cluster, const struct removal_node *node);
/* False also if the node's past is unknown. */
bool removal_never_hosted(const struct removal_cluster *cluster, const struct removal_node *node);
/* Whether `name` has the form of a loss's name. */
bool loss_name_ok(const char *name);

#endif
