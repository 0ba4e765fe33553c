/*
 * node_leases - tells the cluster which apps depend on leases. The cluster must keep etcd for those
 * apps, and must not clear a leased replica away before its failover.
 */
#include "node/platform/apps/core/leases.h"
#include "node/platform/apps/host/front_failover.h"
#include "node/platform/apps/records/apps.h"
#include "node/platform/parts.h"
#include "proto/model/failover.h"

static struct leases_held find_held(void *user)
{
    const struct node *n = user;
    struct platform *p = n->platform;

    if (p->leases_version != apps_version(n->front) + 1) {
        p->leases_version = apps_version(n->front) + 1;
        p->leases = (struct leases_held){.volumes = false};
        for (size_t i = 0; i < apps_count(n->front); i++) {
            p->leases.volumes = p->leases.volumes || leases_on_volumes(apps_at(n->front, i));
            p->leases.is_primary =
                p->leases.is_primary || leases_on_primary(apps_at(n->front, i), n->tag);
            p->leases.replicas = p->leases.replicas || leases_on_replicas(apps_at(n->front, i));
        }
    }
    return p->leases;
}

static size_t name_holders(void *user, bool together, unsigned states, char **out, size_t max)
{
    const struct node *n = user;
    size_t count = 0;

    for (size_t i = 0; i < apps_count(n->front) && count < max; i++) {
        const Fly__V1__App *app = apps_at(n->front, i);
        const unsigned state = leases_are_suspended(app)  ? LEASE_SUSPENDED
                               : leases_on_volumes(app)   ? LEASE_ACTIVE
                               : !leases_on_replicas(app) ? 0
                               : together                 ? LEASE_ACTIVE
                                                          : LEASE_SUSPENDED;
        if ((state & states) != 0) {
            out[count++] = app->name;
        }
    }
    return count;
}

const struct lease_source node_lease_source = {.held = find_held, .name = name_holders};

/* The cluster replaces a leased replica only after it has seen the replica's lease end. */
bool node_awaits_failover(const struct front *f, const struct slice_record *vm)
{
    if (failover_seconds(vm->labels) == 0) {
        return false;
    }
    const Fly__V1__App *app = apps_find(f, vm->subject, vm->name);
    bool awaits = vm->state == VM_CREATING || vm->state == VM_STARTED;
    for (size_t i = 0; app != NULL && i < app->n_slots && !awaits; i++) {
        awaits = app->slots[i]->slice == vmid_tag(vm->vm) &&
                 app->slots[i]->state == FLY__V1__APP_SLOT_STATE__APP_SLOT_ACTIVE;
    }
    return awaits;
}

void node_review_leases(struct node *n, struct owner *owner, int64_t led_ms)
{
    for (uint32_t slot = 0; slot < slice_record_slots(owner_state(owner)); slot++) {
        if (slice_vm_runs(owner_state(owner), slot)) {
            front_failover_look(n->front, owner, slot, led_ms, host_now());
        }
    }
}
