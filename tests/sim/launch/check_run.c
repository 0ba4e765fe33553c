/*
 * check_run - what a record says of what runs in its VM follows from the last want and from what
 * was seen in its turn. Reckoned here from the commands alone: a rule that apply() and the oracle
 * both get wrong shows.
 */
#include "proto/base/check.h"
#include "tests/sim/launch/sim.h"

static void wanted(struct sim_world *w, struct sim_run *run, const struct command *c)
{
    bool stop = c->want == VM_WANT_STOP;

    if (c->turn != 0 && c->turn != run->turn) {
        sim_fail(w, "a want of turn %u undoes that of turn %u", c->turn, run->turn);
    }
    run->want = stop ? VM_WANT_STOP : VM_WANT_RUN;
    run->state = stop ? VM_STOPPING : VM_CREATING;
    run->turn++;
}

static void seen(struct sim_world *w, struct sim_run *run, const struct command *c)
{
    bool goes = c->state == VM_CREATING || c->state == VM_STARTED;

    if (c->turn != run->turn) {
        sim_fail(w, "what was seen in turn %u undoes the want of turn %u", c->turn, run->turn);
    }
    if (c->seq != run->seq) {
        sim_fail(w, "what was seen after event %llu undoes event %llu", (unsigned long long)c->seq,
                 (unsigned long long)run->seq);
    }
    if (run->want == VM_WANT_STOP && goes) {
        sim_fail(w, "a VM that is to stop is said to run");
    }
    run->state = c->state;
}

void check_run(struct sim_world *w, struct sim_slice *s, struct sim_vm *vm, const struct command *c,
               const struct oracle_result *result)
{
    const struct slice_record *r = &result->record;
    struct sim_run *run = &vm->run;
    bool changed = result->code == SLICE_OK;

    if (!workload_given(&r->workload)) {
        return;
    }
    if (changed && run->state == VM_DESTROYED) {
        sim_fail(w, "s%u: VM %llx was destroyed and is back", s->index, (unsigned long long)r->vm);
    }
    if (changed && c->type == COMMAND_RUN) {
        *run = (struct sim_run){.want = VM_WANT_RUN, .turn = 1, .state = VM_CREATING};
    } else if (changed && c->type == COMMAND_WANT) {
        wanted(w, run, c);
    } else if (changed && c->type == COMMAND_OBSERVE) {
        seen(w, run, c);
    } else if (changed && command_destroys(c->type)) {
        run->state = VM_DESTROYED;
    }
    if (r->want != run->want || r->turn != run->turn || r->state != run->state ||
        (!changed && r->seq != run->seq)) {
        sim_fail(w, "s%u: VM %llx is in state %d of turn %u, and %d of turn %u follows", s->index,
                 (unsigned long long)r->vm, (int)r->state, r->turn, (int)run->state, run->turn);
    }
    run->seq = r->seq;
}

void check_run_restored(struct sim_vm *vm, const struct slice_record *r)
{
    vm->run = (struct sim_run){.want = r->want, .turn = r->turn, .state = r->state, .seq = r->seq};
}
