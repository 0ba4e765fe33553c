/*
 * front_work_replica - chooses the replica that runs an app's [cron] entry: the newest running
 * replica of the current release's main process.
 *
 * The table of names has no labels, so the leaders of the process's slices are asked for them.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fly/v1/slice.rpc.h"
#include "node/platform/jobs/front_work_parts.h"
#include "proto/base/check.h"

enum { LIST_MS = 2000, LABEL_SIZE = 64 };

struct wanted {
    const struct front *front;
    const Fly__V1__App *app; /* NULL: no record describes the replicas, so any of them will do */
    char owner[FLY_SUBJECT_SIZE];
    char name[FLY_NAME_SIZE];
};

struct replica_search {
    struct fanout fan;
    struct wanted wanted; /* `app` is valid only in the first turn */
    uint64_t best;
    work_replica_found *found;
    void *user;
};

/* False: the queue's jobs cannot run now. */
static bool read_wanted(const struct front *f, const char *queue, struct wanted *out)
{
    const Fly__V1__App *app = work_app_of(f, queue);

    *out = (struct wanted){.front = f, .app = app != NULL && !app->unmanaged ? app : NULL};
    return app_cron_queue_read(queue, out->owner, out->name) &&
           (out->app == NULL || schedules_active(out->app));
}

static bool can_be_asked(const struct front *f, uint64_t vm)
{
    const struct gossip_member *host = directory_host(f->config.directory, vmid_tag(vm));

    return vmid_tag(vm) == f->config.tag ? f->config.platform->logs != NULL
                                         : host != NULL && directory_serves(host);
}

static bool is_running(const struct wanted *w, const struct named_vm *vm)
{
    return vm != NULL && vm->state == VM_STARTED && strcmp(vm->name, w->name) == 0 &&
           strcmp(vm->subject, w->owner) == 0 && can_be_asked(w->front, vm->id);
}

static bool has_main_slot(const Fly__V1__App *app, uint32_t slice)
{
    const Fly__V1__AppProcess *process = app->current->processes[0];

    for (size_t i = 0; i < app->n_slots; i++) {
        const Fly__V1__AppSlot *slot = app->slots[i];
        if (slot->slice == slice && slot->state != FLY__V1__APP_SLOT_STATE__APP_SLOT_LOST &&
            slot->release == process->release && strcmp(slot->digest, process->digest) == 0) {
            return true;
        }
    }
    return false;
}

/* The next running VM of the app on a host of the main process; NULL: there is none. */
static const struct named_vm *next_candidate(const struct wanted *w, struct index_cursor *cursor)
{
    const struct named_vm *vm = NULL;

    while ((vm = names_next(w->front->config.platform->names, w->name, cursor)) != NULL) {
        if (is_running(w, vm) && (w->app == NULL || has_main_slot(w->app, vmid_tag(vm->id)))) {
            break;
        }
    }
    return vm;
}

bool work_replica_expected(const struct front *f, const char *queue)
{
    struct wanted wanted;

    if (!read_wanted(f, queue, &wanted)) {
        return false;
    }
    struct index_cursor cursor = names_find(f->config.platform->names, wanted.name);
    return next_candidate(&wanted, &cursor) != NULL;
}

static void consider(struct replica_search *s, uint64_t id)
{
    const struct names *names = s->wanted.front->config.platform->names;
    const struct named_vm *vm = names_by_id(names, id);
    const struct named_vm *best = s->best != 0 ? names_by_id(names, s->best) : NULL;

    if (is_running(&s->wanted, vm) && (best == NULL || vm->created_ms > best->created_ms ||
                                       (vm->created_ms == best->created_ms && vm->id > best->id))) {
        s->best = id;
    }
}

static void on_list(struct fanout *fan, uint64_t context, const struct rpc_reply *reply)
{
    const Fly__V1__SliceListReply *list = (const Fly__V1__SliceListReply *)reply->message;
    uint64_t id = 0;

    (void)context;
    for (size_t i = 0; reply->status == FLY_OK && i < list->n_vms; i++) {
        if (vmid_parse(list->vms[i]->id, &id)) {
            consider(FLY_CONTAINER(fan, struct replica_search, fan), id);
        }
    }
}

static void on_listed(struct fanout *fan)
{
    struct replica_search *s = FLY_CONTAINER(fan, struct replica_search, fan);

    s->found(s->user, s->best);
    free(s);
}

static void search_slice(struct replica_search *s, uint32_t slice)
{
    const struct front_config *config = &s->wanted.front->config;
    const Fly__V1__AppProcess *process = s->wanted.app->current->processes[0];
    struct owner *owner = router_owner(config->router, slice);
    Fly__V1__SliceListRequest q = FLY__V1__SLICE_LIST_REQUEST__INIT;
    char label[LABEL_SIZE];

    (void)snprintf(label, sizeof label, "release=%u-%s", process->release, process->digest);
    q.slice = slice;
    q.state = FLY__V1__VM_STATE__VM_STATE_STARTED;
    q.name_prefix = s->wanted.name;
    q.subject = s->wanted.owner;
    q.label = label;
    if (owner == NULL) {
        const struct remote_call remote = {.to = directory_owner(config->directory, slice),
                                           .method = &rpc_slice_list,
                                           .request = &q.base,
                                           .timeout_ms = LIST_MS};
        (void)fanout_send(&s->fan, &remote, 0);
        return;
    }
    const struct vm_query query = {
        .state = VM_STARTED, .name_prefix = q.name_prefix, .subject = q.subject, .label = label};
    struct found_vm *found = NULL;
    for (size_t i = front_find_vms(owner_state(owner), &query, FRONT_LIST_MAX, &found); i-- > 0;) {
        consider(s, slice_record_at(owner_state(owner), found[i].slot)->vm);
    }
    free(found);
}

void work_replica_find(struct front *f, const char *queue, work_replica_found *found, void *user)
{
    struct replica_search *s = malloc(sizeof *s);
    uint32_t asked[HOME_SLICES_MAX];
    uint32_t count = 0;

    FLY_CHECK(s != NULL);
    *s = (struct replica_search){
        .fan = fanout_begin(f, on_list, on_listed), .found = found, .user = user};
    const bool runs = read_wanted(f, queue, &s->wanted);
    struct index_cursor cursor = names_find(f->config.platform->names, s->wanted.name);
    for (const struct named_vm *vm = NULL; runs && (vm = next_candidate(&s->wanted, &cursor));) {
        uint32_t at = 0;
        while (at < count && asked[at] != vmid_tag(vm->id)) {
            at++;
        }
        if (s->wanted.app == NULL) {
            consider(s, vm->id);
        } else if (at == count && count < HOME_SLICES_MAX) {
            asked[count++] = vmid_tag(vm->id);
            search_slice(s, vmid_tag(vm->id));
        }
    }
    fanout_release(&s->fan);
}
