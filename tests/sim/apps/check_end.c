/* check_end - what the cluster must reach once nothing new goes wrong. */
#include <string.h>

#include "node/platform/apps/core/decide/plan.h"
#include "node/platform/apps/core/decide/status.h"
#include "tests/sim/apps/parts.h"

enum { QUIET_MS = 20000 };

/* A replica that a user stopped still fills its slot. */
static bool fills_slot(const struct world *w, const struct sim_vm *vm)
{
    return !vm->destroyed && (vm->user_stopped || vm_is_healthy(w, vm) ||
                              (vm->build->flaw == FLAW_CRASH && vm->wanted));
}

static uint32_t count_filled(const struct world *w, int host, const struct build *b, int process)
{
    const struct machine *m = &w->machines[host];
    uint32_t count = 0;

    for (size_t i = 0; i < m->vm_count; i++) {
        count += m->vms[i]->build == b && m->vms[i]->process == process && fills_slot(w, m->vms[i]);
    }
    return count;
}

/* --- while hosts stay away --- */

/* A replica with a lease is replaced only if a standby saw it in the log, so it must have existed.
 */
static bool awaits_absent_host(const struct world *w, int node, const Fly__V1__App *record,
                               int process)
{
    const Fly__V1__AppProcess *p = record->current->processes[process];
    const struct build *b = build_of(w, p->digest);

    for (int host = 0; host < w->node_count && build_is_leased(b, process); host++) {
        uint32_t given_up = 0;
        for (size_t i = 0; i < w->machines[host].vm_count; i++) {
            const struct sim_vm *vm = w->machines[host].vms[i];
            given_up += vm->build == b && vm->process == process && !vm->destroyed &&
                        app_vm_given_up(&vm->logged);
        }
        if (!node_reaches(w, node, host) &&
            given_up < app_slots(record, p, slice_of(host), SLOTS_ALL)) {
            return true;
        }
    }
    return false;
}

static void check_side(struct world *w, int node, const struct version *record)
{
    const struct intent *intent = &record->decision->intent;
    const struct build *b = intent->current;

    if (b == NULL || intent->next != NULL || intent->stopped || intent->unmanaged ||
        !build_is_available(w, b, node)) {
        return;
    }
    for (int process = 0; process < (int)b->release.n_processes; process++) {
        uint32_t filled = 0;
        bool lacks_host = false;
        for (int host = 0; host < w->node_count; host++) {
            filled += node_reaches(w, node, host) ? count_filled(w, host, b, process) : 0;
            lacks_host = lacks_host || (w->nodes[host].runs && !node_reaches(w, node, host));
        }
        if ((size_t)process < record->app->current->n_processes && build_heals(w, b, process) &&
            !awaits_absent_host(w, node, record->app, process)) {
            REQUIRE(w, filled >= intent->counts[process],
                    "%s has only %u of %u replicas long after a host has gone", record->app->name,
                    filled, intent->counts[process]);
            cover_if(lacks_host, COVER_HEALED);
        }
    }
}

void check_healing(struct world *w, int app)
{
    const struct version *latest = w->apps[app].latest;

    for (int node = 0; node < w->node_count; node++) {
        const struct version *record = w->nodes[node].m.records[app].version;
        if (node_is_awake(w, node) && node_coordinator(w, node) == node && record != NULL &&
            (!w->etcd || node_reaches(w, node, ETCD))) {
            check_side(w, node, record);
        }
        for (size_t i = 0; latest != NULL && i < w->machines[node].vm_count; i++) {
            const struct sim_vm *vm = w->machines[node].vms[i];
            cover_if(vm->build->app == app && vm->build->generation < latest->app->generation &&
                         vm->wanted,
                     COVER_DESTROYED_STALE);
        }
    }
}

/* --- at the end --- */

static bool descends_from(const struct decision *decision, uint64_t change)
{
    while (decision != NULL && decision->change != change) {
        decision = decision->parent;
    }
    return decision != NULL;
}

static bool is_reported(const Fly__V1__App *record, uint64_t change)
{
    for (size_t i = 0; i < record->n_superseded; i++) {
        if (record->superseded[i]->change == change) {
            return true;
        }
    }
    return record->n_superseded == APP_SUPERSEDED_MAX;
}

static void check_changes(struct world *w, const struct app *app, const struct version *final)
{
    const bool may_lose = !w->etcd && (w->split || app->disjoint);
    /* A backup can replace the only disk that had a change. */
    const bool may_forget = may_lose && (w->faults >> FAULT_OLD_DISK & 1) != 0;

    for (size_t i = 0; i < app->acknowledged_count; i++) {
        const uint64_t change = app->acknowledged[i];
        if (final != NULL && descends_from(final->decision, change)) {
            cover_if(!w->etcd && !may_lose && w->faults != 0, COVER_KEPT_WITHOUT_ETCD);
            continue;
        }
        REQUIRE(w, may_lose, "%s has lost the acknowledged change %llx", app->name,
                (unsigned long long)change);
        REQUIRE(w, may_forget || (final != NULL && is_reported(final->app, change)),
                "%s does not report that change %llx was superseded", app->name,
                (unsigned long long)change);
        cover(COVER_SUPERSEDED);
    }
    if (final != NULL) {
        REQUIRE(w, may_forget || final->app->generation >= app->destroyed_below,
                "%s has returned after it was destroyed", app->name);
        REQUIRE(w, !w->etcd || final->app->n_superseded == 0,
                "%s reports a superseded change although the cluster has etcd", app->name);
    }
}

