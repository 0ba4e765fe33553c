/* coordinator - gathers reports, and drives app_plan and app_change as node/platform/apps does.
 */
#include "node/platform/apps/core/decide/plan.h"
#include "node/platform/apps/core/standby/standbys.h"
#include "node/platform/apps/core/survival/survival.h"
#include "node/platform/standby/core/synchrony.h"
#include "tests/sim/failover/cluster.h"

struct gathering {
    struct app_view view;
    struct app_host hosts[HOSTS_MAX];
    Fly__V1__AppHostReport ups[HOSTS_MAX];
    Fly__V1__AppReport reports[HOSTS_MAX];
    Fly__V1__StandbyReport copies[HOSTS_MAX];
    Fly__V1__StandbyReport *copy_pointers[HOSTS_MAX];
    Fly__V1__AppRefusal refusals[HOSTS_MAX];
    Fly__V1__AppRefusal *refusal_pointers[HOSTS_MAX];
    Fly__V1__AppReplica *replicas[HOSTS_MAX * VMS_MAX];
};

static const char *const host_names[HOSTS_MAX] = {"n0", "n1", "n2", "n3"};
static struct app_draft draft;

static int coordinator_of(const struct cluster *c, int node)
{
    for (unsigned i = 0; i < HOSTS_MAX && !c->peers[node].m.in_minority; i++) {
        const int first = (int)((i + c->rotation) % HOSTS_MAX);
        if (c->peers[node].m.rumors[first].serving) {
            return first;
        }
    }
    return NOBODY;
}

static bool coordinates(const struct cluster *c, int node)
{
    return coordinator_of(c, node) == node;
}

static bool answers(const struct cluster *c, int node, int other)
{
    return connected(c, node, other) && c->peers[node].m.rumors[other].node.lives;
}

/* As gather_is_contested. */
bool coordinator_may_decide(const struct cluster *c, int node)
{
    struct mandate_vote votes[HOSTS_MAX] = {{0}};
    size_t count = 0;

    if (!coordinates(c, node)) {
        return false;
    }
    for (int i = 0; i < HOSTS_MAX; i++) {
        if (i == node || !answers(c, node, i)) {
            continue;
        }
        if (coordinates(c, i)) {
            return false;
        }
        votes[count++] =
            (struct mandate_vote){(uint32_t)i + 1, (uint32_t)(coordinator_of(c, i) + 1)};
    }
    return !c->peers[node].shares || !mandate_has_rival((uint32_t)node + 1, votes, count);
}

static bool misses_members(const struct cluster *c, int node)
{
    for (int i = 0; i < HOSTS_MAX; i++) {
        if (c->peers[i].member && !c->peers[node].m.rumors[i].known) {
            return true;
        }
    }
    return false;
}

/* As store_outlook. */
static enum entry_store outlook(const struct cluster *c, int node, int app)
{
    const struct rumor *root = gossip_root(c, node);

    return !guarded(c, node, app) ? ENTRY_STORE_ABSENT
           : root == NULL         ? ENTRY_STORE_UNDECIDED
           : root->suspends       ? ENTRY_STORE_ENDS
           : root->node.together  ? ENTRY_STORE_LASTS
                                  : ENTRY_STORE_UNDECIDED;
}

static void add_refusal(const struct cluster *c, int host, struct gathering *g)
{
    const Fly__V1__App *shop = c->peers[host].records[SHOP];
    const Fly__V1__AppProcess *process = shop->current->processes[MAIN];
    Fly__V1__AppRefusal *refusal = g->refusal_pointers[host] = &g->refusals[host];

    fly__v1__app_refusal__init(refusal);
    refusal->release = process->release;
    refusal->digest = process->digest;
    refusal->cause = TEXT("cannot start it");
    g->reports[host].refusals = &g->refusal_pointers[host];
    g->reports[host].n_refusals = process->slice == (uint32_t)host + 1;
}

static void add_report(struct cluster *c, int host, int app, struct gathering *g,
                       struct app_host *out)
{
    const struct peer *p = &c->peers[host];
    Fly__V1__AppHostReport *up = &g->ups[host];
    Fly__V1__AppReport *report = &g->reports[host];

