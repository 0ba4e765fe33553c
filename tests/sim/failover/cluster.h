/*
 * cluster - three or four hosts with the etcd that they run themselves, and two protected apps:
 * "shop" has a volume with a standby, and "worker" has a replica with a lease. In some runs the
 * shop is protected as a whole, and has a second volume and a service without one.
 *
 * node/cluster/managed_etcd, node/platform/standby/core and node/platform/apps/core decide. Gossip,
 * etcd, the slices' logs and the shells around those cores are models. The volume, its tracker and
 * the node's duty are sim_standby's. Host 0 is the first node. Each part calls only those declared
 * before it.
 */
#ifndef FLY_TESTS_SIM_FAILOVER_CLUSTER_H
#define FLY_TESTS_SIM_FAILOVER_CLUSTER_H

#include "node/cluster/core/fallback.h"
#include "node/cluster/core/mandate.h"
#include "node/cluster/managed_etcd/council_era.h"
#include "node/platform/apps/core/decide/change.h"
#include "node/platform/apps/core/timers.h"
#include "proto/base/arena.h"
#include "tests/sim/standby/world.h"

enum { SHOP, WORKER, APPS };
enum { MAIN, FILES, CACHE, SERVICES }; /* of the shop */
enum { NOBODY = -1, VMS_MAX = 10, VERSIONS_MAX = 4096, SECOND = 1000, FAILOVER_S = 15 };
enum { HANG_MS = INT32_MAX }; /* as peer.stall_ms: the duty does not run again */

#define TEXT(literal) ((char *)(uintptr_t)(literal))
#define VM_MEMORY UINT64_C(100000000)

/* What one node knows of another by gossip. */
struct rumor {
    bool known;
    struct council_node node;
    bool serving;
    bool shares;
    bool suspends;
    bool leads_root;
    uint16_t choice;
    int64_t heard_ms;
    int64_t served_ms; /* when it was last seen to serve */
};

enum phase { OFF, STARTING, SERVING, LEAVING };

/* What a node loses when it stops. */
struct memory {
    enum phase phase;
    int64_t began_ms;
    struct rumor rumors[HOSTS_MAX];
    struct fallback fallbacks[HOSTS_MAX];
    bool in_minority;
    bool together;
    int64_t together_ms;
    bool suspends;
    bool stands_in;
    int64_t step_ms; /* of the council's next step */
    bool is_old;     /* it stops as 0.19.0 does, which shrinks the store */
    bool hands_over;
    int64_t leaving_ms;
    int64_t evacuating_ms; /* 0: its host is not shutting down */
    int64_t records_ms;    /* when one of its records last changed */
    struct app_timers timers[APPS];
    /* The successor's search for a store, with an entry for each node but the first: */
    int64_t search_ms; /* when it ends; 0: none is under way */
    struct council_copy copies[HOSTS_MAX - 1];
};

struct sim_vm {
    int app;
    int service;
    Fly__V1__Vm logged;
    Fly__V1__AppReplica replica;
    char id[12];
    char labels[APP_LABELS_SIZE];
    bool destroyed;
    int64_t started_ms; /* 0: its program does not run */
};

/* Why a host starts no new replica. */
enum unfitness {
    FIT,
    CORDONED,
    FULL,
    LACKS_RELEASE, /* this and the next affect only the services with volumes */
    REFUSES,       /* which shows only when the host is to start one */
};

struct peer {
    enum unfitness unfitness;
    bool member; /* it has joined, and is not revoked */
    bool left;   /* its node said good-bye */
    bool isolated;
    int64_t recovered_ms; /* when its isolation ended */
    int64_t redial_ms;    /* it reaches no member of etcd before */
    int64_t stall_ms;     /* its duty runs only briefly once in this time; 0: all the time */
    bool halts;           /* its host powers off once the node has stopped */
    int64_t start_ms;     /* when its node starts; 0: not by itself */
    int64_t silence_ms;   /* after which the others declare it dead */
    uint16_t choice;
    uint32_t seat;
    int64_t seated_ms;  /* when its etcd member started */
    uint32_t last_seat; /* whose data it has */
    uint64_t commit;    /* of that data */
    uint32_t era;       /* the highest that it has heard of */
    bool founded;
    int64_t told_ms; /* it knows of no forgotten slice before this time */
    const Fly__V1__App *records[APPS];
    struct memory m;
    /* its slice: */
    bool shares;
    bool forgotten;
    bool retired; /* its node is revoked, and the others go on serving it */
    int leader;
    uint64_t term;
    uint64_t former_term; /* in the former store */
    int64_t led_ms;
    int64_t proved_ms;
    struct sim_vm vms[VMS_MAX];
    size_t vm_count;
};