static void check_vms(struct world *w, int app, const struct intent *intent)
{
    const char *name = w->apps[app].name;
    bool untouched = intent->current != NULL && intent->current->legacy;

    for (int host = 0; host < w->node_count; host++) {
        for (size_t i = 0; i < w->machines[host].vm_count; i++) {
            const struct sim_vm *vm = w->machines[host].vms[i];
            if (vm->build->app != app) {
                continue;
            }
            REQUIRE(w, vm->build == intent->current && vm->process != COMMAND,
                    "%s of %s remains on n%d, but its release is gone", vm->id, name, host);
            REQUIRE(w, intent->stopped ? !vm_is_alive(vm) : fills_slot(w, vm), "%s of %s %s",
                    vm->id, name, intent->stopped ? "runs in a stopped app" : "does not run");
            untouched = untouched && vm->logged.turn == 1;
        }
    }
    cover_if(untouched, COVER_ADOPTED_UNTOUCHED);
}

static void check_counts(struct world *w, const struct version *final)
{
    const struct intent *intent = &final->decision->intent;
    const Fly__V1__App *record = final->app;

    for (size_t process = 0; process < record->current->n_processes; process++) {
        uint32_t total = 0;
        uint32_t most = 0;
        uint32_t least = UINT32_MAX;
        for (int host = 0; host < w->node_count; host++) {
            const uint32_t count = count_filled(w, host, intent->current, (int)process);
            total += count;
            most = count > most ? count : most;
            least = count < least && w->nodes[host].runs ? count : least;
        }
        REQUIRE(w, total == intent->counts[process], "%s ends with %u replicas instead of %u",
                record->name, total, intent->counts[process]);
        REQUIRE(w, intent->uneven || most <= least + 1,
                "%s ends with %u replicas on one host and %u on another", record->name, most,
                least);
        if (!intent->uneven && total > most) {
            cover(COVER_SPREAD);
            cover_if(record->history[0]->kind == FLY__V1__APP_EVENT_KIND__APP_EVENT_MOVED,
                     COVER_SPREAD_RESTORED);
        }
    }
}

static void check_rest(struct world *w, int app, const struct version *final)
{
    static struct app_status status;
    const struct app_view *v = &view_now(w, 0, app)->v;
    struct app_timers timers = {0};
    const char *name = final->app->name;

    REQUIRE(w, w->now_ms - w->apps[app].active_ms >= QUIET_MS, "%s never comes to rest", name);
    REQUIRE(w, app_is_steady(final->app, v), "%s has converged, but is not steady", name);
    REQUIRE(w, !app_plan(version_draft(w, app, final), v, &timers),
            "the planner changes %s although it is steady", name);
    app_status_fill(&status, final->app, v);
    REQUIRE(w, status.pb.settled && status.pb.n_unreachable == 0,
            "%s has converged, but is not settled", name);
    check_status(w, 0, app);
}

void check_end(struct world *w, int app)
{
    const struct version *final = w->nodes[0].disk[app].version;
    const char *name = w->apps[app].name;

    /* An edge keeps a record that the peers have lost to a backup. */
    const bool restored = !w->etcd && (w->faults >> FAULT_OLD_DISK & 1) != 0;
    for (int i = 0; i < (restored ? w->peer_count : w->node_count); i++) {
        REQUIRE(w, version_equals(w->nodes[i].disk[app].version, final),
                "n0 and n%d end with different records of %s", i, name);
    }
    REQUIRE(w, !w->etcd || version_equals(w->apps[app].in_etcd, final),
            "etcd and the nodes end with different records of %s", name);
    check_changes(w, &w->apps[app], final);
    if (final == NULL) {
        check_vms(w, app, &(struct intent){.current = NULL});
        return;
    }
    const struct intent *intent = &final->decision->intent;
    REQUIRE(w, intent->next == NULL, "a rollout of %s never ends", name);
    REQUIRE(w, !intent->unmanaged || intent->current == NULL, "%s is never adopted again", name);
    check_vms(w, app, intent);
    if (intent->current != NULL && !intent->stopped) {
        check_counts(w, final);
    }
    check_rest(w, app, final);
    cover(intent->current == NULL ? COVER_ENDED_DESTROYED
          : intent->stopped       ? COVER_ENDED_STOPPED
                                  : COVER_ENDED_RUNNING);
}
