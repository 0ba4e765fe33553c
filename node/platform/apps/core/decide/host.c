#include "node/platform/apps/core/decide/host.h"

#include "node/platform/apps/core/adopt.h"
#include "node/platform/apps/core/decide/extras.h"
#include "node/platform/apps/core/services/depends.h"
#include "node/platform/apps/core/services/stop_order.h"
#include "node/platform/apps/core/snapshots.h"
#include "node/platform/apps/core/standby/groups.h"
#include "proto/model/app/extra_server.h"
#include "proto/model/failover.h"

enum { STANDBY_WAIT_MS = 5000 }; /* a node that only restarts stops its replicas itself */

size_t app_all_processes(const Fly__V1__App *app,
                         const Fly__V1__AppProcess *out[static APP_ALL_PROCESSES_MAX])
{
    size_t count = 0;

    for (size_t i = 0; app->current != NULL && i < app->current->n_processes; i++) {
        out[count++] = app->current->processes[i];
    }
    for (size_t i = 0; app->rollout != NULL && i < app->rollout->release->n_processes; i++) {
        if (!app_is_kept(app, app->rollout->release->processes[i])) {
            out[count++] = app->rollout->release->processes[i];
        }
    }
    if (app->rollout != NULL && app->rollout->command != NULL) {
        out[count++] = app->rollout->command;
    }
    return count;
}

bool app_host_revives(const Fly__V1__App *stored, const Fly__V1__App *app, uint32_t slice)
{
    const Fly__V1__AppProcess *all[APP_ALL_PROCESSES_MAX];
    const size_t count = app_all_processes(app, all);

    if (app->run_revision != (stored != NULL ? stored->run_revision : 0) ||
        (stored != NULL && stored->stopped && !app->stopped)) { /* a stop was superseded */
        return true;
    }
    /* The host may have begun to stop a replica whose slot has now come back. */
    for (size_t i = 0; i < count && stored != NULL && !stored->unmanaged; i++) {
        if (app_slots(app, all[i], slice, SLOTS_RUNNING) >
                app_slots(stored, all[i], slice, SLOTS_RUNNING) &&
            (app_release_of(app, all[i]) == app->current ||
             app_process_of(stored, all[i]->release, all[i]->digest) != NULL)) {
            return true;
        }
    }
    return false;
}

bool app_host_keeps(const Fly__V1__App *app, const Fly__V1__AppProcess *p, uint32_t slice)
{
    return app_release_of(app, p) == app_target(app) &&
           (p->slice == slice || ((app_is_keeper(app, slice) || groups_stand_by(app, p, slice)) &&
                                  !app_is_command(app, p)));
}

static bool add(struct app_actions *out, enum app_action_kind kind, const Fly__V1__AppProcess *p,
                const Fly__V1__AppReplica *replica)
{
    if (out->count == APP_ACTIONS_MAX) {
        out->revived = false;
        return false;
    }
    out->list[out->count++] = (struct app_action){.kind = kind, .process = p, .replica = replica};
    return true;
}

/* Lower ranks keep their slot. */
static int rank_of(const Fly__V1__Vm *vm)
{
    return app_vm_given_up(vm)                          ? 20
           : vm->want == FLY__V1__VM_WANT__VM_WANT_STOP ? 10
                                                        : (int)app_vm_state(vm);
}

static bool is_replaced(const struct app_share *s, const Fly__V1__AppReplica *r)
{
    return app_vm_given_up(r->vm) && app_has_replaced(s->app, r->vm->id);
}

/* A standby keeps the evidence that a lease has ended until the coordinator has used it. A host
 * that was only cut off keeps serving until the coordinator has seen a healthy replacement. */
static bool keeps_lost(const struct app_share *s, const Fly__V1__AppProcess *p,
                       const Fly__V1__AppReplica *r)
{
    if (app_is_leased(s->app, p)) {
        return s->standby;
    }
    return !s->standby && s->serves && p->web && !p->stop_first &&
           app_vm_state(r->vm) == APP_REPLICA_HEALTHY;
}

