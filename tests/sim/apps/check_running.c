/* check_running - what must hold at every moment, judged by the programs that really run. */
#include <string.h>

#include "node/platform/apps/core/decide/status.h"
#include "tests/sim/apps/parts.h"

/* Without etcd, two sides of a partition may each place a replica or a new volume. */
static bool may_diverge(const struct world *w, int app)
{
    return !w->etcd && w->apps[app].forked;
}

/* A host that was thought lost does not stop the only replica of a site that still runs. */
static void check_stop(struct world *w, const struct version *record, const struct sim_vm *vm)
{
    const struct intent *intent = &record->decision->intent;
    const struct build *b = vm->build;
    bool others = false;

    if (b != intent->current || intent->stopped || vm->process != 0 || build_is_leased(b, 0) ||
        b->processes[0].stop_first || !vm->logged.healthy || w->nodes[vm->host].m.evacuating ||
        app_slots(record->app, &b->processes[0], slice_of(vm->host), SLOTS_LOST) == 0) {
        return;
    }
    for (int host = 0; host < w->node_count; host++) {
        for (size_t i = 0; i < w->machines[host].vm_count; i++) {
            const struct sim_vm *other = w->machines[host].vms[i];
            others = others || (other != vm && other->build == b && other->process == 0 &&
                                vm_is_alive(other));
        }
    }
    REQUIRE(w, others, "n%d stops the only replica of %s", vm->host, record->app->name);
}

void check_deed(struct world *w, int node, int host, int app, const struct deed *deed)
{
    const struct version *record = w->nodes[node].m.records[app].version;
    const struct sim_vm *vm = deed->vm;

    if (vm == NULL) {
        REQUIRE(w, node == host, "a standby launches or fetches");
        REQUIRE(w, deed->build->generation == record->app->generation,
                "n%d launches a release of a destroyed app", node);
        check_snapshot_precedes(w, host, record, deed);
        return;
    }
    REQUIRE(w, !record->app->unmanaged, "n%d changes a replica of an unmanaged app", node);
    REQUIRE(w, deed->kind != APP_DESTROY || node != host || !vm_is_alive(vm),
            "n%d destroys %s without stopping it first", node, vm->id);
    if (deed->kind == APP_STOP) {
        check_stop(w, record, vm);
    }
    const struct decision *first = record->decision;
    REQUIRE(w,
            first->parent != NULL || first->change != 0 || app_vm_given_up(&vm->logged) ||
                record->app->stopped || w->apps[app].forked,
            "the adoption of %s has disturbed %s", record->app->name, vm->id);
}

/* --- volumes and leases --- */

static void check_volume(struct world *w, const struct sim_vm *vm, const struct sim_vm *other)
{
    const struct app *app = &w->apps[vm->build->app];

    /* The release command shares the volume with the previous release by design. */
    if (vm->build->processes[vm->process].n_volumes == 0 ||
        other->build->processes[other->process].n_volumes == 0 ||
        (vm->build != other->build && (vm->process == COMMAND) != (other->process == COMMAND))) {
        return;
    }
    REQUIRE(w, vm->host != other->host && may_diverge(w, vm->build->app),
            "the volume of %s has two writers: %s on n%d and %s on n%d", app->name, vm->id,
            vm->host, other->id, other->host);
}

static void check_start(struct world *w, const struct sim_vm *vm)
{
    const struct build *b = vm->build;
    /* The other faults can hide a replica from the coordinator. */
    const bool stops_first = b->processes[vm->process].stop_first &&
                             (w->faults & ~(1U << FAULT_CROWD | 1U << FAULT_PROGRAM)) == 0;
    uint32_t running = 1;

    for (int host = 0; host < w->node_count; host++) {
        for (size_t i = 0; i < w->machines[host].vm_count; i++) {
            const struct sim_vm *other = w->machines[host].vms[i];
            if (other != vm && other->build->app == b->app && vm_is_alive(other)) {
                running += other->build == b && other->process == vm->process;
                check_volume(w, vm, other);
                REQUIRE(w, !stops_first || other->process != vm->process || other->build == b,
                        "%s starts beside its predecessor %s", vm->id, other->id);
            }
        }
    }
    REQUIRE(w, !stops_first || running <= b->ceiling[vm->process],
            "%s starts before the replica that it replaces has exited", vm->id);
    if (vm->process == COMMAND) {
        REQUIRE(w, b->command_runs == 1 || may_diverge(w, b->app),
                "the release command of %s runs twice", w->apps[b->app].name);
    } else if (build_is_leased(b, vm->process)) {
        REQUIRE(w,
                running <= b->ceiling[vm->process] || may_diverge(w, b->app) ||
                    (b->legacy && w->apps[b->app].half_seen),
                "%u replicas of %s run with a lease, but its count is %u", running,
                w->apps[b->app].name, b->ceiling[vm->process]);
    }
}

