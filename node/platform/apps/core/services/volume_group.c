#include "node/platform/apps/core/services/volume_group.h"

#include <string.h>

#include "node/platform/apps/core/unit.h"

void volume_group_of(const Fly__V1__AppRelease *release, const Fly__V1__AppProcess *p,
                     bool member[static APP_PROCESSES_MAX])
{
    const Fly__V1__AppProcess *queue[APP_PROCESSES_MAX + 1] = {p};
    size_t count = 1;

    memset(member, 0, APP_PROCESSES_MAX * sizeof member[0]);
    for (size_t next = 0; next < count; next++) {
        for (size_t i = 0; i < release->n_processes; i++) {
            const Fly__V1__AppProcess *other = release->processes[i];
            if (!member[i] && (other == p || app_share_a_volume(queue[next], other))) {
                member[i] = true;
                queue[count++] = other;
            }
        }
    }
}

struct group {
    struct app_draft *d;
    const struct app_view *v;
    bool member[APP_PROCESSES_MAX];
};

static void set_host(const struct group *g, uint32_t slice)
{
    for (size_t i = 0; i < g->d->next.pb.n_processes; i++) {
        g->d->next.processes[i].slice = g->member[i] ? slice : g->d->next.processes[i].slice;
    }
}

/* Adds slots on the host for the replicas that fit. Returns a service that has one left over. */
static const Fly__V1__AppProcess *fill_host(const struct group *g, const struct app_host *host)
{
    for (size_t i = 0; i < g->d->next.pb.n_processes; i++) {
        const Fly__V1__AppProcess *p = &g->d->next.processes[i];
        while (g->member[i] && app_slots(&g->d->app, p, 0, SLOTS_ACTIVE) < p->count) {
            if (!place_fits(&g->d->app, g->v, p, host) ||
                draft_add_slot(g->d, p, host->slice) == NULL) {
                return p;
            }
        }
    }
    return NULL;
}

/* NULL: the host could run the whole group if it had the capacity. */
static const Fly__V1__AppProcess *find_barred(const struct group *g, const struct app_host *host)
{
    for (size_t i = 0; i < g->d->next.pb.n_processes; i++) {
        if (g->member[i] && !place_suits(&g->d->app, g->v, &g->d->next.processes[i], host)) {
            return &g->d->next.processes[i];
        }
    }
    return NULL;
}

/* A new database has no replica yet, and needs room for its first. */
static bool joins_unit(const struct group *g, const struct app_host *host)
{
    bool fits = unit_host(&g->d->app, g->v) == host->slice;

    for (size_t i = 0; fits && i < g->d->next.pb.n_processes; i++) {
        fits = !g->member[i] || place_fits(&g->d->app, g->v, &g->d->next.processes[i], host);
    }
    return fits;
}

/* Higher is better: room for the whole group, then the region, the project's other volumes, the
 * rest of its unit, its other services, the stored release, and free memory. */
static uint64_t rate(const struct group *g, const struct app_host *host)
{
    const size_t before = g->d->app.n_slots;
    const bool fits = fill_host(g, host) == NULL;
    const uint32_t rank = place_region_rank(g->d->next.pb.region, host->up->region);

    g->d->app.n_slots = before;
    const bool is_near = app_slots(&g->d->app, NULL, host->slice, SLOTS_RUNNING) > 0;
    return (uint64_t)fits << 63 | (uint64_t)(PLACE_NO_REGION - rank) << 50 |
           (uint64_t)(fits && place_has_volumes(&g->d->app, host->slice)) << 49 |
           (uint64_t)(fits && joins_unit(g, host)) << 48 | (uint64_t)(fits && is_near) << 47 |
           (uint64_t)(fits && app_is_keeper(&g->d->app, host->slice)) << 46 |
           host->up->memory_free_bytes >> 10;
}

static bool choose_host(const struct group *g, const Fly__V1__AppProcess *first,
                        struct app_refusal *refusal)
{
    const Fly__V1__AppProcess *barred = first;
    uint32_t chosen = 0;
    uint64_t best = 0;

    for (size_t i = 0; i < g->v->host_count; i++) {
        const struct app_host *host = &g->v->hosts[i];
        const Fly__V1__AppProcess *its = find_barred(g, host);
        const uint64_t value = its == NULL ? rate(g, host) : 0;
        barred = its != NULL && its != first ? its : barred;
        chosen = value > best ? host->slice : chosen;
        best = value > best ? value : best;
    }
    if (chosen == 0 && place_choose(&g->d->app, g->v, barred, 0) != 0) {
        return app_refuse(refusal, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_REGION_FULL,
                          "`flyrpc machines` lists the hosts",
                          "%s shares a volume, a network or host access with other services, and "
                          "no single host can run them all",
                          barred->name);
    }
    set_host(g, chosen);
    return chosen != 0 || place_explain(&g->d->app, g->v, barred, refusal);
}

static bool place_group(const struct group *g, const Fly__V1__AppProcess *first,
                        struct app_refusal *refusal)
{
    const Fly__V1__AppProcess *fixed = NULL;

    for (size_t i = 0; i < g->d->next.pb.n_processes; i++) {
        const Fly__V1__AppProcess *p = &g->d->next.processes[i];
        if (!g->member[i] || p->slice == 0) {
            continue;
        }
        if (fixed != NULL && fixed->slice != p->slice) {
            return app_refuse(refusal, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_REGION_FULL,
                              "`flyrpc volume move` brings the volumes to one host",
                              "shared volumes tie %s and %s to one host, but their volumes are on "
                              "%s and %s",
                              fixed->name, p->name, view_host(g->v, fixed->slice)->name,
                              view_host(g->v, p->slice)->name);
        }
        fixed = p;
    }
    if (fixed != NULL) {
        set_host(g, fixed->slice);
    }
    return fixed != NULL || choose_host(g, first, refusal);
}

bool volume_groups_place(struct app_draft *d, const struct app_view *v, struct app_refusal *refusal)
{
    struct group g = {.d = d, .v = v};
    const size_t before = d->app.n_slots;
    bool placed[APP_PROCESSES_MAX] = {false};
    bool ok = true;

    for (int pass = 0; pass < 2; pass++) { /* groups without a choice take their room first */
        for (size_t i = 0; i < d->next.pb.n_processes && ok; i++) {
            const Fly__V1__AppProcess *p = &d->next.processes[i];
            if (placed[i] || p->service == NULL || !app_is_pinned(p) ||
                (p->slice == 0 && pass == 0)) {
                continue;
            }
            volume_group_of(&d->next.pb, p, g.member);
            ok = place_group(&g, p, refusal);
            (void)(ok && fill_host(&g, view_host(v, p->slice)) == NULL);
            for (size_t k = 0; k < d->next.pb.n_processes; k++) {
                placed[k] = placed[k] || g.member[k];
            }
        }
    }
    d->app.n_slots = before;
    return ok;
}
