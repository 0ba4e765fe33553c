/* removal_losses - the data and the guarantees that a cluster has only with one node. Pure. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/app_groups.h"
#include "client/lib/app_output/old_copy.h"
#include "client/lib/output/holding.h"
#include "client/machines/removal_plan.h"
#include "proto/base/check.h"
#include "proto/model/app_cron.h"
#include "proto/model/waiter_name.h"

enum { QUORUM_NODES = 3 };

struct audit {
    const struct removal_cluster *cluster;
    const struct removal_data *data;
    const struct removal_node *node;
    uint32_t slice; /* 0: none */
    struct losses *losses;
};

bool loss_name_ok(const char *name)
{
    static const char *const forms[] = {
        "volume:", "snapshots:", "standby:",      "old-copy:", "files:",  "queue:",
        "vm:",     "replicas:",  "release:",      "trash",     "backups", "failover",
        "invites", "unchecked",  "machines-file", "waiter:"};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(forms); i++) {
        const size_t size = strlen(forms[i]);
        const bool takes_name = forms[i][size - 1] == ':';
        if (strncmp(name, forms[i], size) == 0 && (name[size] != '\0') == takes_name) {
            return true;
        }
    }
    return false;
}

void losses_add(struct losses *losses, const char *kind, const char *owner, const char *name,
                const char *format, ...)
{
    struct loss loss;
    va_list arguments;

    (void)snprintf(loss.name, sizeof loss.name, "%s%s%s%s%s", kind, name != NULL ? ":" : "",
                   owner != NULL ? owner : "", owner != NULL ? "/" : "", name != NULL ? name : "");
    for (size_t i = 0; i < losses->count; i++) {
        if (strcmp(losses->items[i].name, loss.name) == 0) {
            return;
        }
    }
    va_start(arguments, format);
    (void)vsnprintf(loss.text, sizeof loss.text, format, arguments);
    va_end(arguments);
    struct loss *items = realloc(losses->items, (losses->count + 1) * sizeof *items);
    FLY_CHECK(items != NULL);
    losses->items = items;
    losses->items[losses->count++] = loss;
}

static bool lists(char *const *names, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++) {
        if (strcmp(names[i], name) == 0) {
            return true;
        }
    }
    return false;
}

static bool is_up(const struct audit *a)
{
    return a->node->state == REMOVAL_LIVE || a->node->state == REMOVAL_DRAINED;
}

/* An edge asks only the nodes that run programs, so the silence of any other node proves nothing.
 */
bool removal_runs_programs(const struct removal_cluster *cluster, const struct removal_node *node)
{
    for (size_t i = 0; i < cluster->machine_count; i++) {
        if (strcmp(cluster->machines[i]->slice, node->slice) == 0 &&
            cluster->machines[i]->programs) {
            return true;
        }
    }
    return false;
}

bool removal_never_hosted(const struct removal_cluster *cluster, const struct removal_node *node)
{
    const Fly__V1__SliceInfo *slice = removal_slice(cluster, node->slice);

    return slice != NULL && slice->never_hosted && !removal_runs_programs(cluster, node);
}

static bool lists_its_disk(const struct audit *a)
{
    return is_up(a) && removal_runs_programs(a->cluster, a->node);
}

/* --- the node's disk --- */

static void add_snapshots(const struct audit *a, const char *owner, const char *volume)
{
    losses_add(a->losses, "snapshots", owner, volume,
               "snapshots of the volume %s, which do not move with it", volume);
}

static void audit_volumes(const struct audit *a)
{
    const Fly__V1__VolumesReply *list = a->data->volumes;

    for (size_t i = 0; i < list->n_volumes; i++) {
        const Fly__V1__HostVolume *v = list->volumes[i];
        if (v->slice != a->slice) {
            continue;
        }
        if (v->n_apps == 0) {
            losses_add(a->losses, "volume", v->subject, v->name,
                       "the volume %s, which no app mounts: keep it with 'flyrpc volume export'",
                       v->name);
        } else if (a->node->state == REMOVAL_DRAINED) {
            losses_add(a->losses, "volume", v->subject, v->name,
                       "the volume %s of the app %s, which could not move", v->name, v->apps[0]);
        }
        if (v->n_snapshots > 0) {
            add_snapshots(a, v->subject, v->name);
        }
    }
    for (size_t i = 0; i < a->data->standbys->n_snapshots; i++) {
        const Fly__V1__StrandedSnapshot *s = a->data->standbys->snapshots[i];
        if (strcmp(s->machine, a->node->name) == 0) {
            add_snapshots(a, s->owner, s->volume);
        }
    }
}