/* The record's process if the replica fills a slot; NULL: the replica is surplus. */
static const Fly__V1__AppProcess *slot_of(const struct app_share *s, size_t index)
{
    const Fly__V1__AppReplica *r = s->replicas[index];
    const Fly__V1__AppProcess *p = app_process_of(s->app, r->release, r->digest);
    const int rank = rank_of(r->vm);
    const bool is_extra = extra_server_is(r->vm->labels);
    uint32_t better = 0;

    if (p == NULL || is_replaced(s, r)) {
        return NULL;
    }
    for (size_t i = 0; i < s->replica_count; i++) {
        const Fly__V1__AppReplica *other = s->replicas[i];
        const int its = rank_of(other->vm);
        better += (its < rank || (its == rank && i < index)) &&
                  extra_server_is(other->vm->labels) == is_extra &&
                  app_process_is(p, other->release, other->digest) && !is_replaced(s, other);
    }
    const uint32_t held = app_held_slots(s->app, p, s->slice);
    const uint32_t slots =
        app_slots(s->app, p, s->slice, keeps_lost(s, p, r) ? SLOTS_ALL : SLOTS_RUNNING);
    return held < slots && better < extras_slots(s, p, is_extra, slots - held) ? p : NULL;
}

static void retire(const struct app_share *s, const Fly__V1__AppReplica *r, bool leased,
                   struct app_actions *out)
{
    out->retires = true;
    if (s->standby) {
        if (app_vm_given_up(r->vm) || (!leased && s->away_ms >= STANDBY_WAIT_MS)) {
            (void)add(out, APP_DESTROY, NULL, r);
        }
    } else if (app_vm_exited(r->vm)) {
        (void)add(out, APP_DESTROY, NULL, r);
    } else if (r->vm->want != FLY__V1__VM_WANT__VM_WANT_STOP && !stop_order_holds(s->app, r)) {
        (void)add(out, APP_STOP, NULL, r);
    }
}

/* Whether another replica of the service restarts first, so that this one serves meanwhile. */
static bool is_queued(const Fly__V1__App *app, const Fly__V1__Vm *vm)
{
    for (size_t i = 0; i < app->n_restarts; i++) {
        const Fly__V1__AppRestart *own = app->restarts[i];
        for (size_t k = 0; k < i && own->turn == vm->turn && strcmp(own->vm, vm->id) == 0; k++) {
            if (strcmp(app->restarts[k]->vm, own->after) == 0) {
                return app_vm_state(vm) == APP_REPLICA_HEALTHY;
            }
        }
    }
    return false;
}

/* A service that has exited stays so, unless the record lists its replica for a restart. */
static void keep_service(const struct app_share *s, const Fly__V1__AppProcess *p,
                         const Fly__V1__AppReplica *r, struct app_actions *out)
{
    const bool wants_stop = r->vm->want == FLY__V1__VM_WANT__VM_WANT_STOP;
    const bool completed = app_vm_state(r->vm) == APP_REPLICA_STOPPED;

    if (!app_restarts_vm(s->app, r->vm) && !(s->revives && wants_stop && !p->completed)) {
        out->attention = out->attention || app_vm_interrupted(r->vm) ||
                         (!wants_stop && completed != (p->completed != 0));
    } else if (p->waiting) {
        out->revived = out->revived && !wants_stop;
    } else if (!is_queued(s->app, r->vm)) {
        (void)add(out, APP_RESTART, p, r);
    }
}

/* A keeper gives up a VM whose first start the host refuses, which lets a rollout fail quickly. The
 * current release is known to start, so the cause is in the host and may pass. */
static bool deserves_retry(const struct app_share *s, const Fly__V1__AppProcess *p,
                           const Fly__V1__Vm *vm)
{
    return vm->state == FLY__V1__VM_STATE__VM_STATE_FAILED &&
           vm->want == FLY__V1__VM_WANT__VM_WANT_RUN &&
           vm->reason == FLY__V1__VM_REASON__VM_REASON_RUNTIME &&
           app_release_of(s->app, p) == s->app->current && !p->waiting && !p->one_off;
}

static void keep(const struct app_share *s, const Fly__V1__AppProcess *p,
                 const Fly__V1__AppReplica *r, struct app_actions *out)
{
    const enum app_replica_state state = app_vm_state(r->vm);
    const bool wants_stop = r->vm->want == FLY__V1__VM_WANT__VM_WANT_STOP;
    const bool retries = s->retries && deserves_retry(s, p, r->vm);
    const bool is_ailing = app_release_of(s->app, p) == s->app->current &&
                           state != APP_REPLICA_HEALTHY && state != APP_REPLICA_STARTING;
    /* A restart also replaces an old keeper. */
    const bool restarts = retries || (r->ignores_guard && !wants_stop);

    if (app_vm_given_up(r->vm)) {
        out->attention = true;
    } else if (s->standby || app_is_command(s->app, p)) {
        return;
    } else if (app_is_stopped(s->app, p)) {
        if (!wants_stop && !stop_order_holds(s->app, r)) {
            (void)add(out, APP_STOP, p, r);
        }
        out->busy = out->busy || !app_vm_exited(r->vm);
    } else if (p->service != NULL && !restarts) {
        keep_service(s, p, r, out);
    } else if (restarts || (s->revives && (wants_stop || is_ailing))) {
        (void)add(out, APP_RESTART, p, r);
    }
    out->refused = out->refused || (!app_is_stopped(s->app, p) && deserves_retry(s, p, r->vm));
}

