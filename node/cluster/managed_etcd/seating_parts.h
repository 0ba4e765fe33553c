/*
 * seating_parts - the insides of a seating: seating.c (this node's part), chair.c (who decides
 * about all), ask.c (etcd and other nodes are asked), seats.c (what nodes say of theirs),
 * pace.c (slow disks), canvass.c (what the peers have of the store), founder.c and rescue.c (new
 * eras), eras.c (the store in use), replicas.c and settle.c (what people ask).
 */
#ifndef FLY_NODE_CLUSTER_MANAGED_ETCD_SEATING_PARTS_H
#define FLY_NODE_CLUSTER_MANAGED_ETCD_SEATING_PARTS_H

#include "node/cluster/managed_etcd/council_era.h"
#include "node/cluster/managed_etcd/member.h"
#include "node/cluster/managed_etcd/seating.h"
#include "node/cluster/peers/answer.h"

enum { SEATING_NODES_MAX = 256, SEATING_STEP_MS = 1000, SEATING_UNFIT_MS = 10000 };
enum { REPLICAS_NAMES_SIZE = SEATING_NAMES_SIZE, REPLICAS_APPS_MAX = 64 };

/* What is under way; one thing at a time. */
enum seating_asks { SEATING_IDLE, SEATING_LISTS, SEATING_CHANGES, SEATING_TELLS };

/* One question to the peers of all remaining slices. This node's own entry is the first. */
struct canvass {
    struct council_copy copies[SEATING_NODES_MAX];
    struct canvass_peer {
        uint32_t slice;
        struct node_id node;
        bool may_sit;
        bool is_silent; /* it seems to run, and has not answered */
    } peers[SEATING_NODES_MAX];
    size_t count;
    size_t pending;
    uint16_t mark;                    /* of the store that may begin from the answers */
    bool is_rescue;                   /* the peers prepare their copies */
    size_t hindered;                  /* the peer that `obstacle` is about */
    char obstacle[REFUSAL_TEXT_SIZE]; /* why a peer could not do so; empty: all could */
};

/* The canvasses that wait for this node's copy. */
struct copy_waiters {
    struct rpc_call *calls[COUNCIL_ASKED_MAX];
    size_t count;
    struct canvass *own; /* NULL: none of this node's */
    bool has_begun;
};

/* This node's copy is being restored. */
struct restoring {
    uint32_t seat; /* 0: it is not */
    uint16_t mark;
    struct rpc_call *call; /* NULL: for this node's own rescue */
};

enum rescue_phase { RESCUE_PROBES, RESCUE_CANVASSES, RESCUE_RESTORES, RESCUE_AWAITS_SLICES };

/* The search for the chosen copy's last change. */
struct rescue_date {
    size_t next; /* the slice in the canvass */
    unsigned failures;
    bool is_asking;
    bool is_known;
    int64_t ms;
};

/* An admin's call. */
struct rescue {
    struct rpc_call *call; /* NULL: none is under way */
    enum rescue_phase phase;
    int64_t until_ms; /* of the first and the last phase */
    struct canvass canvass;
    uint32_t era;      /* the highest that was known at the beginning */
    int64_t served_ms; /* since when all slices serve; 0: they do not */
    bool has_asked;    /* the new store */
    bool store_answers;
    size_t chosen;              /* in the canvass */
    struct council_store store; /* that begins there */
    bool is_empty;
    struct rescue_date date;
    char lost[REPLICAS_NAMES_SIZE];
};

