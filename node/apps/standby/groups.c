#include "node/apps/standby/groups.h"

static bool has_any(const Fly__V1__AppProcess *p, char *const *names, size_t count)
{
    for (size_t i = 0; i < p->n_volumes; i++) {
        if (app_names_include(names, count, p->volumes[i])) {
            return true;
        }
    }
    return false;
}

static bool add_volumes(const Fly__V1__AppProcess *p, struct volume_names *out)
{
    out->slice = p->slice != 0 ? p->slice : out->slice;
    for (size_t i = 0; i < p->n_volumes; i++) {
        if (app_names_include(out->names, out->count, p->volumes[i])) {
            continue;
        }
        if (out->count == STANDBY_VOLUMES_MAX) {
            return false;
        }
        out->names[out->count++] = p->volumes[i];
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
                 has_any(p, out->names, out->count)) &&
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
