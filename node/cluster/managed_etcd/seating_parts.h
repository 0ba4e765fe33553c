/*
 * seating_parts - the insides of a seating: seating.c (this node's part), chair.c (who decides
 * about all), ask.c (etcd and other nodes are asked), seats.c (what nodes say of theirs),
 * pace.c (slow disks), replicas.c and settle.c (what people ask).
 */
#ifndef FLY_NODE_CLUSTER_MANAGED_ETCD_SEATING_PARTS_H
#define FLY_NODE_CLUSTER_MANAGED_ETCD_SEATING_PARTS_H

#include "node/cluster/managed_etcd/council.h"
#include "node/cluster/managed_etcd/member.h"
#include "node/cluster/managed_etcd/seating.h"

enum { SEATING_NODES_MAX = 256, SEATING_STEP_MS = 1000, SEATING_UNFIT_MS = 10000 };

/* What is under way; one thing at a time. */
enum seating_asks { SEATING_IDLE, SEATING_LISTS, SEATING_CHANGES, SEATING_TELLS };

struct seating {
    struct seating_config config;
    struct etcd *etcd;
    struct member *member; /* NULL: it is closed */
    struct wires *wires;
    struct upkeep *upkeep;
    int64_t began_ms;
    bool may_sit;
    int64_t sought_ms;   /* the program was looked for then */
    int64_t unfit_ms;    /* its disk took no seat: it asks for none until then */
    bool together;       /* logs belong there: decided here, or heard */
    int64_t together_ms; /* since then; 0: they do not */
    bool suspends;       /* failover is to be suspended: decided here, or heard */
    uint16_t choice;     /* the latest that this node knows */
    bool stands_in;      /* as council_stands_in says */
    /* seats.c */
    /* ask.c */
    enum seating_asks asks;
    int64_t asks_until_ms;
    int64_t next_ms;
    struct council_member members[COUNCIL_SEATS_MAX + 1];
    size_t member_count;
    uint32_t era;      /* of the members; 0: there were none */
    int64_t listed_ms; /* when they were told; INT64_MIN: never */
    int64_t strange_ms;
    /* pace.c */
    int64_t measure_ms;    /* the disk is measured again from then on, … */
    uint64_t measured_seq; /* … when the slice has changed since this */
    int64_t amiss_ms;      /* its member has the wrong timeout since then; 0: it has not */
    /* chair.c */
    struct council_node nodes[SEATING_NODES_MAX];
    bool leaves;
    bool leaves_for_good;
    bool hands_over; /* its slices, to others */
    bool keeps_seat; /* its member stops, and is one again when the node returns */
    int64_t leave_until_ms;
    int64_t left_ms; /* its member is none any more since then; 0: it is one */
};

/* seats.c. It has a slice of its own. */
bool seats_count(const struct gossip_member *m);
bool seats_lives(const struct gossip_member *m);
/* The newest of all that are told; 0: there is none. */
uint32_t seats_era(const struct directory *d);
/* The one at `at` of those that answer: quick disks first, and of those this node's own. NULL:
 * there are not so many. */
const struct gossip_member *seats_at(const struct directory *d, unsigned at);

/* An admin has declared the root slice lost. */
bool seats_lack_root(const struct seating *s);
/* The node that decides for all, as gossip tells. May be dead, or NULL. */
const struct gossip_member *seats_chair(const struct seating *s);
/* Whether this node decides. */
bool seats_is_chair(const struct seating *s);

/* All that may have a seat, into s->nodes. */
size_t seats_gather(struct seating *s);
/* By this node's app records. */
enum council_leases seats_leases(struct seating *s);

/* pace.c. Often. */
void pace_turn(struct seating *s, int64_t now_ms);

/* ask.c. The members are told anew. */
void ask_list(struct seating *s, int64_t now_ms);
void ask_change(struct seating *s, const char *path, struct fly_bytes request, int64_t now_ms);
/* The node is to have this member; 0: none. */
void ask_sit(struct seating *s, const struct council_node *node, uint32_t seat, int64_t now_ms);
/* What had no answer for long is asked again. */
void ask_give_up(struct seating *s, int64_t now_ms);

/* chair.c: a member that went on alone learns its new name; true while that is under way. */
bool chair_settles(struct seating *s, int64_t now_ms);
/* The root slice's own node learns from the others that logs belong together. */
void chair_inherit(struct seating *s, int64_t now_ms);
/* The next step for all. */
void chair_decide(struct seating *s, int64_t now_ms);

/* replicas.c and settle.c: what people ask. */
enum { REPLICAS_NAMES_SIZE = 200, REPLICAS_APPS_MAX = 64 };
void replicas_add_name(char list[static REPLICAS_NAMES_SIZE], const char *name);
/* Names the apps that have failover, whether or not it is suspended. */
size_t replicas_name_apps(const struct seating_cluster *cluster,
                          char *out[static REPLICAS_APPS_MAX]);
void replicas_show(const struct seating_cluster *cluster, struct rpc_call *call);
void replicas_rescue(struct seating *s, struct rpc_call *call);
void settle_choose(struct seating *s, const struct seating_cluster *cluster, struct rpc_call *call);

#endif
