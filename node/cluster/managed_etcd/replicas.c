/*
 * node_replicas - what people ask about copies of slices: who keeps them, and what may die. Any
 * node answers from what gossip tells.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fly/v1/council.pb-c.h"
#include "node/cluster/managed_etcd/seating_parts.h"
#include "node/cluster/peers/answer.h"
#include "proto/base/check.h"

enum { NAMES_SIZE = REPLICAS_NAMES_SIZE, APPS_MAX = REPLICAS_APPS_MAX };

struct replicas_message {
    Fly__V1__ReplicasReply pb;
    Fly__V1__Replica replicas[COUNCIL_SEATS_MAX + 1];
    Fly__V1__Replica *replica_pointers[COUNCIL_SEATS_MAX + 1];
    Fly__V1__SharedSlice slices[DIRECTORY_SLICES_MAX];
    Fly__V1__SharedSlice *slice_pointers[DIRECTORY_SLICES_MAX];
    char tags[DIRECTORY_SLICES_MAX][SLICE_TEXT_SIZE];
    size_t up;
    size_t together;
    size_t led;               /* of those */
    char silent[NAMES_SIZE];  /* nodes with a member that are not heard */
    char without[NAMES_SIZE]; /* nodes that could have none */
    char refused[NAMES_SIZE]; /* nodes whose etcd is older than the members */
    char alone[NAMES_SIZE];   /* living nodes whose slices have no copy */
    char unready[NAMES_SIZE]; /* living nodes whose members have no vote yet */
    char off[NAMES_SIZE];     /* nodes that are shut down or missing */
    bool has_guest;           /* a node whose own slice is local leads another one */
    char awaited[NAMES_SIZE]; /* those, and dead nodes with a member */
    bool voters_run;          /* the silent members have no vote */
    char summary[SEATING_SUMMARY_SIZE];
    struct store_health health;
    char urls[SEATING_NODES_MAX][DIRECTORY_URL_SIZE];
    char *addresses[SEATING_NODES_MAX];
};

static void add_member(struct replicas_message *m, const struct gossip_member *from,
                       struct council_store store)
{
    const bool up = seats_lives(from) && !from->meta.member_fails && !from->meta.etcd_too_old;

    if (seats_count(from) && up && !from->meta.may_sit && from->meta.etcd_flags == 0) {
        replicas_add_name(m->without, from->credential.name);
    }
    if (seats_lives(from) && from->meta.etcd_too_old) {
        replicas_add_name(m->refused, from->credential.name);
    }
    /* A member that etcd has never admitted has no vote, so its failure costs no quorum. */
    if (!seats_sits_in(from, store) || (from->meta.etcd_too_old && from->meta.member_learns) ||
        (from->state == GOSSIP_LEFT && m->voters_run) || m->pb.n_replicas > COUNCIL_SEATS_MAX) {
        return;
    }
    Fly__V1__Replica *r = &m->replicas[m->pb.n_replicas];
    *r = (Fly__V1__Replica)FLY__V1__REPLICA__INIT;
    r->node = (char *)from->credential.name;
    r->seat = from->meta.seat;
    /* A learner is no copy yet. Without a quorum, no member can tell whether it has a vote. */
    r->up = up && !(from->meta.member_learns && m->led > 0);
    m->up += up;
    m->replica_pointers[m->pb.n_replicas++] = r;
    if (from->state == GOSSIP_DEAD) {
        replicas_add_name(m->awaited, from->credential.name);
    }
    if (!up) {
        replicas_add_name(m->silent, from->credential.name);
    } else if (from->meta.member_learns) {
        replicas_add_name(m->unready, from->credential.name);
    }
}

static bool slice_has_copies(const struct gossip_member *m)
{
    return m->meta.shares && !m->meta.log_at_home;
}

