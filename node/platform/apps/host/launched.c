#include "node/platform/apps/host/launched.h"

#include <stdlib.h>
#include <string.h>

#include "node/platform/apps/core/access/entrances.h"
#include "node/platform/apps/host/feature_state.h"
#include "node/platform/apps/records/apps.h"
#include "node/platform/apps/records/shared_state.h"
#include "node/platform/images/fetch.h"
#include "proto/base/check.h"
#include "proto/model/failover.h"
#include "proto/model/run_label.h"
#include "proto/model/vmid.h"

enum { QUESTIONS_MAX = 16 /* at a time */ };

enum knowledge { LINKS_UNKNOWN, LINKS_ASKED, LINKS_KNOWN };

struct launched_vm {
    uint64_t id;
    char name[FLY_NAME_SIZE];
    char owner[FLY_SUBJECT_SIZE];
    char app[FLY_NAME_SIZE]; /* of which it is a one-off run, or else its name */
    int64_t created_ms;
    struct fly_workload digest;
    enum knowledge knowledge;
    Fly__V1__Workload *workload; /* has only the links; NULL: there are none */
};

struct launched {
    struct launched_vm *vms; /* ordered by id */
    size_t count;
    struct slice_totals totals; /* of the slice when `vms` was filled */
    size_t questions;
};

void launched_create(struct front *f)
{
    app_host_state(f)->launched = calloc(1, sizeof(struct launched));
    FLY_CHECK(app_host_state(f)->launched != NULL);
}

static void free_vms(struct launched *all)
{
    for (size_t i = 0; i < all->count; i++) {
        message_free(all->vms[i].workload);
    }
    free(all->vms);
}

void launched_destroy(struct front *f)
{
    free_vms(app_host_state(f)->launched);
    free(app_host_state(f)->launched);
    app_host_state(f)->launched = NULL;
}

static int compare_ids(const void *left, const void *right)
{
    const uint64_t a = ((const struct launched_vm *)left)->id;
    const uint64_t b = ((const struct launched_vm *)right)->id;

    if (a == b) {
        return 0;
    }
    return a < b ? -1 : 1;
}

static struct launched_vm *find(const struct launched *all, uint64_t id)
{
    const struct launched_vm key = {.id = id};

    return all != NULL && all->count > 0
               ? bsearch(&key, all->vms, all->count, sizeof key, compare_ids)
               : NULL;
}

/* Takes over what `known` has learnt about the VM. */
static struct launched_vm describe_vm(const struct vm *vm, struct launched *known)
{
    struct launched_vm one = {.id = vm->id, .created_ms = vm->created_ms, .digest = vm->workload};
    struct launched_vm *old = find(known, vm->id);

    (void)fly_copy_string(one.name, sizeof one.name, vm->name);
    (void)fly_copy_string(one.owner, sizeof one.owner, vm->subject);
    (void)fly_copy_string(one.app, sizeof one.app, vm->name);
    run_label_take_app(vm->labels, one.app);
    if (one.name[0] == '\0') {
        vmid_format(vm->id, one.name);
    }
    if (old != NULL) {
        one.knowledge = old->knowledge;
        one.workload = old->workload;
        old->workload = NULL;
    }
    return one;
}

static void list_vms(struct launched *all, struct owner *leader)
{
    const struct slice_state *state = owner_state(leader);
    struct launched next = {.totals = *slice_totals(state), .questions = all->questions};
    size_t capacity = 0;
    struct vm vm;

    for (uint32_t slot = 0; slot < slice_record_slots(state); slot++) {
        if (!slice_vm_runs(state, slot) || !owner_vm_at(leader, slot, &vm) ||
            vm.state == VM_DESTROYED || failover_release(vm.labels) != 0) {
            continue;
        }
        if (next.count == capacity) {
            capacity = 2 * capacity + 16;
            next.vms = reallocarray(next.vms, capacity, sizeof next.vms[0]);
            FLY_CHECK(next.vms != NULL);
        }
        next.vms[next.count++] = describe_vm(&vm, all);
    }
    if (next.count > 1) {
        qsort(next.vms, next.count, sizeof next.vms[0], compare_ids);
    }
    free_vms(all);
    *all = next;
}