struct seating {
    struct seating_config config;
    struct etcd *etcd;
    struct member *member; /* NULL: it is closed */
    struct wires *wires;
    struct upkeep *upkeep;
    int64_t began_ms;
    bool may_sit;
    int64_t sought_ms;    /* the program was looked for then */
    int64_t unfit_ms;     /* its disk took no seat: it asks for none until then */
    bool together;        /* logs belong there: decided here, or heard */
    int64_t together_ms;  /* since then; 0: they do not */
    bool suspends;        /* failover is to be suspended: decided here, or heard */
    uint16_t choice;      /* the latest that this node knows */
    bool stands_in;       /* as council_stands_in says */
    bool was_alone;       /* at the last turn, its member was the only one in its list */
    bool uses_own_member; /* `etcd` has dialed it last */
    int64_t yield_ms;     /* a list from then on shows its member to be outdated; 0: none would */
    /* eras.c */
    struct council_store store; /* as council_next_store says */
    struct council_asked asked;
    bool has_heard;    /* as council_has_heard says */
    int64_t served_ms; /* when this process first served with that store; 0: it has not */
    bool is_proven;
    bool was_disputed; /* when that store was last of the latest era */
    int64_t enter_ms;  /* of the next attempt, after the disk has refused */
    bool keeps_superseded;
    int64_t scan_ms; /* of the next look for such data */
    /* founder.c */
    struct canvass search;
    bool searches;
    int64_t search_ms; /* of the next search */
    bool found_traces; /* of a store, in the last search */
    /* canvass.c and rescue.c */
    struct copy_waiters waiters;
    struct rescue rescue;
    struct restoring restoring;
    /* ask.c */
    enum seating_asks asks;
    int64_t asks_until_ms;
    int64_t next_ms;
    struct council_member members[COUNCIL_SEATS_MAX + 1];
    size_t member_count;
    int64_t listed_ms;  /* when they were told; INT64_MIN: never */
    bool list_is_fresh; /* the chair has not decided on it yet */
    int64_t strange_ms;
    /* pace.c */
    int64_t measure_ms;    /* the disk is measured again from then on, … */
    uint64_t measured_seq; /* … when the slice has changed since this */
    int64_t amiss_ms;      /* its member has the wrong timeout since then; 0: it has not */
    /* chair.c */
    struct council_node nodes[SEATING_NODES_MAX];
    int64_t stalled_ms;  /* the chair has found no working store since then; 0: it needs none */
    bool voters_stay;    /* as council_voters_stay says, if this node is the chair */
    int64_t outdated_ms; /* of the warning that the list may be outdated; 0: it is not */
    bool leaves;         /* and hands its slices to others */
    bool leaves_for_good;
    bool is_released; /* the others need its member no more */
    int64_t leave_until_ms;
    int64_t left_ms; /* its member is none any more since then; 0: it is one */
};

/* own_member.c */
bool own_member_learns(const struct seating *s);
bool own_member_is_alone(const struct seating *s);

/* seats.c. It has a slice of its own. */
bool seats_count(const struct gossip_member *m);
bool seats_lives(const struct gossip_member *m);
void seats_note_store(struct council_stores *all, const struct gossip_member *m);
/* Those that any peer has a seat in, or has heard of. */
struct council_stores seats_stores(const struct directory *d);
/* Of those, the one that this node follows. */
struct council_store seats_store(const struct directory *d);
/* Its era; 0: there is none. */
uint32_t seats_era(const struct directory *d);
bool seats_sits_in(const struct gossip_member *m, struct council_store store);
/* The one at `at` of those that answer: quick disks first, and of those this node's own. NULL:
 * there are not so many. */
const struct gossip_member *seats_at(const struct directory *d, unsigned at);

/* An admin has declared the root slice lost. */
bool seats_lack_root(const struct seating *s);
bool seats_is_lost(const struct seating *s, uint32_t slice);
/* Whether a running node whose slice is not lost has a seat. */
bool seats_remain(const struct directory *d, const struct seen *seen);
/* Whether two peers serve their slices as voters. This node's list, which lacks them, is then not
 * that of their store. */
bool seats_others_have_quorum(const struct seating *s);
/* The node that decides for all, as gossip tells. May be dead, or NULL. */
const struct gossip_member *seats_chair(const struct seating *s);
/* Whether this node decides. */
bool seats_is_chair(const struct seating *s);

