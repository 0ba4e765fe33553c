#include "node/platform/apps/core/services/stop_order.h"

#include "node/platform/apps/core/services/depends.h"

/* The index of the replica's service, if that is stopped or destroyed and the replica has not
 * exited. Otherwise APP_PROCESSES_MAX. */
static size_t find_stopping(const Fly__V1__App *app, const Fly__V1__AppReplica *r)
{
    const Fly__V1__AppRelease *release = app_running_release(app);

    for (size_t i = 0; release != NULL && !app_vm_exited(r->vm) && i < release->n_processes; i++) {
        const Fly__V1__AppProcess *p = release->processes[i];
        if (app_process_is(p, r->release, r->digest) &&
            (!app_has_release(app) || app_is_stopped(app, p))) {
            return i;
        }
    }
    return APP_PROCESSES_MAX;
}

static uint32_t next_stop_depth(const Fly__V1__App *app, const struct app_view *v)
{
    uint32_t depths[APP_PROCESSES_MAX];
    uint32_t lowest = UINT32_MAX;
    uint32_t highest = 0;

    if (app_running_release(app) == NULL) {
        return 0;
    }
    depends_depths(app_running_release(app), depths);
    for (size_t i = 0; i < v->replica_count; i++) {
        const size_t at = find_stopping(app, v->replicas[i]);
        if (at != APP_PROCESSES_MAX && view_host(v, v->replicas[i]->slice)->up != NULL) {
            lowest = depths[at] < lowest ? depths[at] : lowest;
            highest = depths[at] > highest ? depths[at] : highest;
        }
    }
    return lowest < highest ? lowest + 1 : 0;
}

static void set_stop_depth(struct app_draft *d, uint32_t depth)
{
    Fly__V1__AppRelease *ending = depth != 0 && !app_has_release(&d->app) ? d->app.ending : NULL;

    d->changed = d->changed || depth != d->app.stop_depth || ending != d->app.ending;
    d->app.stop_depth = depth;
    d->app.ending = ending;
}

void stop_order_begin(struct app_draft *d, const struct app_view *v)
{
    set_stop_depth(d, next_stop_depth(&d->app, v));
}

void stop_order_step(struct app_draft *d, const struct app_view *v)
{
    if (d->app.stop_depth != 0) {
        set_stop_depth(d, next_stop_depth(&d->app, v));
    }
}

bool stop_order_holds(const Fly__V1__App *app, const Fly__V1__AppReplica *r)
{
    const size_t at = app->stop_depth != 0 ? find_stopping(app, r) : APP_PROCESSES_MAX;
    uint32_t depths[APP_PROCESSES_MAX];

    if (at == APP_PROCESSES_MAX) {
        return false;
    }
    depends_depths(app_running_release(app), depths);
    return depths[at] >= app->stop_depth;
}