    fly__v1__app_report__init(report);
    out->report = report;
    if (app == SHOP && entry_of(p->records[SHOP]) != NULL && !is_stalled(c, host)) {
        const struct duty_facts facts = facts_of(&c->w, &c->w.hosts[host]);
        Fly__V1__StandbyReport *copy = g->copy_pointers[host] = &g->copies[host];
        fly__v1__standby_report__init(copy);
        duty_report(&c->w.hosts[host].node.duty, &facts, copy);
        copy->lacks_release = p->unfitness == LACKS_RELEASE;
        copy->id = facts.entry->id;
        copy->volumes = entry_of(p->records[SHOP])->volumes;
        copy->n_volumes = entry_of(p->records[SHOP])->n_volumes;
        copy->tracked = facts.copy != NULL && facts.copy->tracked && !facts.copy->sealed;
        copy->failure = TEXT("the standby is unreachable");
        report->standbys = &g->copy_pointers[host];
        report->n_standbys = 1;
    }
    if (p->leader != host) {
        return;
    }
    fly__v1__app_host_report__init(up);
    up->slice = out->slice;
    up->machine = TEXT(host_names[host]);
    up->region = TEXT("LAB");
    up->cores = VMS_MAX;
    up->millicores_free = VMS_MAX * MILLICORES;
    up->memory_bytes = up->memory_free_bytes = VMS_MAX * VM_MEMORY;
    up->evacuating = p->m.evacuating_ms != 0;
    up->cordoned = p->unfitness == CORDONED;
    up->memory_free_bytes = p->unfitness == FULL ? 0 : up->memory_free_bytes;
    if (app == SHOP && p->unfitness != FIT) {
        add_refusal(c, host, g);
    }
    out->up = up;
    out->away_ms = 0;
    report->step_id = p->records[app] != NULL ? p->records[app]->step_id : 0;
    report->stored = 1;
    report->busy = replicas_reconcile(c, host, host, app, false);
}

/* As members_describe. */
static bool store_is_at_risk(const struct cluster *c, int node)
{
    size_t voters = 0;

    for (size_t i = 0; i < c->member_count; i++) {
        const struct council_member *m = &c->members[i];
        voters += !m->learns && c->peers[node].m.rumors[m->node.bytes[0]].node.lives;
    }
    return voters < COUNCIL_LEAST || voters <= c->member_count - voters + 1;
}

/* The view lasts until the next call. */
static const struct app_view *gather(struct cluster *c, int node, int app)
{
    static struct gathering g;

    for (int i = 0; i < HOSTS_MAX; i++) {
        if (answers(c, node, i)) {
            merge_record(c, i, app, c->peers[node].records[app]);
            merge_record(c, node, app, c->peers[i].records[app]);
        }
    }
    g.view = (struct app_view){.hosts = g.hosts,
                               .replicas = g.replicas,
                               .store = outlook(c, node, app),
                               .has_store = c->peers[node].shares,
                               .store_at_risk = store_is_at_risk(c, node),
                               .peers = (uint32_t)c->w.count,
                               .wall_ms = c->w.now_ms,
                               .boot_ms = c->w.now_ms,
                               .step_id = random_id(&c->w)};
    for (int i = 0; i < (int)c->w.count; i++) {
        struct peer *p = &c->peers[i];
        const struct rumor *r = &c->peers[node].m.rumors[i];
        const int64_t served_ms = r->served_ms != 0 ? r->served_ms : c->peers[node].m.began_ms;
        struct app_host *host = &g.hosts[g.view.host_count++];
        *host =
            (struct app_host){.slice = (uint32_t)i + 1,
                              .name = host_names[i],
                              .away_ms = r->serving ? 0 : c->w.now_ms - served_ms + 1,
                              .forgotten = p->forgotten,
                              .vanished = r->known && !r->node.lives && !r->node.left,
                              .departed = mandate_has_departed(r->known, misses_members(c, node))};
        if (answers(c, node, i)) {
            add_report(c, i, app, &g, host);
        }
        for (size_t k = 0; k < p->vm_count && p->leader != NOBODY; k++) {
            if (answers(c, node, p->leader) && p->vms[k].app == app && !p->vms[k].destroyed) {
                g.replicas[g.view.replica_count++] = &p->vms[k].replica;
            }
        }
    }
    if (c->peers[node].records[app] != NULL) {
        draft_begin(&draft, c->peers[node].records[app]);
    } else {
        draft_begin_empty(&draft, "ada", app == SHOP ? "shop" : "worker");
    }
    return &g.view;
}

