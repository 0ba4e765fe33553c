#include "node/platform/apps/core/decide/extras.h"

#include "proto/model/app/extra_server.h"

static bool is_reported(const struct app_share *s, const Fly__V1__AppProcess *p)
{
    const Fly__V1__AppProcess *live =
        s->app->current != NULL ? app_process_named(s->app->current, p->name) : NULL;

    for (size_t i = 0; i < s->replica_count; i++) {
        const Fly__V1__AppReplica *r = s->replicas[i];
        if (app_process_is(p, r->release, r->digest) &&
            (r->runs_database || extra_server_is(r->vm->labels))) {
            return true;
        }
    }
    return live != NULL && live->runs_database;
}

bool extras_are_needed(const struct app_share *s, const Fly__V1__AppProcess *p)
{
    return p->anonymous_data && (p->starts_database || is_reported(s, p));
}

uint32_t extras_slots(const struct app_share *s, const Fly__V1__AppProcess *p, bool is_extra,
                      uint32_t slots)
{
    if (slots == 0 || is_extra) {
        return slots - (slots > 0);
    }
    /* A rollout would take a replica that its host replaces for one that has crashed. */
    return p->anonymous_data && app_release_of(s->app, p) == s->app->current && is_reported(s, p)
               ? 1
               : slots;
}
