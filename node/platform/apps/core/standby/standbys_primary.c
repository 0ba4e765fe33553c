/* standbys_primary - the part of standbys.h that follows a change of a group's primary. */
#include "node/platform/apps/core/services/services.h"
#include "node/platform/apps/core/standby/groups.h"
#include "node/platform/apps/core/standby/standbys.h"

const Fly__V1__StandbyReport *standbys_report(const struct app_host *host, uint64_t id)
{
    for (size_t i = 0; host->report != NULL && i < host->report->n_standbys; i++) {
        if (host->report->standbys[i]->id == id) {
            return host->report->standbys[i];
        }
    }
    return NULL;
}

static void repoint(struct app_draft *d, const Fly__V1__AppStandby *entry, Fly__V1__AppProcess *p)
{
    if (!groups_carry(app_release_of(&d->app, p), entry, p)) {
        return;
    }
    p->slice = entry->primary;
    for (size_t i = 0; i < d->app.n_slots; i++) {
        if (app_process_is(p, d->slots[i].release, d->slots[i].digest)) {
            d->slots[i].slice = entry->primary;
        }
    }
}

void standbys_repoint(struct app_draft *d, const Fly__V1__AppStandby *entry)
{
    const Fly__V1__App *app = &d->app;

    for (size_t i = 0; app->current != NULL && i < app->current->n_processes; i++) {
        Fly__V1__AppProcess *p = &d->current.processes[i];
        repoint(d, entry, p);
        if (groups_carry(app->current, entry, p)) {
            services_hold(d, p);
        }
    }
    for (size_t i = 0; app->rollout != NULL && i < app->rollout->release->n_processes; i++) {
        repoint(d, entry, &d->next.processes[i]);
    }
    if (app->rollout != NULL && app->rollout->command != NULL) {
        repoint(d, entry, &d->command);
    }
    d->changed = true;
}

void standbys_keep_copied(Fly__V1__AppStandby *entry, const Fly__V1__StandbyReport *report)
{
    const size_t count = report != NULL ? groups_copied(entry, report) : 0;

    entry->n_volumes = count > 0 ? count : entry->n_volumes;
}

bool standbys_have_spare_host(const struct app_view *v, uint32_t primary)
{
    for (size_t i = 0; i < v->host_count; i++) {
        const struct app_host *host = &v->hosts[i];
        if (host->slice != primary && host->away_ms <= 0 && !host->forgotten) {
            return true;
        }
    }
    return false;
}