static Fly__V1__AppSnapshotResult result_of(const struct app_share *s,
                                            const Fly__V1__AppSnapshot *snapshot)
{
    const Fly__V1__AppSnapshotReport *report =
        snapshots_find_report(s->snapshots, s->snapshot_count, snapshot);

    return report != NULL ? report->result : SNAPSHOT_RESULT(WORKING);
}

/* The host acts on its agent's answer, so that the downtime does not depend on the coordinator. */
static bool awaits_snapshot(const struct app_share *s, const Fly__V1__AppProcess *p)
{
    if (app_release_of(s->app, p) == s->app->current) {
        return false;
    }
    for (size_t i = 0; i < s->app->rollout->n_snapshots; i++) {
        const Fly__V1__AppSnapshot *snapshot = s->app->rollout->snapshots[i];
        if (snapshot->slice == s->slice && snapshot_is_mounted_by(snapshot, p) &&
            snapshot_is_due(s->app, snapshot) && result_of(s, snapshot) != SNAPSHOT_RESULT(DONE)) {
            return true;
        }
    }
    return false;
}

static bool is_late(const struct app_share *s, const Fly__V1__AppSnapshot *snapshot)
{
    for (size_t i = 0; i < s->replica_count; i++) {
        const Fly__V1__AppReplica *r = s->replicas[i];
        const Fly__V1__AppProcess *p = app_process_of(s->app, r->release, r->digest);
        if (p != NULL && snapshot_precedes(s->app, snapshot, p)) {
            return true;
        }
    }
    return false;
}

/* The replicas that retire may still be writing. */
static void order_snapshots(const struct app_share *s, struct app_actions *out)
{
    const Fly__V1__AppRollout *rollout = s->app->rollout;

    for (size_t i = 0; rollout != NULL && i < rollout->n_snapshots; i++) {
        const Fly__V1__AppSnapshot *snapshot = rollout->snapshots[i];
        if (snapshot->slice != s->slice || !snapshot_is_due(s->app, snapshot) ||
            result_of(s, snapshot) > SNAPSHOT_RESULT(COPIED)) {
            continue;
        }
        out->busy = true;
        out->awaited = out->retires;
        if (!out->retires && out->order_count < APP_ORDERS_MAX) {
            out->orders[out->order_count++] = (struct app_order){snapshot, is_late(s, snapshot)};
        }
    }
}

struct room {
    uint32_t millicores;
    uint64_t memory_bytes;
    size_t launches;
};

static void fill(const struct app_share *s, const Fly__V1__AppProcess *p, uint32_t present,
                 struct room *room, struct app_actions *out)
{
    const uint32_t held = app_held_slots(s->app, p, s->slice);
    const uint32_t slots =
        app_is_stopped(s->app, p) ? 0 : app_slots(s->app, p, s->slice, SLOTS_RUNNING) - held;

    out->busy = out->busy || (present > slots && !app_is_stopped(s->app, p));
    if (present >= slots && held == 0 && !app_host_keeps(s->app, p, s->slice)) {
        return;
    }
    const enum app_stock stock = s->stock(s->user, p);
    if (stock == APP_STOCK_UNKNOWN) {
        (void)add(out, APP_FETCH, p, NULL);
    }
    out->attention = out->attention || (present < slots && p->completed &&
                                        depends_is_replaced(app_release_of(s->app, p), p));
    const bool failed =
        app_rollout_has_failed(s->app) && app_release_of(s->app, p) != s->app->current;
    if (present >= slots || p->waiting || p->completed || failed) {
        return;
    }
    if (s->cannot_route && p->subnet != 0 && app_release_of(s->app, p) != s->app->current) {
        out->attention = true;
        return;
    }
    out->attention = out->attention || stock == APP_STOCK_REFUSED;
    out->busy = out->busy || stock != APP_STOCK_REFUSED;
    if (awaits_snapshot(s, p)) {
        return;
    }
    for (; stock == APP_STOCK_STORED && present < slots && room->launches > 0; present++) {
        const struct reservation needs = RESERVED_PB(p);
        const bool fits =
            room->millicores >= needs.millicores && room->memory_bytes >= needs.memory_bytes;
        /* A retiring replica may hold the volume or the capacity. */
        const bool waits = out->retires && (app_is_pinned(p) || p->stop_first || !fits);
        out->awaited = out->awaited || waits;
        if (waits || !add(out, APP_LAUNCH, p, NULL)) {
            return;
        }
        room->millicores -= fits ? needs.millicores : 0;
        room->memory_bytes -= fits ? needs.memory_bytes : 0;
        room->launches--;
    }
}

