#include "client/command/cluster/removal_drain.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/say.h"
#include "client/command/cluster/cordon.h"
#include "client/command/cluster/drain.h"
#include "client/lib/output/holding.h"
#include "fly/v1/edge.rpc.h"

static bool is_kept(const void *user, const Fly__V1__Vm *vm)
{
    const struct removal *r = user;

    return removal_is_on_file_machine(&r->survey.cluster, vm);
}

/* Without its host, a program cannot move. An allocation that the admin has given up need not. */
static bool is_given_up(const void *user, const Fly__V1__Vm *vm)
{
    struct loss loss;

    (void)snprintf(loss.name, sizeof loss.name, "vm:%s", vm->id);
    return vm->workload.len > 0 || removal_accepts(user, &loss);
}

/* A missing peer has no name that the edge could look up. */
static int cordon(struct removal *r, bool spares_cluster_file)
{
    const bool is_listed = removal_member(&r->survey.cluster, &r->node) != NULL;
    struct cordon order = {.name = r->node.id,
                           .of_slice = is_listed ? 0 : (uint32_t)strtoul(r->node.slice, NULL, 16),
                           .spares_cluster_file = spares_cluster_file};

    if (!is_listed || r->node.state == REMOVAL_LIVE) {
        order.name = is_listed ? r->node.name : "";
    }
    r->has_changed = true;
    const int code = cordon_ask(r->command, &order);
    cordon_fini(&order);
    r->is_cordoned = is_listed && (code == EXIT_DONE || r->node.state == REMOVAL_LIVE);
    return code;
}

/* The machines of the cluster's file take launches until the slice retires. */
static int drain_live(struct removal *r, bool retires)
{
    const struct drain_limits limits = {
        .host = r->node.name, .stays = retires ? is_kept : NULL, .user = r};

    command_step(r->command, "drain_node", r->node.name, "draining %s", r->node.name);
    const int code = cordon(r, retires);
    return code == EXIT_DONE ? drain_slice(r->command, r->node.slice, limits) : code;
}

/* Whether a stand-in could place a VM in the slice after the last check for losses. */
static bool takes_vms(const struct removal *r)
{
    const struct removal_cluster *cluster = &r->survey.cluster;
    const bool is_listed = removal_member(cluster, &r->node) != NULL;

    for (size_t i = 0; i < cluster->machine_count; i++) {
        const Fly__V1__Machine *m = cluster->machines[i];
        if (strcmp(m->slice, r->node.slice) == 0 && (is_listed || m->of_cluster_file) &&
            (strcmp(m->state, "free") == 0 || strcmp(m->state, "full") == 0)) {
            return true;
        }
    }
    return false;
}

static bool stays_in_retired(const void *user, const Fly__V1__Vm *vm)
{
    return is_kept(user, vm) || is_given_up(user, vm);
}

static int drain_absent(struct removal *r, bool retires)
{
    const struct removal_data *data = &r->survey.data;
    const struct drain_limits limits = {.stays = retires ? stays_in_retired : is_given_up,
                                        .user = r};
    const int code = !retires && takes_vms(r) ? cordon(r, false) : EXIT_DONE;
    bool has_work = r->is_cordoned; /* a launch may have come before the cordon */

    for (size_t i = 0; i < data->vm_count; i++) {
        has_work = has_work || !limits.stays(r, data->vms[i]);
    }
    if (code != EXIT_DONE || !has_work) {
        return code;
    }
    command_step(r->command, "drain_node", r->node.name, "draining %s", r->node.name);
    r->has_changed = true;
    return drain_slice(r->command, r->node.slice, limits);
}

static int drain_retired(struct removal *r, const Fly__V1__SliceInfo *slice)
{
    const struct drain_limits limits = {.stays = is_given_up, .user = r};

    command_step(r->command, "drain_slice", slice->slice, "draining the retired slice %s",
                 slice->slice);
    r->has_changed = true;
    r->command->session.limits = (struct session_limits){.time_ms = 0};
    return drain_slice(r->command, slice->slice, limits);
}

