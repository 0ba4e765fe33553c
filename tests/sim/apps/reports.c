/* reports - a node's answer to AppNodes.Exchange, and the view that the answers add up to. */
#include "node/platform/apps/core/adopt.h"
#include "tests/sim/apps/parts.h"

/* Appends the slice's replicas. `vms` gets the VM of each one, and may be NULL. */
static void report_replicas(const struct world *w, int host, int app, struct answer *out,
                            struct sim_vm **vms)
{
    const struct machine *m = &w->machines[host];

    for (size_t i = 0; i < m->vm_count; i++) {
        struct sim_vm *vm = m->vms[i];
        if (vm->destroyed || vm->build->app != app) {
            continue;
        }
        const size_t at = out->replica_count++;
        FLY_CHECK(at < HOST_VMS_MAX);
        out->vms[at] = vm->logged;
        out->replicas[at] = (Fly__V1__AppReplica)FLY__V1__APP_REPLICA__INIT;
        out->replicas[at].vm = &out->vms[at];
        out->replicas[at].release = vm->build->release.number;
        out->replicas[at].digest = vm->build->digests[vm->process];
        out->replicas[at].slice = slice_of(host);
        if (vm_is_alive(vm) && vm->build->processes[vm->process].n_volumes > 0) {
            Fly__V1__AppStart *start = out->replicas[at].start = &out->starts[at];
            fly__v1__app_start__init(start);
            start->running = true;
            start->finished = vm_is_healthy(w, vm);
            start->wrote = vm_migrates(vm);
            start->age_ms = (uint32_t)(w->now_ms - vm->started_ms);
            start->quiet_ms = start->wrote ? 0 : start->age_ms;
        }
        if (vms != NULL) {
            vms[at] = vm;
        }
    }
}

struct shelf {
    struct world *w;
    int host;
};

static enum app_stock stock_state(void *user, const Fly__V1__AppProcess *p)
{
    const struct shelf *shelf = user;

    return stock_of(shelf->w, shelf->host, build_of(shelf->w, p->digest))->state;
}

const struct step *report_step(struct world *w, int node, int host, int app)
{
    static struct step step;
    const struct memory *m = &w->nodes[node].m;
    struct shelf shelf = {w, host};
    Fly__V1__AppReplica *replicas[HOST_VMS_MAX];

    step.seen.replica_count = 0;
    report_replicas(w, host, app, &step.seen, step.vms);
    for (size_t i = 0; i < step.seen.replica_count; i++) {
        replicas[i] = &step.seen.replicas[i];
    }
    if (m->records[app].version == NULL) {
        step.actions = (struct app_actions){.attention = step.seen.replica_count > 0};
        return &step;
    }
    Fly__V1__AppSnapshotReport snapshot = m->reconcilers[host][app].snapshot;
    const struct app_share share = {
        .app = m->records[app].version->app,
        .slice = slice_of(host),
        .replicas = replicas,
        .replica_count = step.seen.replica_count,
        .standby = node != host,
        .away_ms = node != host ? w->now_ms - m->away_since_ms[host] : 0,
        .serves = !m->evacuating,
        .revives = m->records[app].revives,
        .millicores_free = machine_free_cores(w, host) * MILLICORES,
        .memory_free_bytes = machine_free_cores(w, host) * VM_MEMORY,
        .stock = stock_state,
        .snapshots = (Fly__V1__AppSnapshotReport *[]){&snapshot},
        .snapshot_count = snapshot.id != 0,
        .user = &shelf,
    };
    app_host_step(&share, &step.actions);
    return &step;
}

static void report_stock(struct world *w, int node, const Fly__V1__App *record, struct answer *out)
{
    const Fly__V1__AppProcess *all[APP_ALL_PROCESSES_MAX];
    const size_t count = app_all_processes(record, all);

    for (size_t i = 0; i < count; i++) {
        const struct build *b = build_of(w, all[i]->digest);
        const struct stock *stock = stock_of(w, node, b);
        out->report.fetching = out->report.fetching || stock->state == APP_STOCK_FETCHING;
        out->report.stored = (b->stored >> node & 1) != 0 ? all[i]->release : 0;
        if (stock->state == APP_STOCK_REFUSED) {
            Fly__V1__AppRefusal *refusal = &out->refusals[out->report.n_refusals];
            fly__v1__app_refusal__init(refusal);
            refusal->release = all[i]->release;
            refusal->digest = all[i]->digest;
            refusal->cause = stock->full ? TEXT("is full") : TEXT("cannot fetch the release");
            refusal->transient = true;
            out->refusal_pointers[out->report.n_refusals++] = refusal;
        }
    }
}

/* A host asks new replicas for GET /, and old ones once the rollout compares. */
static void report_http(const struct world *w, const Fly__V1__App *record, struct answer *out)
{
    for (size_t i = 0; i < out->replica_count && app_probed(record) != NULL; i++) {
        Fly__V1__AppReplica *r = &out->replicas[i];
        if (r->vm->healthy && process_of(r->digest) == 0 &&
            (record->rollout->compares || r->release == record->rollout->release->number)) {
            r->http_status = build_of(w, r->digest)->flaw == FLAW_HTTP ? 500 : 200;
        }
    }
}

