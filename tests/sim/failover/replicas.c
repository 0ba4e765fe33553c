/* replicas - the shell around app_host_step, and the agent and keepers of each host. */
#include <stdio.h>
#include <string.h>

#include "node/platform/apps/core/decide/host.h"
#include "proto/model/failover.h"
#include "tests/sim/failover/cluster.h"

#define STATE(name) FLY__V1__VM_STATE__VM_STATE_##name
#define WANT(name) FLY__V1__VM_WANT__VM_WANT_##name

enum { START_MS = 1000, RENEWALS = 5 };

static enum app_stock stored(void *user, const Fly__V1__AppProcess *p)
{
    (void)user;
    (void)p;
    return APP_STOCK_STORED;
}

static void want(struct sim_vm *vm, bool run)
{
    vm->logged.state = run ? STATE(CREATING) : STATE(STOPPING);
    vm->logged.want = run ? WANT(RUN) : WANT(STOP);
    vm->logged.reason = FLY__V1__VM_REASON__VM_REASON_NONE;
    vm->logged.healthy = false;
}

static void launch(struct cluster *c, int host, int app, const Fly__V1__AppProcess *process)
{
    struct peer *p = &c->peers[host];
    size_t at = 0;

    while (at < p->vm_count && (!p->vms[at].destroyed || p->vms[at].started_ms != 0)) {
        at++;
    }
    check(&c->w, at < VMS_MAX, "n%d launches replicas without end", host);
    p->vm_count += at == p->vm_count;
    struct sim_vm *vm = &p->vms[at];
    *vm = (struct sim_vm){
        .app = app, .logged = FLY__V1__VM__INIT, .replica = FLY__V1__APP_REPLICA__INIT};
    (void)snprintf(vm->id, sizeof vm->id, "vm%u", ++c->serial);
    vm->service = strcmp(process->name, "main") == 0 ? MAIN
                  : process->n_volumes > 0           ? FILES
                                                     : CACHE;
    app_labels(p->records[app], process, vm->labels);
    vm->logged.id = vm->id;
    vm->logged.labels = vm->labels;
    vm->logged.cores = 1;
    vm->logged.memory_bytes = VM_MEMORY;
    vm->replica.vm = &vm->logged;
    vm->replica.release = process->release;
    vm->replica.digest = process->digest;
    vm->replica.slice = (uint32_t)host + 1;
    want(vm, true);
    trace(c, "n%d launches %s of %s", host, vm->id, p->records[app]->name);
}

static void carry_out(struct cluster *c, int host, int app, const struct app_action *action)
{
    struct peer *p = &c->peers[host];

    if (action->kind == APP_LAUNCH && (p->unfitness == FIT || action->process->n_volumes == 0)) {
        launch(c, host, app, action->process);
    }
    for (size_t i = 0; i < p->vm_count; i++) {
        if (action->replica == &p->vms[i].replica && action->kind == APP_DESTROY) {
            p->vms[i].destroyed = true;
        } else if (action->replica == &p->vms[i].replica) {
            want(&p->vms[i], action->kind == APP_RESTART);
        }
    }
}

bool replicas_reconcile(struct cluster *c, int node, int host, int app, bool acts)
{
    static struct app_actions actions;
    const struct peer *leader = &c->peers[node];
    struct peer *p = &c->peers[host];
    Fly__V1__AppReplica *replicas[VMS_MAX];
    struct app_share share = {.app = leader->records[app],
                              .slice = (uint32_t)host + 1,
                              .replicas = replicas,
                              .standby = node != host,
                              .away_ms = c->w.now_ms - leader->m.rumors[host].served_ms,
                              .serves = leader->m.evacuating_ms == 0,
                              .millicores_free = VMS_MAX * MILLICORES,
                              .memory_free_bytes = VMS_MAX * VM_MEMORY,
                              .stock = stored};

    if (share.app == NULL) {
        return false;
    }
    for (size_t i = 0; i < p->vm_count; i++) {
        if (p->vms[i].app == app && !p->vms[i].destroyed) {
            replicas[share.replica_count++] = &p->vms[i].replica;
        }
    }
    app_host_step(&share, &actions);
    for (size_t i = 0; acts && i < actions.count; i++) {
        carry_out(c, host, app, &actions.list[i]);
    }
    return actions.busy;
}

/* --- programs --- */

static void give_up(struct cluster *c, const struct peer *p, struct sim_vm *vm)
{
    const int64_t wait_ms = SECOND * (int64_t)failover_seconds(vm->labels);

    if (wait_ms != 0 && c->w.now_ms - p->led_ms >= wait_ms && !vm->destroyed &&
        (vm->logged.state == STATE(CREATING) || vm->logged.state == STATE(STARTED))) {
        trace(c, "n%d gives %s up", p->leader, vm->id);
        vm->logged.state = STATE(FAILED);
        vm->logged.reason = FLY__V1__VM_REASON__VM_REASON_HOST;
        vm->logged.healthy = false;
        c->tally->successions++;
    }
}

static bool has_right(const struct cluster *c, int host, const struct sim_vm *vm)
{
    const struct host *h = &c->w.hosts[host];

    if (vm->app == WORKER) {
        return h->powered && c->w.now_ms < c->peers[host].proved_ms + failover_lease_ms(FAILOVER_S);
    }
    return h->powered && (vm->service == CACHE || h->machine.vm_runs ||
                          entry_of(c->peers[host].records[SHOP]) == NULL);
}

static void follow_log(struct cluster *c, int host, struct sim_vm *vm)
{
    const bool ended = vm->destroyed || app_vm_given_up(&vm->logged);
    const bool wanted = !ended && vm->logged.want == WANT(RUN);

    if (!wanted) {
        vm->started_ms = 0;
    } else if (vm->started_ms == 0 && has_right(c, host, vm)) {
        vm->started_ms = c->w.now_ms;
    }
    if (!ended) {
        vm->logged.healthy = vm->started_ms != 0 && c->w.now_ms >= vm->started_ms + START_MS;
        vm->logged.state = !wanted              ? STATE(STOPPED)
                           : vm->logged.healthy ? STATE(STARTED)
                                                : STATE(CREATING);
    }
}

void replicas_run(struct cluster *c, int host)
{
    struct peer *p = &c->peers[host];

    if (p->leader == host &&
        c->w.now_ms >= p->proved_ms + failover_lease_ms(FAILOVER_S) / RENEWALS) {
        p->proved_ms = c->w.now_ms;
    }
    for (size_t i = 0; i < p->vm_count; i++) {
        struct sim_vm *vm = &p->vms[i];
        vm->started_ms = has_right(c, host, vm) ? vm->started_ms : 0;
        if (p->leader == host) {
            follow_log(c, host, vm);
        } else if (p->leader != NOBODY) {
            give_up(c, p, vm);
        }
    }
    for (int app = 0; app < APPS && p->leader != NOBODY; app++) {
        if (c->peers[p->leader].m.phase == SERVING && chance(c, 400)) {
            (void)replicas_reconcile(c, p->leader, host, app, true);
        }
    }
}

bool replicas_serve(const struct cluster *c, int host, int app, int service)
{
    const struct peer *p = &c->peers[host];

    for (size_t i = 0; i < p->vm_count; i++) {
        const struct sim_vm *vm = &p->vms[i];
        if (vm->app == app && vm->service == service && vm->started_ms != 0 &&
            c->w.now_ms >= vm->started_ms + START_MS) {
            return true;
        }
    }
    return false;
}