int removal_drain(struct removal *r)
{
    const struct removal_cluster *cluster = &r->survey.cluster;
    const bool retires = removal_slice_fate(cluster, &r->node) == SLICE_RETIRED;
    int code = EXIT_DONE;

    r->command->session.limits = (struct session_limits){.time_ms = 0};
    if (r->node.state == REMOVAL_LIVE && r->node.slice[0] != '\0') {
        code = drain_live(r, retires);
    } else if (removal_drains_absent(cluster, &r->node)) {
        code = drain_absent(r, retires);
    }
    for (size_t i = 0; i < cluster->slices->n_slices && code == EXIT_DONE; i++) {
        const Fly__V1__SliceInfo *slice = cluster->slices->slices[i];
        if (slice->machines > 0 && removal_ends_slice(cluster, &r->node, slice)) {
            code = drain_retired(r, slice);
        }
    }
    return code;
}

/* --- holders --- */

struct holders_wait {
    struct removal *removal;
    const Fly__V1__Vm *vm;
    enum fly_status status; /* of the last call */
};

/* The first destroy revokes a held VM, and each further one tells whether it has ended. */
static enum fly_status destroy_held(void *user, struct fly_error *error)
{
    struct holders_wait *w = user;
    Fly__V1__DestroyRequest request = FLY__V1__DESTROY_REQUEST__INIT;
    struct rpc_reply reply = {0};
    char holding[HOLDING_TEXT_SIZE];
    enum fly_status status = FLY_OK;

    request.vm = w->vm->id;
    w->status = roster_call(w->removal->command, &rpc_edge_destroy, &request.base, &reply, error);
    const Fly__V1__Vm *vm =
        w->status == FLY_OK ? ((const Fly__V1__DestroyReply *)reply.message)->vm : NULL;
    if (vm != NULL && vm->state != FLY__V1__VM_STATE__VM_STATE_DESTROYED) {
        status = fly_error_set(error, FLY_UNAVAILABLE, "a holder has not released %.200s",
                               holding_text(vm, holding));
    }
    w->status = w->status == FLY_NOT_FOUND ? FLY_OK : w->status;
    rpc_reply_fini(&reply);
    return status;
}

/* NULL: that VM is not held, or stays. */
static const Fly__V1__Vm *lost_held_at(const struct removal *r, size_t i)
{
    const struct removal_data *data = &r->survey.data;
    const Fly__V1__Vm *vm =
        i < data->vm_count ? data->vms[i] : data->retired_vms[i - data->vm_count];

    return vm->held && removal_ends_vm(&r->survey.cluster, &r->node, vm) ? vm : NULL;
}

enum fly_status removal_await_holders(struct removal *r, struct fly_error *error)
{
    const size_t count = r->survey.data.vm_count + r->survey.data.retired_vm_count;
    struct holders_wait w = {.removal = r};
    size_t revoked = 0;

    for (size_t i = 0; i < count && w.status == FLY_OK; i++) {
        if ((w.vm = lost_held_at(r, i)) != NULL) {
            r->has_changed = true;
            revoked += destroy_held(&w, error) != FLY_OK;
        }
    }
    if (revoked > 0 && w.status == FLY_OK) {
        command_step(r->command, "await_holders", r->node.name,
                     "waiting for the holders of %zu revoked reservation%s to stop", revoked,
                     revoked == 1 ? "" : "s");
    }
    /* The owner ends each of them with its lease, so this needs no limit of its own. */
    for (size_t i = 0; i < count && revoked > 0 && w.status == FLY_OK; i++) {
        if ((w.vm = lost_held_at(r, i)) != NULL &&
            roster_wait(r->command, INT64_MAX, destroy_held, &w, error) != FLY_OK) {
            return error->status;
        }
    }
    return w.status;
}
