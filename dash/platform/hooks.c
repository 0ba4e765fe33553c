#include "dash/platform/hooks.h"

#include <stdlib.h>
#include <string.h>

#include "dash/platform/platform_internal.h"
#include "dash/platform/terminal.h"
#include "proto/base/check.h"

/* The old work queue's paths keep their own form of errors. */
static bool refuse_route(struct http_call *call)
{
    if (strncmp(http_path(call), "/api/", 5) != 0) {
        return false;
    }
    api_old_refuse(call);
    return true;
}

static void create(struct api *api, uint64_t seed)
{
    struct api_platform_state *state = calloc(1, sizeof *state);

    FLY_CHECK(state != NULL);
    api->platform = state;
    state->changes = changes_create(api);
    fly_list_init(&state->terminals);
    fly_list_init(&state->pushes);
    state->hook_limits = limits_create(API_HOOKS_PER_MINUTE, seed);
}

static void tick(struct api *api)
{
    terminals_tick(api);
    changes_tick(api->platform->changes);
    pushes_tick(api);
}

static void destroy(struct api *api)
{
    changes_destroy(api->platform->changes);
    pushes_destroy(api);
    limits_destroy(api->platform->hook_limits);
    free(api->platform);
    api->platform = NULL;
}

const struct api_platform api_app_platform = {
    .routes = api_platform_routes,
    .websocket_path = TERMINAL_PATH,
    .deliver_hook = api_deliver_follow_hook,
    .refuse_route = refuse_route,
    .create = create,
    .tick = tick,
    .stop = terminals_stop,
    .destroy = destroy,
};