static void audit_group(const struct audit *a, const Fly__V1__VolumeGroup *g, const char *volume)
{
    const bool has_copy = g->standby != NULL && g->standby->time_ms != 0;
    const bool is_standby = strcmp(g->standby_machine, a->node->name) == 0;
    const bool is_stuck = g->slice == a->slice && (!lists_its_disk(a) || !g->reachable);
    const Fly__V1__VolumeCopy *earlier = old_copy_last_resort(g);

    if (is_stuck && has_copy) {
        losses_add(a->losses, "volume", g->owner, volume,
                   "the volume %s of the app %s: keep it with 'flyrpc volume promote %s'", volume,
                   g->app, volume);
    } else if (is_stuck && earlier != NULL && earlier->slice != a->slice) {
        losses_add(a->losses, "volume", g->owner, volume,
                   "the volume %s of the app %s, which has no usable standby; %s keeps an earlier "
                   "copy: see 'flyrpc volume list'",
                   volume, g->app, earlier->machine);
    } else if (is_stuck) {
        losses_add(a->losses, "volume", g->owner, volume,
                   "the volume %s of the app %s, which has no usable standby", volume, g->app);
    } else if (is_standby && !g->reachable) {
        losses_add(a->losses, "volume", g->owner, volume,
                   "the standby of the volume %s, whose host %s is down", volume, g->machine);
    } else if (is_standby && a->node->state == REMOVAL_DRAINED) {
        losses_add(a->losses, "standby", g->owner, volume,
                   "the standby of the volume %s, which could not move", volume);
    }
    for (size_t i = 0; i < g->n_others; i++) {
        const Fly__V1__VolumeCopy *copy = g->others[i];
        if (copy->slice == a->slice && (old_copy_needs_owner(copy) || !g->reachable)) {
            losses_add(a->losses, "old-copy", g->owner, volume,
                       "an old copy of the volume %s, which may have data that no other host has: "
                       "see 'flyrpc volume list'",
                       volume);
        }
    }
}

static void audit_groups(const struct audit *a)
{
    for (size_t i = 0; i < a->data->standbys->n_groups; i++) {
        const Fly__V1__VolumeGroup *g = a->data->standbys->groups[i];
        for (size_t k = 0; k < g->n_volumes; k++) {
            audit_group(a, g, g->volumes[k]);
        }
    }
}

static bool has_twin(const Fly__V1__TrashReply *trash, const Fly__V1__TrashEntry *entry)
{
    for (size_t i = 0; i < trash->n_entries; i++) {
        const Fly__V1__TrashEntry *other = trash->entries[i];
        if (other->slice != entry->slice && other->evicted_ms == 0 &&
            strcmp(other->id, entry->id) == 0) {
            return true;
        }
    }
    return false;
}

/* The drain would put these files into the trash of the node that leaves. */
static enum fly_status audit_replica_files(const struct audit *a, struct fly_error *error)
{
    for (size_t i = 0; a->data->predictions != NULL && i < a->data->app_count; i++) {
        const Fly__V1__TrashReply *predicted = a->data->predictions[i];
        const Fly__V1__App *app = a->data->apps[i]->app;
        bool is_unknown = lists(predicted->unreachable, predicted->n_unreachable, a->node->name);
        for (size_t k = 0; k < predicted->n_entries; k++) {
            const Fly__V1__TrashEntry *entry = predicted->entries[k];
            if (entry->slice == a->slice && entry->busy) {
                is_unknown = true; /* the replica is stopping */
            } else if (entry->slice == a->slice) {
                losses_add(a->losses, "files", app->owner, app->name,
                           "files that the app %s has written outside its volumes: its owner can "
                           "keep them with 'flyrpc apps keep %s'",
                           app->name, app->name);
            }
        }
        if (is_unknown) {
            return fly_error_set(error, FLY_UNAVAILABLE,
                                 "%s has not reported the files of %s/%s yet: try again, or stop "
                                 "the node and remove it as a dead one",
                                 a->node->name, app->owner, app->name);
        }
    }
    return FLY_OK;
}

