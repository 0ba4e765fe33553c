#include "node/platform/apps/core/standby/sync_events.h"

#include <stdio.h>
#include <string.h>

#include "node/platform/apps/core/unit.h"
#include "proto/base/time.h"

enum { SAME_EVENT_MS = 60000 };

bool sync_events_lack(const Fly__V1__App *app, const Fly__V1__FailedSync *sync)
{
    if (sync->time_ms <= 0 || strcmp(app->owner, sync->owner) != 0 ||
        unit_volume_user(app, sync->volume) == NULL) {
        return false;
    }
    for (size_t i = 0; i < app->n_history; i++) {
        const int64_t time_ms = app->history[i]->failed_sync_ms;
        if (time_ms > 0 && time_ms - sync->time_ms < SAME_EVENT_MS &&
            sync->time_ms - time_ms < SAME_EVENT_MS) {
            return false;
        }
    }
    return true;
}

static bool names_other_volume(const Fly__V1__AppReport *report, const char *volume)
{
    for (size_t i = 0; i < report->n_failed_syncs; i++) {
        if (strcmp(report->failed_syncs[i]->volume, volume) != 0) {
            return true;
        }
    }
    return false;
}

static void add_event(struct app_draft *d, const struct app_view *v, const struct app_host *host,
                      const Fly__V1__FailedSync *sync)
{
    char time[FLY_TIME_TEXT_SIZE];

    fly_time_format(sync->time_ms, time);
    Fly__V1__AppEvent *event = draft_event(
        d, FLY__V1__APP_EVENT_KIND__APP_EVENT_SETTINGS, v->wall_ms, "",
        "could not sync volume %s%s on %s: the last writes before %s may be lost", sync->volume,
        names_other_volume(host->report, sync->volume) ? " and others" : "", host->name, time);
    event->failed_sync_ms = sync->time_ms;
}

void sync_events_plan(struct app_draft *d, const struct app_view *v)
{
    for (size_t i = 0; i < v->host_count; i++) {
        const Fly__V1__AppReport *report = v->hosts[i].report;
        for (size_t k = 0; report != NULL && k < report->n_failed_syncs; k++) {
            if (sync_events_lack(&d->app, report->failed_syncs[k])) {
                add_event(d, v, &v->hosts[i], report->failed_syncs[k]);
                return; /* a draft has room for few events, so the next step adds the next one */
            }
        }
    }
}

/* Returns the event; NULL: the history has none for the group. */
static const Fly__V1__AppEvent *remove_state_event(struct app_draft *d, uint64_t group)
{
    for (size_t i = d->event_count; i < d->app.n_history; i++) {
        const Fly__V1__AppEvent *event = d->history[i];
        if (event->sync_group == group) {
            d->app.n_history--;
            memmove((void *)&d->history[i], (const void *)&d->history[i + 1],
                    (d->app.n_history - i) * sizeof(void *));
            return event;
        }
    }
    return NULL;
}

void sync_events_note_state(struct app_draft *d, const struct app_view *v,
                            const Fly__V1__AppStandby *entry)
{
    const Fly__V1__AppEvent *previous = remove_state_event(d, entry->id);
    const uint32_t changes = previous != NULL ? previous->sync_changes + 1 : 1;
    const int64_t first_ms = previous != NULL ? previous->first_sync_change_ms : v->wall_ms;
    char time[FLY_TIME_TEXT_SIZE];
    char count[APP_TEXT_SIZE] = "";

    if (previous != NULL) {
        fly_time_format(first_ms, time);
        (void)snprintf(count, sizeof count, " (%u changes since %s)", changes, time);
    }
    Fly__V1__AppEvent *event =
        draft_event(d, FLY__V1__APP_EVENT_KIND__APP_EVENT_SETTINGS, v->wall_ms, "",
                    "marked the standby of volume %s as %s%s", entry->volumes[0],
                    entry->stream_current ? "synchronous" : "stale", count);
    event->sync_group = entry->id;
    event->sync_changes = changes;
    event->first_sync_change_ms = first_ms;
}
