#include "node/platform/apps/core/decide/cut_runs.h"

bool cut_runs_lack(const Fly__V1__App *app, uint64_t id)
{
    for (size_t i = 0; i < app->n_history; i++) {
        if (app->history[i]->cut_run == id) {
            return false;
        }
    }
    return app_has_release(app);
}

/* The rest of this step needs room for its own events, so a later step adds further runs. */
static bool has_room(const struct app_draft *d)
{
    return d->event_count < DRAFT_EVENTS_MAX / 2;
}

void cut_runs_plan(struct app_draft *d, const struct app_view *v)
{
    for (size_t i = 0; i < v->host_count; i++) {
        const Fly__V1__AppReport *report = v->hosts[i].report;
        for (size_t k = 0; report != NULL && k < report->n_cut_runs && has_room(d); k++) {
            const Fly__V1__AppCutRun *run = report->cut_runs[k];
            if (cut_runs_lack(&d->app, run->id)) {
                draft_event(d, FLY__V1__APP_EVENT_KIND__APP_EVENT_SETTINGS, v->wall_ms, "",
                            "a run of the schedule %s was cut off %s replica %s", run->schedule,
                            run->timed_out ? "after the stop timeout of" : "by the stop of",
                            run->vm)
                    ->cut_run = run->id;
            }
        }
    }
}