struct tally {
    uint64_t episodes, kept, shrunk, inherited, homes, suspensions, successions, stand_ins,
        roots_lost, replacements, waits, sick_failovers, survivals, refusals, firewalls, late_boots,
        unsteady_primaries, unfit_standbys, failbacks, dead_links, withdrawals, handovers,
        lone_peers, pairs, awaited_suspensions, rescues, former_members, returns, second_foundings,
        stores_found, retirements;
};

/* What a rescue or a second founder has left behind. Nodes that know no later era still use it. */
struct former_store {
    struct council_member members[COUNCIL_SEATS_MAX + 1];
    size_t member_count;
    uint32_t era;
    bool was_rescued;
};

/* By sender and receiver. A rule for TCP stops the connections that the sender opens. */
struct firewall {
    bool is_up;
    bool drops_udp[HOSTS_MAX][HOSTS_MAX];
    bool drops_tcp[HOSTS_MAX][HOSTS_MAX];
    bool defeats_gossip; /* neither copies over TCP nor indirect probes get through */
};

struct cluster {
    struct world w; /* first */
    bool verbose;
    struct fly_arena arena;
    struct peer peers[HOSTS_MAX];
    struct firewall firewall;
    unsigned rotation;    /* of the order in which nodes coordinate */
    bool decides_at_once; /* the coordinator has no random delay */
    bool is_whole;        /* the shop has all services, and `flyrpc protect` */
    struct council_member members[COUNCIL_SEATS_MAX + 1];
    size_t member_count;
    int64_t members_ms;  /* when they last changed */
    int64_t election_ms; /* etcd has no leader before */
    uint32_t serial;
    uint32_t era;
    uint64_t commit;
    struct former_store former;
    bool plays_stops;
    bool announces;   /* the stops of 0.19.0 are announced crashes */
    bool may_go_home; /* an admin or a node of 0.19.0 has given the logs a reason */
    bool has[APPS];
    const Fly__V1__App *stored[APPS];           /* in etcd */
    const Fly__V1__App *versions[VERSIONS_MAX]; /* of the shop, by the id of a struct record */
    size_t version_count;
    int64_t event_ms;      /* of the latest event */
    bool excused;          /* the events so far may cost a healthy host its quorum */
    bool overlapped;       /* more than one event has happened since the apps were protected */
    bool lost_quorum;      /* through those events */
    bool sudden;           /* one of these was neither planned nor a full or slow disk */
    uint32_t max_loss_ms;  /* as the user has set it; 0: the default */
    int64_t owed_ms[APPS]; /* since when the app could have served, and has not */
    struct tally *tally;
};

/* --- cluster.c --- */

__attribute__((format(printf, 2, 3))) void trace(const struct cluster *c, const char *format, ...);
/* Zeroed memory that lasts as long as the seed. */
void *cluster_alloc(struct cluster *c, size_t size);
bool chance(struct cluster *c, unsigned per_mille);
int between(struct cluster *c, int low, int high);
/* Whether both nodes run, and neither is isolated. */
bool wired(const struct cluster *c, int from, int to);
/* The same, and the firewall lets TCP through. */
bool connected(const struct cluster *c, int from, int to);
/* Whether a slow host's duty is paused now. The rest of its node runs, so it seems healthy. */
bool is_stalled(const struct cluster *c, int node);
struct node_id id_of(int node);
/* Whether the node of this etcd member runs it. */
bool member_runs(const struct cluster *c, const struct council_member *m);
bool quorate(const struct cluster *c, int node);
/* As store_guards. */
bool guarded(const struct cluster *c, int node, int app);
/* NULL: the shop has no standby yet. */
const Fly__V1__AppStandby *entry_of(const Fly__V1__App *shop);
struct record record_of(struct cluster *c, const Fly__V1__App *shop);
/* A copy that lasts as long as the seed. */
const Fly__V1__App *keep_record(struct cluster *c, const Fly__V1__App *app);
void merge_record(struct cluster *c, int node, int app, const Fly__V1__App *incoming);

/* --- gossip.c --- */

void gossip_turn(struct cluster *c, int node);
/* The live node that says it leads the root slice, or the first serving one once that slice is
 * forgotten; NULL: none. */
const struct rumor *gossip_root(const struct cluster *c, int node);

/* --- eras.c --- */