static void add_slice(struct replicas_message *m, const struct gossip_member *from)
{
    if (!seats_count(from) || m->pb.n_slices == DIRECTORY_SLICES_MAX) {
        return;
    }
    const size_t at = m->pb.n_slices;
    Fly__V1__SharedSlice *s = &m->slices[at];
    *s = (Fly__V1__SharedSlice)FLY__V1__SHARED_SLICE__INIT;
    slice_format(from->credential.slice_tag, m->tags[at]);
    s->slice = m->tags[at];
    s->node = (char *)from->credential.name;
    s->together = slice_has_copies(from);
    s->node_runs = seats_lives(from);
    m->together += slice_has_copies(from);
    if (!s->together && seats_lives(from)) {
        replicas_add_name(m->alone, from->credential.name);
    }
    if (from->state == GOSSIP_LEFT) {
        replicas_add_name(m->off, from->credential.name);
        replicas_add_name(m->awaited, from->credential.name);
    }
    m->has_guest =
        m->has_guest || (!s->together && seats_lives(from) && from->meta.slice_count > 1);
    m->led += from->meta.shares && seats_lives(from) ? from->meta.slice_count : 0;
    m->slice_pointers[m->pb.n_slices++] = s;
}

/* A member that was replaced in its absence still announces its seat. With more seats than three,
 * only slices without a leader show that the silent ones have votes. */
static bool lacks_quorum(const struct replicas_message *m)
{
    return m->up <= m->pb.n_replicas / 2 && (m->up == 0 || !m->voters_run) &&
           (m->pb.n_replicas <= COUNCIL_LEAST || m->up < 2 || m->led == 0);
}

static void sum_up(struct replicas_message *m)
{
    const size_t all = m->voters_run && m->up > 0 ? m->up : m->pb.n_replicas;

    m->health.state = STORE_STATE(FRAGILE);
    if (m->together == 0) {
        m->health.state = STORE_STATE(LOCAL);
        (void)snprintf(m->summary, sizeof m->summary,
                       "Slices are not replicated: if a node dies, its VMs cannot be managed until "
                       "it is back.");
        if (m->pb.n_slices >= COUNCIL_LEAST && m->without[0] != '\0') {
            const size_t used = strlen(m->summary);
            (void)snprintf(
                m->summary + used, sizeof m->summary - used,
                " Replication needs three nodes with etcd: apt install etcd-server on %s.",
                m->without);
        }
    } else if (all == 0 && m->led > 0) {
        m->health.state = STORE_STATE(TOLERANT);
        (void)snprintf(m->summary, sizeof m->summary,
                       "Slices are stored in an external etcd: any peer may die as long as etcd is "
                       "available.");
    } else if ((m->silent[0] == '\0' || m->up > all / 2) && m->led == 0) {
        m->health.state = STORE_STATE(UNAVAILABLE);
        (void)snprintf(
            m->summary, sizeof m->summary,
            "Slices are unavailable: more etcd members must come back, because only %zu %s up.",
            m->up, m->up == 1 ? "is" : "are");
    } else if (lacks_quorum(m)) {
        m->health.state = STORE_STATE(UNAVAILABLE);
        (void)snprintf(m->summary, sizeof m->summary,
                       "Slices are unavailable: %s must come back, because only %zu of %zu etcd "
                       "members are up.",
                       m->silent, m->up, all);
    } else if (m->up - 1 <= all / 2) {
        (void)snprintf(
            m->summary, sizeof m->summary,
            "If one more etcd member dies, slices are unavailable until one is back%s%s.",
            m->silent[0] != '\0' ? "; unreachable: " : "", m->silent);
    } else if (m->unready[0] != '\0') {
        (void)snprintf(m->summary, sizeof m->summary,
                       "If a node dies now, slices may become unavailable: the etcd member on %s "
                       "is not ready yet.",
                       m->unready);
    } else if (m->alone[0] != '\0') {
        (void)snprintf(
            m->summary, sizeof m->summary,
            "These nodes' slices are not replicated, and are unavailable if the node dies: %s.",
            m->alone);
    } else {
        m->health.state = STORE_STATE(TOLERANT);
        (void)snprintf(m->summary, sizeof m->summary, "Any %s may die.",
                       m->up - 2 <= all / 2 ? "one node" : "two nodes");
    }
}

