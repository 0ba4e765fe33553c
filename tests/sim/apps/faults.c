/* faults - what goes wrong, and when it ends. */
#include <string.h>

#include "tests/sim/apps/parts.h"

static bool has(const struct world *w, enum fault fault)
{
    return (w->faults >> fault & 1) != 0;
}

static int64_t outage_ms(struct world *w)
{
    return between(w, 200, chance(w, 500) ? 5000 : 45000);
}

void node_start(struct world *w, int node)
{
    struct node *n = &w->nodes[node];

    if (n->boot > 0 && has(w, FAULT_OLD_DISK) && chance(w, 300)) {
        trace(w, "n%d gets the records of its backup", node);
        for (int app = 0; app < APPS; app++) {
            if (n->backup[app].version != NULL) { /* its VMs may have been stopped since */
                n->disk[app] = (struct stored){n->backup[app].version, .revives = true};
                w->apps[app].forked = true;
            }
        }
        w->split = true;
        cover(COVER_OLD_DISK);
    }
    trace(w, "n%d starts", node);
    memset(&n->m, 0, sizeof n->m);
    memset(n->stocks, 0, w->build_count * sizeof n->stocks[0]);
    memcpy(n->m.records, n->disk, sizeof n->disk);
    n->up = w->machines[node].powered = true;
    n->boot++;
    membership_begin(w, node);
    records_resync(w, node);
}

static void stop_node(struct world *w, int node, bool cuts_power)
{
    struct node *n = &w->nodes[node];

    trace(w, "n%d %s", node, cuts_power ? "loses power" : "crashes");
    for (int app = 0; app < APPS; app++) {
        struct operation *op = &n->m.operations[app];
        cover_if(op->stage > STAGE_GATHER, COVER_CRASH_IN_OPERATION);
        cover_if(!records_are_durable(w, node, app), COVER_WRITE_LOST);
        if (op->user != NULL) {
            op->user->outcome = OUTCOME_UNKNOWN;
        }
    }
    for (int host = 0; host < w->node_count; host++) {
        struct machine *m = &w->machines[host];
        m->leader = m->leader == node ? NOBODY : m->leader;
    }
    n->up = false;
    n->paused_until_ms = n->shutdown_ms = 0;
    n->start_ms = w->now_ms + outage_ms(w);
    if (cuts_power) {
        machine_cut_power(w, node);
    }
}

static void partition(struct world *w)
{
    const int sides = chance(w, 800) ? 2 : 3;

    for (int i = 0; i < w->node_count; i++) {
        w->nodes[i].side = pick(w, sides);
        w->split = w->split || w->nodes[i].side != w->nodes[0].side;
        trace(w, "n%d is on side %d", i, w->nodes[i].side);
    }
    w->rejoin_ms = w->now_ms + outage_ms(w);
}

static void rejoin(struct world *w)
{
    trace(w, "the partition ends");
    for (int i = 0; i < w->node_count; i++) {
        w->nodes[i].side = 0;
    }
    w->rejoin_ms = 0;
}

static void disturb_program(struct world *w, int host)
{
    const struct machine *m = &w->machines[host];
    struct sim_vm *vm = m->vm_count > 0 ? m->vms[pick(w, (int)m->vm_count)] : NULL;

    if (vm == NULL || vm->program != PROGRAM_RUNS) {
        return;
    }
    if (chance(w, 600)) {
        vm_crash(w, vm);
    } else if (m->leader == host && vm->logged.want == FLY__V1__VM_WANT__VM_WANT_RUN) {
        trace(w, "%s n%d: a user stops %s", w->apps[vm->build->app].name, host, vm->id);
        vm_want(vm, false);
        vm->user_stopped = true;
    }
}

static void strike(struct world *w, enum fault fault, int node)
{
    struct node *n = &w->nodes[node];

    switch (n->up ? fault : FAULTS) {
    case FAULT_CRASH:
    case FAULT_POWER:
        stop_node(w, node, fault == FAULT_POWER);
        break;
    case FAULT_SHUTDOWN:
        trace(w, "n%d evacuates", node);
        n->m.evacuating = true;
        n->shutdown_ms = w->now_ms + between(w, 1000, 12000);
        break;
    case FAULT_PARTITION:
        partition(w);
        break;
    case FAULT_PAUSE:
        n->paused_until_ms = w->now_ms + between(w, 500, 20000);
        w->split = true;
        trace(w, "n%d pauses until %lld", node, (long long)n->paused_until_ms);
        break;
    case FAULT_LOSS:
        w->lossy = !w->lossy;
        w->split = true;
        break;
    case FAULT_OLD_DISK:
        memcpy(n->backup, n->disk, sizeof n->disk);
        break;
    case FAULT_CROWD:
        w->machines[node].crowded = !w->machines[node].crowded;
        trace(w, "n%d is %s", node, w->machines[node].crowded ? "full" : "no longer full");
        break;
    case FAULT_PROGRAM:
        disturb_program(w, node);
        break;
    case FAULTS:
    default:
        break;
    }
}

/* A node that is committing a change, or NOBODY. */
static int find_committer(const struct world *w)
{
    for (int i = 0; i < w->peer_count; i++) {
        for (int app = 0; app < APPS && w->nodes[i].up; app++) {
            if (w->nodes[i].m.operations[app].stage > STAGE_GATHER) {
                return i;
            }
        }
    }
    return NOBODY;
}

static bool has_outage(const struct world *w)
{
    for (int i = 0; i < w->node_count; i++) {
        if (!node_reaches(w, 0, i) || w->nodes[i].m.evacuating) {
            return true;
        }
    }
    return false;
}

void faults_tick(struct world *w)
{
    for (int i = 0; i < w->node_count; i++) {
        const struct node *n = &w->nodes[i];
        if (!n->up && n->start_ms <= w->now_ms) {
            node_start(w, i);
        } else if (n->shutdown_ms != 0 && n->shutdown_ms <= w->now_ms) {
            stop_node(w, i, true);
        }
    }
    if (w->rejoin_ms != 0 && w->rejoin_ms <= w->now_ms) {
        rejoin(w);
    }
    if (w->one_outage && has_outage(w)) {
        w->fault_ms = w->now_ms + 10000;
        return;
    }
    const int committer = chance(w, 15) ? find_committer(w) : NOBODY;
    if (w->faults != 0 && (committer != NOBODY || w->fault_ms <= w->now_ms)) {
        enum fault fault = (enum fault)pick(w, FAULTS);
        while (!has(w, fault)) {
            fault = (enum fault)pick(w, FAULTS);
        }
        w->fault_ms = w->now_ms + between(w, 100, chance(w, 300) ? 2000 : 20000);
        strike(w, fault, committer != NOBODY ? committer : pick(w, w->node_count));
    }
}

void faults_freeze(struct world *w)
{
    trace(w, "the faults stay as they are");
    w->lossy = false;
    for (int i = 0; i < w->node_count; i++) {
        w->machines[i].crowded = false;
        w->nodes[i].paused_until_ms = 0;
        if (w->nodes[i].shutdown_ms != 0) {
            stop_node(w, i, true);
        }
    }
}

void faults_end(struct world *w)
{
    rejoin(w);
    for (int i = 0; i < w->node_count; i++) {
        if (!w->nodes[i].up) {
            node_start(w, i);
        }
    }
}
