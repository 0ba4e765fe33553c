#include "node/platform/apps/core/standby/hosts.h"

#include <string.h>

#include "node/platform/apps/core/place.h"
#include "node/platform/apps/core/standby/groups.h"
#include "node/platform/apps/core/unit.h"

struct needs {
    bool for_takeover; /* only what certainly keeps the live release from starting counts */
    uint64_t millicores;
    uint64_t memory_bytes;
};

/* For the processes that one app has in the group. Adds what they reserve to `needs`. */
static const char *obstacle_for(const struct host_search *s, const Fly__V1__App *app,
                                const struct app_host *host, struct needs *needs)
{
    const Fly__V1__AppRelease *release =
        needs->for_takeover && app->current != NULL ? app->current : app_target(app);
    const Fly__V1__AppHostReport *up = host->up;

    for (size_t i = 0; i < release->n_processes; i++) {
        Fly__V1__AppProcess p = *release->processes[i];
        if (!groups_include(s->entry, &p) ||
            (needs->for_takeover && (p.completed || p.count == 0))) {
            continue;
        }
        if (place_region_rank(release->region, up->region) == PLACE_NO_REGION) {
            return "is outside the regions of the app's database";
        }
        if (p.arch[0] != '\0' && strcmp(p.arch, up->arch) != 0) {
            return "has another architecture";
        }
        if (place_missing_runtime(s->v, &p, host) != NULL) {
            return "lacks the app's language runtime";
        }
        needs->millicores += (uint64_t)RESERVED_PB(&p).millicores * p.count;
        needs->memory_bytes += RESERVED_PB(&p).memory_bytes * p.count;
        p.slice = 0;
        p.machine = (char *)(uintptr_t) ""; /* a copy protects the data on any host */
        if (s->needs_capacity && p.count > 0 && app_is_refused_by(&p, host->slice)) {
            return "does not allow the host access that the app needs";
        }
        if (s->needs_capacity && !needs->for_takeover && p.count > 0 &&
            !place_fits(app, s->v, &p, host)) {
            return "has no capacity for the app, or cannot run it";
        }
    }
    return NULL;
}

static const char *find_obstacle(const struct host_search *s, const struct app_host *host,
                                 bool for_takeover)
{
    const Fly__V1__AppHostReport *up = host->up;
    struct needs needs = {.for_takeover = for_takeover};
    struct app_databases databases;

    if (up == NULL) {
        return host_absence(host);
    }
    if (up->cordoned || up->evacuating) {
        return "is cordoned or shutting down";
    }
    if (place_region_rank(app_target(s->app)->region, up->region) == PLACE_NO_REGION ||
        (s->region[0] != '\0' && strcmp(s->region, up->region) != 0)) {
        return "is outside the app's regions";
    }
    const char *obstacle = obstacle_for(s, s->app, host, &needs);
    databases_of_app(&s->v->catalog, s->app, &databases);
    for (size_t i = 0; obstacle == NULL && i < databases.own.count; i++) {
        obstacle = obstacle_for(s, databases.own.apps[i], host, &needs);
    }
    if (obstacle == NULL && s->needs_capacity &&
        (needs.millicores > up->millicores_free || needs.memory_bytes > up->memory_free_bytes)) {
        return "has no capacity for the app";
    }
    return obstacle;
}

const char *hosts_obstacle(const struct host_search *s, const struct app_host *host)
{
    return find_obstacle(s, host, false);
}

const char *hosts_takeover_obstacle(const Fly__V1__App *app, const struct app_view *v,
                                    const Fly__V1__AppStandby *entry)
{
    const Fly__V1__App *leader =
        unit_is_mirror(entry) ? app_catalog_find(&v->catalog, app->owner, entry->leader) : NULL;
    const struct host_search search = {leader != NULL ? leader : app, v, entry, "", true};

    return app_target(search.app) != NULL
               ? find_obstacle(&search, view_host(v, entry->standby), true)
               : NULL;
}

static bool can_start_a_process(const Fly__V1__App *app, const struct app_view *v,
                                const Fly__V1__AppStandby *entry)
{
    for (size_t i = 0; app->current != NULL && i < app->current->n_processes; i++) {
        Fly__V1__AppProcess p = *app->current->processes[i];
        const bool must_run = groups_include(entry, &p) && p.count > 0 && !p.completed;
        p.slice = entry->standby;
        if (must_run && place_fits(app, v, &p, view_host(v, entry->standby))) {
            return true;
        }
    }
    return false;
}

bool hosts_can_run_part(const Fly__V1__App *app, const struct app_view *v,
                        const Fly__V1__AppStandby *entry)
{
    struct app_databases databases;

    databases_of_app(&v->catalog, app, &databases);
    for (size_t i = 0; i < databases.own.count; i++) {
        if (can_start_a_process(databases.own.apps[i], v, entry)) {
            return true;
        }
    }
    return can_start_a_process(app, v, entry);
}

/* Higher is better. The app's volumes stay together, also after a drain or a failover. */
static uint64_t rate(const struct host_search *s, const struct app_host *host)
{
    const bool has_volumes =
        place_has_volumes(s->app, host->slice) || unit_host(s->app, s->v) == host->slice;
    bool has_standby = false;

    for (size_t i = 0; i < s->app->n_standbys; i++) {
        has_standby = has_standby || s->app->standbys[i]->standby == host->slice;
    }
    return (uint64_t)(host->slice == s->entry->standby) << 63 | (uint64_t)has_volumes << 62 |
           (uint64_t)has_standby << 61 | host->up->memory_free_bytes >> 3;
}

const struct app_host *hosts_best(const struct host_search *s)
{
    const struct app_host *best = NULL;

    for (size_t i = 0; i < s->v->host_count; i++) {
        const struct app_host *host = &s->v->hosts[i];
        if (host->slice != s->entry->primary && hosts_obstacle(s, host) == NULL &&
            (best == NULL || rate(s, host) > rate(s, best))) {
            best = host;
        }
    }
    return best;
}

const struct app_host *hosts_for_standby(const Fly__V1__App *app, const struct app_view *v,
                                         const Fly__V1__AppStandby *entry, const char *region)
{
    const struct app_host *best = hosts_best(&(struct host_search){app, v, entry, region, true});

    return best != NULL ? best : hosts_best(&(struct host_search){app, v, entry, region, false});
}
