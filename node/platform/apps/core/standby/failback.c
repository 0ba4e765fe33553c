#include "node/platform/apps/core/standby/failback.h"

#include <string.h>

#include "node/platform/apps/core/standby/groups.h"

/* What the reports show of one process on the primary. */
struct evidence {
    bool present;
    bool started;
    bool failed;
    bool refused;
};

bool failback_is_open(const Fly__V1__AppStandby *entry)
{
    return entry->failback_epoch == entry->epoch && entry->interval_ms != 0;
}

static void add_replicas(struct evidence *e, const Fly__V1__AppProcess *p, uint32_t primary,
                         Fly__V1__AppReplica *const *replicas, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const Fly__V1__AppReplica *r = replicas[i];
        if (r->vm == NULL || r->slice != primary || !app_process_is(p, r->release, r->digest)) {
            continue;
        }
        const enum app_replica_state state = app_vm_state(r->vm);
        e->present = true;
        e->started = e->started || state == APP_REPLICA_HEALTHY || state == APP_REPLICA_STOPPED;
        e->failed = e->failed || state == APP_REPLICA_FAILED;
    }
}

static enum failback_start conclude(const struct evidence *e)
{
    if (e->started) {
        return FAILBACK_STARTED;
    }
    return e->failed || (e->refused && !e->present) ? FAILBACK_CANNOT_START : FAILBACK_STARTING;
}

static bool must_run(const Fly__V1__App *app, const Fly__V1__AppStandby *entry,
                     const Fly__V1__AppProcess *p)
{
    return groups_include(entry, p) && p->count > 0 && !p->completed && !app_is_stopped(app, p);
}

static enum failback_start judge_database(const Fly__V1__App *database, const struct app_view *v,
                                          const Fly__V1__AppStandby *entry)
{
    const Fly__V1__AppProcess *server = database->current->processes[0];
    struct evidence e = {.present = false};
    bool is_reported = false;

    for (size_t i = 0; i < v->database_report_count; i++) {
        const Fly__V1__AppReport *report = v->database_reports[i];
        if (strcmp(report->name, database->name) == 0) {
            is_reported = true;
            e.refused = e.refused || report->n_refusals > 0;
            add_replicas(&e, server, entry->primary, report->replicas, report->n_replicas);
        }
    }
    return is_reported && must_run(database, entry, server) ? conclude(&e) : FAILBACK_STARTED;
}

static enum failback_start worse(enum failback_start a, enum failback_start b)
{
    return a > b ? a : b;
}

enum failback_start failback_judge(const Fly__V1__App *app, const struct app_view *v,
                                   const Fly__V1__AppStandby *entry)
{
    enum failback_start start = FAILBACK_STARTED;
    struct app_databases databases;

    for (size_t i = 0; app->current != NULL && i < app->current->n_processes; i++) {
        const Fly__V1__AppProcess *p = app->current->processes[i];
        if (must_run(app, entry, p)) {
            struct evidence e = {.refused = host_refusal(view_host(v, entry->primary), p) != NULL};
            add_replicas(&e, p, entry->primary, v->replicas, v->replica_count);
            start = worse(start, conclude(&e));
        }
    }
    databases_of_app(&v->catalog, app, &databases);
    for (size_t i = 0; i < databases.own.count; i++) {
        if (databases.own.apps[i]->current != NULL) {
            start = worse(start, judge_database(databases.own.apps[i], v, entry));
        }
    }
    return start;
}