/* The drain itself puts the files of replicas there, so an accepted `trash` must not cover them. */
static void audit_trash(const struct audit *a)
{
    const Fly__V1__TrashReply *trash = a->data->trash;

    for (size_t i = 0; i < trash->n_entries; i++) {
        const Fly__V1__TrashEntry *entry = trash->entries[i];
        if (entry->slice != a->slice || entry->evicted_ms != 0 || has_twin(trash, entry)) {
            continue;
        }
        if (entry->kind == FLY__V1__TRASH_KIND__TRASH_KIND_DATABASE ||
            entry->kind == FLY__V1__TRASH_KIND__TRASH_KIND_WRITTEN) {
            losses_add(a->losses, "files", entry->subject, entry->name,
                       "the trash entry %s, with files of an earlier replica of the app %s: "
                       "restore it, or, if "
                       "'flyrpc apps keep' has copied them, run 'flyrpc trash empty %s'",
                       entry->id, entry->name, entry->id);
        } else {
            losses_add(a->losses, "trash", NULL, NULL,
                       "deleted data that you can still restore: see 'flyrpc trash list'");
        }
    }
}

static bool is_other_live_host(const struct audit *a, uint32_t slice)
{
    const Fly__V1__ReplicasReply *store = a->cluster->store;

    for (size_t i = 0; slice != a->slice && i < store->n_slices; i++) {
        if (strtoul(store->slices[i]->slice, NULL, 16) == slice) {
            const Fly__V1__Member *host = roster_find(a->cluster->members, store->slices[i]->node);
            return host != NULL && member_lives(host);
        }
    }
    return false;
}

static void audit_releases(const struct audit *a)
{
    for (size_t i = 0; i < a->data->app_count; i++) {
        const Fly__V1__App *app = a->data->apps[i]->app;
        bool is_here = false;
        bool is_elsewhere = false;
        for (size_t k = 0; k < app->n_keepers; k++) {
            is_elsewhere = is_elsewhere || is_other_live_host(a, app->keepers[k]);
            is_here = is_here || app->keepers[k] == a->slice;
        }
        for (size_t k = 0; k < app->n_slots; k++) {
            is_elsewhere = is_elsewhere || is_other_live_host(a, app->slots[k]->slice);
            is_here = is_here || app->slots[k]->slice == a->slice;
        }
        if ((app->current != NULL || app->preset != NULL) && is_here && !is_elsewhere) {
            losses_add(a->losses, "release", app->owner, app->name,
                       "the %s of the app %s with its secrets, which no other live host has",
                       app->current != NULL ? "live release" : "settings", app->name);
        }
    }
}

/* --- the node's slice --- */

static void add_vm(const struct audit *a, const Fly__V1__Vm *vm, bool will_drain)
{
    char holding[HOLDING_TEXT_SIZE];

    if (vm->reserved) {
        losses_add(a->losses, "vm", NULL, vm->id, "%.320s, which cannot move%s",
                   holding_text(vm, holding), vm->held ? ": its command will be stopped" : "");
    } else if (!will_drain || vm->workload.len > 0) {
        losses_add(a->losses, "vm", NULL, vm->id, "the VM %s of %s, which cannot move",
                   vm->name[0] != '\0' ? vm->name : vm->id, vm->subject);
    }
}

static void audit_vms(const struct audit *a)
{
    const bool will_drain =
        a->node->state == REMOVAL_LIVE || removal_drains_absent(a->cluster, a->node);

    for (size_t i = 0; i < a->data->vm_count; i++) {
        const Fly__V1__Vm *vm = a->data->vms[i];
        const bool is_replica = app_groups_release(vm) != 0;
        if (is_replica && a->node->state == REMOVAL_DRAINED) {
            losses_add(a->losses, "replicas", vm->subject, vm->name,
                       "replicas of the app %s, which could not move", vm->name);
        } else if (!is_replica && removal_ends_vm(a->cluster, a->node, vm)) {
            add_vm(a, vm, will_drain);
        }
    }
}

static bool names_this_host(const struct audit *a, const char *name)
{
    for (size_t i = 0; i < a->cluster->machine_count; i++) {
        const Fly__V1__Machine *machine = a->cluster->machines[i];
        if (strcmp(machine->name, name) == 0 && strcmp(machine->slice, a->node->slice) == 0) {
            return true;
        }
    }
    return strcmp(a->node->name, name) == 0;
}

