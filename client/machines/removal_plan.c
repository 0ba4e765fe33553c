#include "client/machines/removal_plan.h"

#include <stdio.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/model/note_kind.h"
#include "proto/model/store_health.h"

static bool same(const char *a, const char *b)
{
    return strcmp(a, b) == 0;
}

const Fly__V1__SliceInfo *removal_slice(const struct removal_cluster *cluster, const char *slice)
{
    for (size_t i = 0; i < cluster->slices->n_slices; i++) {
        if (same(cluster->slices->slices[i]->slice, slice)) {
            return cluster->slices->slices[i];
        }
    }
    return NULL;
}

const Fly__V1__Member *removal_member(const struct removal_cluster *cluster,
                                      const struct removal_node *node)
{
    for (size_t i = 0; i < cluster->members->n_members; i++) {
        if (same(cluster->members->members[i]->id, node->id)) {
            return cluster->members->members[i];
        }
    }
    return NULL;
}

const Fly__V1__SharedSlice *removal_home(const struct removal_cluster *cluster, const char *slice)
{
    for (size_t i = 0; i < cluster->store->n_slices; i++) {
        if (same(cluster->store->slices[i]->slice, slice)) {
            return cluster->store->slices[i];
        }
    }
    return NULL;
}

bool removal_lists_file_machines(const struct removal_cluster *cluster, const char *slice)
{
    for (size_t i = 0; i < cluster->machine_count; i++) {
        const Fly__V1__Machine *machine = cluster->machines[i];
        if (machine->of_cluster_file && (slice == NULL || same(machine->slice, slice))) {
            return true;
        }
    }
    return false;
}

/* --- the node --- */

/* NULL: there is none. */
static const Fly__V1__Machine *machine_named(const struct removal_cluster *cluster,
                                             const char *name)
{
    for (size_t i = 0; i < cluster->machine_count; i++) {
        if (same(cluster->machines[i]->name, name)) {
            return cluster->machines[i];
        }
    }
    return NULL;
}

/* A row of the cluster's file stands for no node, because a hash has chosen its peer. */
static const char *node_of_machine(const struct removal_cluster *cluster,
                                   const Fly__V1__Machine *machine)
{
    if (machine == NULL || machine->of_cluster_file) {
        return NULL;
    }
    const Fly__V1__SharedSlice *home = removal_home(cluster, machine->slice);
    const Fly__V1__SliceInfo *slice = removal_slice(cluster, machine->slice);
    const bool is_host = machine->host != NULL || (slice != NULL && slice->machines == 1);
    return home != NULL && is_host ? home->node : NULL;
}

static enum fly_status refuse_unknown(const char *word, const Fly__V1__Machine *machine,
                                      struct fly_error *error)
{
    return fly_error_set(error, FLY_NOT_FOUND, "no node is named %.63s: %s", word,
                         machine == NULL ? "'flyrpc members' lists the nodes"
                         : machine->of_cluster_file
                             ? "to remove that listed machine, delete its row from 'flyrpc "
                               "machines export', and run 'flyrpc machines apply'"
                             : "to remove that listed machine, delete its row from its peer's "
                               "machines file, and reload that peer");
}

static size_t find_members(const Fly__V1__MembersReply *all, const char *word,
                           const Fly__V1__Member **out)
{
    size_t count = 0;

    for (size_t i = 0; i < all->n_members; i++) {
        if (same(all->members[i]->name, word) || same(all->members[i]->id, word)) {
            *out = all->members[i];
            count++;
        }
    }
    return count;
}

static bool was_stopped(const Fly__V1__Member *member)
{
    return member->note_kind == NOTE_KIND(REMOVED);
}

static bool claims_slice(const Fly__V1__Member *member, const char *slice)
{
    return member->n_slices > 0 && same(member->slices[0]->slice, slice);
}

/* Two members with one name are told apart only by the slices that they lead. */
static enum fly_status take_member(const struct removal_cluster *cluster,
                                   const Fly__V1__Member *member, struct removal_node *out,
                                   struct fly_error *error)
{
    const Fly__V1__Member *namesake = NULL;
    const bool is_unique = find_members(cluster->members, member->name, &namesake) == 1;

