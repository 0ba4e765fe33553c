#include "client/cli/near_app.h"

#include <string.h>

#include "client/lib/output/text.h"
#include "fly/v1/apps.rpc.h"
#include "proto/auth/token_claims.h"
#include "proto/model/app/app_life.h"
#include "proto/model/placement.h"

enum { CALL_MS = 2000, PAGES_MAX = 20 };

static bool has_process(const Fly__V1__App *app, const char *name)
{
    const Fly__V1__AppRelease *release = app->current;

    for (size_t i = 0; release != NULL && release->n_processes > 1 && i < release->n_processes;
         i++) {
        if (strcmp(release->processes[i]->name, name) == 0) {
            return true;
        }
    }
    return false;
}

struct search {
    const char *name;
    char nearest[FLY_NAME_SIZE];         /* "": none is similar */
    char services[RPC_TEXT_SIZE / 2];    /* "shop/web or blog/web" */
    char pending_of[TOKEN_SUBJECT_SIZE]; /* the owner of a pending app with the name; may be "" */
};

static void look_at(struct search *s, const Fly__V1__App *app)
{
    const char *const names[] = {app->name, s->nearest};
    const size_t used = strlen(s->services);

    if (strcmp(app->name, s->name) != 0 &&
        text_nearest(s->name, names, s->nearest[0] != '\0' ? 2 : 1) == app->name) {
        (void)fly_copy_string(s->nearest, sizeof s->nearest, app->name);
    }
    if (strcmp(app->name, s->name) == 0 && app_is_pending(app)) {
        (void)fly_copy_string(s->pending_of, sizeof s->pending_of, app->owner);
    }
    if (has_process(app, s->name) &&
        (size_t)snprintf(s->services + used, sizeof s->services - used, "%s%s/%s",
                         used > 0 ? " or " : "", app->name, s->name) >= sizeof s->services - used) {
        s->services[used] = '\0';
    }
}

void near_app_hint(struct command *command, const char *name, struct failure *failure)
{
    Fly__V1__ListAppsRequest request = FLY__V1__LIST_APPS_REQUEST__INIT;
    struct search search = {.name = name};
    char after[RPC_TEXT_SIZE] = "";

    request.after = after;
    request.with_pending = true;
    for (int pages = 0; pages < PAGES_MAX && (pages == 0 || after[0] != '\0'); pages++) {
        struct failure ignored = {0};
        struct rpc_reply reply = {0};
        const bool answered = session_call(&command->session, &rpc_apps_list, &request.base,
                                           CALL_MS, &reply, &ignored) == FLY_OK;
        const Fly__V1__ListAppsReply *page = (const Fly__V1__ListAppsReply *)reply.message;
        for (size_t i = 0; answered && i < page->n_apps; i++) {
            if (page->apps[i]->app != NULL) {
                look_at(&search, page->apps[i]->app);
            }
        }
        (void)snprintf(after, sizeof after, "%s", answered ? page->next : "");
        rpc_reply_fini(&reply);
        failure_fini(&ignored);
    }
    if (search.pending_of[0] != '\0') {
        (void)snprintf(failure->message, sizeof failure->message,
                       "the app %.63s of %s has no release yet", name, search.pending_of);
        (void)snprintf(failure->hint, sizeof failure->hint,
                       "deploy it, or remove it with `flyrpc apps destroy %.63s --owner %s`", name,
                       search.pending_of);
    } else if (search.services[0] != '\0' || search.nearest[0] != '\0') {
        (void)snprintf(failure->hint, sizeof failure->hint, "did you mean %s?",
                       search.services[0] != '\0' ? search.services : search.nearest);
    }
}