static void on_told(void *front, uint64_t id, const struct agent_told *told)
{
    struct launched *all = app_host_state(front)->launched;
    struct launched_vm *vm = find(all, id);

    if (all != NULL) {
        all->questions--;
    }
    if (vm == NULL || vm->knowledge != LINKS_ASKED) {
        return;
    }
    vm->knowledge = told->error.status == FLY_UNAVAILABLE ? LINKS_UNKNOWN : LINKS_KNOWN;
    if (told->error.status == FLY_OK && told->bytes.size > 0) {
        vm->workload = fly__v1__workload__unpack(NULL, told->bytes.size, told->bytes.data);
    }
}

/* Without its log, the host keeps the list that it has. */
bool launched_refresh(struct front *f)
{
    struct launched *all = app_host_state(f)->launched;
    struct owner *leader = f->config.platform->fetch != NULL && f->config.tag != 0
                               ? router_owner(f->config.router, f->config.tag)
                               : NULL;
    const struct slice_totals *now = leader != NULL ? slice_totals(owner_state(leader)) : NULL;

    if (now != NULL && (now->seq != all->totals.seq || now->boot != all->totals.boot)) {
        list_vms(all, leader);
    }
    for (size_t i = 0; i < all->count && all->questions < QUESTIONS_MAX; i++) {
        struct launched_vm *vm = &all->vms[i];
        const struct agent_upload about = {.digest = vm->digest};
        if (vm->knowledge != LINKS_UNKNOWN) {
            continue;
        }
        if (!fetch_ask(f->config.platform->fetch, AGENT_LINKS, &about, on_told, f, vm->id)) {
            break;
        }
        vm->knowledge = LINKS_ASKED;
        all->questions++;
    }
    return all->questions == 0;
}

static const Fly__V1__Link *find_link(const struct launched_vm *vm, const char *name)
{
    for (size_t i = 0; vm->workload != NULL && i < vm->workload->n_links; i++) {
        if (strcmp(vm->workload->links[i]->name, name) == 0) {
            return vm->workload->links[i];
        }
    }
    return NULL;
}

/* A one-off run counts as its app, as long as that app has the link too. */
static bool is_part_of_app(const struct front *f, const struct launched_vm *vm, const char *target)
{
    const Fly__V1__App *own = apps_find(f, vm->owner, vm->app);

    return app_has_release(own) &&
           (strcmp(own->name, target) == 0 ||
            entrances_include(app_target(own), ENTRANCE_KIND(LINK), target));
}

static bool leads_to(const struct front *f, const struct launched_vm *vm, const Fly__V1__App *app)
{
    const Fly__V1__Link *link = find_link(vm, app->name);

    if (link == NULL || is_part_of_app(f, vm, app->name)) {
        return false;
    }
    return strcmp(vm->owner, app->owner) == 0 ||
           entrances_vm_link_admits(app, link->owner, vm->created_ms);
}

static bool is_reported(const Fly__V1__AppReport *report, const struct launched_vm *vm)
{
    for (size_t i = 0; i < report->n_linking_vms; i++) {
        if (strcmp(report->linking_vms[i]->name, vm->name) == 0 &&
            strcmp(report->linking_vms[i]->owner, vm->owner) == 0) {
            return true;
        }
    }
    return false;
}

void launched_report(const struct front *f, const Fly__V1__App *app, struct pool *pool,
                     Fly__V1__AppReport *report)
{
    const struct launched *all = app_host_state(f)->launched;

    for (size_t i = 0; i < all->count && report->n_linking_vms < NEIGHBORS_MAX; i++) {
        const struct launched_vm *vm = &all->vms[i];
        if (!leads_to(f, vm, app) || is_reported(report, vm)) {
            continue;
        }
        if (report->linking_vms == NULL) {
            report->linking_vms = (Fly__V1__AppKey **)pool_take(pool, all->count, sizeof(void *));
        }
        Fly__V1__AppKey *key = pool_message(pool, &fly__v1__app_key__descriptor);
        key->name = pool_text(pool, vm->name);
        key->owner = pool_text(pool, vm->owner);
        report->linking_vms[report->n_linking_vms++] = key;
    }
}
