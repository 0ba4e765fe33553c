#include "node/platform/apps/records/local.h"

#include <stdlib.h>
#include <string.h>

#include "node/platform/apps/records/extensions.h"
#include "proto/base/check.h"
#include "proto/model/failover.h"

static struct owner *leader_of(const struct reconciler *r, uint32_t tag)
{
    struct owner *owner = tag != 0 ? router_owner(r->f->config.router, tag) : NULL;

    return owner != NULL && owner_quarantined(owner) == NULL ? owner : NULL;
}

static void notice(struct reconciler *r, uint32_t tag, int64_t now_ms)
{
    struct owner *owner = leader_of(r, tag);
    size_t at = 0;

    while (at < r->led_count && r->led[at].tag != tag) {
        at++;
    }
    if (at == r->led_count && owner == NULL) {
        return;
    }
    if (at == r->led_count) {
        r->led = reallocarray(r->led, r->led_count + 1, sizeof r->led[0]);
        FLY_CHECK(r->led != NULL);
        r->led[r->led_count++] = (struct led_slice){.tag = tag};
    }
    struct led_slice *slice = &r->led[at];
    r->shares_version += slice->leads != (owner != NULL);
    slice->leads = owner != NULL;
    if (owner == NULL) {
        return;
    }
    const struct slice_totals *totals = slice_totals(owner_state(owner));
    if (totals->term != slice->term || totals->boot != slice->boot) {
        slice->term = totals->term;
        slice->boot = totals->boot;
        slice->seq = UINT64_MAX;
        slice->since_ms = now_ms;
        slice->round = ++r->round;
        r->round_ms = now_ms;
        r->sync_ms = 0;
    }
    r->shares_version += tag != r->f->config.tag && slice->seq != totals->seq;
}

void local_turn(struct reconciler *r, int64_t now_ms)
{
    const struct directory *d = r->f->config.directory;

    notice(r, r->f->config.tag, now_ms);
    for (size_t i = 0; i < r->led_count; i++) {
        notice(r, r->led[i].tag, now_ms);
    }
    for (uint32_t i = 0; i < d->slice_count && r->f->host != NULL; i++) {
        if (node_id_equal(&d->slices[i].owner, &r->f->config.identity->credential.id)) {
            notice(r, d->slices[i].tag, now_ms);
        }
    }
}

static int compare_key(const struct vm *vm, const char *name, const char *owner)
{
    const int order = strcmp(vm->name, name);

    return order != 0 ? order : strcmp(vm->subject, owner);
}

static int compare_vms(const void *left, const void *right)
{
    const struct vm *a = left;
    const struct vm *b = right;
    const int order = compare_key(a, b->name, b->subject);

    return order != 0 ? order : (a->number > b->number) - (a->number < b->number);
}

static void fill(struct led_slice *slice, struct owner *owner)
{
    const struct slice_state *state = owner_state(owner);
    size_t capacity = 0;
    char labels[FLY_LABELS_SIZE];
    struct vm vm;

    slice->count = 0;
    slice->seq = slice_totals(state)->seq;
    for (uint32_t slot = 0; slice_totals(state)->labelled > 0 && slot < slice_record_slots(state);
         slot++) {
        if (!slice_vm_runs(state, slot)) {
            continue;
        }
        slice_vm_labels(state, slot, labels);
        if (failover_release(labels) == 0 || !owner_vm_at(owner, slot, &vm) ||
            vm.state == VM_DESTROYED || vm.name[0] == '\0') {
            continue;
        }
        if (slice->count == capacity) {
            capacity = 2 * capacity + 16;
            slice->vms = reallocarray(slice->vms, capacity, sizeof vm);
            FLY_CHECK(slice->vms != NULL);
        }
        slice->vms[slice->count++] = vm;
    }
    if (slice->count > 1) {
        qsort(slice->vms, slice->count, sizeof vm, compare_vms);
    }
}

