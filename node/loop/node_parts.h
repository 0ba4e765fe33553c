/*
 * node_parts - the insides of a node, which the files node_*.c share. What each of them offers to
 * the others stands at the end, under its name.
 */
#ifndef FLY_NODE_NODE_PARTS_H
#define FLY_NODE_NODE_PARTS_H

#include <stdatomic.h>
#include <uv.h>

#include "gossip/udp.h"
#include "node/auth/connection_share.h"
#include "node/cluster/core/catalog/peers.h"
#include "node/cluster/core/catalog/seen.h"
#include "node/cluster/join/admitting.h"
#include "node/cluster/join/renewing.h"
#include "node/cluster/managed_etcd/seating.h"
#include "node/cluster/peers/hosts.h"
#include "node/cluster/peers/log_page.h"
#include "node/cluster/peers/mailbox.h"
#include "node/cluster/peers/router.h"
#include "node/cluster/peers/streams.h"
#include "node/cluster/peers/twins.h"
#include "node/config/config.h"
#include "node/etcd/etcd.h"
#include "node/events/event_feed.h"
#include "node/inventory/fences.h"
#include "node/inventory/inventory.h"
#include "node/loop/address_watch.h"
#include "node/loop/front.h"
#include "node/loop/node_dash.h"
#include "node/loop/node_deferred.h"
#include "node/loop/node_forget.h"
#include "node/loop/node_handover.h"
#include "node/loop/node_inventory.h"
#include "node/loop/node_keys.h"
#include "node/loop/node_missing.h"
#include "node/placement/core/sweep.h"
#include "node/slice/accept_loss.h"
#include "node/slice/core/leader/standing.h"
#include "node/slice/descriptor_shares.h"
#include "node/slice/reconcile.h"
#include "node/statedir/identity.h"
#include "node/statedir/peers_file.h"
#include "proto/base/check.h"
#include "proto/base/list.h"
#include "proto/feed/feed.h"
#include "proto/gateway/door.h"
#include "proto/rpc/builtin.h"

enum {
    CONNECTIONS_MAX = SHARE_TOTAL,
    DESCRIPTORS_MAX = 65536, /* no use for more; tables grow with them */
    START_LANE_MAX = 4096,
    FINISH_LANE_MAX = 8192,
    /* every stream (waiting or watching) may be cancelled and become writable, every connection
     * end, every call of ours to other nodes be answered and every link come and go; the other half
     * is for HELLOs */
    CONTROL_LANE_MAX =
        4 * (START_LANE_MAX + CONNECTIONS_MAX) + 2 * (LINK_CALLS_MAX + 4 * LINKS_MAX),
    STREAM_LANE_MAX = 4096,
    TENANT_CALLS_MAX = START_LANE_MAX / 2, /* nobody alone fills the lane that sheds */
    OUT_TOTAL_MAX = 256 << 20,
    TENANT_OUT_MAX = 96 << 20, /* with its refusals, less than the half at which streams pause */
    BUILTIN_QUEUE_MAX = 256,
    METHODS_MAX = 256,
    PICTURED_MACHINES_MAX = 1 << 18, /* of all slices, in the catalog and the dash's picture */
    TAKE_MAX = 256,                  /* letters of one lane in one turn */
    DRAIN_MS = 2000,
    TRIM_MS = 5000,
    TRIM_CONNECTIONS = 256, /* that came since the last time */
    CLOSE_MS = 10000,       /* for the log to close; a disk that never answers ends the process */
    ADDRESS_MS = 60000,     /* for an address that the host has not yet */
    LET_GO_MS = 2,          /* pause between looks at connections that close */
    LEAVE_LOOK_MS = 20,     /* and at what other nodes still need of this one */
    EARLY_MS = 5,
    VERIFY_PER_S = 200,
    VERIFY_BURST = 400,
};

/* CLOSING: the host closes. CLOSED: connections let go. GONE: handles close, the loop ends. */
enum phase { STARTING, SERVING, DRAINING, CLOSING, CLOSED, GONE };

