/* hosts - the shell around app_host_step, and a model of agents and programs. */
#include <stdio.h>
#include <string.h>

#include "node/platform/apps/core/decide/host.h"
#include "tests/sim/services/world.h"

#define STATE(name) FLY__V1__VM_STATE__VM_STATE_##name
#define REASON(name) FLY__V1__VM_REASON__VM_REASON_##name

enum { OVERDUE_MS = 5000, WRITE_EVERY_MS = 4000 };

bool host_is_up(const struct world *w, int host)
{
    return w->hosts[host].boot_ms <= w->now_ms;
}

void host_cut_power(struct world *w, int host)
{
    struct host *h = &w->hosts[host];

    trace(w, "%s loses power", h->name);
    h->boot_ms = w->now_ms + between(w, 500, 4000);
    h->agent_ms = h->boot_ms + between(w, 0, 600);
    for (size_t i = 0; i < h->vm_count; i++) {
        h->vms[i]->lost = h->vms[i]->lost || h->vms[i]->runs;
        h->vms[i]->runs = h->vms[i]->stopping = false;
    }
}

/* --- programs --- */

static void want(struct sim_vm *vm, bool run)
{
    vm->logged.state = run                          ? STATE(CREATING)
                       : app_vm_exited(&vm->logged) ? STATE(STOPPED)
                                                    : STATE(STOPPING);
    vm->logged.want = run ? FLY__V1__VM_WANT__VM_WANT_RUN : FLY__V1__VM_WANT__VM_WANT_STOP;
    vm->logged.reason = REASON(NONE);
    vm->logged.healthy = false;
    vm->logged.turn++;
}

static void begin(struct world *w, int host, struct sim_vm *vm)
{
    const struct service *s = &w->services[vm->build->service];
    const enum flaw flaw = vm->build->flaw;

    trace(w, "%s: %s of %s/%s begins", w->hosts[host].name, vm->id, s->name, vm->build->digest);
    check_begin(w, host, vm);
    vm->runs = true;
    vm->began_ms = vm->build->began_ms = w->now_ms;
    vm->written_ms =
        vm->build->writes_ms != 0 && !vm->build->written ? w->now_ms + vm->build->writes_ms : 0;
    vm->ready_ms = !s->checked           ? w->now_ms
                   : flaw != FLAW_NONE   ? INT64_MAX
                   : vm->written_ms != 0 ? vm->written_ms
                                         : w->now_ms + between(w, 100, 3000);
    vm->next_ms = flaw == FLAW_EXITS ? w->now_ms + 200
                  : s->job           ? w->now_ms + between(w, 100, chance(w, 50) ? 70000 : 2000)
                                     : INT64_MAX;
}

static void end(struct world *w, struct sim_vm *vm)
{
    const bool fails = vm->build->flaw == FLAW_EXITS;

    trace(w, "%s ends", vm->id);
    vm->logged.healthy = vm->runs = false;
    vm->next_ms = w->now_ms + between(w, 0, 500);
    if (!vm->stopping) {
        vm->logged.state = fails ? STATE(FAILED) : STATE(STOPPED);
        vm->logged.reason = REASON(NONE);
        vm->build->completed_ms = fails ? 0 : w->now_ms;
    }
    vm->stopping = false;
}

static void report_running(struct world *w, struct sim_vm *vm)
{
    struct build *b = vm->build;
    const bool healthy = vm->ready_ms <= w->now_ms;

    b->ran_ms = w->now_ms;
    b->written = b->written || (vm->written_ms != 0 && vm->written_ms <= w->now_ms);
    b->healthy_ms = healthy ? w->now_ms : b->healthy_ms;
    b->healthy_run_ms =
        healthy && vm->began_ms > b->healthy_run_ms ? vm->began_ms : b->healthy_run_ms;
    vm->logged.healthy = healthy;
    vm->logged.state = healthy ? STATE(STARTED) : STATE(CREATING);
    vm->logged.reason = healthy                                  ? REASON(NONE)
                        : w->now_ms - vm->began_ms >= OVERDUE_MS ? REASON(UNHEALTHY)
                                                                 : REASON(CHECKING);
}

