/*
 * machines - the leader of each slice, and the agent, keepers and programs of each host.
 *
 * The agent here starts whatever the log asks for. Unlike the real one, it does not guard volumes.
 */
#include <stdio.h>
#include <string.h>

#include "proto/model/failover.h"
#include "tests/sim/apps/parts.h"

#define STATE(name) FLY__V1__VM_STATE__VM_STATE_##name

enum {
    HEALTHY_AFTER_MS = 400, /* for a program with a health check */
    MIGRATION_MS = 20000,
    CRASH_AFTER_MS = 300,
    CACHE_WAIT_MS = 5000, /* until a host without a log starts what it last ran */
};

struct sim_vm *vm_create(struct world *w, int host, struct build *b, int process,
                         const char *labels)
{
    struct machine *m = &w->machines[host];
    struct sim_vm *vm = world_alloc(w, sizeof *vm);

    REQUIRE(w, m->vm_count < HOST_VMS_MAX, "n%d launches replicas without end", host);
    m->vms[m->vm_count++] = vm;
    vm->build = b;
    vm->process = process;
    vm->host = host;
    (void)snprintf(vm->id, sizeof vm->id, "vm%u", ++w->vm_serial);
    (void)snprintf(vm->labels, sizeof vm->labels, "%s", labels);
    fly__v1__vm__init(&vm->logged);
    vm->logged.id = vm->id;
    vm->logged.labels = vm->labels;
    vm->logged.region = TEXT("LAB");
    vm->logged.cores = 1;
    vm->logged.memory_bytes = VM_MEMORY;
    vm_want(vm, true);
    return vm;
}

void vm_want(struct sim_vm *vm, bool run)
{
    Fly__V1__Vm *logged = &vm->logged;

    logged->state = run                     ? STATE(CREATING)
                    : app_vm_exited(logged) ? STATE(STOPPED)
                                            : STATE(STOPPING);
    logged->want = run ? FLY__V1__VM_WANT__VM_WANT_RUN : FLY__V1__VM_WANT__VM_WANT_STOP;
    logged->reason = FLY__V1__VM_REASON__VM_REASON_NONE;
    logged->healthy = false;
    logged->restarts = 0;
    logged->turn++;
    vm->user_stopped = false;
}

bool vm_is_alive(const struct sim_vm *vm)
{
    return vm->program == PROGRAM_RUNS || vm->program == PROGRAM_STOPS;
}

bool vm_migrates(const struct sim_vm *vm)
{
    return vm->program == PROGRAM_RUNS && vm->build->migrates && vm->process != COMMAND &&
           vm->build->processes[vm->process].n_volumes > 0;
}

bool vm_is_healthy(const struct world *w, const struct sim_vm *vm)
{
    return vm->program == PROGRAM_RUNS && !vm_migrates(vm) &&
           (!vm->build->processes[vm->process].checked ||
            (vm->build->flaw != FLAW_HANG && w->now_ms - vm->started_ms >= HEALTHY_AFTER_MS));
}

static void set_program(struct world *w, struct sim_vm *vm, enum program program, int64_t next_ms)
{
    static const char *const names[] = {"is absent", "runs", "stops", "has ended"};

    trace(w, "%s n%d       %s of %s %s", w->apps[vm->build->app].name, vm->host, vm->id,
          vm->build->digests[vm->process], names[program]);
    vm->program = program;
    vm->next_ms = next_ms;
}

void vm_crash(struct world *w, struct sim_vm *vm)
{
    if (vm->process == COMMAND) {
        vm->failed = true;
        set_program(w, vm, PROGRAM_ENDED, 0);
    } else {
        vm->restarts += vm->program == PROGRAM_RUNS;
        set_program(w, vm, PROGRAM_ABSENT, w->now_ms + 200 * (int64_t)vm->restarts);
    }
}

uint32_t machine_free_cores(const struct world *w, int host)
{
    const struct machine *m = &w->machines[host];
    uint32_t used = 0;

    for (size_t i = 0; i < m->vm_count; i++) {
        used += !m->vms[i]->destroyed;
    }
    return m->crowded || used >= w->host_cores ? 0 : w->host_cores - used;
}

void machine_cut_power(struct world *w, int host)
{
    struct machine *m = &w->machines[host];

    m->powered = false;
    volume_note_power_cut(w, host);
    for (size_t i = 0; i < m->vm_count; i++) {
        if (vm_is_alive(m->vms[i]) && m->vms[i]->process == COMMAND) {
            vm_crash(w, m->vms[i]);
        } else if (vm_is_alive(m->vms[i])) {
            set_program(w, m->vms[i], PROGRAM_ABSENT, 0);
        }
    }
}

/* --- the leader --- */

static bool may_lead(const struct world *w, int node, int host)
{
    if (!w->etcd) {
        return node == host && node_is_awake(w, node);
    }
    return node_reaches(w, node, ETCD) &&
           (node == host || (w->nodes[node].peer && !node_sees(w, node, host)));
}

static void choose_leader(struct world *w, int host)
{
    struct machine *m = &w->machines[host];

    if (m->leader != NOBODY && !may_lead(w, m->leader, host)) {
        m->leader = NOBODY;
    }
    if (m->leader == host) {
        return;
    }
    const int node = chance(w, 500) ? host : pick(w, w->node_count);
    if ((node == host || m->leader == NOBODY) && may_lead(w, node, host)) {
        trace(w, "n%d leads the slice of n%d", node, host);
        m->leader = node;
        m->led_ms = w->now_ms;
        memset(w->nodes[node].m.reconcilers[host], 0, sizeof w->nodes[node].m.reconcilers[host]);
        records_resync(w, node);
    }
}

