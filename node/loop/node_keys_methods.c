/* node_keys_methods - the Keys service: checks a request against the members, and hands it on. */
#include <stdlib.h>
#include <string.h>

#include "fly/v1/keys.rpc.h"
#include "node/cluster/keys/change.h"
#include "node/cluster/peers/refusal_cause.h"
#include "node/loop/node_parts.h"
#include "node/server/handler.h"

static bool is_up(const struct gossip_member *m)
{
    return m->state == GOSSIP_ALIVE || m->state == GOSSIP_SUSPECT;
}

static void add_target(struct key_change *change, const struct node_id *id, const char *name,
                       bool may_hold_keys)
{
    if (change->target_count < KEY_CHANGE_TARGETS_MAX) {
        struct key_target *target = &change->targets[change->target_count++];
        *target = (struct key_target){.id = *id, .may_hold_keys = may_hold_keys};
        (void)fly_copy_string(target->name, sizeof target->name, name);
    }
}

/* A name means the members that have it, or else all former nodes that had it. Nothing is known
 * about a former node's roles, so it counts as a key holder. */
static void find_targets(const struct node *n, const char *word, struct key_change *change)
{
    struct node_id id;
    const bool by_id = node_id_parse(word, &id);

    for (uint32_t i = 0; i < n->directory.member_count; i++) {
        const struct gossip_member *m = &n->directory.members[i];
        if (by_id ? node_id_equal(&m->credential.id, &id) : strcmp(m->credential.name, word) == 0) {
            add_target(change, &m->credential.id, m->credential.name,
                       (m->credential.roles & NODE_ROLE_ADMIT) != 0 || m->meta.keys.held != 0);
        }
    }
    const bool former = change->target_count == 0;
    for (uint32_t i = 0; former && i < peers_count(n->peers); i++) {
        const struct peers_member *p = peers_at(n->peers, i);
        if (by_id ? node_id_equal(&p->id, &id) : strcmp(p->name, word) == 0) {
            add_target(change, &p->id, p->name, true);
        }
    }
    if (change->target_count == 0 && by_id) {
        add_target(change, &id, "", true);
    }
}

static bool is_target(const struct key_change *change, const struct node_id *id)
{
    for (uint32_t i = 0; i < change->target_count; i++) {
        if (node_id_equal(&change->targets[i].id, id)) {
            return true;
        }
    }
    return false;
}

/* The id of an earlier node with a live member's name; "": there is none that is still accepted. */
static void find_predecessor(const struct node *n, const struct gossip_member *m,
                             char out[static NODE_ID_TEXT_SIZE])
{
    out[0] = '\0';
    for (uint32_t i = 0; i < peers_count(n->peers); i++) {
        const struct peers_member *p = peers_at(n->peers, i);
        if (strcmp(p->name, m->credential.name) == 0 && !node_id_equal(&p->id, &m->credential.id) &&
            key_store_accepts(n->keys.store, &p->id)) {
            node_id_format(&p->id, out);
        }
    }
}

/* False: refused here. */
static bool may_revoke(const struct node *n, const struct gossip_member *m, bool force,
                       struct rpc_call *call)
{
    char earlier[NODE_ID_TEXT_SIZE];

    if (is_up(m) && !force) {
        find_predecessor(n, m, earlier);
        front_turn_away(call, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, false,
                        "drain and stop the node first, or pass --force", "node %s is alive%s%s",
                        m->credential.name,
                        earlier[0] != '\0' ? "; an earlier node with this name has the id " : "",
                        earlier);
        return false;
    }
    if (m->self) {
        front_turn_away(
            call, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_ROLE, false,
            "use another key holder with --addr; `flyrpc cluster keys share NODE` makes one",
            "node %s cannot revoke itself", m->credential.name);
        return false;
    }
    return true;
}

static bool members_allow(const struct node *n, const struct key_change *change, bool force,
                          struct rpc_call *call)
{
    const bool revokes = change->what == FLY__V1__KEY_CHANGE__KEY_CHANGE_REVOKE;

    for (uint32_t i = 0; revokes && i < n->directory.member_count; i++) {
        const struct gossip_member *m = &n->directory.members[i];
        if (is_target(change, &m->credential.id) && !may_revoke(n, m, force, call)) {
            return false;
        }
    }
    return true;
}

