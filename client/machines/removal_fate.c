/* removal_fate - what a removal does with the node's slice, and with the retired slices. Pure. */
#include <stdio.h>
#include <string.h>

#include "client/machines/removal_plan.h"
#include "proto/model/retirement.h"

static bool same(const char *a, const char *b)
{
    return strcmp(a, b) == 0;
}

static bool is_forgotten(const Fly__V1__SliceInfo *slice)
{
    return slice != NULL && same(slice->state, "forgotten");
}

bool removal_has_stand_in(const struct removal_cluster *cluster, const struct removal_node *node)
{
    const Fly__V1__SliceInfo *slice = removal_slice(cluster, node->slice);

    return slice != NULL && slice->owner[0] != '\0' && !same(slice->owner, node->name) &&
           !same(slice->state, "unreachable") && !is_forgotten(slice);
}

bool removal_drains_absent(const struct removal_cluster *cluster, const struct removal_node *node)
{
    return removal_has_stand_in(cluster, node) && !node->has_drained &&
           (node->state == REMOVAL_DOWN || removal_has_unchecked_vms(cluster, node));
}

bool removal_has_unchecked_vms(const struct removal_cluster *cluster,
                               const struct removal_node *node)
{
    return (node->state == REMOVAL_STOPPED || node->state == REMOVAL_REVOKED) &&
           removal_lists_file_machines(cluster, node->slice) &&
           (removal_slice_fate(cluster, node) != SLICE_RETIRED || node->state == REMOVAL_REVOKED);
}

/* A node that only has not answered for a moment still counts. */
static bool runs(const struct removal_cluster *cluster, const Fly__V1__SharedSlice *home)
{
    const Fly__V1__Member *member = roster_find(cluster->members, home->node);

    return member != NULL &&
           (member_lives(member) || member->state == FLY__V1__MEMBER_STATE__MEMBER_SUSPECT);
}

static bool others_replicate(const struct removal_cluster *cluster, const struct removal_node *node)
{
    for (size_t i = 0; i < cluster->store->n_slices; i++) {
        const Fly__V1__SharedSlice *home = cluster->store->slices[i];
        if (home->together && !same(home->slice, node->slice) && runs(cluster, home)) {
            return true;
        }
    }
    return false;
}

bool removal_expects_stand_in(const struct removal_cluster *cluster,
                              const struct removal_node *node)
{
    const Fly__V1__SliceInfo *slice = removal_slice(cluster, node->slice);
    const Fly__V1__SharedSlice *home = removal_home(cluster, node->slice);

    return slice != NULL && !is_forgotten(slice) && removal_lists_file_machines(cluster, NULL) &&
           (slice->retired ||
            ((home == NULL || home->together) && others_replicate(cluster, node)));
}

static struct retirement_census take_census(const struct removal_cluster *cluster,
                                            const struct removal_node *node)
{
    struct retirement_census census = {.peers = 0};

    for (size_t i = 0; i < cluster->store->n_slices; i++) {
        const Fly__V1__SharedSlice *home = cluster->store->slices[i];
        if (!same(home->slice, node->slice) && !is_forgotten(removal_slice(cluster, home->slice))) {
            census.peers++;
            census.running += runs(cluster, home);
            census.guests += !runs(cluster, home);
        }
    }
    for (size_t i = 0; i < cluster->slices->n_slices; i++) {
        const Fly__V1__SliceInfo *slice = cluster->slices->slices[i];
        if (removal_home(cluster, slice->slice) == NULL && !same(slice->slice, node->slice) &&
            !is_forgotten(slice)) {
            census.guests++;
            census.peers += !slice->retired && !slice->left_behind && !removal_is_cleared(slice);
        }
    }
    return census;
}

bool removal_ends_retired(const struct removal_cluster *cluster, const struct removal_node *node)
{
    const bool removes_peer = node->slice[0] != '\0' || node->state == REMOVAL_REVOKED;

    return removes_peer && !retirement_lasts(take_census(cluster, node));
}

