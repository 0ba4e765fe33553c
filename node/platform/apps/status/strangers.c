#include "node/platform/apps/status/strangers.h"

#include "node/platform/apps/core/access/entrances.h"
#include "node/platform/apps/records/apps.h"
#include "proto/model/cause.h"
#include "proto/model/ports/audience.h"

static char nothing[] = "";
static char hidden[] = "(hidden)";

static void hide_domains(Fly__V1__AppAddress *address, struct pool *pool)
{
    size_t kept = 0;

    for (size_t i = 0; i < address->n_names; i++) {
        if (entrance_kind_of_host(address->names[i]) == ENTRANCE_NAME) {
            address->names[kept++] = address->names[i];
        }
    }
    address->n_names = kept;
    address->n_domains = 0;
    if (address->n_routes > 0) {
        address->domains = (Fly__V1__AppEntrance **)pool_take(pool, 1, sizeof(void *));
        address->domains[0] = pool_message(pool, &fly__v1__app_entrance__descriptor);
        address->domains[0]->kind = ENTRANCE_KIND(DOMAIN);
        address->n_domains = 1;
    }
    address->n_routes = 0;
}

static void hide_source(Fly__V1__AppRelease *release)
{
    if (release != NULL) {
        release->source = nothing;
    }
}

static void hide_branch(Fly__V1__AppFollow *follow)
{
    if (follow != NULL) {
        follow->url = hidden;
        follow->commit = nothing;
        follow->waiting_commit = nothing;
        follow->failure = follow->failure[0] != '\0' ? hidden : nothing;
        follow->failure_kind = CAUSE(OTHER);
        follow->hook_salt = 0;
    }
}

/* The failure of a deploy that made no release may quote its source or its build. */
static void hide_events(Fly__V1__App *app)
{
    static char failed[] = "a deploy failed";

    for (size_t i = 0; i < app->n_history; i++) {
        Fly__V1__AppEvent *event = app->history[i];
        event->source = nothing;
        event->what = nothing;
        if (event->kind == FLY__V1__APP_EVENT_KIND__APP_EVENT_FAILED && event->release == 0) {
            event->text = failed;
        }
    }
}

void strangers_hide(Fly__V1__AppStatus *copy, const struct gate_peer *user, struct pool *pool)
{
    Fly__V1__App *app = copy->app;

    if (apps_may_change(app, user)) {
        return;
    }
    hide_domains(copy->address, pool);
    hide_source(app->current);
    hide_source(app->rollout != NULL ? app->rollout->release : NULL);
    hide_source(app->ending);
    hide_branch(app->follow);
    hide_events(app);
    app->trashed = NULL;
}
