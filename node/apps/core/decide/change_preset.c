/* change_preset - what an app is given before its first good release. */
#include <string.h>

#include "node/apps/core/decide/change_parts.h"
#include "proto/base/id.h"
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

bool change_preset(const struct change *c)
{
    Fly__V1__AppPreset *preset = c->q->preset;
    struct app_draft *d = c->d;

    if (c->q->any_revision || (preset != NULL ? !is_valid(preset) : c->q->failure[0] == '\0')) {
        return app_refuse(c->refusal, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC,
                          NULL, "this change needs a revision, and a valid preset or a failure");
    }
    if (app_exists(&d->app)) {
        return app_refuse(c->refusal, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, NULL,
                          "%s already has a release", d->app.name);
    }
    if (!change_may_number(c, preset != NULL ? preset->number : d->app.last_number + 1)) {
        return false;
    }
    if (preset == NULL) {
        draft_event(d, FLY__V1__APP_EVENT_KIND__APP_EVENT_FAILED, c->v->wall_ms, c->caller->subject,
                    "a deploy failed: %s", c->q->failure);
        return true;
    }
    draft_set_preset(d, preset);
    d->app.last_number = preset->number;
    d->app.unmanaged = false;
    draft_event(d, FLY__V1__APP_EVENT_KIND__APP_EVENT_SETTINGS, c->v->wall_ms, c->caller->subject,
                "saved variables, secrets or links for the next deploy");
    return true;
}