static bool find_valid_targets(const struct node *n, const Fly__V1__ChangeKeysRequest *q,
                               struct key_change *change, struct rpc_call *call)
{
    find_targets(n, q->node, change);
    const bool shares = q->change == FLY__V1__KEY_CHANGE__KEY_CHANGE_SHARE;
    if (change->target_count == 0 ||
        (shares && directory_member(&n->directory, &change->targets[0].id) == NULL)) {
        front_turn_away(call, FLY_NOT_FOUND, FLY__V1__REASON__REASON_NONE, false,
                        "`flyrpc members` lists the nodes", "no node is named %.63s", q->node);
        return false;
    }
    if (change->target_count > 1 && q->change != FLY__V1__KEY_CHANGE__KEY_CHANGE_REVOKE) {
        front_turn_away(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_NONE, false,
                        "use an id from `flyrpc members --json`", "several nodes are named %.63s",
                        q->node);
        return false;
    }
    return true;
}

/* A revocation cannot be undone, so only former nodes are revoked together by their name. */
static bool is_unambiguous(const struct node *n, const struct key_change *change,
                           struct rpc_call *call)
{
    if (change->target_count > 1 &&
        directory_member(&n->directory, &change->targets[0].id) != NULL) {
        front_turn_away(call, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, false,
                        "use an id from `flyrpc members --json`", "several nodes are named %.63s",
                        change->targets[0].name);
        return false;
    }
    return true;
}

static struct key_change *new_change(const struct node *n, const struct front_request *in)
{
    const Fly__V1__ChangeKeysRequest *q = in->message;
    const size_t known = n->directory.member_count + peers_count(n->peers);
    struct key_change *change = calloc(1, sizeof *change + known * sizeof change->known[0]);

    FLY_CHECK(change != NULL);
    change->what = q->change;
    (void)fly_copy_string(change->by, sizeof change->by, in->user->subject);
    for (uint32_t i = 0; i < n->directory.member_count; i++) {
        change->known[change->known_count++] = n->directory.members[i].credential.id;
    }
    for (uint32_t i = 0; i < peers_count(n->peers); i++) {
        change->known[change->known_count++] = peers_at(n->peers, i)->id;
    }
    return change;
}

static void change_keys(struct front *f, const struct front_request *in)
{
    struct node *n = f->config.agent_user;
    const Fly__V1__ChangeKeysRequest *q = in->message;
    const bool about_node = q->change >= FLY__V1__KEY_CHANGE__KEY_CHANGE_SHARE;

    if (q->change <= FLY__V1__KEY_CHANGE__KEY_CHANGE_NONE ||
        q->change > FLY__V1__KEY_CHANGE__KEY_CHANGE_ALLOW || about_node != (q->node[0] != '\0')) {
        front_turn_away(in->call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false,
                        NULL,
                        "the request needs a known change, and a node only if that needs one");
        return;
    }
    if (!n->identity.has_admission) {
        node_refuse_admission(n, in->call);
        return;
    }
    if (!atomic_load(&n->settled)) {
        front_turn_away(in->call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true,
                        "try again in a moment",
                        "this node has just started and is still discovering the cluster");
        return;
    }
    struct key_change *change = new_change(n, in);
    if ((!about_node || find_valid_targets(n, q, change, in->call)) &&
        members_allow(n, change, q->force, in->call) && is_unambiguous(n, change, in->call)) {
        worker_call(n->keys.worker, in->call, change);
    } else {
        free(change);
    }
}

static void list_keys(struct front *f, const struct front_request *in)
{
    const struct node *n = f->config.agent_user;
    struct gossip_member self;

    if (n->directory.member_count > 0) {
        key_listing_reply(n->keys.store, n->identity.record.created_ms, n->directory.members,
                          n->directory.member_count, in->call);
        return;
    }
    node_self_member(n, &self);
    self.credential.roles = n->identity.credential.roles;
    self.meta.keys = n->keys.view.digests;
    key_listing_reply(n->keys.store, n->identity.record.created_ms, &self, 1, in->call);
}

static void sync_keys(struct front *f, const struct front_request *in)
{
    struct node *n = f->config.agent_user;

    worker_call(n->keys.worker, in->call, NULL);
}

const struct front_method key_methods[] = {
    {&rpc_keys_list, .scope = TOKEN_SCOPE_READ | TOKEN_SCOPE_ADMIN, .handle = list_keys},
    {&rpc_keys_change, .scope = TOKEN_SCOPE_ADMIN, .route = ROUTE_ADMITTER, .handle = change_keys},
    {&rpc_keys_sync, .open = true, .handle = sync_keys},
    {.method = NULL},
};