    if (member->state == FLY__V1__MEMBER_STATE__MEMBER_SUSPECT ||
        (member_lives(member) && was_stopped(member))) {
        return fly_error_set(error, FLY_UNAVAILABLE, "%s is %s", member->name,
                             member_lives(member) ? "stopping" : "not responding");
    }
    (void)fly_copy_string(out->name, sizeof out->name, member->name);
    (void)fly_copy_string(out->id, sizeof out->id, member->id);
    out->state = member_lives(member)  ? REMOVAL_LIVE
                 : was_stopped(member) ? REMOVAL_STOPPED
                                       : REMOVAL_DOWN;
    for (size_t i = 0; i < cluster->store->n_slices; i++) {
        const Fly__V1__SharedSlice *home = cluster->store->slices[i];
        if (same(home->node, member->name) && (is_unique || claims_slice(member, home->slice))) {
            (void)fly_copy_string(out->slice, sizeof out->slice, home->slice);
        }
    }
    if (!is_unique && (member_lives(member) || out->slice[0] == '\0')) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "another node is named %s too: first revoke the earlier one by its "
                             "id, which 'flyrpc members --json' shows",
                             member->name);
    }
    return FLY_OK;
}

bool removal_is_cleared(const Fly__V1__SliceInfo *slice)
{
    return slice->first && slice->machines == 0 && same(slice->state, "serving");
}

static bool is_orphan(const struct removal_cluster *cluster, const Fly__V1__SliceInfo *slice)
{
    return removal_home(cluster, slice->slice) == NULL && !same(slice->state, "forgotten") &&
           !removal_is_cleared(slice) && (!slice->retired || slice->left_behind);
}

/* Counts the slice's known machines, and says whether one is named after the node. */
static size_t count_machines(const struct removal_cluster *cluster, const char *slice,
                             const char *node, bool *has_name)
{
    char long_name[NODE_NAME_TEXT_SIZE + REMOVAL_SLICE_SIZE];
    size_t count = 0;

    (void)snprintf(long_name, sizeof long_name, "%.56s-%.6s", node, slice);
    for (size_t i = 0; i < cluster->machine_count; i++) {
        const Fly__V1__Machine *machine = cluster->machines[i];
        if (same(machine->slice, slice)) {
            *has_name = *has_name || same(machine->name, node) || same(machine->name, long_name);
            count++;
        }
    }
    return count;
}

/* The edge may remember whose slice it is. If not, a machine's name tells, or else the fact that
 * one node and one slice are left over. Returns the number of slices that may be the node's. */
static size_t find_orphan(const struct removal_cluster *cluster, bool is_only_candidate,
                          struct removal_node *node)
{
    const char *unnamed = "";
    size_t count = 0;

    for (size_t i = 0; i < cluster->slices->n_slices; i++) {
        const Fly__V1__SliceInfo *slice = cluster->slices->slices[i];
        const bool is_known = slice->node != NULL && slice->node[0] != '\0';
        bool has_name = is_known && same(slice->node, node->name);
        if (!is_orphan(cluster, slice) || (is_known && !has_name)) {
            continue;
        }
        const size_t machines = count_machines(cluster, slice->slice, node->name, &has_name);
        if (has_name) {
            (void)fly_copy_string(node->slice, sizeof node->slice, slice->slice);
            return 1;
        }
        /* The first machine has its host name, and those of the file have their rows' names. */
        if (machines == 0 || slice->first || removal_lists_file_machines(cluster, slice->slice)) {
            unnamed = slice->slice;
            count++;
        }
    }
    if (count == 1 && is_only_candidate) {
        (void)fly_copy_string(node->slice, sizeof node->slice, unnamed);
    }
    return count;
}

static enum fly_status take_missing(const struct removal_cluster *cluster, const char *name,
                                    struct removal_node *out, struct fly_error *error)
{
    (void)fly_copy_string(out->name, sizeof out->name, name);
    out->state = REMOVAL_DOWN;
    if (find_orphan(cluster, cluster->members->n_missing == 1, out) > 0 && out->slice[0] == '\0') {
        return fly_error_set(
            error, FLY_FAILED_PRECONDITION,
            "the cluster no longer knows which slice belongs to %s: find it with "
            "'flyrpc cluster slice list', and run 'flyrpc machines remove SLICE' first",
            name);
    }
    return FLY_OK;
}