static void run(struct world *w, int host, struct sim_vm *vm)
{
    if (vm->turn != vm->logged.turn) {
        vm->turn = vm->logged.turn;
        vm->lost = vm->resumed = false;
        vm->stopping = vm->runs;
        if (vm->runs && vm->logged.want == FLY__V1__VM_WANT__VM_WANT_STOP) {
            check_stop(w, vm);
        }
        vm->next_ms = w->now_ms + between(w, 0, 1500);
    }
    if (vm->lost && vm->logged.want == FLY__V1__VM_WANT__VM_WANT_RUN) {
        vm->resumed = w->services[vm->build->service].resumes;
        vm->logged.state = vm->resumed ? STATE(CREATING) : STATE(FAILED);
        vm->logged.reason = vm->resumed ? REASON(NONE) : REASON(LOST);
        vm->logged.healthy = vm->lost = false;
        vm->next_ms = w->now_ms + between(w, 0, 1500);
    }
    if (vm->runs && vm->next_ms <= w->now_ms) {
        end(w, vm);
    } else if (!vm->runs && vm->logged.want == FLY__V1__VM_WANT__VM_WANT_STOP) {
        vm->logged.state = STATE(STOPPED);
    } else if (!vm->runs && vm->logged.state == STATE(CREATING) && vm->next_ms <= w->now_ms) {
        begin(w, host, vm);
    }
    if (vm->runs && !vm->stopping) {
        report_running(w, vm);
    }
}

/* --- the reconciler --- */

static enum app_stock stock(void *user, const Fly__V1__AppProcess *p)
{
    (void)user;
    (void)p;
    return APP_STOCK_STORED;
}

static uint32_t room_of(const struct world *w, const struct host *h)
{
    return w->host_room > h->vm_count ? w->host_room - (uint32_t)h->vm_count : 0;
}

static void decide(struct world *w, int host, struct app_actions *out)
{
    const struct host *h = &w->hosts[host];
    Fly__V1__AppReplica *replicas[VMS_MAX];

    for (size_t i = 0; i < h->vm_count; i++) {
        replicas[i] = &h->vms[i]->replica;
    }
    const struct app_share share = {.app = h->record,
                                    .slice = (uint32_t)host + 1,
                                    .replicas = replicas,
                                    .replica_count = h->vm_count,
                                    .serves = true,
                                    .revives = h->revives,
                                    .millicores_free = room_of(w, h) * MILLICORES,
                                    .memory_free_bytes = room_of(w, h) * VM_MEMORY,
                                    .stock = stock};
    app_host_step(&share, out);
}

static void launch(struct world *w, int host, const Fly__V1__AppProcess *p)
{
    struct host *h = &w->hosts[host];
    struct sim_vm *vm = world_alloc(w, sizeof *vm);

    REQUIRE(w, room_of(w, h) > 0, "%s launches %s without room for it", h->name, p->name);
    h->vms[h->vm_count++] = vm;
    (void)snprintf(vm->id, sizeof vm->id, "vm%u", ++w->vm_serial);
    vm->build = build_of(w, p->digest);
    fly__v1__vm__init(&vm->logged);
    vm->logged.id = vm->id;
    vm->logged.cores = 1;
    vm->logged.memory_bytes = VM_MEMORY;
    fly__v1__app_replica__init(&vm->replica);
    vm->replica.vm = &vm->logged;
    vm->replica.release = p->release;
    vm->replica.digest = vm->build->digest;
    vm->replica.slice = (uint32_t)host + 1;
    want(vm, true);
}