enum { NODE_SERVICES = 3, NODE_DESCRIBED_MAX = 40 };

/* What the RPC layer answers by itself, on threads of its own (node_builtin.c). */
struct node_builtin {
    struct rpc_health_board *board;
    struct rpc_reflection *reflection;
    struct rpc_service services[NODE_SERVICES];       /* health, reflection, metrics */
    struct rpc_service described[NODE_DESCRIBED_MAX]; /* all that reflection tells of */
    size_t described_count;
    bool serving; /* what the board was told */
};

struct node_dash;

enum { STANDBYS_MAX = 24, STANDBY_LEADS_MAX = GOSSIP_SLICES_MAX - 1 };

/* A slice of another node that this one follows, and leads when that one is gone. */
struct standby {
    struct node *node;
    uint32_t tag;
    struct host *host; /* NULL: free */
    bool leads;
    int64_t leads_ms; /* since then */
    bool taking;      /* this node is trying to take the lead */
    bool failed;      /* the log cannot be followed */
    bool surplus;     /* a takeover that was called off succeeded, so one slice must be given up */
    bool closing;
    int64_t gone_ms; /* nobody leads since then; 0: somebody does */
    int64_t not_before_ms;
    int64_t asked_ms; /* a person wants it led here: that is tried until then */
    bool silent;      /* a heartbeat of its events is missing */
    struct outlet outlet;
    struct stand_in_rows *rows; /* while it leads */
};

struct node {
    const struct node_config *config;
    const struct config_run *run; /* NULL: dev, a cluster of one */
    const struct config_http *http;
    const struct platform_hooks *hooks;
    struct platform *platform; /* opaque to the cluster; NULL without a platform */
    int64_t began_ms;          /* boot clock */
    uv_loop_t loop;
    uv_check_t check; /* a turn after every poll for IO */
    uv_timer_t timer;
    uv_signal_t signals[4];
    struct mailbox mailbox;
    struct deferred_calls deferred;
    struct node_handover handover;
    struct identity identity;
    struct node_keyring keys; /* node_keys.c */
    uint32_t roles;
    uint32_t tag; /* of the slice hosted here; 0: none */
    struct inventory inventory;
    void *catalog_memory;
    size_t catalog_bytes;
    struct catalog *catalog;
    struct fences fences;
    struct host *host; /* NULL: none */
    struct etcd *etcd; /* NULL: its log is in the state folder */
    struct seating
        *seating; /* in an etcd of the nodes' own; NULL: it is somebody else's, or none */
    atomic_bool seating_rung; /* a letter for it is on its way */
    bool has_warned_of_store;
    bool etcd_closing;
    struct router *router;
    struct front *front;
    struct shared_gate *gate; /* for other threads than the loop's */
    struct node_dash *dash;   /* NULL: none */
    struct hosts *hosts;      /* the facts of all hosts */
    struct reconcile reconcile;
    struct node_reload reload;
    struct rounds_node rounds_node;
    struct rounds applying;
    uint64_t version_settings; /* of the token book, when the cluster's version was read */
    bool inventory_applied;
    uint64_t inventory_refresh; /* the last streams_refresh that a round has asked for */
    int64_t host_name_until_ms; /* a new host waits so long for the names of other machines */
    struct descriptor_shares shares;
    struct rpc_server *server;
    struct feed_publisher *events_pub; /* --events-pub; or NULL */
    struct door *door;                 /* NULL: none */

    struct grpc_listener *grpc; /* NULL: none */
    struct node_builtin builtin;
    const struct rpc_method *methods[METHODS_MAX]; /* those that the loop answers */
    enum phase phase;
    int64_t trim_ms; /* when the heap is looked at again */
    uint64_t trim_accepted;
    int64_t drain_until_ms;
    int64_t close_until_ms;
    int exit_code;
    bool interrupted;      /* by a person: nobody will go on in its place */
    bool leaves_for_good;  /* an admin removes this node */
    atomic_bool serving;   /* what health and gossip say */
    atomic_llong clock_ms; /* the directory's, for other threads */
    char slice_dir[JOURNAL_DIR_MAX];
    char name[NODE_NAME_SIZE];
    char region[GOSSIP_REGION_SIZE];