/* A store has one member after a rescue, or while the others cannot join it. */
static void name_needed_nodes(struct replicas_message *m)
{
    const size_t used = strlen(m->summary);
    char *end = m->summary + used;
    const size_t room = sizeof m->summary - used;

    if (m->together == 0 && m->has_guest) {
        (void)snprintf(end, room, " A peer is gone, so its slice stays in etcd.");
    } else if (m->health.state == STORE_STATE(UNAVAILABLE) && m->off[0] != '\0') {
        (void)snprintf(end, room, " Start %s.", m->awaited);
    } else if (m->together > 0 && m->pb.n_replicas == 1 && m->up == 1 && m->led > 1) {
        (void)fly_copy_string(m->health.last_member, sizeof m->health.last_member,
                              m->replicas[0].node);
        (void)snprintf(end, room,
                       " Only %s stores the slices: if it stops, the other nodes wait for it.",
                       m->replicas[0].node);
    }
}

static void name_refused(struct replicas_message *m)
{
    const size_t used = strlen(m->summary);

    if (m->refused[0] != '\0' && m->up < COUNCIL_LEAST) {
        (void)fly_copy_string(m->health.outdated_nodes, sizeof m->health.outdated_nodes,
                              m->refused);
        (void)snprintf(m->summary + used, sizeof m->summary - used,
                       " The etcd on %s is older than the other members, and cannot join them: "
                       "install Flylight's package or a newer etcd there.",
                       m->refused);
    }
}

/* Whether a running peer says so. */
static bool any_peer_has(const struct directory *d, unsigned store_flag)
{
    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct gossip_member *m = &d->members[i];
        if (seats_count(m) && seats_lives(m) && (m->meta.store_flags & store_flag) != 0) {
            return true;
        }
    }
    return false;
}

/* To be freed. */
static struct replicas_message *gather(const struct directory *directory, const char *missing)
{
    struct replicas_message *m = calloc(1, sizeof *m);

    FLY_CHECK(m != NULL);
    m->pb = (Fly__V1__ReplicasReply)FLY__V1__REPLICAS_REPLY__INIT;
    (void)fly_copy_string(m->off, sizeof m->off, missing);
    (void)fly_copy_string(m->awaited, sizeof m->awaited, missing);
    m->voters_run = any_peer_has(directory, GOSSIP_STORE_VOTERS_RUN);
    m->pb.replicas = m->replica_pointers;
    m->pb.slices = m->slice_pointers;
    for (uint32_t i = 0; i < directory->member_count; i++) {
        add_slice(m, &directory->members[i]);
    }
    for (uint32_t i = 0; i < directory->member_count; i++) {
        add_member(m, &directory->members[i], seats_store(directory));
    }
    sum_up(m);
    name_needed_nodes(m);
    name_refused(m);
    store_trouble_add(directory, &m->health, m->summary);
    m->pb.summary = m->summary;
    return m;
}

static size_t name_apps(const struct seating_cluster *cluster, bool together, unsigned states,
                        char *out[static APPS_MAX])
{
    return cluster->leases != NULL
               ? cluster->leases->name(cluster->user, together, states, out, APPS_MAX)
               : 0;
}

size_t replicas_name_apps(const struct seating_cluster *cluster,
                          char *out[static REPLICAS_APPS_MAX])
{
    return name_apps(cluster, true, LEASE_ACTIVE | LEASE_SUSPENDED, out);
}

static size_t name_keepers(const struct directory *d, char *out[static SEATING_NODES_MAX])
{
    size_t count = 0;

    for (uint32_t i = 0; i < d->member_count && count < SEATING_NODES_MAX; i++) {
        const struct gossip_member *m = &d->members[i];
        if (seats_lives(m) && (m->meta.store_flags & GOSSIP_STORE_SUPERSEDED) != 0) {
            out[count++] = (char *)m->credential.name;
        }
    }
    return count;
}