static void perform(struct world *w, int host, const struct app_action *action)
{
    struct host *h = &w->hosts[host];

    if (action->kind == APP_LAUNCH) {
        launch(w, host, action->process);
    }
    for (size_t i = 0; i < h->vm_count; i++) {
        struct sim_vm *vm = h->vms[i];
        if (&vm->replica == action->replica && action->kind == APP_DESTROY) {
            REQUIRE(w, !vm->runs, "%s is destroyed while it runs", vm->id);
            memmove((void *)&h->vms[i], (void *)&h->vms[i + 1],
                    (--h->vm_count - i) * sizeof(void *));
        } else if (&vm->replica == action->replica) {
            want(vm, action->kind == APP_RESTART);
        }
    }
}

void host_tick(struct world *w, int host)
{
    struct host *h = &w->hosts[host];
    struct app_actions actions;

    if (!host_is_up(w, host)) {
        return;
    }
    if (h->record != w->record && chance(w, 400)) {
        h->revives = h->revives || app_host_revives(h->record, w->record, (uint32_t)host + 1);
        h->record = w->record;
    }
    if (h->record != NULL && chance(w, 600)) {
        decide(w, host, &actions);
        for (size_t i = 0; i < actions.count; i++) {
            perform(w, host, &actions.list[i]);
        }
        h->revives = h->revives && !actions.revived;
    }
    for (size_t i = 0; i < h->vm_count && h->agent_ms <= w->now_ms; i++) {
        run(w, host, h->vms[i]);
    }
}

/* A writer pauses for several seconds between its writes. */
static Fly__V1__AppReplica *report_replica(const struct world *w, struct sim_vm *vm)
{
    const uint32_t age_ms = (uint32_t)(w->now_ms - vm->began_ms);

    fly__v1__app_start__init(&vm->start);
    vm->start.running = vm->runs;
    vm->start.finished = vm->ready_ms <= w->now_ms && vm->written_ms <= w->now_ms;
    vm->start.wrote = vm->written_ms != 0 && age_ms >= WRITE_EVERY_MS;
    vm->start.age_ms = age_ms;
    vm->start.quiet_ms = vm->start.wrote ? age_ms % WRITE_EVERY_MS : age_ms;
    vm->replica.start =
        w->services[vm->build->service].volumes != 0 && vm->began_ms != 0 ? &vm->start : NULL;
    return &vm->replica;
}

const struct app_view *hosts_view(struct world *w)
{
    static struct app_view view;
    static struct app_host hosts[HOSTS_MAX];
    static Fly__V1__AppHostReport ups[HOSTS_MAX];
    static Fly__V1__AppReport reports[HOSTS_MAX];
    static Fly__V1__AppReplica *replicas[HOSTS_MAX * VMS_MAX];
    struct app_actions actions;

    view = (struct app_view){.hosts = hosts,
                             .host_count = (size_t)w->host_count,
                             .replicas = replicas,
                             .wall_ms = w->now_ms,
                             .boot_ms = w->now_ms,
                             .step_id = fly_rng_next(&w->rng) | 1};
    for (int i = 0; i < w->host_count; i++) {
        struct host *h = &w->hosts[i];
        hosts[i] = (struct app_host){
            .slice = (uint32_t)i + 1, .name = h->name, .away_ms = !host_is_up(w, i)};
        if (!host_is_up(w, i)) {
            continue;
        }
        hosts[i].up = &ups[i];
        hosts[i].report = &reports[i];
        fly__v1__app_host_report__init(&ups[i]);
        ups[i].cores = w->host_room;
        ups[i].memory_bytes = w->host_room * VM_MEMORY;
        ups[i].millicores_free = room_of(w, h) * MILLICORES;
        ups[i].memory_free_bytes = room_of(w, h) * VM_MEMORY;
        fly__v1__app_report__init(&reports[i]);
        if (h->record != NULL) {
            decide(w, i, &actions);
            reports[i].step_id = h->record->step_id;
            reports[i].busy = actions.busy || h->revives;
            reports[i].stored = app_has_release(h->record) ? app_target(h->record)->number : 0;
        }
        for (size_t k = 0; k < h->vm_count; k++) {
            replicas[view.replica_count++] = report_replica(w, h->vms[k]);
        }
    }
    return &view;
}