void local_refresh(struct reconciler *r, int64_t now_ms)
{
    local_turn(r, now_ms);
    for (size_t i = 0; i < r->led_count; i++) {
        struct led_slice *slice = &r->led[i];
        struct owner *owner = slice->leads ? leader_of(r, slice->tag) : NULL;
        if (owner != NULL && slice->seq != slice_totals(owner_state(owner))->seq) {
            fill(slice, owner);
        }
    }
}

void local_close(struct reconciler *r)
{
    for (size_t i = 0; i < r->led_count; i++) {
        free(r->led[i].vms);
    }
    free(r->led);
}

bool local_may_act(const struct reconciler *r, const struct led_slice *slice)
{
    return slice->leads && r->round_done >= slice->round;
}

const struct vm *local_vms(const struct led_slice *slice, const char *name, const char *owner,
                           size_t *count)
{
    size_t low = 0;
    size_t high = slice->leads ? slice->count : 0;

    while (low < high) {
        const size_t middle = (low + high) / 2;
        if (compare_key(&slice->vms[middle], name, owner) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    *count = 0;
    while (slice->leads && low + *count < slice->count &&
           compare_key(&slice->vms[low + *count], name, owner) == 0) {
        ++*count;
    }
    return *count > 0 ? &slice->vms[low] : NULL;
}

struct replica_message {
    Fly__V1__AppReplica pb;
    struct vm_message vm;
    char digest[FLY_LABELS_SIZE];
};

Fly__V1__AppReplica **local_replicas(const struct reconciler *r, const struct led_slice *slice,
                                     const char *name, const char *owner, struct pool *pool,
                                     size_t *count)
{
    const struct vm *vms = local_vms(slice, name, owner, count);

    if (*count == 0) {
        return NULL;
    }
    Fly__V1__AppReplica **all = pool_take(pool, *count, sizeof(void *));
    struct replica_message *messages = pool_take(pool, *count, sizeof *messages);
    for (size_t i = 0; i < *count; i++) {
        struct replica_message *m = &messages[i];
        fly__v1__app_replica__init(&m->pb);
        front_vm_fill(r->f, &m->vm, &vms[i]);
        failover_digest(vms[i].labels, m->digest);
        m->pb.vm = &m->vm.pb;
        m->pb.release = failover_release(vms[i].labels);
        m->pb.digest = m->digest;
        m->pb.slice = slice->tag;
        all[i] = &m->pb;
    }
    return all;
}

bool local_runs_programs(const struct reconciler *r)
{
    struct pool pool = {0};
    const bool runs = local_host(r, &pool) != NULL;

    pool_free(&pool);
    return runs;
}

Fly__V1__AppHostReport *local_host(const struct reconciler *r, struct pool *pool)
{
    const struct front_config *config = &r->f->config;
    struct owner *owner = leader_of(r, config->tag);
    const char *arch = "";
    const char *name =
        owner != NULL ? config->platform->host_machine(config->agent_user, &arch) : NULL;
    const uint32_t slot = name != NULL ? slice_machine_find(owner_state(owner), name) : SLICE_NONE;

    if (slot == SLICE_NONE) {
        return NULL;
    }
    const struct slice_machine *machine = slice_machine_at(owner_state(owner), slot);
    Fly__V1__AppHostReport *host = pool_message(pool, &fly__v1__app_host_report__descriptor);
    host->slice = config->tag;
    host->machine = pool_text(pool, name);
    host->region = pool_text(pool, machine->region);
    host->arch = pool_text(pool, arch);
    host->cores = machine->cores;
    host->millicores_free = machine->cores * MILLICORES - machine->millicores_used;
    host->memory_bytes = machine->memory_bytes;
    host->memory_free_bytes = machine->memory_bytes - machine->memory_used_bytes;
    host->cordoned = machine->cordoned;
    host->evacuating = r->evacuating;
    return host;
}
