/* change_public - exempts an app from the cluster's limit of automatic ports, or ends that. */
#include "node/platform/apps/core/decide/change_parts.h"

#define CHANGE(name) FLY__V1__APP_CHANGE__APP_CHANGE_##name

bool change_public_is_valid(const struct change *c)
{
    const Fly__V1__AppChange change = c->q->change;
    const Fly__V1__AppPublic wanted = c->q->public_ports;
    const bool may_have = change == CHANGE(PUBLIC) || change == CHANGE(SCALE) ||
                          change == CHANGE(START) ||
                          (change == CHANGE(DEPLOY) && c->q->restore == NULL);

    if (wanted == FLY__V1__APP_PUBLIC__APP_PUBLIC_KEEP
            ? change == CHANGE(PUBLIC)
            : !may_have || (unsigned)wanted > FLY__V1__APP_PUBLIC__APP_PUBLIC_OFF) {
        return app_refuse(c->refusal, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC,
                          NULL, "public_ports is missing, or does not apply to this change");
    }
    return true;
}

bool change_public(const struct change *c)
{
    struct app_draft *d = c->d;
    const bool wanted = c->q->public_ports == FLY__V1__APP_PUBLIC__APP_PUBLIC_ON;

    /* A deploy must not open the previous release, so it leaves that to its rollout. */
    if (c->q->public_ports == FLY__V1__APP_PUBLIC__APP_PUBLIC_KEEP ||
        (wanted && c->q->change == CHANGE(DEPLOY))) {
        return true;
    }
    if (d->app.rollout != NULL) {
        d->rollout.becomes_public = wanted && d->rollout.becomes_public;
    }
    if (wanted && d->app.current == NULL) { /* its first rollout may fail */
        d->rollout.becomes_public = true;
    } else if (wanted != (d->app.public_ports != 0)) {
        d->app.public_ports = wanted;
        draft_event(d, FLY__V1__APP_EVENT_KIND__APP_EVENT_SETTINGS, c->v->wall_ms,
                    c->caller->subject, "%s",
                    wanted ? "made the app public" : "ended the app's public access");
    }
    return true;
}
