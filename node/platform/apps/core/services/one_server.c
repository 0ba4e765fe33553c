#include "node/platform/apps/core/services/one_server.h"

#include <string.h>

#include "proto/model/app/databases.h"

void one_server_remember(struct app_draft *d, const struct app_view *v)
{
    for (size_t i = 0; d->app.current != NULL && i < d->current.pb.n_processes; i++) {
        Fly__V1__AppProcess *p = &d->current.processes[i];
        for (size_t k = 0; p->service != NULL && k < v->replica_count; k++) {
            const Fly__V1__AppReplica *r = v->replicas[k];
            if (r->runs_database && app_process_is(p, r->release, r->digest)) {
                p->runs_database = true;
            }
        }
    }
}

/* A service that has several replicas already keeps them, because each may have its own directory.
 */
static bool is_limited(const Fly__V1__App *app, const Fly__V1__AppProcess *p)
{
    const char *added = databases_kind(app);
    const Fly__V1__AppProcess *live =
        app->current != NULL ? app_process_named(app->current, p->name) : NULL;

    if (p->anonymous_data) {
        return false;
    }
    return (added != NULL && strcmp(added, p->name) == 0) ||
           (live != NULL && live->runs_database && live->count <= 1 && app_share_a_volume(p, live));
}

bool one_server_allows(const Fly__V1__App *app, const Fly__V1__AppProcess *p, uint32_t count,
                       struct app_refusal *refusal)
{
    if (count <= 1 || p->n_volumes == 0 || !is_limited(app, p)) {
        return true;
    }
    return app_refuse(refusal, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC,
                      "scale it to 1; that replica can get more cores, more memory, and a standby",
                      "%s/%s is limited to one replica: two database servers on the same files "
                      "would destroy the data",
                      app->name, p->name);
}

void one_server_limit(struct app_draft *d)
{
    for (size_t i = 0; i < d->next.pb.n_processes; i++) {
        Fly__V1__AppProcess *p = &d->next.processes[i];
        if (p->count > 1 && p->n_volumes > 0 && is_limited(&d->app, p)) {
            p->count = 1;
        }
    }
}