/* Two peers keep their own slices at home, but a slice without a node can only be in etcd. */
static size_t name_interdependent(const struct seating_cluster *cluster,
                                  const struct replicas_message *m, char *out[static 2])
{
    const struct directory *d = cluster->directory;

    if (m->pb.n_slices != 2 || m->pb.n_replicas != 2 || cluster->missing[0] != '\0') {
        return 0;
    }
    for (uint32_t i = 0; i < d->slice_count; i++) {
        if (directory_host(d, d->slices[i].tag) == NULL &&
            directory_leader(d, d->slices[i].tag) != NULL) {
            out[0] = m->slices[0].node;
            out[1] = m->slices[1].node;
            return 2;
        }
    }
    return 0;
}

/* A client asks all of them before a rescue, because this node may only be cut off from them. */
static size_t list_addresses(const struct directory *d, char urls[][DIRECTORY_URL_SIZE], char **out)
{
    size_t count = 0;

    for (uint32_t i = 0; i < d->member_count && count < SEATING_NODES_MAX; i++) {
        const struct gossip_member *m = &d->members[i];
        if (!m->self && (m->meta.roles & (NODE_ROLE_PEER | NODE_ROLE_EDGE)) != 0) {
            directory_rpc_url(m, urls[count]);
            out[count] = urls[count];
            count++;
        }
    }
    return count;
}

void replicas_show(const struct seating_cluster *cluster, struct rpc_call *call)
{
    struct replicas_message *m = gather(cluster->directory, cluster->missing);
    char *active[APPS_MAX];
    char *suspended[APPS_MAX];
    char *keepers[SEATING_NODES_MAX];
    char *pair[2];
    Fly__V1__StoreHealth store = store_health_message(&m->health);
    struct refusal obstacle;

    if (m->together == 0 && founder_explain(cluster, &obstacle)) {
        m->pb.obstacle = obstacle.message;
        m->pb.obstacle_hint = obstacle.hint;
    }
    m->pb.interdependent = pair;
    m->pb.n_interdependent = name_interdependent(cluster, m, pair);
    m->pb.superseded = keepers;
    m->pb.n_superseded = name_keepers(cluster->directory, keepers);
    m->pb.store = &store;
    m->pb.store_id = cluster->directory->store_rank;
    m->pb.addresses = m->addresses;
    m->pb.n_addresses = list_addresses(cluster->directory, m->urls, m->addresses);
    m->pb.failover_apps = active;
    m->pb.n_failover_apps = name_apps(cluster, m->together > 0, LEASE_ACTIVE, active);
    m->pb.suspended_apps = suspended;
    m->pb.n_suspended_apps = name_apps(cluster, m->together > 0, LEASE_SUSPENDED, suspended);
    rpc_call_reply(call, &m->pb.base);
    free(m);
}

struct store_health seating_summary(const struct directory *directory, const char *missing,
                                    char out[static SEATING_SUMMARY_SIZE])
{
    struct replicas_message *m = gather(directory, missing);
    const bool has_others = m->pb.n_slices > 1 || m->together > 0;
    const struct store_health health = has_others ? m->health : (struct store_health){0};

    (void)fly_copy_string(out, SEATING_SUMMARY_SIZE, has_others ? m->summary : "");
    free(m);
    return health;
}

bool seating_awaited(const struct directory *directory, const char *missing,
                     char out[static SEATING_NAMES_SIZE])
{
    struct replicas_message *m = gather(directory, missing);
    const bool has_guests_only = m->together == 0 && m->pb.n_replicas > 0 && lacks_quorum(m);
    const bool awaits =
        (m->health.state == STORE_STATE(UNAVAILABLE) || has_guests_only) && m->awaited[0] != '\0';

    (void)fly_copy_string(out, SEATING_NAMES_SIZE, m->awaited);
    free(m);
    return awaits;
}

const char *seating_note(const struct gossip_member *m)
{
    if (!seats_count(m) || m->state == GOSSIP_LEFT) {
        return "";
    }
    if (!slice_has_copies(m)) {
        return "slice is not replicated";
    }
    return m->meta.seat == 0                         ? "slice is replicated on other nodes"
           : seats_lives(m) && !m->meta.member_fails ? "runs an etcd member"
                                                     : "etcd member is down";
}
