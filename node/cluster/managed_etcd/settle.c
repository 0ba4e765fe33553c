/* settle - takes an admin's `flyrpc store local` or `flyrpc store together`. */
#include <stdio.h>

#include "fly/v1/council.pb-c.h"
#include "node/cluster/managed_etcd/choice.h"
#include "node/cluster/managed_etcd/seating_parts.h"
#include "node/cluster/peers/answer.h"
#include "proto/model/software.h"

enum { WARNING_SIZE = 512 };

/* Only a slice's own node can take the slice out of etcd. */
static void name_stayers(const struct seating *s, char out[static WARNING_SIZE])
{
    const struct directory *d = s->config.directory;
    char names[REPLICAS_NAMES_SIZE] = "";

    for (uint32_t i = 0; i < d->member_count; i++) {
        const struct gossip_member *m = &d->members[i];
        if (seats_count(m) && !seats_lives(m) && directory_shares_slice(m)) {
            replicas_add_name(names, m->credential.name);
        }
    }
    if (directory_host(d, s->config.root_tag) == NULL && !seats_lack_root(s)) {
        replicas_add_name(names, "the first node");
    }
    if (names[0] != '\0') {
        (void)snprintf(out, WARNING_SIZE,
                       "the slice of a node that is down or gone stays in etcd: %s; after a "
                       "shutdown of all nodes, such a slice waits for the node that stopped last",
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

    if (node == NULL || !seats_lives(node)) {
        refusal_set(r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, false,
                    "start the first node, or upgrade all nodes",
                    "the first node is down, and nodes before 0.14.0 need it for this command");
        return;
    }
    directory_rpc_url(node, url);
    refusal_set(r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, false,
                "run the command again with --addr set to that node's address",
                "node %s manages the etcd members, at %s", node->credential.name, url);
}

static enum council_verdict judge(struct seating *s, const struct seating_cluster *cluster,
                                  bool local)
{
    const bool is_led = seats_lack_root(s)
                            ? seats_chair(s) != NULL
                            : directory_leader(cluster->directory, cluster->root_tag) != NULL;
    const bool leads = s->config.leads_root(s->config.user);

    return council_judge(&(struct council_request){
        .local = local,
        .leases = seats_leases(s),
        .all_upgraded = s->config.all_know(s->config.user, SOFTWARE_PROTECTION),
        .is_first = leads && s->config.tag == s->config.root_tag,
        .root_is_led = leads || is_led});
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
    const enum council_verdict verdict =
        is_peer ? judge(s, cluster, q->home) : COUNCIL_NEEDS_LEADER;
    struct refusal r;

    if (!is_peer && lacks_managed_etcd(cluster->directory)) {
        refusal_set(&r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, false,
                    "`flyrpc cluster store` shows where the slices are stored",
                    "no node of this cluster runs an etcd member");
    } else if (!is_peer && (leader != NULL || peer != NULL)) {
        refer_to(leader != NULL ? leader : peer, &r);
    } else if (is_peer && !q->home && seats_lack_root(s) && seats_era(cluster->directory) == 0 &&
               cluster->older != NULL) {
        refusal_set(&r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, false,
                    "start a node that has an etcd member, or upgrade all nodes",
                    "no node has an etcd member, and before 0.19.0 only the first node could "
                    "create one");
    } else if (verdict == COUNCIL_CANNOT_SUSPEND) {
        refusal_set(&r, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE, false,
                    "upgrade all nodes, or run `flyrpc volume standby NAME --no-failover`",
                    "a volume has failover, which needs etcd; nodes before 0.14.0 cannot "
                    "suspend it");
    } else if (verdict == COUNCIL_NEEDS_FIRST) {
        refer_to(first, &r);
    } else if (verdict == COUNCIL_NEEDS_LEADER || !is_peer) {
        refuse_without_leader(first, cluster->root_tag, &r);
    } else {
        take(s, cluster, q->home, call);
        return;
    }
    refusal_turn_away(call, &r);
}
