/*
 * agent - users who start, stop and restart what runs, and the agents of the hosts, which tell what
 * they saw. Both know a VM as its record was some time ago, and their calls go over the same bad
 * network: what they say comes late, twice and out of order.
 */
#include "proto/base/check.h"
#include "tests/sim/launch/sim.h"

enum { RECENT = 30, LOOK_MS = 400, IDLE_MS = 2000 };

static bool runs(const struct sim_vm *vm)
{
    return vm->run.turn != 0 && !vm->lost && vm->run.state != VM_DESTROYED;
}

/* Somebody still has to do something. */
static bool unsettled(const struct sim_vm *vm)
{
    return runs(vm) && (vm->run.state == VM_CREATING || vm->run.state == VM_STOPPING);
}

bool agent_settled(const struct sim_world *w, const struct sim_slice *s)
{
    for (uint32_t i = 0; i < w->vm_count; i++) {
        if (w->vms[i].slice == s->index && unsettled(&w->vms[i])) {
            return false;
        }
    }
    return true;
}

/* One of the last VMs, destroyed ones too; NULL: nothing runs in it, or nobody has heard of it. */
static struct sim_vm *some_vm(struct sim_world *w)
{
    uint32_t recent = w->vm_count < RECENT ? w->vm_count : RECENT;

    if (recent == 0) {
        return NULL;
    }
    struct sim_vm *vm = &w->vms[w->vm_count - 1 - sim_below(w, recent)];
    if (vm->run.turn != 0 && sim_chance(w, 500)) {
        vm->known = vm->run;
    }
    return vm->known.turn != 0 ? vm : NULL;
}

static void send(struct sim_world *w, const struct sim_vm *vm, const struct owner_call *call)
{
    struct sim_raw raw = {.kind = SIM_RAW_OTHER, .slice = vm->slice, .call = *call};

    raw.call.vm = vm->id;
    (void)edge_raw(w, &w->edges[sim_below(w, w->edge_count)], &raw);
}

void agent_want(struct sim_world *w)
{
    const struct sim_vm *vm = some_vm(w);

    if (vm != NULL) {
        const struct owner_call call = {.kind = OWNER_WANT,
                                        .want = (enum vm_want)(1 + sim_below(w, VM_WANT_RESTART)),
                                        .turn = sim_chance(w, 700) ? vm->known.turn : 0};
        send(w, vm, &call);
    }
}

static void observe(struct sim_world *w, const struct sim_vm *vm)
{
    static const enum vm_state ends[][3] = {
        [VM_WANT_RUN] = {VM_STARTED, VM_STOPPED, VM_FAILED},
        [VM_WANT_STOP] = {VM_STOPPED, VM_STOPPED, VM_FAILED},
    };
    struct owner_call call = {.kind = OWNER_OBSERVE,
                              .turn = vm->known.turn,
                              .seq = vm->known.seq,
                              .state = ends[vm->known.want][sim_below(w, 3)],
                              .seen = {.restarts = (uint32_t)sim_below(w, 3),
                                       .port = (uint16_t)sim_between(w, 20000, 20002),
                                       .healthy = sim_chance(w, 500)}};

    if (!w->healing && sim_chance(w, 300)) { /* whatever it may be */
        call.state = (enum vm_state)sim_below(w, VM_FAILED + 1);
    }
    if (!w->healing && sim_chance(w, 200)) { /* what runs has not heard of the last want */
        call.turn--;
    }
    send(w, vm, &call);
}

void agent_look(struct sim_world *w, struct sim_slice *s)
{
    bool idle = w->healing && agent_settled(w, s);
    struct sim_vm *vm = w->healing ? NULL : some_vm(w);

    for (uint32_t i = 0; i < w->vm_count && w->healing && !idle; i++) {
        if (w->vms[i].slice == s->index && unsettled(&w->vms[i])) {
            vm = &w->vms[i];
            vm->known = vm->run;
        }
    }
    if (vm != NULL) {
        observe(w, vm);
    }
    sim_at(w, w->now_ms + sim_between(w, 10, idle ? IDLE_MS : LOOK_MS), SIM_AGENT, s->index, 0, 0,
           NULL);
}