/* A replica that has exited by itself uses no address, and its successor would run a finished job
 * again. */
static bool needs_other_address(const struct app_share *s, const Fly__V1__AppProcess *p,
                                const Fly__V1__AppReplica *r)
{
    const bool retired =
        r->vm->want == FLY__V1__VM_WANT__VM_WANT_STOP && !app_is_stopped(s->app, p);

    return p->subnet != 0 && !s->standby && (retired || !app_vm_exited(r->vm)) &&
           s->lacks_address != NULL && s->lacks_address(s->network, r);
}

/* A running program must have left its volumes before its successor starts. */
static void replace(const struct app_share *s, const Fly__V1__AppProcess *p,
                    const Fly__V1__AppReplica *r, struct app_actions *out)
{
    if ((app_is_pinned(p) || p->stop_first) &&
        r->vm->state != FLY__V1__VM_STATE__VM_STATE_CREATING) {
        retire(s, r, false, out);
    } else {
        out->retires = true;
        (void)add(out, APP_DESTROY, NULL, r);
    }
}

/* Whether the coordinator withholds a replica of the process until another one has exited. */
static bool is_held_back(const struct app_share *s, const Fly__V1__AppProcess *p)
{
    return app_held_slots(s->app, p, 0) > 0 ||
           (app_is_leased(s->app, p) && app_slots(s->app, p, s->slice, SLOTS_LOST) > 0 &&
            app_slots(s->app, p, 0, SLOTS_ACTIVE) < p->count);
}

/* The launches from the index `first` on are those of `p`. */
static void mark_extras(const struct app_share *s, const Fly__V1__AppProcess *p, size_t first,
                        struct app_actions *out)
{
    bool volumes_are_taken = false;

    if (first == out->count || !extras_are_needed(s, p)) {
        return;
    }
    for (size_t i = 0; i < s->replica_count && !volumes_are_taken; i++) {
        volumes_are_taken = !extra_server_is(s->replicas[i]->vm->labels) && slot_of(s, i) == p;
    }
    for (size_t i = first; i < out->count; i++) {
        out->list[i].is_extra = volumes_are_taken || i > first;
    }
}

static void keep_preset(const struct app_share *s, struct app_actions *out)
{
    if (s->app->preset == NULL || app_has_release(s->app) || !app_is_keeper(s->app, s->slice)) {
        return;
    }
    const Fly__V1__AppProcess *p = app_preset_release(s->app, &out->preset)->processes[0];
    if (s->stock(s->user, p) == APP_STOCK_UNKNOWN) {
        (void)add(out, APP_FETCH, p, NULL);
    }
}

void app_host_step(const struct app_share *s, struct app_actions *out)
{
    const Fly__V1__AppProcess *all[APP_ALL_PROCESSES_MAX];
    uint32_t present[APP_ALL_PROCESSES_MAX] = {0};
    const size_t count = app_all_processes(s->app, all);
    struct room room = {s->millicores_free, s->memory_free_bytes, APP_LAUNCHES_MAX};

    out->count = out->order_count = 0;
    out->busy = out->retires = out->awaited = out->refused = out->attention = false;
    out->revived = !s->standby;
    if (app_is_unmanaged(s->app)) {
        out->attention = s->replica_count > 0;
        return;
    }
    for (size_t i = 0; i < s->replica_count; i++) {
        const Fly__V1__AppProcess *p = slot_of(s, i);
        if (p == NULL) {
            retire(s, s->replicas[i], failover_seconds(s->replicas[i]->vm->labels) != 0, out);
            continue;
        }
        if (needs_other_address(s, p, s->replicas[i])) {
            replace(s, p, s->replicas[i], out);
            continue;
        }
        keep(s, p, s->replicas[i], out);
        for (size_t k = 0; k < count; k++) {
            present[k] += all[k] == p;
        }
    }
    out->busy = out->busy || out->retires || out->count > 0;
    for (size_t i = 0; i < count && !s->standby; i++) {
        out->awaited = out->awaited || (out->retires && is_held_back(s, all[i]));
        const size_t first = out->count;
        fill(s, all[i], present[i], &room, out);
        mark_extras(s, all[i], first, out);
    }
    if (!s->standby) {
        order_snapshots(s, out);
        keep_preset(s, out);
    }
}
