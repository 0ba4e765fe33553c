/* change_preset - creates an app, and stores what it is given before its first good release. */
#include <string.h>

#include "node/platform/apps/core/decide/change_parts.h"
#include "proto/base/id.h"
#include "proto/model/app/app_life.h"
#include "proto/model/workload.h"

static bool is_valid(const Fly__V1__AppPreset *preset)
{
    const size_t digits = strspn(preset->digest, "0123456789abcdef");

    for (size_t i = 0; i < preset->n_links; i++) {
        if (!fly_name_ok(preset->links[i])) {
            return false;
        }
    }
    return digits > 0 && digits <= APP_DIGEST_MAX && preset->digest[digits] == '\0' &&
           preset->n_links <= WORKLOAD_LINKS_MAX;
}

/* `preset` may be NULL. */
static void store(const struct change *c, Fly__V1__AppPreset *preset)
{
    struct app_draft *d = c->d;

    change_take_staged(c);
    draft_set_preset(d, preset);
    d->app.last_number = preset != NULL ? preset->number : d->app.last_number;
    d->app.unmanaged = false;
}

static bool restore(const struct change *c)
{
    const Fly__V1__App *saved = c->q->restore;
    Fly__V1__AppPreset *preset = c->q->preset;
    struct app_draft *d = c->d;

    /* Several users may have failed deploys under one name, or values from 0.16.0. */
    struct app_caller caller = *c->caller;
    struct change checked = *c;
    caller.name_taken = saved->created || saved->n_collaborators > 0 ? caller.name_taken : "";
    checked.caller = &caller;
    if (!change_may_restore(c) ||
        !change_may_number(&checked, preset != NULL ? preset->number : d->app.last_number + 1)) {
        return false;
    }
    if (saved->n_collaborators > APP_COLLABORATORS_MAX || (preset != NULL && !is_valid(preset))) {
        return app_refuse(c->refusal, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC,
                          NULL, "a restore has an invalid preset or too many collaborators");
    }
    store(c, preset);
    for (size_t i = 0; i < saved->n_collaborators; i++) {
        d->collaborators[i] = saved->collaborators[i];
    }
    d->app.n_collaborators = saved->n_collaborators;
    d->app.created = d->app.created || saved->created;
    d->app.restoring = NULL;
    draft_event(d, FLY__V1__APP_EVENT_KIND__APP_EVENT_CREATED, c->v->wall_ms, c->caller->subject,
                "restored the app from a backup");
    return true;
}

bool change_create(const struct change *c)
{
    Fly__V1__App *app = &c->d->app;
    const bool is_own = strcmp(app->owner, c->caller->subject) == 0;

    if (c->q->restore != NULL && !app_has_release(app)) {
        return restore(c);
    }
    if (is_own ? app_is_listed(app) : app_holds_name(app)) {
        return app_refuse(c->refusal, FLY_ALREADY_EXISTS, FLY__V1__REASON__REASON_NAME_TAKEN, NULL,
                          "the app %s of %s exists already", app->name, app->owner);
    }
    if (!change_may_number(c, app->last_number + 1)) {
        return false;
    }
    app->created = c->q->trashed_ms == 0;
    app->unmanaged = false;
    draft_event(c->d, FLY__V1__APP_EVENT_KIND__APP_EVENT_CREATED, c->v->wall_ms, c->caller->subject,
                app->created ? "created the app" : "restored the app from the trash");
    return true;
}

static bool delete_build_log(const struct change *c)
{
    if (!c->caller->admin && strcmp(c->caller->subject, c->d->app.owner) != 0) {
        return app_refuse(c->refusal, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_SCOPE_MISSING,
                          "ask the app's owner or an admin", "a collaborator cannot delete a log");
    }
    c->d->app.build_log.len = 0;
    return true;
}

bool change_preset(const struct change *c)
{
    Fly__V1__AppPreset *preset = c->q->preset;
    struct app_draft *d = c->d;

    if (c->q->purge) {
        return delete_build_log(c);
    }
    if (c->q->any_revision || c->q->build_log.len > APP_BUILD_LOG_MAX ||
        (preset != NULL ? !is_valid(preset) : c->q->failure[0] == '\0')) {
        return app_refuse(c->refusal, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC,
                          NULL, "this change needs a revision, and a valid preset or a failure");
    }
    if (app_has_release(&d->app)) {
        return app_refuse(c->refusal, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, NULL,
                          "%s already has a release", d->app.name);
    }
    if (!change_may_number(c, preset != NULL ? preset->number : d->app.last_number + 1)) {
        return false;
    }
    if (preset == NULL) {
        d->app.build_log = c->q->build_log;
        draft_event(d, FLY__V1__APP_EVENT_KIND__APP_EVENT_FAILED, c->v->wall_ms, c->caller->subject,
                    "a deploy failed: %s", c->q->failure);
        return true;
    }
    store(c, preset);
    draft_event(d, FLY__V1__APP_EVENT_KIND__APP_EVENT_SETTINGS, c->v->wall_ms, c->caller->subject,
                "saved variables, secrets or links for the next deploy");
    return true;
}