/* The drain does not reveal a pinned process that has no replica now, such as a scheduled one. */
static void audit_pinned_apps(const struct audit *a)
{
    for (size_t i = 0; i < a->data->app_count; i++) {
        const Fly__V1__App *app = a->data->apps[i]->app;
        for (size_t k = 0; app->current != NULL && k < app->current->n_processes; k++) {
            const Fly__V1__AppProcess *process = app->current->processes[k];
            if (names_this_host(a, process->machine)) {
                losses_add(a->losses, "replicas", app->owner, app->name,
                           "the only machine that may run %s of the app %s: change or unset the "
                           "setting 'machine' with 'flyrpc apps set'",
                           process->name, app->name);
            }
        }
    }
}

/* Another slice takes over the schedules of apps. */
static void audit_queues(const struct audit *a, const char *slice)
{
    for (size_t i = 0; i < a->data->queues->n_queues; i++) {
        const Fly__V1__WorkQueue *q = a->data->queues->queues[i];
        if (strcmp(q->slice, slice) == 0 &&
            strncmp(q->name, APP_CRON_QUEUE, strlen(APP_CRON_QUEUE)) != 0) {
            losses_add(a->losses, "queue", NULL, q->name,
                       "the queue %s, with its settings, its schedules, %u unfinished jobs and %u "
                       "failed jobs",
                       q->name, q->pending + q->accepted + q->working, q->failed);
        }
    }
}

static void audit_slice(const struct audit *a)
{
    if (removal_slice_fate(a->cluster, a->node) != SLICE_FORGOTTEN) {
        return;
    }
    audit_queues(a, a->node->slice);
    if (removal_slice(a->cluster, a->node->slice)->first) {
        losses_add(a->losses, "invites", NULL, NULL,
                   "all earlier invites, and the record of text keys: a launch that repeats its "
                   "--key may start a second VM%s",
                   is_up(a) ? "; three machines replicate both, as 'flyrpc cluster store' shows"
                            : "");
    }
}

static enum fly_status audit_retired(const struct audit *a, struct fly_error *error)
{
    const struct removal_data *d = a->data;
    const char *silent = d->silent_retired;

    for (size_t i = 0; i < a->cluster->slices->n_slices; i++) {
        const Fly__V1__SliceInfo *slice = a->cluster->slices->slices[i];
        if (removal_ends_slice(a->cluster, a->node, slice) && !slice->records_keys) {
            audit_queues(a, slice->slice);
            silent = lists(d->queues->unreachable, d->queues->n_unreachable, slice->slice)
                         ? slice->slice
                         : silent;
        }
    }
    for (size_t i = 0; i < d->retired_vm_count; i++) {
        add_vm(a, d->retired_vms[i], !a->node->has_drained);
    }
    return silent == NULL ? FLY_OK
                          : fly_error_set(error, FLY_UNAVAILABLE,
                                          "the retired slice %s must end with this removal, but "
                                          "does not answer: see 'flyrpc cluster slice list'",
                                          silent);
}

/* The node is stopped or revoked, so an earlier check has covered its disk. */
static void audit_remains(const struct audit *a)
{
    if (a->data->vms_unknown && removal_expects_stand_in(a->cluster, a->node) &&
        removal_slice_fate(a->cluster, a->node) != SLICE_RETIRED) {
        losses_add(a->losses, "unchecked", NULL, NULL,
                   "the VMs and queues of %s: no node serves its slice, so none can list them",
                   a->node->name);
    }
    if (removal_has_unchecked_vms(a->cluster, a->node)) {
        audit_vms(a);
    }
}

/* --- the node's edge --- */

bool removal_moves_waiters(const struct removal_data *data, const struct removal_node *node)
{
    return (node->state == REMOVAL_LIVE || node->state == REMOVAL_DRAINED) && !data->waiters_stay;
}

static void audit_waiters(const struct audit *a)
{
    const struct holdings *all = &a->data->of_node;
    char name[WAITER_NAME_SIZE];
    char text[HOLDING_TEXT_SIZE];

    for (size_t i = 0; i < all->count && !removal_moves_waiters(a->data, a->node); i++) {
        if (all->items[i].kind == HOLDING_DETACHED_WAITER) {
            waiter_name(all->items[i].owner, all->items[i].demand, name);
            losses_add(a->losses, "waiter", NULL, name, "%.320s, which %s",
                       holding_describe(&all->items[i], text),
                       is_up(a) ? "no other edge can take" : "returns only with that edge");
        }
    }
}

/* --- the rest of the cluster --- */

