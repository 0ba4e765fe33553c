#include "node/platform/apps/core/standby/regroup.h"

#include <string.h>

#include "node/platform/apps/core/standby/standbys.h"
#include "node/platform/apps/core/unit.h"
#include "proto/base/check.h"

static bool describes(const Fly__V1__AppStandby *entry, const struct volume_names *group)
{
    bool same = entry->primary == group->slice && entry->n_volumes == group->count;

    for (size_t i = 0; same && i < group->count; i++) {
        same = app_names_include(entry->volumes, entry->n_volumes, group->names[i]);
    }
    return same;
}

Fly__V1__AppStandby *regroup_add_entry(struct app_draft *d)
{
    size_t *count = &d->app.n_standbys;

    for (size_t i = 0; *count == APP_STANDBYS_MAX && i < APP_STANDBYS_MAX; i++) {
        if (d->standbys[i].standby == 0) {
            --*count;
            memmove(&d->standbys[i], &d->standbys[i + 1], (*count - i) * sizeof d->standbys[0]);
        }
    }
    if (*count == APP_STANDBYS_MAX) {
        return NULL;
    }
    d->standby_pointers[*count] = &d->standbys[*count];
    return &d->standbys[(*count)++];
}

static bool has_room(const struct app_draft *d, const struct volume_names *group)
{
    return group->count <= FLY_ARRAY_COUNT(d->standby_volumes) - d->standby_volume_count;
}

bool regroup_set(struct app_draft *d, Fly__V1__AppStandby *entry, const struct volume_names *group)
{
    if (!has_room(d, group)) {
        return false;
    }
    entry->volumes = d->standby_volumes + d->standby_volume_count;
    entry->n_volumes = group->count;
    memcpy((void *)entry->volumes, (const void *)group->names, group->count * sizeof(char *));
    d->standby_volume_count += group->count;
    d->changed = true;
    return true;
}

Fly__V1__AppStandby *regroup_open(struct app_draft *d, const struct app_view *v,
                                  const struct volume_names *group)
{
    const Fly__V1__AppStandby *last = groups_entry_of(&d->app, group->names[0]);
    uint64_t id = v->step_id;

    if (last != NULL && describes(last, group)) {
        return &d->standbys[last - d->standbys];
    }
    while (id == 0 || groups_entry(&d->app, id) != NULL) {
        id++;
    }
    Fly__V1__AppStandby *entry = has_room(d, group) ? regroup_add_entry(d) : NULL;
    if (entry != NULL) {
        *entry = (Fly__V1__AppStandby)FLY__V1__APP_STANDBY__INIT;
        entry->id = id;
        entry->epoch = 1;
        entry->primary = group->slice;
        (void)regroup_set(d, entry, group);
    }
    return entry;
}

Fly__V1__AppStandby *regroup_entry_on(struct app_draft *d, uint32_t slice)
{
    for (size_t i = 0; i < d->app.n_standbys; i++) {
        if (d->standbys[i].primary == slice && d->standbys[i].interval_ms != 0 &&
            !unit_is_mirror(&d->standbys[i])) {
            return &d->standbys[i];
        }
    }
    return NULL;
}

bool regroup_is_safe(const Fly__V1__App *app, const struct app_view *v,
                     const Fly__V1__AppStandby *entry)
{
    const struct app_host *primary = view_host(v, entry->primary);
    const Fly__V1__StandbyReport *report = standbys_report(primary, entry->id);

    return app->rollout == NULL && entry->move == 0 && entry->fence == 0 &&
           !unit_awaits_members(entry) && unit_deploying_member(v, app, entry) == NULL &&
           host_acts(primary, app) && report != NULL &&
           (report->epoch == 0 || (report->epoch == entry->epoch && report->idle));
}

bool regroup_has_run(const struct app_view *v, const Fly__V1__AppProcess *p)
{
    for (size_t i = 0; i < v->replica_count; i++) {
        const Fly__V1__AppReplica *r = v->replicas[i];
        if (r->vm != NULL && r->slice == p->slice && app_process_is(p, r->release, r->digest) &&
            (r->vm->state == FLY__V1__VM_STATE__VM_STATE_STARTED ||
             r->vm->state == FLY__V1__VM_STATE__VM_STATE_STOPPED || r->vm->restarts > 0)) {
            return true;
        }
    }
    return p->completed;
}
