/* checks - what must hold, judged by the programs that really run. */
#include <string.h>

#include "tests/sim/services/world.h"

static bool is_met(const struct world *w, const Fly__V1__ServiceDependency *on,
                   const struct build *b, bool renewed)
{
    const int64_t since_ms = w->episode.began_ms - (renewed ? 0 : TICK_MS);

    if (on->condition == CONDITION(COMPLETED)) {
        return b->completed_ms >= (renewed ? since_ms : 1);
    }
    if (on->condition == CONDITION(HEALTHY)) {
        return (renewed ? b->healthy_run_ms : b->healthy_ms) >= since_ms;
    }
    return (renewed ? b->began_ms : b->ran_ms) >= since_ms || (!renewed && b->completed_ms != 0);
}

static void check_order(struct world *w, const Fly__V1__App *record, const struct sim_vm *vm)
{
    const struct service *s = &w->services[vm->build->service];
    const Fly__V1__AppProcess *p = app_process_of(record, vm->replica.release, vm->build->digest);
    const bool is_new = p != NULL && app_release_of(record, p) != record->current;
    const bool restores = strcmp(w->episode.name, "deploy") == 0 && !is_new;

    for (size_t i = 0; p != NULL && i < s->pb.n_depends_on; i++) {
        const Fly__V1__ServiceDependency *on = s->pb.depends_on[i];
        const Fly__V1__AppProcess *other =
            app_process_named(app_release_of(record, p), on->process);
        const struct build *b = build_of(w, other->digest);
        const bool renewed = (w->episode.renewed >> b->service & 1) != 0 && !restores;
        REQUIRE(w,
                is_met(w, on, b, renewed) || (w->stopped >> b->service & 1) != 0 ||
                    (on->optional && (b->flaw != FLAW_NONE || b->writes_ms != 0)),
                "%s of %s begins before %s meets its condition", vm->id, s->name, on->process);
    }
}

static void check_volumes(struct world *w, int host, const struct sim_vm *vm)
{
    const struct service *s = &w->services[vm->build->service];

    for (int i = 0; i < VOLUMES; i++) {
        if ((s->volumes >> i & 1) != 0) {
            REQUIRE(w, w->volume_hosts[i] == 0 || w->volume_hosts[i] == host + 1,
                    "%s of %s begins on a host without its volume", vm->id, s->name);
            w->volume_hosts[i] = host + 1;
        }
    }
    for (size_t i = 0; i < w->hosts[host].vm_count && s->volumes != 0; i++) {
        const struct sim_vm *other = w->hosts[host].vms[i];
        REQUIRE(w,
                !other->runs || other->build->service != vm->build->service ||
                    other->replica.release == vm->replica.release,
                "two releases of %s use its volume: %s and %s", s->name, other->id, vm->id);
    }
}

void check_begin(struct world *w, int host, const struct sim_vm *vm)
{
    const struct service *s = &w->services[vm->build->service];
    const bool by_power = strcmp(w->episode.name, "power cut") == 0;

    check_volumes(w, host, vm);
    REQUIRE(w, !by_power || !s->job, "the completed job %s runs again", s->name);
    /* A replica that was running when its service began to wait is not checked again. */
    if (!vm->resumed && !(w->episode.disturbed && vm->turn > 1)) {
        check_order(w, w->hosts[host].record, vm);
    }
}

/* A bit for each service that depends on this one, even indirectly. */
static unsigned dependents_of(const struct world *w, int service)
{
    unsigned set = 1U << service;

    for (int i = service + 1; i < SERVICES; i++) {
        const Fly__V1__Service *s = &w->services[i].pb;
        for (size_t k = 0; k < s->n_depends_on; k++) {
            set |= (set >> (s->depends_on[k]->process[1] - '0') & 1) << i;
        }
    }
    return set & ~(1U << service);
}

void check_stop(struct world *w, const struct sim_vm *vm)
{
    const char *name = w->services[vm->build->service].name;
    const unsigned first = dependents_of(w, vm->build->service) & w->stopped;

    if (w->episode.disturbed) {
        return;
    }
    REQUIRE(w, vm->written_ms <= w->now_ms, "%s of %s is stopped while its start writes", vm->id,
            name);
    for (int host = 0; host < w->host_count; host++) {
        for (size_t i = 0; i < w->hosts[host].vm_count; i++) {
            const struct sim_vm *other = w->hosts[host].vms[i];
            REQUIRE(w, !other->runs || (first >> other->build->service & 1) == 0,
                    "%s stops before s%d, which depends on it", name, other->build->service);
        }
    }
}

struct census {
    uint32_t vms;
    uint32_t healthy;
    uint32_t running;
};

static struct census count_vms(const struct world *w, const struct build *b)
{
    struct census c = {.vms = 0};

    for (int host = 0; host < w->host_count; host++) {
        for (size_t i = 0; i < w->hosts[host].vm_count; i++) {
            const struct sim_vm *vm = w->hosts[host].vms[i];
            const bool counts = b == NULL || vm->build == b;
            c.vms += counts;
            c.running += counts && vm->runs;
            c.healthy += counts && vm->runs && vm->ready_ms <= w->now_ms;
        }
    }
    return c;
}

void check_rest(struct world *w, const Fly__V1__AppStatus *status)
{
    const Fly__V1__AppRelease *release = w->record->current;
    uint32_t vms = 0;
    bool flawed = false;

    for (size_t i = 0; release != NULL && i < release->n_processes; i++) {
        const Fly__V1__AppProcess *p = release->processes[i];
        const struct build *b = build_of(w, p->digest);
        const struct census c = count_vms(w, b);
        const bool stopped = (w->stopped >> b->service & 1) != 0;
        const bool job = w->services[b->service].job;
        const char *expected = stopped ? "stopped" : job ? "completed" : "running";
        vms += c.vms;
        flawed = flawed || b->flaw != FLAW_NONE;
        if (b->flaw == FLAW_NONE) {
            REQUIRE(w, stopped || job ? c.running == 0 : c.healthy == p->count && c.vms == p->count,
                    "%s has %u healthy replicas of %u, but should be %s", p->name, c.healthy,
                    p->count, expected);
            REQUIRE(w, strcmp(status->processes[i]->state, expected) == 0, "%s is %s, not %s",
                    p->name, status->processes[i]->state, expected);
        }
    }
    REQUIRE(w, count_vms(w, NULL).vms == vms, "replicas of another release remain");
    REQUIRE(w, flawed || status->desired == 0 || strcmp(status->state, "running") == 0,
            "the app is %s: %s", status->state, status->cause);
}