static bool take_revoked(const struct removal_cluster *cluster, const char *word,
                         struct removal_node *out)
{
    const Fly__V1__RevokedNode *found = NULL;
    int64_t latest_ms = 0;

    for (size_t i = 0; i < cluster->keys->n_revoked; i++) {
        const Fly__V1__RevokedNode *node = cluster->keys->revoked[i];
        latest_ms = node->revoked_at_ms > latest_ms ? node->revoked_at_ms : latest_ms;
        if ((same(node->name, word) || same(node->id, word)) &&
            (found == NULL || node->revoked_at_ms > found->revoked_at_ms)) {
            found = node;
        }
    }
    if (found == NULL) {
        return false;
    }
    (void)fly_copy_string(out->name, sizeof out->name, found->name);
    (void)fly_copy_string(out->id, sizeof out->id, found->id);
    out->state = REMOVAL_REVOKED;
    (void)find_orphan(cluster,
                      cluster->members->n_missing == 0 && found->revoked_at_ms == latest_ms, out);
    return true;
}

static bool take_slice(const struct removal_cluster *cluster, const char *word,
                       struct removal_node *out)
{
    const Fly__V1__SliceInfo *slice = removal_slice(cluster, word);

    if (slice == NULL || !is_orphan(cluster, slice)) {
        return false;
    }
    (void)snprintf(out->name, sizeof out->name, "slice %.6s", word);
    (void)fly_copy_string(out->slice, sizeof out->slice, word);
    out->state = REMOVAL_DOWN;
    out->is_slice = true;
    return true;
}

enum fly_status removal_find(const struct removal_cluster *cluster, const char *word,
                             struct removal_node *out, struct fly_error *error)
{
    const Fly__V1__MembersReply *all = cluster->members;
    const Fly__V1__Machine *machine = machine_named(cluster, word);
    const char *owner = node_of_machine(cluster, machine);
    const Fly__V1__Member *member = NULL;
    size_t count = find_members(all, word, &member);

    *out = (struct removal_node){.name = ""};
    if (count == 1 && owner != NULL && !same(owner, member->name)) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "%s is a node, and also the machine of the node %s: give the id from "
                             "'flyrpc members --json'",
                             word, owner);
    }
    if (count == 0 && owner != NULL) {
        count = find_members(all, owner, &member);
    }
    if (count > 1) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "several nodes are named %s: give the id from 'flyrpc members --json'",
                             member->name);
    }
    if (count == 1) {
        return take_member(cluster, member, out, error);
    }
    for (size_t i = 0; i < all->n_missing; i++) {
        if (same(all->missing[i], word)) {
            return take_missing(cluster, word, out, error);
        }
    }
    const Fly__V1__SliceInfo *slice = removal_slice(cluster, word);
    if (slice != NULL && slice->node != NULL && slice->node[0] != '\0' && !slice->left_behind) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "%s is the slice of %s: give that node's name", word, slice->node);
    }
    return take_revoked(cluster, word, out) || take_slice(cluster, word, out)
               ? FLY_OK
               : refuse_unknown(word, machine, error);
}

/* --- what the cluster cannot do without --- */