/* A lower count binds once every node has stored it and the surplus has stopped. */
static void lower_ceilings(struct world *w, int app)
{
    const struct version *latest = w->apps[app].latest;
    struct build *b = latest != NULL ? latest->decision->intent.current : NULL;
    uint32_t present[PROCESSES + 1] = {0};

    for (int host = 0; host < w->node_count && b != NULL; host++) {
        const struct version *stored = w->nodes[host].disk[app].version;
        if (stored == NULL || stored->decision != latest->decision ||
            w->nodes[host].m.reconcilers[host][app].deed_count > 0) {
            return;
        }
        for (size_t i = 0; i < w->machines[host].vm_count; i++) {
            const struct sim_vm *vm = w->machines[host].vms[i];
            present[vm->process] += vm->build == b;
        }
    }
    for (int i = 0; i < PROCESSES && b != NULL; i++) {
        const uint32_t count = latest->decision->intent.counts[i];
        if (present[i] <= count &&
            app_slots(latest->app, &b->processes[i], 0, SLOTS_ALL) <= count) {
            b->ceiling[i] = count;
        }
    }
}

void check_programs(struct world *w)
{
    for (int host = 0; host < w->node_count; host++) {
        for (size_t i = 0; i < w->machines[host].vm_count; i++) {
            const struct sim_vm *vm = w->machines[host].vms[i];
            if (vm->started_ms == w->now_ms && vm_is_alive(vm)) {
                check_start(w, vm);
            }
        }
    }
    for (int app = 0; app < APPS && w->now_ms % 1000 == 0; app++) {
        lower_ceilings(w, app);
    }
}

/* --- status --- */

struct truth {
    uint32_t desired;
    uint32_t healthy; /* on the hosts that answered */
    uint32_t alive;
    uint32_t strays; /* VMs of other releases than the current one */
};

static struct truth find_truth(const struct world *w, int app, const struct intent *intent,
                               const struct app_view *v)
{
    const struct build *shown = intent->current != NULL ? intent->current : intent->next;
    uint32_t healthy[PROCESSES + 1] = {0};
    struct truth t = {0};

    for (size_t k = 0; k < v->host_count; k++) {
        const struct machine *m = &w->machines[host_of(v->hosts[k].slice)];
        for (size_t i = 0; i < m->vm_count && v->hosts[k].up != NULL; i++) {
            const struct sim_vm *vm = m->vms[i];
            healthy[vm->process] +=
                (vm->build == intent->current || vm->build == intent->next) && vm_is_healthy(w, vm);
            t.alive += vm->build->app == app && vm_is_alive(vm);
            t.strays += vm->build->app == app && vm->build != intent->current;
        }
    }
    for (size_t i = 0; shown != NULL && i < shown->release.n_processes; i++) {
        const uint32_t count =
            shown == intent->next ? shown->processes[i].count : intent->counts[i];
        const uint32_t desired = intent->stopped && intent->current != NULL ? 0 : count;
        t.desired += desired;
        t.healthy += healthy[i] < desired ? healthy[i] : desired;
    }
    return t;
}

void check_status(struct world *w, int node, int app)
{
    static struct app_status status;
    const struct version *record = w->nodes[node].m.records[app].version;

    if (record == NULL || record->app->unmanaged) {
        return;
    }
    const struct intent *intent = &record->decision->intent;
    const struct app_view *v = &view_now(w, node, app)->v;
    const struct truth t = find_truth(w, app, intent, v);
    const Fly__V1__AppStatus *s = &status.pb;
    app_status_fill(&status, record->app, v);
    const bool exists = intent->current != NULL || intent->next != NULL;
    const bool running = intent->next == NULL && t.desired > 0 && t.healthy == t.desired;
    REQUIRE(w, s->desired == t.desired && s->healthy == t.healthy,
            "the status of %s says %u of %u healthy, but the truth is %u of %u", record->app->name,
            s->healthy, s->desired, t.healthy, t.desired);
    REQUIRE(w,
            (strcmp(s->state, "running") == 0) == running &&
                (strcmp(s->state, "destroyed") == 0 || strcmp(s->state, "pending") == 0) ==
                    !exists &&
                (strcmp(s->state, "stopped") != 0 || t.desired > 0 || t.alive == 0),
            "the status of %s wrongly says %s", record->app->name, s->state);
    REQUIRE(w, (s->cause[0] != '\0') == (exists ? !running : app_is_pending(record->app)),
            "the status of %s is %s, with the cause '%s'", record->app->name, s->state, s->cause);
    REQUIRE(w, !s->settled || (intent->next == NULL && t.strays == 0),
            "the status of %s is settled, but old replicas remain", record->app->name);
    cover_if(t.healthy < t.desired, COVER_STATUS_DEGRADED);
    cover_if(s->settled, COVER_STATUS_SETTLED);
}