    /* cluster/ */
    atomic_uint_fast64_t beat; /* turns: gossip watches it */
    atomic_bool members_posted;
    atomic_bool settled;
    struct twins twins;
    struct address_watch address;
    struct gossip_thread *gossip;
    struct gossip_meta meta; /* what does not change; see node_tell */
    struct gossip_meta told;
    char note[GOSSIP_NOTE_SIZE];
    uint8_t note_kind; /* fly.v1.NoteKind */
    struct directory directory;
    struct links *links; /* NULL in dev */
    struct streams *streams;
    struct event_feed feed;
    struct seen *seen;
    struct peers *peers;
    struct forgotten_members forgotten_members;
    struct peers_file *peers_file; /* NULL in dev */
    int64_t look_ms;               /* when slices are judged again */
    uint64_t stand_ins_judged;     /* their version in the ledger at the last look */
    uint32_t streams_judged;       /* their version at the last look */
    int64_t await_until_ms;        /* users are served by then, whoever is silent */
    struct admitting *admitting;   /* NULL: this node admits nobody */
    struct renewing *renewing;     /* NULL in dev */
    struct outlet outlet;          /* of the own slice */
    struct standby standbys[STANDBYS_MAX];
    uint32_t standby_count;
    int64_t follow_ms; /* the node lacked the memory for another standby, and tries again then */
    int64_t yields_ms; /* another node is to lead the own slice from then on at the latest; 0: no */
    struct node_forget forget; /* node_forget.c */

    /* node_standing.c */
    struct standing standing;
    bool standing_begun;
    enum standing_state standing_applied; /* told to the owner; 0: nothing yet */
    struct accept_loss loss_word;         /* a person's, read at the start */
    bool loss_allowed;                    /* it is about this log as it stands */
    bool loss_asked;                      /* OWNER_LOSS of `loss` is under way */
    struct standing_loss loss;
    bool orphans_told;
};

/* How long ago a round of `period_ms` began, by the wall clock. What all nodes do in such rounds
 * wakes each of them once and not for each other one. Timers may be a little early. */
static inline int64_t node_into_round_ms(struct owner_now now, int64_t period_ms)
{
    return (now.wall_ms + EARLY_MS) % period_ms - EARLY_MS;
}

/* The next turn comes after so long at the latest. */
static inline void node_turn_in(struct node *n, uint64_t ms)
{
    FLY_CHECK(uv_timer_start(&n->timer, n->timer.timer_cb, ms, 0) == 0);
}

/* node_loop.c */
void node_open_loop(struct node *n);
void node_run_loop(struct node *n); /* to its end */
void node_pass_time(struct node *n, struct owner_now now);

/* node_mail.c. True: there is more, or has come meanwhile: no letter will wake the loop for it. */
bool node_take_mail(struct node *n, struct owner_now now);
int64_t node_mail_deadline(const struct node *n, int64_t now_ms);

/* node_stop.c, in the order of phases. */
void node_begin_drain(struct node *n);
void node_begin_close(struct node *n);
void node_let_go_of_logs(struct node *n);
void node_let_go(struct node *n);
void node_free(struct node *n);

/* node_open.c: each step needs the ones before it. */
/* Once the roles are known, before anything listens. */
void node_share_descriptors(struct node *n);
enum fly_status node_make_slice_dir(struct node *n, struct fly_error *error);
void node_make_catalog(struct node *n);
struct dash;
/* The catalog's regions, into the dashboard's picture. */
void node_put_regions(const struct node *n, struct dash *dash);
/* The machines of the slice here, as a snapshot tells them, into the catalog. */
void node_put_machines(struct node *n, const struct slice_state *s);
void node_make_gate(struct node *n);
void node_make_hosts(struct node *n);
void node_make_front(struct node *n, front_lead *lead);

