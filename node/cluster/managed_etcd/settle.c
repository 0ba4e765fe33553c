/* settle - takes an admin's `flyrpc store local` or `flyrpc store together`. */
#include <stdio.h>

#include "fly/v1/council.pb-c.h"
#include "node/cluster/managed_etcd/choice.h"
#include "node/cluster/managed_etcd/council_logs.h"
#include "node/cluster/managed_etcd/seating_parts.h"
#include "node/cluster/peers/answer.h"

enum { WARNING_SIZE = 512 };

/* Only a slice's own node can take the slice out of etcd. */
static void name_stayers(const struct seating *s, char out[static WARNING_SIZE])
{
    const struct directory *d = s->config.directory;
    char names[REPLICAS_NAMES_SIZE] = "";
    char name[FLY_NAME_SIZE + sizeof " (slice 0a1b2c)"];

    for (uint32_t i = 0; i < d->slice_count; i++) {
        const uint32_t slice = d->slices[i].tag;
        const struct gossip_member *m = directory_host(d, slice);
        if (!seats_is_lost(s, slice) &&
            (m == NULL || (!seats_lives(m) && directory_shares_slice(m)))) {
            (void)snprintf(name, sizeof name, "%s (slice %06x)",
                           m != NULL                                      ? m->credential.name
                           : s->config.is_homeless(s->config.user, slice) ? "a removed peer"
                                                                          : "an absent peer",
                           slice);
            replicas_add_name(names, name);
        }
    }
    if (names[0] != '\0') {
        (void)snprintf(out, WARNING_SIZE,
                       "the slice of a node that is down or gone stays in etcd: %s; such a slice "
                       "still needs a quorum, which is two of three peers",
                       names);
    }
}

static void refuse_without_leader(const struct gossip_member *first, uint32_t root_tag,
                                  struct refusal *r)
{
    const bool is_local = first != NULL && !seats_lives(first) && !directory_shares_slice(first);
    char slice[SLICE_TEXT_SIZE];
    char hint[WARNING_SIZE];

    slice_format(root_tag, slice);
    (void)snprintf(hint, sizeof hint,
                   "start the nodes that `flyrpc doctor` names; if the first node is lost and its "
                   "slice was local: flyrpc cluster slice forget %s",
                   slice);
    refusal_set(r, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE,
                !is_local && first != NULL, hint, "no node leads the first node's slice");
}

static void refer_to(const struct gossip_member *node, struct refusal *r)
{
    char url[DIRECTORY_URL_SIZE] = "";

    directory_rpc_url(node, url);
    refusal_set(r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, false,
                "run the command again with --addr set to that node's address",
                "node %s manages the etcd members, at %s", node->credential.name, url);
}

/* Whether a node would carry the choice out. */
static bool has_chair(const struct seating *s)
{
    return s->config.leads_root(s->config.user) ||
           (seats_lack_root(s) ? seats_chair(s)
                               : directory_leader(s->config.directory, s->config.root_tag)) != NULL;
}

static bool lacks_managed_etcd(const struct directory *d)
{
    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct gossip_meta *meta = &d->members[i].meta;
        if (meta->seat != 0 || meta->may_sit) {
            return false;
        }
    }
    return true;
}

static void take(struct seating *s, const struct seating_cluster *cluster, bool local,
                 struct rpc_call *call)
{
    const uint16_t choice = council_choose(s->choice, local);
    Fly__V1__SettleReply reply = FLY__V1__SETTLE_REPLY__INIT;
    char *names[REPLICAS_APPS_MAX];
    char warning[WARNING_SIZE] = "";
    struct fly_error error;
    struct refusal r;

    if (choice_write(member_folder(s->member), choice, &error) != FLY_OK) {
        refusal_set(&r, error.status, FLY__V1__REASON__REASON_NONE, true,
                    "send the command to another node with --addr", "%s", error.text);
        refusal_turn_away(call, &r);
        return;
    }
    s->choice = choice;
    if (local) {
        name_stayers(s, warning);
    }
    reply.warning = warning;
    reply.failover_apps = names;
    reply.n_failover_apps = replicas_name_apps(cluster, names);
    rpc_call_reply(call, &reply.base);
}

void settle_choose(struct seating *s, const struct seating_cluster *cluster, struct rpc_call *call)
{
    const Fly__V1__SettleRequest *q = (const Fly__V1__SettleRequest *)rpc_call_request(call);
    const struct gossip_member *first = directory_host(cluster->directory, cluster->root_tag);
    const struct gossip_member *leader = directory_leader(cluster->directory, cluster->root_tag);
    const struct gossip_member *peer = directory_acting_chair(cluster->directory);
    const bool is_peer = s != NULL && s->member != NULL;
    struct refusal r;

    if (!is_peer && lacks_managed_etcd(cluster->directory)) {
        refusal_set(&r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, false,
                    "`flyrpc cluster store` shows where the slices are stored",
                    "no node of this cluster runs an etcd member");
    } else if (!is_peer && (leader != NULL || peer != NULL)) {
        refer_to(leader != NULL ? leader : peer, &r);
    } else if (!is_peer || !has_chair(s)) {
        refuse_without_leader(first, cluster->root_tag, &r);
    } else {
        take(s, cluster, q->home, call);
        return;
    }
    refusal_turn_away(call, &r);
}
