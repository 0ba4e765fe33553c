/* change_public - exempts an app from the cluster's limit of automatic ports, or ends that. */
#include <string.h>

#include "node/apps/core/decide/change_parts.h"
#include "node/apps/core/ports.h"

#define CHANGE(name) FLY__V1__APP_CHANGE__APP_CHANGE_##name

/* Since 0.14.0 a client keeps the app private in a rollback. The node cannot do that for an older
 * client, because the hosts already store the workloads. */
static bool rollback_ends_private(const struct change *c)
{
    static const char rollback[] = "rollback to release ";
    const Fly__V1__AppRelease *live = c->d->app.current;
    const Fly__V1__AppRollout *rollout = c->q->rollout;

    if (c->q->change != CHANGE(DEPLOY) || rollout == NULL || rollout->release == NULL ||
        strncmp(rollout->what, rollback, strlen(rollback)) != 0 || live == NULL ||
        live->n_processes == 0 || !live->processes[0]->unpublished ||
        live->processes[0]->service != NULL) {
        return false;
    }
    bool opens = app_release_is_public(rollout->release);
    for (size_t i = 0; i < rollout->release->n_processes; i++) {
        opens = opens || rollout->release->processes[i]->n_publish > 0;
    }
    return opens;
}

bool change_public_is_allowed(const struct change *c)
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
    if (rollback_ends_private(c)) {
        return app_refuse(c->refusal, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE,
                          "upgrade flyrpc, or deploy with --unset private first",
                          "%s is private, and this version of flyrpc would publish it again",
                          c->d->app.name);
    }
    return wanted != FLY__V1__APP_PUBLIC__APP_PUBLIC_ON || c->d->app.public_ports ||
           c->caller->admin || strcmp(c->caller->subject, c->d->app.owner) == 0 ||
           app_refuse(c->refusal, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_SCOPE_MISSING,
                      "ask the app's owner or an admin", "a collaborator cannot make %s public",
                      c->d->app.name);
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