/* cluster/. The feed's sockets are made before any thread of the node's own, gossip last. */
void node_make_streams(struct node *n);
enum fly_status node_open_feed(struct node *n, struct fly_error *error);
enum fly_status node_open_peers(struct node *n, struct fly_error *error);
/* Refuses a cluster with which this release cannot work. It writes nothing. */
enum fly_status node_check_version(const struct node *n, struct fly_error *error);
/* The same for peers that have answered only after that check. True: the node must stop. */
bool node_meets_old_cluster(struct node *n);
enum fly_status node_open_gossip(struct node *n, struct fly_error *error);
enum fly_status node_open_admission(struct node *n, struct fly_error *error);
/* A letter of the gossip thread. */
void node_members(struct node *n, struct owner_now now);
void node_tell(struct node *n);
/* This node as a member, for `dev`, which has no gossip. */
void node_self_member(const struct node *n, struct gossip_member *out);
/* It has the machines of every owner that serves or starts, its own too, or has waited enough. */
bool node_knows_cluster(const struct node *n, int64_t now_ms);
void node_cluster_turn(struct node *n, struct owner_now now);
int64_t node_cluster_deadline(const struct node *n);
/* Says good-bye and stops their threads; waits for them. */
void node_cluster_stop(struct node *n);

/* node_builtin.c. Once, before the server listens; `fini` after it was destroyed. */
enum fly_status node_builtin_make(struct node *n, struct fly_error *error);
void node_builtin_fini(struct node *n);
bool node_builtin_answers(const struct node *n, const struct rpc_method *method);
/* Tells those who watch whether it serves. */
void node_builtin_health(struct node *n, bool serving);
/* Never again: it drains. */
void node_builtin_shutdown(struct node *n);

/* notify.c. Ready once RPC listens; the status says the rest. For every turn: only changes are
 * sent. `serves` is what health says. */
void notify_node(const struct node *n, bool serves);

/* node_host_name.c */
/* Sets inventory.node_name_is_free. False: ask again before the inventory is applied. This node
 * leads its slice. */
bool node_settle_host_name(struct node *n, int64_t now_ms);

/* node_slices.c */
void node_list_slices(struct node *n, struct rpc_call *call, struct owner_now now);

/* node_admin.c */
/* This node has no admission key; names one that has. */
void node_refuse_admission(struct node *n, struct rpc_call *call);

/* node_standing.c */
void node_standing_ready(struct node *n, struct owner_now now);
void node_standing_members(struct node *n, struct owner_now now);
/* True while the slice may decide. */
bool node_standing_turn(struct node *n, struct owner_now now);
int64_t node_standing_deadline(const struct node *n);
/* If the slice here is a forgotten one, it stays quarantined. `who`: told it. */
void node_standing_forgotten(struct node *n, const char *who);
/* The owner's answer to COOKIE_LOSS. */
void node_standing_loss(struct node *n, const struct owner_answer *answer, struct owner_now now);
void node_serve_seen(struct node *n, struct rpc_call *call);

/* node_seating.c. Before the slice is opened. */
enum fly_status node_make_seating(struct node *n, struct fly_error *error);
/* Logs once that this peer cannot start, because the store lacks a majority. */
void node_warn_of_missing_store(struct node *n, int64_t now_ms);

/* node_standby.c. Every half second, and whenever members changed. */
void node_standby_look(struct node *n, int64_t now_ms);
front_lead node_standby_lead;
/* Of how many slices. */
uint32_t node_standby_leads(const struct node *n);
void node_standby_turn(struct node *n, struct owner_now now);
int64_t node_standby_deadline(const struct node *n, int64_t now_ms);
/* Before etcd is closed. */
void node_standby_stop(struct node *n);

/* node_post.c: listens; from then on pollers post to the mailbox. */
enum fly_status node_listen(struct node *n, struct fly_error *error);

#endif