bool knows_losses(const struct cluster *c, int node);
/* Whether the node has not heard of the current store. */
bool is_behind(const struct cluster *c, int node);
/* Exchanges the current and the former store. */
void swap_stores(struct cluster *c);
/* The node follows the era. If `may_found`, it takes the successor's next step. */
void eras_turn(struct cluster *c, int node, bool may_found);
/* `flyrpc cluster store rescue`. */
void rescue_store(struct cluster *c, int node);
void check_stores(struct cluster *c);
/* two_rescues.c */
void play_two_rescues(struct cluster *c);

/* --- seats.c --- */

void seats_turn(struct cluster *c, int node);
/* False: the node may stop now. */
bool seats_leaving(struct cluster *c, int node);
/* `flyrpc store local` or `together`. False: the node refuses. */
bool seats_choose(struct cluster *c, int node, bool local);
void slice_turn(struct cluster *c, int host);

/* --- replicas.c --- */

/* Returns whether the node has more to do for the app in the slice of `host`. */
bool replicas_reconcile(struct cluster *c, int node, int host, int app, bool acts);
void replicas_run(struct cluster *c, int host);
bool replicas_serve(const struct cluster *c, int host, int app, int service);

/* --- coordinator.c --- */

/* Whether the node takes itself for the coordinator, and no peer contests that. */
bool coordinator_may_decide(const struct cluster *c, int node);
void coordinator_turn(struct cluster *c, int node);
/* False: no coordinator has committed the change. */
bool coordinator_change(struct cluster *c, int app, Fly__V1__ChangeAppRequest *request);

/* Whether `flyrpc apps` says that the app survives the loss of a host. */
bool coordinator_predicts_survival(struct cluster *c, int app);

/* --- checks.c --- */

/* Before the machines take their turn. */
void check_leases(struct cluster *c);
void check_apps(struct cluster *c);
/* The coordinator has committed `after`, in which the standby of `before` is the primary. */
void check_failover(struct cluster *c, const Fly__V1__App *before, const Fly__V1__App *after);
bool app_serves(const struct cluster *c, int app);
bool has_current_standby(const struct cluster *c);
bool is_led(const struct cluster *c, int slice);
/* True also if no slice is retired. */
bool serves_retired(const struct cluster *c);
/* Whether any one host may fail. */
bool is_protected(const struct cluster *c);

/* --- events.c --- */

void start_node(struct cluster *c, int node);
void tick(struct cluster *c);
void stop_node(struct cluster *c, int node, bool halts);
/* An orderly shutdown, which has ended when this returns. */
void shut_down(struct cluster *c, int node);
/* The same, but it has only begun. */
void begin_shutdown(struct cluster *c, int node);
void wait_ms(struct cluster *c, int64_t ms);
/* One to four events, which may overlap, and then the recovery from them. */
void play_episode(struct cluster *c);
/* The shop's standby fails or shuts down, and then its primary does. The standby is back first. */
void play_double_fault(struct cluster *c);
/* As automatic upgrades cause it: all hosts reboot within seconds, and the primary returns last. */
void play_joint_reboot(struct cluster *c);
/* The host of the shop's standby stays off until the cluster has chosen another one. */
void play_long_absence(struct cluster *c);
/* The first node is removed while the slices are local. */
void play_lost_root(struct cluster *c);
void await_protection(struct cluster *c);

/* --- network.c --- */

/* A firewall, a failing switch, a blackout, or a primary that keeps losing its lease. */
void play_network_fault(struct cluster *c);

/* --- takeover.c --- */

/* A standby that cannot run the shop, a dead link between two hosts, or a link that is down for
 * less than the takeover time. */
void play_doubtful_takeover(struct cluster *c);

/* --- stops.c --- */

void join_spare(struct cluster *c);
/* Each node is off for a while, one after the other. */
void play_rolling_stops(struct cluster *c);
/* All nodes stop in turn, at once, or with a power cut among them. Two members start first. */
void play_full_stop(struct cluster *c);
/* All nodes stop as 0.19.0 does. The others start without the last one, which returns later. */
void play_lost_last(struct cluster *c);
/* The first node is lost at about the time when it founds the store. Begins with a new cluster. */
void play_lost_founder(struct cluster *c);

/* --- retired.c --- */

/* One of four peers is removed, and its slice remains. A spare joins first if there are three. */
void play_retirement(struct cluster *c);

/* --- timing.c --- */

/* A restart of a node, or a power cut of the shop's primary or synchronous standby. */
void play_timed_fault(struct cluster *c);

#endif