static void give_up(struct world *w, struct sim_vm *vm)
{
    const int64_t lease_ms = 1000 * (int64_t)failover_seconds(vm->labels);

    if (lease_ms != 0 && w->now_ms - w->machines[vm->host].led_ms >= lease_ms && !vm->destroyed &&
        (vm->logged.state == STATE(CREATING) || vm->logged.state == STATE(STARTED))) {
        trace(w, "%s n%d       %s is given up", w->apps[vm->build->app].name, vm->host, vm->id);
        vm->logged.state = STATE(FAILED);
        vm->logged.reason = FLY__V1__VM_REASON__VM_REASON_HOST;
        vm->logged.healthy = false;
        cover(COVER_GIVEN_UP);
    }
}

/* --- the agent --- */

static void read_log(struct world *w, struct sim_vm *vm)
{
    const bool ended = vm->destroyed || app_vm_given_up(&vm->logged);

    vm->wanted = !ended && vm->logged.want == FLY__V1__VM_WANT__VM_WANT_RUN;
    if (ended && vm_is_alive(vm)) {
        set_program(w, vm, PROGRAM_ABSENT, 0);
    }
    if (vm->turn != vm->logged.turn) {
        vm->turn = vm->logged.turn;
        vm->restarts = 0;
        if (vm->program == PROGRAM_RUNS) {
            set_program(w, vm, PROGRAM_STOPS,
                        w->now_ms + between(w, 0, chance(w, 200) ? 8000 : 500));
        } else if (vm->program != PROGRAM_STOPS) {
            vm->program = PROGRAM_ABSENT;
            vm->next_ms = w->now_ms + between(w, 0, 400);
        }
    }
}

static void write_log(const struct world *w, struct sim_vm *vm)
{
    Fly__V1__Vm *logged = &vm->logged;

    if (vm->destroyed || app_vm_given_up(logged)) {
        return;
    }
    logged->healthy = vm_is_healthy(w, vm);
    logged->restarts = vm->restarts;
    logged->exit_code = vm->restarts > 0 ? 1 : 0; /* of the last crash */
    if (!vm->wanted) {
        logged->state = vm_is_alive(vm) ? STATE(STOPPING) : STATE(STOPPED);
    } else if (vm->program == PROGRAM_ENDED) {
        logged->state = vm->failed ? STATE(FAILED) : STATE(STOPPED);
        logged->exit_code = vm->failed;
    } else {
        logged->state = logged->healthy ? STATE(STARTED) : STATE(CREATING);
    }
}

static void start_program(struct world *w, struct sim_vm *vm)
{
    int64_t exit_ms = INT64_MAX;

    if (vm->process == COMMAND) {
        exit_ms = w->now_ms + between(w, 100, 2000);
        vm->build->command_runs++;
    } else if (vm->build->flaw == FLAW_CRASH) {
        exit_ms =
            w->now_ms + (vm->build->late_crash_ms != 0 ? vm->build->late_crash_ms : CRASH_AFTER_MS);
    }
    struct app *app = &w->apps[vm->build->app];
    if (vm->build->processes[vm->process].n_volumes > 0 && !app->volume_is_used) {
        app->volume_slice = slice_of(vm->host); /* a crash may have lost the first placement */
        app->volume_is_used = true;
    }
    vm->started_ms = w->now_ms;
    volume_note_start(w, vm);
    set_program(w, vm, PROGRAM_RUNS, exit_ms);
}

static void run_program(struct world *w, struct sim_vm *vm)
{
    const struct machine *m = &w->machines[vm->host];
    const int64_t unproved_ms = w->now_ms - m->proved_ms;
    const bool leased = unproved_ms > 0 && failover_seconds(vm->labels) != 0;
    const bool killed = leased && vm_is_alive(vm) && unproved_ms >= failover_lease_ms(FAILOVER_S);

    if (vm_migrates(vm) && w->now_ms - vm->started_ms >= MIGRATION_MS) {
        vm->build->migrates = false;
        cover(COVER_MIGRATED);
    }
    if (!killed && vm->next_ms > w->now_ms) {
        return;
    }
    if (killed || vm->program == PROGRAM_STOPS) {
        set_program(w, vm, PROGRAM_ABSENT, 0);
    } else if (vm->program == PROGRAM_RUNS && vm->process == COMMAND) {
        vm->failed = vm->build->flaw == FLAW_COMMAND;
        set_program(w, vm, PROGRAM_ENDED, 0);
    } else if (vm->program == PROGRAM_RUNS) {
        vm_crash(w, vm);
    } else if (vm->program == PROGRAM_ABSENT && vm->wanted && !leased &&
               (unproved_ms == 0 || (unproved_ms >= CACHE_WAIT_MS && vm->process != COMMAND))) {
        start_program(w, vm);
    }
}

void machine_tick(struct world *w, int host)
{
    struct machine *m = &w->machines[host];
    size_t kept = 0;

    choose_leader(w, host);
    const bool leads = m->leader == host;
    m->proved_ms = leads ? w->now_ms : m->proved_ms;
    for (size_t i = 0; i < m->vm_count; i++) {
        struct sim_vm *vm = m->vms[i];
        if (leads) {
            read_log(w, vm);
        } else if (m->leader != NOBODY) {
            give_up(w, vm);
        }
        if (m->powered) {
            run_program(w, vm);
        }
        if (leads) {
            write_log(w, vm);
        }
        if (!leads || !vm->destroyed) {
            m->vms[kept++] = vm;
        }
    }
    m->vm_count = kept;
}