/* The swap fails if etcd has a version that the coordinator has not seen. */
static bool commit(struct cluster *c, int node, int app)
{
    const Fly__V1__App *before = c->peers[node].records[app];
    const bool in_etcd = guarded(c, node, app);

    if (in_etcd && !quorate(c, node)) {
        return false;
    }
    const Fly__V1__App *record = keep_record(c, &draft.app);
    merge_record(c, node, app, in_etcd ? c->stored[app] : NULL);
    if (c->peers[node].records[app] != before) {
        return false;
    }
    merge_record(c, node, app, record);
    c->stored[app] = in_etcd ? record : c->stored[app];
    if (in_etcd && app == SHOP) {
        c->w.stored = record_of(c, record);
    }
    const Fly__V1__AppStandby *entry = entry_of(record);
    if (entry != NULL && entry_of(before) != NULL) {
        c->tally->suspensions += entry->suspended && !entry_of(before)->suspended;
    }
    trace(c, "n%d commits %s%s%s %s", node, record->name,
          entry != NULL && entry->armed ? ", armed" : "",
          entry != NULL && entry->fence != 0 ? ", fenced" : "",
          draft.event_count > 0 ? record->history[0]->text : "");
    if (entry != NULL) {
        trace(c, "   promised lag %u ms, excess lag %u ms%s", entry->promised_lag_ms,
              entry->excess_lag_ms, entry->shutting_down ? ", shutting down" : "");
    }
    if (entry != NULL && entry_of(before) != NULL && entry->epoch > entry_of(before)->epoch &&
        entry->epoch != c->w.handed_epoch) {
        check_failover(c, before, record);
    }
    return true;
}

/* As operation_withdraw. */
static void withdraw(struct cluster *c, int node)
{
    struct duty_facts facts = facts_of(&c->w, &c->w.hosts[node]);

    facts.runs_no_programs = c->peers[node].leader != node;
    const enum withdrawal withdrawal = withdrawal_next(&c->w.hosts[node].node.duty, &facts);
    if (withdrawal == WITHDRAW_NOTHING) {
        return;
    }
    const struct app_view view = {
        .store = outlook(c, node, SHOP), .wall_ms = c->w.now_ms, .step_id = random_id(&c->w)};
    draft_begin(&draft, c->peers[node].records[SHOP]);
    if (standbys_withdraw(&draft, &view, facts.entry->id, withdrawal) && commit(c, node, SHOP)) {
        trace(c, "   that was withdrawal %d", (int)withdrawal);
        c->tally->withdrawals++;
    }
}

void coordinator_turn(struct cluster *c, int node)
{
    struct peer *p = &c->peers[node];

    if (p->m.phase != STARTING && !is_stalled(c, node) && entry_of(p->records[SHOP]) != NULL) {
        withdraw(c, node);
    }
    for (int app = 0; app < APPS; app++) {
        const int other = between(c, 0, HOSTS_MAX - 1);
        if (connected(c, node, other) && chance(c, 300)) {
            merge_record(c, node, app, c->peers[other].records[app]);
        }
        if (p->records[app] != NULL && coordinates(c, node) &&
            (c->decides_at_once || chance(c, 300)) && coordinator_may_decide(c, node)) {
            const struct app_view *view = gather(c, node, app);
            if (app_plan(&draft, view, &p->m.timers[app])) {
                (void)commit(c, node, app);
            }
        }
    }
}

bool coordinator_change(struct cluster *c, int app, Fly__V1__ChangeAppRequest *request)
{
    static struct app_planned planned;
    const struct app_caller caller = {
        .subject = "ada", .token = "", .region = "", .name_taken = ""};
    struct app_refusal refusal;

    request->name = TEXT(app == SHOP ? "shop" : "worker");
    request->id = random_id(&c->w);
    request->any_revision = true;
    for (int node = 0; node < HOSTS_MAX; node++) {
        if (coordinates(c, node) && !c->peers[node].isolated) {
            const struct app_view *view = gather(c, node, app);
            if (app_change(&draft, view, request, &caller, &planned, &refusal)) {
                return commit(c, node, app);
            }
            trace(c, "refused: %s", refusal.text);
        }
    }
    return false;
}

bool coordinator_predicts_survival(struct cluster *c, int app)
{
    static struct survival_round verdicts;
    static struct app_survival survival;

    for (int node = 0; node < HOSTS_MAX; node++) {
        if (coordinates(c, node) && !c->peers[node].isolated) {
            const struct app_view *view = gather(c, node, app);
            const Fly__V1__App *records[APPS];
            size_t count = 0;
            for (int i = 0; i < APPS; i++) {
                if (c->peers[node].records[i] != NULL) {
                    records[count++] = c->peers[node].records[i];
                }
            }
            survival_begin(&verdicts, records, count);
            const Fly__V1__AppSurvival *verdict =
                survival_judge(&survival, &verdicts, c->peers[node].records[app], view);
            trace(c, "survives: %s", verdict->survives ? "yes" : verdict->cause);
            return verdict->survives;
        }
    }
    return false;
}