static enum fly_status check_keys(const Fly__V1__ListKeysReply *keys,
                                  const struct removal_node *node, struct fly_error *error)
{
    const Fly__V1__KeyNode *own = NULL;
    const char *candidate = NULL;
    const char *absent = NULL;
    bool has_holder = false;
    bool has_ca = false;

    for (size_t i = 0; i < keys->n_nodes; i++) {
        const Fly__V1__KeyNode *other = keys->nodes[i];
        if (same(other->id, node->id)) {
            own = other;
        } else if (other->alive) {
            has_holder = has_holder || other->admits;
            has_ca = has_ca || other->has_ca_key;
            candidate = other->name;
        } else if (other->admits) {
            absent = other->name;
        }
    }
    if (has_holder && (has_ca || own == NULL || !own->has_ca_key)) {
        return FLY_OK;
    }
    if (absent != NULL) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "no other live node holds the cluster's keys: start %s first", absent);
    }
    if (candidate == NULL) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "%s is the only live node, and holds the cluster's keys. To end the "
                             "cluster and delete its data, run 'sudo apt purge flylight' there",
                             node->name);
    }
    return own != NULL && own->alive
               ? fly_error_set(
                     error, FLY_FAILED_PRECONDITION,
                     "only %s holds the cluster's keys: first run 'flyrpc cluster keys share %s'",
                     node->name, candidate)
               : fly_error_set(error, FLY_FAILED_PRECONDITION,
                               "no live node holds the cluster's keys: start a key holder, or "
                               "restore the cluster from a backup");
}

const char *removal_last_key_holder(const struct removal_cluster *cluster,
                                    const struct removal_node *node)
{
    const char *last = NULL;
    size_t count = 0;
    bool may_hold_keys = true; /* an absent node may be unlisted */

    for (size_t i = 0; i < cluster->keys->n_nodes; i++) {
        const Fly__V1__KeyNode *other = cluster->keys->nodes[i];
        if (node->id[0] != '\0' ? same(other->id, node->id) : same(other->name, node->name)) {
            may_hold_keys = other->admits;
        } else if (other->admits) {
            last = other->name;
            count++;
        }
    }
    return may_hold_keys && count == 1 ? last : NULL;
}

bool removal_lacks_quorum(const struct removal_cluster *cluster)
{
    return store_health_read(cluster->store->store).state == STORE_STATE(UNAVAILABLE);
}

static enum fly_status check_quorum(const struct removal_cluster *cluster,
                                    const struct removal_node *node, struct fly_error *error)
{
    const Fly__V1__ReplicasReply *store = cluster->store;
    const char *down = NULL;
    size_t others = 0;
    size_t up = 0;

    for (size_t i = 0; i < store->n_replicas; i++) {
        const Fly__V1__Replica *member = store->replicas[i];
        if (!same(member->node, node->name)) {
            others++;
            up += member->up ? 1 : 0;
            down = member->up ? down : member->node;
        }
    }
    if (down != NULL && up <= others / 2) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "without %s, etcd has no quorum, because the member on %s is down: "
                             "start or remove that node first",
                             node->name, down);
    }
    const struct store_health health = store_health_read(store->store);
    const bool is_full = health.full || health.full_nodes[0] != '\0';
    if (health.other_side[0] != '\0' || (health.state == STORE_STATE(UNAVAILABLE) && is_full)) {
        return fly_error_set(error, FLY_UNAVAILABLE, "%.200s See 'flyrpc doctor'.", store->summary);
    }
    if (removal_lacks_quorum(cluster)) {
        return fly_error_set(error, FLY_UNAVAILABLE,
                             "etcd has no quorum: start its members, or if they are lost, first "
                             "run 'flyrpc cluster store rescue'");
    }
    return FLY_OK;
}

static bool has_other(const Fly__V1__MembersReply *all, const struct removal_node *node,
                      const char *role)
{
    for (size_t i = 0; i < all->n_members; i++) {
        const Fly__V1__Member *member = all->members[i];
        if (member_lives(member) && member_has_role(member, role) && !same(member->id, node->id)) {
            return true;
        }
    }
    return false;
}

enum fly_status removal_check(const struct removal_cluster *cluster,
                              const struct removal_node *node, struct fly_error *error)
{
    static const char *const roles[] = {"edge", "peer"};
    const Fly__V1__MembersReply *all = cluster->members;

    if (check_keys(cluster->keys, node, error) != FLY_OK) {
        return error->status;
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(roles); i++) {
        if (!has_other(all, node, roles[i])) {
            return fly_error_set(error, FLY_FAILED_PRECONDITION,
                                 "no other live node is a%s %s: add a machine first",
                                 same(roles[i], "edge") ? "n" : "", roles[i]);
        }
    }
    return check_quorum(cluster, node, error);
}