/* Without a record, each workload is a release of one process. */
static void report_unmanaged(const struct world *w, struct answer *out)
{
    for (size_t i = 0; i < out->replica_count; i++) {
        struct build *b = build_of(w, out->replicas[i].digest);
        out->releases[i] = b->release;
        out->releases[i].processes = &b->pointers[process_of(out->replicas[i].digest)];
        out->releases[i].n_processes = 1;
        out->report.stored = b->release.number;
        out->unmanaged[out->report.n_unmanaged++] = &out->releases[i];
    }
}

static void report_own_slice(struct world *w, int node, int app, struct answer *out)
{
    const struct memory *m = &w->nodes[node].m;
    const struct reconciler *r = &m->reconcilers[node][app];

    fly__v1__app_host_report__init(&out->host);
    out->host.slice = slice_of(node);
    out->host.region = TEXT("LAB");
    out->host.cores = w->host_cores;
    out->host.millicores_free = machine_free_cores(w, node) * MILLICORES;
    out->host.memory_bytes = w->host_cores * VM_MEMORY;
    out->host.memory_free_bytes = machine_free_cores(w, node) * VM_MEMORY;
    out->host.evacuating = m->evacuating;
    report_replicas(w, node, app, out, NULL);
    if (out->version == NULL || app_is_unmanaged(out->version->app)) {
        report_unmanaged(w, out);
    } else {
        if (m->unsynced == 0 && records_are_durable(w, node, app)) {
            out->report.step_id = out->version->app->step_id;
            out->report.busy = report_step(w, node, node, app)->actions.busy ||
                               m->records[app].revives || r->deed_count > 0;
        }
        out->snapshot = r->snapshot;
        out->snapshots[0] = &out->snapshot;
        out->report.snapshots = out->snapshots;
        out->report.n_snapshots = out->snapshot.id != 0;
        report_stock(w, node, out->version->app, out);
        report_http(w, out->version->app, out);
    }
}

void report_fill(struct world *w, int node, int app, struct answer *out)
{
    const struct memory *m = &w->nodes[node].m;

    out->version = m->records[app].version;
    out->coordinates = node_coordinator(w, node) == node || m->operations[app].stage > STAGE_GATHER;
    out->hosts = w->machines[node].leader == node;
    out->replica_count = 0;
    fly__v1__app_report__init(&out->report);
    out->report.refusals = out->refusal_pointers;
    out->report.unmanaged = out->unmanaged;
    if (out->hosts) {
        report_own_slice(w, node, app, out);
    }
    for (int host = 0; host < w->node_count; host++) {
        if (host != node && w->machines[host].leader == node) {
            report_replicas(w, host, app, out, NULL);
        }
    }
}

/* A host that answers knows better than its standby. */
static void add_replicas(const struct world *w, int host, struct answer *const *answers,
                         struct view *out)
{
    const bool own = answers[host] != NULL && answers[host]->hosts;

    for (int i = 0; i < w->node_count; i++) {
        for (size_t k = 0;
             answers[i] != NULL && (!own || i == host) && k < answers[i]->replica_count; k++) {
            if (answers[i]->replicas[k].slice == slice_of(host)) {
                out->replicas[out->v.replica_count++] = &answers[i]->replicas[k];
            }
        }
    }
}

void view_fill(struct world *w, int node, struct answer *const *answers, struct view *out)
{
    const struct node *n = &w->nodes[node];

    out->v = (struct app_view){.hosts = out->hosts,
                               .replicas = out->replicas,
                               .wall_ms = INT64_C(1800000000000) + w->now_ms + n->skew_ms,
                               .boot_ms = w->now_ms,
                               .knows_names = true,
                               .step_id = fly_rng_next(&w->rng) | 1};
    for (int i = 0; i < w->node_count; i++) {
        const bool hosts = answers[i] != NULL && answers[i]->hosts;
        if (w->nodes[i].runs) {
            out->hosts[out->v.host_count++] = (struct app_host){
                .slice = slice_of(i),
                .name = w->nodes[i].name,
                .away_ms = node_sees(w, node, i) ? 0 : w->now_ms - n->m.away_since_ms[i],
                .up = hosts ? &answers[i]->host : NULL,
                .report = hosts ? &answers[i]->report : NULL};
            add_replicas(w, i, answers, out);
        }
    }
}

const struct view *view_now(struct world *w, int node, int app)
{
    static struct answer answers[NODES_MAX];
    static struct view view;
    struct answer *given[NODES_MAX] = {NULL};

    for (int i = 0; i < w->node_count; i++) {
        if (node_sees(w, node, i) && node_reaches(w, node, i)) {
            report_fill(w, i, app, &answers[i]);
            given[i] = &answers[i];
        }
    }
    view_fill(w, node, given, &view);
    return &view;
}