bool removal_ends_slice(const struct removal_cluster *cluster, const struct removal_node *node,
                        const Fly__V1__SliceInfo *slice)
{
    return slice->retired && !same(slice->slice, node->slice) &&
           (slice->machines > 0 || !slice->records_keys) && removal_ends_retired(cluster, node);
}

/* Says why the slice cannot retire. False: it can. */
static bool find_obstacle(const struct removal_cluster *cluster, const struct removal_node *node,
                          char out[static REMOVAL_WHY_SIZE])
{
    const Fly__V1__SharedSlice *home = removal_home(cluster, node->slice);
    const struct retirement_census census = take_census(cluster, node);
    const char *obstacle = cluster->members->successor_obstacle;

    out[0] = '\0';
    if (census.peers < RETIREMENT_PEERS_MIN) {
        (void)snprintf(out, REMOVAL_WHY_SIZE, "fewer than three peers remain: add a peer first");
    } else if (!others_replicate(cluster, node) ||
               !(removal_has_stand_in(cluster, node) || (home != NULL && home->together))) {
        (void)snprintf(out, REMOVAL_WHY_SIZE,
                       "its slice is not replicated now: see 'flyrpc cluster store'");
    } else if (census.running < RETIREMENT_PEERS_MIN) {
        (void)snprintf(out, REMOVAL_WHY_SIZE,
                       "only %u of the other peers run: start the others, or add a peer first",
                       census.running);
    } else if (!retirement_has_room(census)) {
        (void)snprintf(out, REMOVAL_WHY_SIZE,
                       "%u peers already lead %u slices of other nodes, and one more could be "
                       "without a leader if a peer fails: add a peer, or wait until a retired "
                       "slice has ended",
                       census.running, census.guests);
    } else if (obstacle != NULL && obstacle[0] != '\0') {
        (void)snprintf(out, REMOVAL_WHY_SIZE, "%s", obstacle);
    }
    return out[0] != '\0';
}

enum slice_fate removal_slice_fate(const struct removal_cluster *cluster,
                                   const struct removal_node *node)
{
    const Fly__V1__SliceInfo *slice = removal_slice(cluster, node->slice);
    const Fly__V1__SharedSlice *home = removal_home(cluster, node->slice);
    char why[REMOVAL_WHY_SIZE];

    if (slice == NULL || is_forgotten(slice)) {
        return SLICE_ABSENT;
    }
    if (slice->retired) {
        return !removal_ends_retired(cluster, node) ? SLICE_RETIRED
               : slice->records_keys                ? SLICE_CLEARED
                                                    : SLICE_FORGOTTEN;
    }
    if (removal_lists_file_machines(cluster, NULL) && !find_obstacle(cluster, node, why)) {
        return SLICE_RETIRED;
    }
    return slice->first && (removal_has_stand_in(cluster, node) || (home != NULL && home->together))
               ? SLICE_CLEARED
               : SLICE_FORGOTTEN;
}

bool removal_explain_fate(const struct removal_cluster *cluster, const struct removal_node *node,
                          char out[static REMOVAL_WHY_SIZE])
{
    const enum slice_fate fate = removal_slice_fate(cluster, node);

    return (fate == SLICE_FORGOTTEN || fate == SLICE_CLEARED) &&
           removal_lists_file_machines(cluster, NULL) && find_obstacle(cluster, node, out);
}

bool removal_is_on_file_machine(const struct removal_cluster *cluster, const Fly__V1__Vm *vm)
{
    for (size_t i = 0; vm->workload.len == 0 && i < cluster->machine_count; i++) {
        const Fly__V1__Machine *machine = cluster->machines[i];
        if (machine->of_cluster_file && same(machine->name, vm->machine) &&
            same(machine->slice, vm->slice)) {
            return true;
        }
    }
    return false;
}

bool removal_ends_vm(const struct removal_cluster *cluster, const struct removal_node *node,
                     const Fly__V1__Vm *vm)
{
    return !same(vm->slice, node->slice) || removal_slice_fate(cluster, node) != SLICE_RETIRED ||
           !removal_is_on_file_machine(cluster, vm);
}
