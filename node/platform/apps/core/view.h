/*
 * view - what one node has just observed of the cluster, for one app. Pure.
 */
#ifndef FLY_NODE_APPS_CORE_VIEW_H
#define FLY_NODE_APPS_CORE_VIEW_H

#include "fly/v1/app_nodes.pb-c.h"
#include "node/platform/apps/core/record.h"
#include "node/platform/standby/core/entry.h"
#include "proto/model/app/databases.h"

/* A node that runs programs, or did. */
struct app_host {
    uint32_t slice;
    const char *name;   /* for messages */
    const char *region; /* as membership knows it; NULL: not known */
    int64_t away_ms;    /* how long membership has not seen the host serve; 0: it serves */
    bool forgotten;     /* an admin declared its slice lost */
    bool disk_failed;
    bool vanished;    /* its node has stopped answering without leaving the cluster */
    bool departed;    /* its node is not a member, as after a revocation */
    bool is_expected; /* an outage has just ended (outage.h), so its absence proves nothing yet */
    const Fly__V1__AppHostReport *up; /* NULL: it did not answer, or runs no programs now */
    const Fly__V1__AppReport *report; /* its own report on the app; may be NULL */
};

/* What a name means for the links of one user. */
struct name_use {
    const char *other; /* who has the name, unless that user has it; NULL: nobody else */
    bool was_own;      /* that user has destroyed an app of this name */
};

struct app_view {
    const struct app_host *hosts; /* includes every host that the record names */
    size_t host_count;
    Fly__V1__AppReplica *const *replicas; /* from hosts and from the standbys of absent hosts */
    size_t replica_count;
    enum entry_store store;
    const Fly__V1__AppReport *const *reports; /* of every node that answered, including edges */
    size_t report_count;
    struct app_catalog catalog; /* all records; empty: no other app is considered */
    const Fly__V1__AppReport *const *database_reports; /* of the hosts, on the app's databases */
    size_t database_report_count;
    const char *beside; /* ChangeAppRequest.beside; may be NULL */
    int64_t wall_ms;
    int64_t boot_ms;
    int64_t age_ms;   /* of the oldest report; a silent host delays the others' reports */
    uint64_t step_id; /* random and not 0, for the next version of the record */
    bool has_store;   /* the records are in etcd; unlike `store`, an edge without a slice knows this
                         too */
    bool store_at_risk;                   /* etcd would lose its quorum with one more member */
    uint32_t peers;                       /* that are alive */
    uint32_t etcd_peers;                  /* those of them that can run an etcd member */
    char without_etcd[APP_TEXT_SIZE / 2]; /* the names of the first others */
    bool knows_names; /* `name_use` has heard of all apps and VMs since the node started */
    struct name_use (*name_use)(const void *user, const char *owner,
                                const char *name); /* or NULL */
    const void *user;
};

/* In the order in which they describe a process. */
enum app_replica_state {
    APP_REPLICA_HEALTHY,
    APP_REPLICA_UNKNOWN,
    APP_REPLICA_UNHEALTHY,
    APP_REPLICA_STARTING,
    APP_REPLICA_FAILED,
    APP_REPLICA_STOPPING,
    APP_REPLICA_STOPPED,
};

enum { APP_CRASH_LOOP_RESTARTS = 3 };
enum { APP_SYNC_HEAL_MS = 2000 }; /* gossip needs another second to notice the loss */

/* As the VM's own host sees it. */
enum app_replica_state app_vm_state(const Fly__V1__Vm *vm);
/* Whether the VM's lease has ended and its slice's log says so. */
bool app_vm_given_up(const Fly__V1__Vm *vm);
bool app_vm_exited(const Fly__V1__Vm *vm);
/* Whether a restart of its host has ended the VM, and its restart policy leaves it so. */
bool app_vm_interrupted(const Fly__V1__Vm *vm);
/* Completes "replica ID …". */
void app_vm_describe(const Fly__V1__Vm *vm, char out[static APP_TEXT_SIZE]);
/* Whether its exit code is the best description of the VM. */
bool app_vm_shows_exit_code(const Fly__V1__Vm *vm);

/* Never NULL: an unknown slice is a host that does not answer. */
const struct app_host *view_host(const struct app_view *v, uint32_t slice);
enum app_replica_state view_state(const struct app_view *v, const Fly__V1__AppReplica *replica);
/* Count the process's replicas. `slice` 0: on every host. */
uint32_t view_replicas(const struct app_view *v, const Fly__V1__AppProcess *p, uint32_t slice);
uint32_t view_healthy(const struct app_view *v, const Fly__V1__AppProcess *p, uint32_t slice);
/* Counts the healthy replicas that fill the process's active slots. */
uint32_t view_healthy_active(const struct app_view *v, const Fly__V1__App *app,
                             const Fly__V1__AppProcess *p);
/* Whether the host acts on this very version of the record. */
bool host_acts(const struct app_host *host, const Fly__V1__App *app);
/* Whether the app replaces the host's replicas before APP_HEAL_MS: its protection is synchronous,
 * or its failover waits for them. */
bool host_is_lost_early(const struct app_host *host, const Fly__V1__App *app,
                        const struct app_view *v);
/* Whether a synchronous app does so, or will once its takeover time is over. */
bool host_may_be_lost_early(const struct app_host *host, const Fly__V1__App *app,
                            const struct app_view *v);
/* NULL: the host has not refused the process lately. */
const Fly__V1__AppRefusal *host_refusal(const struct app_host *host, const Fly__V1__AppProcess *p);
/* Why a host is not up: "is unreachable", or "has a failed disk". */
const char *host_absence(const struct app_host *host);

#endif