/* All that may have a seat, into s->nodes. */
size_t seats_gather(struct seating *s);
/* By this node's app records. */
struct leases_held seats_held(const struct seating *s);
enum council_leases seats_leases(struct seating *s);
enum council_founding seats_founding(void);

/* pace.c. Often. */
void pace_turn(struct seating *s, int64_t now_ms);

/* ask.c. The members are told anew. */
void ask_list(struct seating *s, int64_t now_ms);
void ask_change(struct seating *s, const char *path, struct fly_bytes request, int64_t now_ms);
/* The node is to have this member; 0: none. */
void ask_sit(struct seating *s, const struct council_node *node, uint32_t seat, int64_t now_ms);
/* What had no answer for long is asked again. */
void ask_give_up(struct seating *s, int64_t now_ms);

/* canvass.c. The answers are complete when nothing is pending. */
void canvass_begin(struct seating *s, struct canvass *c, int64_t now_ms);
void canvass_serve(struct seating *s, struct rpc_call *call);
void canvass_turn(struct seating *s);
/* The node is closing. */
void canvass_abandon(struct seating *s);

/* eras.c */
void eras_open(struct seating *s);
void eras_turn(struct seating *s, int64_t now_ms);
/* Not 0. */
uint16_t eras_draw_mark(void);
/* This node has taken the first seat of a new store. */
void eras_begin(struct seating *s, uint32_t seat, uint16_t mark);
/* Leaves the store in use, if `next` is a higher one. */
enum fly_status eras_enter(struct seating *s, struct council_store next, struct fly_error *error);
/* Whether this node may send requests to that node's member. */
bool eras_may_use(const struct seating *s, const struct gossip_member *m);

/* founder.c. Often, while the node serves. */
void founder_turn(struct seating *s, int64_t now_ms);
/* Why the peers have no store, and what to do. False: nothing is in the way. */
bool founder_explain(const struct seating_cluster *cluster, struct refusal *r);

/* rescue.c */
void rescue_begin(struct seating *s, const struct seating_cluster *cluster, struct rpc_call *call);
void rescue_turn(struct seating *s, int64_t now_ms);
/* Another peer's rescue has chosen this node, with a SitRequest. */
void rescue_serve(struct seating *s, struct rpc_call *call);
/* The node is closing. */
void rescue_abandon(struct seating *s);

/* rescue_outcome.c. Answers the admin's call once the slices serve, or the time is over; false
 * until then. */
bool rescue_report(struct seating *s, int64_t now_ms);
/* rescue_date.c: one step. True: the search is over. */
bool rescue_find_date(struct seating *s);

/* chair.c */
/* The cluster as this node sees it. The view lasts until the next one. */
struct council_view chair_look(struct seating *s, int64_t now_ms);
/* Begins a store whose only member is this node's. */
enum fly_status chair_found(struct seating *s, uint32_t seat, struct fly_error *error);
/* The root slice's own node learns from the others that logs belong together. */
void chair_inherit(struct seating *s, bool serving, int64_t now_ms);
/* The next step for all. */
void chair_decide(struct seating *s, int64_t now_ms);

/* replicas.c and settle.c: what people ask. */
void replicas_add_name(char list[static REPLICAS_NAMES_SIZE], const char *name);
/* Names the apps that have failover, whether or not it is suspended. */
size_t replicas_name_apps(const struct seating_cluster *cluster,
                          char *out[static REPLICAS_APPS_MAX]);
/* store_trouble.c. Adds a dispute, full disks and unfit programs to the state of the members. */
void store_trouble_add(const struct directory *d, struct store_health *health,
                       char summary[static SEATING_SUMMARY_SIZE]);
void replicas_show(const struct seating_cluster *cluster, struct rpc_call *call);
void settle_choose(struct seating *s, const struct seating_cluster *cluster, struct rpc_call *call);

#endif
