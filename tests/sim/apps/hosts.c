/* hosts - the shell around app_host_step, for each slice that a node leads. */
#include "tests/sim/apps/parts.h"

struct place {
    struct world *w;
    int node;
    int host; /* whose slice it is */
    int app;
};

static void launch(const struct place *at, const struct deed *deed)
{
    struct world *w = at->w;

    if (machine_free_cores(w, at->host) > 0) {
        (void)vm_create(w, at->host, deed->build, deed->process, deed->labels);
        return;
    }
    *stock_of(w, at->host, deed->build) =
        (struct stock){.state = APP_STOCK_REFUSED, .until_ms = w->now_ms + 5000, .full = true};
    cover(COVER_REFUSED);
}

static void perform(const struct place *at, const struct deed *deed)
{
    static const char *const names[] = {"fetches", "launches", "stops", "destroys", "restarts"};
    struct world *w = at->w;

    trace(w, "%s n%d     %s %s", w->apps[at->app].name, at->node, names[deed->kind],
          deed->vm != NULL ? deed->vm->id : deed->build->digests[deed->process]);
    w->apps[at->app].active_ms = w->now_ms;
    if (deed->vm != NULL && deed->kind == APP_DESTROY) {
        deed->vm->destroyed = true;
        cover_if(at->node != at->host, COVER_STANDBY_DESTROY);
    } else if (deed->vm != NULL) {
        vm_want(deed->vm, deed->kind == APP_RESTART);
        cover_if(deed->kind == APP_RESTART, COVER_REVIVED);
    } else if (deed->kind == APP_LAUNCH) {
        launch(at, deed);
    } else {
        *stock_of(w, at->host, deed->build) = (struct stock){
            .state = APP_STOCK_FETCHING, .until_ms = w->now_ms + between(w, 100, 3000)};
    }
}

/* Returns whether all actions of the last step have been answered. */
static bool finish_step(const struct place *at, struct reconciler *r)
{
    struct stored *record = &at->w->nodes[at->node].m.records[at->app];
    size_t kept = 0;

    for (size_t i = 0; i < r->deed_count; i++) {
        if (r->deeds[i].at_ms > at->w->now_ms) {
            r->deeds[kept++] = r->deeds[i];
        } else {
            perform(at, &r->deeds[i]);
        }
    }
    r->deed_count = kept;
    if (kept == 0 && r->revived && r->acted == record->version) {
        record->revives = false;
    }
    return kept == 0;
}

static void take_action(const struct place *at, struct reconciler *r,
                        const struct app_action *action, struct sim_vm *vm)
{
    struct world *w = at->w;
    struct deed *deed = &r->deeds[r->deed_count++];

    *deed = (struct deed){.kind = action->kind, .vm = vm};
    deed->at_ms = w->now_ms + (chance(w, 900) ? 0 : between(w, 0, 600));
    if (vm == NULL) {
        deed->build = build_of(w, action->process->digest);
        deed->process = process_of(action->process->digest);
        app_labels(r->acted->app, action->process, deed->labels);
    }
    check_deed(w, at->node, at->host, at->app, deed);
}

static void step(const struct place *at, struct reconciler *r)
{
    const struct step *s = report_step(at->w, at->node, at->host, at->app);

    r->acted = at->w->nodes[at->node].m.records[at->app].version;
    r->busy = s->actions.busy;
    r->revived = s->actions.revived;
    r->attention = s->actions.attention;
    cover_if(s->actions.retires && r->acted->app->rollout != NULL &&
                 r->acted->app->rollout->release->processes[0]->slice == slice_of(at->host),
             COVER_VOLUME_HANDOVER);
    for (size_t i = 0; i < s->actions.order_count; i++) {
        r->snapshot = volume_order(at->w, at->host, at->app, &s->actions.orders[i]);
    }
    for (size_t i = 0; i < s->actions.count; i++) {
        const struct app_action *action = &s->actions.list[i];
        take_action(at, r, action,
                    action->replica != NULL ? s->vms[action->replica - s->seen.replicas] : NULL);
    }
}

void hosts_tick(struct world *w, int node)
{
    struct memory *m = &w->nodes[node].m;

    for (int host = 0; host < w->node_count; host++) {
        for (int app = 0; app < APPS && w->machines[host].leader == node; app++) {
            const struct place at = {w, node, host, app};
            struct reconciler *r = &m->reconcilers[host][app];
            const bool urgent = r->busy || r->acted != m->records[app].version;
            if (finish_step(&at, r) && m->unsynced == 0 && records_are_durable(w, node, app) &&
                chance(w, urgent ? 800 : 150)) {
                step(&at, r);
            }
        }
    }
}
