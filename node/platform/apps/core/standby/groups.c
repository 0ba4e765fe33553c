#include "node/platform/apps/core/standby/groups.h"
#include "proto/model/service.h"

static bool has_any(const Fly__V1__AppProcess *p, char *const *names, size_t count)
{
    for (size_t i = 0; i < p->n_volumes; i++) {
        if (app_names_include(names, count, p->volumes[i])) {
            return true;
        }
    }
    return false;
}

/* Services that share a network need each other's host. */
static bool needs_any(const Fly__V1__AppRelease *release, const Fly__V1__AppProcess *p,
                      char *const *names, size_t count)
{
    for (size_t i = 0; service_has_shared_network(p->service) && i < release->n_processes; i++) {
        const Fly__V1__AppProcess *other = release->processes[i];
        if (service_share_a_network(p->service, other->service) && has_any(other, names, count)) {
            return true;
        }
    }
    return has_any(p, names, count);
}

bool groups_add_name(struct volume_names *names, char *volume)
{
    if (app_names_include(names->names, names->count, volume)) {
        return true;
    }
    if (names->count == STANDBY_VOLUMES_MAX) {
        return false;
    }
    names->names[names->count++] = volume;
    return true;
}

static bool add_volumes(const Fly__V1__AppProcess *p, struct volume_names *out)
{
    out->slice = p->slice != 0 ? p->slice : out->slice;
    for (size_t i = 0; i < p->n_volumes; i++) {
        if (!groups_add_name(out, p->volumes[i])) {
            return false;
        }
    }
    return true;
}

bool groups_find(const Fly__V1__AppRelease *release, const char *volume, struct volume_names *out)
{
    out->count = 0;
    out->slice = 0;
    for (size_t before = SIZE_MAX; release != NULL && before != out->count;) {
        before = out->count;
        for (size_t i = 0; i < release->n_processes; i++) {
            const Fly__V1__AppProcess *p = release->processes[i];
            if ((app_names_include(p->volumes, p->n_volumes, volume) ||
                 needs_any(release, p, out->names, out->count)) &&
                !add_volumes(p, out)) {
                return false;
            }
        }
    }
    return out->count > 0;
}

const Fly__V1__AppStandby *groups_entry_of(const Fly__V1__App *app, const char *volume)
{
    const Fly__V1__AppStandby *found = NULL;

    for (size_t i = 0; i < app->n_standbys; i++) {
        const Fly__V1__AppStandby *entry = app->standbys[i];
        if (app_names_include(entry->volumes, entry->n_volumes, volume) &&
            (found == NULL || found->standby == 0)) {
            found = entry;
        }
    }
    return found;
}

bool groups_cover(const Fly__V1__App *app, const char *volume)
{
    const Fly__V1__AppStandby *entry = groups_entry_of(app, volume);

    return entry != NULL && entry->standby != 0;
}

static const char *left_behind(const Fly__V1__AppRelease *release, char *const *volumes,
                               size_t count)
{
    for (size_t i = 0; release != NULL && i < release->n_processes; i++) {
        const Fly__V1__AppProcess *p = release->processes[i];
        for (size_t k = 0; k < p->n_volumes && p->count > 0; k++) {
            if (!app_names_include(volumes, count, p->volumes[k]) &&
                needs_any(release, p, volumes, count)) {
                return p->volumes[k];
            }
        }
    }
    return NULL;
}

const char *groups_left_behind(const Fly__V1__App *app, const Fly__V1__AppStandby *entry,
                               size_t count)
{
    const char *volume = left_behind(app->current, entry->volumes, count);

    return volume != NULL ? volume : left_behind(app_target(app), entry->volumes, count);
}

size_t groups_copied(const Fly__V1__AppStandby *entry, const Fly__V1__StandbyReport *report)
{
    size_t count = 0;

    while (count < entry->n_volumes &&
           app_names_include(report->volumes, report->n_volumes, entry->volumes[count])) {
        count++;
    }
    return count;
}

const Fly__V1__AppStandby *groups_entry(const Fly__V1__App *app, uint64_t id)
{
    for (size_t i = 0; app != NULL && i < app->n_standbys; i++) {
        if (app->standbys[i]->id == id) {
            return app->standbys[i];
        }
    }
    return NULL;
}

bool groups_include(const Fly__V1__AppStandby *entry, const Fly__V1__AppProcess *p)
{
    return has_any(p, entry->volumes, entry->n_volumes);
}

bool groups_carry(const Fly__V1__AppRelease *release, const Fly__V1__AppStandby *entry,
                  const Fly__V1__AppProcess *p)
{
    return p->n_volumes > 0 ? groups_include(entry, p)
                            : needs_any(release, p, entry->volumes, entry->n_volumes);
}

bool groups_stand_by(const Fly__V1__App *app, const Fly__V1__AppProcess *p, uint32_t slice)
{
    for (size_t i = 0; i < app->n_standbys; i++) {
        if (app->standbys[i]->standby == slice && groups_include(app->standbys[i], p)) {
            return true;
        }
    }
    return false;
}

bool groups_evacuate(const Fly__V1__AppStandby *entry)
{
    return entry->armed;
}

bool groups_miss_shutdown(const Fly__V1__App *app, uint32_t slice)
{
    for (size_t i = 0; i < app->n_standbys; i++) {
        const Fly__V1__AppStandby *entry = app->standbys[i];
        if (entry->failover_s == 0 || entry->suspended || entry->shutting_down) {
            continue;
        }
        if (entry->primary == slice || (entry->standby == slice && !entry->standby_shut_down)) {
            return true;
        }
    }
    return false;
}

bool groups_delay_shutdown(const Fly__V1__App *app, uint32_t slice, bool undecided)
{
    for (size_t i = 0; i < app->n_standbys; i++) {
        const Fly__V1__AppStandby *entry = app->standbys[i];
        if (entry->primary == slice &&
            (entry->move != 0 || (undecided && groups_evacuate(entry)))) {
            return true;
        }
    }
    return false;
}