static void audit_backups(const struct audit *a)
{
    const Fly__V1__BackupSettings *settings = a->data->backups->settings;

    if (settings != NULL && settings->repository != NULL &&
        strcmp(settings->repository->node, a->node->name) == 0) {
        losses_add(a->losses, "backups", NULL, NULL,
                   "the backup repository %.200s, which no other node reaches: choose another "
                   "with 'flyrpc backup setup'",
                   settings->repository->location);
    }
}

/* An external etcd has no members among the nodes, and does not depend on their number. */
static void audit_failover(const struct audit *a)
{
    const Fly__V1__ReplicasReply *store = a->cluster->store;
    size_t staying = a->cluster->members->n_missing;

    if (a->node->id[0] == '\0' && staying > 0) {
        staying--;
    }
    for (size_t i = 0; i < store->n_slices; i++) {
        const Fly__V1__SliceInfo *slice = removal_slice(a->cluster, store->slices[i]->slice);
        if (slice != NULL && strcmp(slice->slice, a->node->slice) != 0 &&
            strcmp(slice->state, "forgotten") != 0) {
            staying++;
        }
    }
    if (store->n_failover_apps > 0 && store->n_replicas > 0 && staying < QUORUM_NODES) {
        losses_add(a->losses, "failover", NULL, NULL,
                   "the failover of %s%s, until the cluster has three machines again",
                   store->failover_apps[0], store->n_failover_apps > 1 ? " and other apps" : "");
    }
}

static bool has_reported(const struct audit *a)
{
    const struct removal_data *d = a->data;
    const char *name = a->node->name;

    return !d->vms_unknown && !lists(d->volumes->unreachable, d->volumes->n_unreachable, name) &&
           !lists(d->standbys->unreachable, d->standbys->n_unreachable, name) &&
           !lists(d->trash->unreachable, d->trash->n_unreachable, name) &&
           !lists(d->queues->unreachable, d->queues->n_unreachable, a->node->slice);
}

/* Without programs, a peer has nothing but its slice, which any leader of that slice can list. */
static void audit_unlisted(const struct audit *a)
{
    const struct removal_data *d = a->data;

    if (!removal_never_hosted(a->cluster, a->node)) {
        if (!lists_its_disk(a)) {
            losses_add(a->losses, "unchecked", NULL, NULL,
                       "whatever else %s has, such as snapshots, queues, and volumes that no app "
                       "mounts: the node %s, so it cannot list them",
                       a->node->name, is_up(a) ? "runs no programs now" : "is down");
        }
    } else if (d->vms_unknown ||
               strcmp(removal_slice(a->cluster, a->node->slice)->state, "serving") != 0 ||
               lists(d->queues->unreachable, d->queues->n_unreachable, a->node->slice)) {
        losses_add(a->losses, "unchecked", NULL, NULL,
                   "the VMs and queues of %s: no node serves its slice, so none can list them",
                   a->node->name);
    }
}

enum fly_status removal_losses(const struct removal_cluster *cluster,
                               const struct removal_data *data, const struct removal_node *node,
                               struct losses *out, struct fly_error *error)
{
    const struct audit a = {.cluster = cluster,
                            .data = data,
                            .node = node,
                            .slice = (uint32_t)strtoul(node->slice, NULL, 16),
                            .losses = out};

    out->count = 0;
    if (is_up(&a) && a.slice != 0 && !has_reported(&a)) {
        return fly_error_set(error, FLY_UNAVAILABLE,
                             "%s has not reported its data; if it cannot, stop the node, and "
                             "remove it as a dead one",
                             node->name);
    }
    if (audit_replica_files(&a, error) != FLY_OK || audit_retired(&a, error) != FLY_OK) {
        return error->status;
    }
    audit_slice(&a);
    if (node->state == REMOVAL_STOPPED || node->state == REMOVAL_REVOKED) {
        audit_remains(&a);
        return FLY_OK;
    }
    audit_backups(&a);
    audit_waiters(&a);
    if (is_up(&a)) {
        audit_pinned_apps(&a);
    }
    if (a.slice != 0) {
        audit_volumes(&a);
        audit_groups(&a);
        audit_trash(&a);
        audit_vms(&a);
        audit_failover(&a);
    }
    if (a.slice != 0 && node->state != REMOVAL_LIVE) {
        audit_releases(&a);
    }
    if (a.slice != 0) {
        audit_unlisted(&a);
    }
    return FLY_OK;
}
