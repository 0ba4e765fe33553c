#include "proto/model/app/app_life.h"

#include <string.h>

#define EVENT(name) FLY__V1__APP_EVENT_KIND__APP_EVENT_##name

bool app_has_release(const Fly__V1__App *app)
{
    return app != NULL && (app->current != NULL || app->rollout != NULL);
}

bool app_holds_name(const Fly__V1__App *app)
{
    return app_is_listed(app) ||
           (app != NULL && (app->preset != NULL || (app->n_collaborators > 0 && !app->unmanaged)));
}

bool app_is_listed(const Fly__V1__App *app)
{
    return app_has_release(app) || (app != NULL && app->created);
}

/* A restore of an app without a release is a CREATED event too. */
static bool awaits_deploy(const Fly__V1__App *app)
{
    for (size_t i = 0; i < app->n_history; i++) {
        const Fly__V1__AppEventKind kind = app->history[i]->kind;
        if (kind == EVENT(FAILED) || kind == EVENT(CREATED)) {
            return true;
        }
        if (kind == EVENT(DEPLOYED) || kind == EVENT(DESTROYED) || kind == EVENT(UNMANAGED)) {
            return false;
        }
    }
    return false;
}

bool app_is_pending(const Fly__V1__App *app)
{
    return app != NULL && !app_has_release(app) && (app_holds_name(app) || awaits_deploy(app));
}

bool app_preset_links_to(const Fly__V1__App *app, const char *name)
{
    for (size_t i = 0; app->preset != NULL && i < app->preset->n_links; i++) {
        if (strcmp(app->preset->links[i], name) == 0) {
            return true;
        }
    }
    return false;
}

/* A failed first release also sets `destroyed_ms`, because the next attempt reuses its number. */
int64_t app_logs_begin_ms(const Fly__V1__App *app)
{
    if (!app_is_pending(app)) {
        return app->destroyed_ms;
    }
    if (app->generation == 0) {
        return 0;
    }
    if (app->trashed != NULL && app->trashed->generation == app->generation) {
        return app->trashed->destroyed_ms;
    }
    for (size_t i = 0; i < app->n_history; i++) {
        if (app->history[i]->kind == EVENT(DESTROYED)) {
            return app->history[i]->time_ms;
        }
    }
    /* A record loses `trashed` only long after the hosts have dropped the earlier app's logs. */
    return app->trashed == NULL ? 0 : app->destroyed_ms;
}

Fly__V1__AppRelease *app_preset_release(const Fly__V1__App *app, struct app_preset_release *out)
{
    *out = (struct app_preset_release){
        FLY__V1__APP_RELEASE__INIT, FLY__V1__APP_PROCESS__INIT, {&out->process}};
    out->release.processes = out->processes;
    out->release.n_processes = 1;
    out->process.name = (char *)(uintptr_t)APP_PRESET_PROCESS;
    if (app->preset != NULL) {
        out->release.number = out->process.release = app->preset->number;
        out->process.digest = app->preset->digest;
        out->process.links = app->preset->links;
        out->process.n_links = app->preset->n_links;
    }
    return &out->release;
}

const Fly__V1__AppEvent *app_first_failure(const Fly__V1__App *app)
{
    for (size_t i = 0; i < app->n_history && app->history[i]->kind != EVENT(DESTROYED); i++) {
        if (app->history[i]->kind == EVENT(FAILED)) {
            return app->history[i];
        }
    }
    return NULL;
}
