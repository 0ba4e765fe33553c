/* feature - app records, their releases, and the reconciler that keeps apps running. */
#include <string.h>

#include "node/apps/app_access.h"
#include "node/apps/apps.h"
#include "node/apps/core/decide/host.h"
#include "node/apps/feature_state.h"
#include "node/apps/front_failover.h"
#include "node/apps/host_ports.h"
#include "node/apps/launched.h"
#include "node/apps/reconcile.h"
#include "node/apps/release_fetch.h"
#include "node/server/handler.h"
#include "node/storage/runtime_needs.h"

extern const struct front_method app_change_methods[], app_read_methods[], release_copy_methods[],
    release_methods[], release_serve_methods[], stage_methods[], trash_methods[], user_methods[];

static bool has_process(const struct front *f, const char *owner, const char *name,
                        const char *digest)
{
    const Fly__V1__AppProcess *all[APP_ALL_PROCESSES_MAX];
    const Fly__V1__App *app = apps_find(f, owner, name);
    const size_t count = app != NULL ? app_all_processes(app, all) : 0;

    for (size_t i = 0; i < count; i++) {
        if (strcmp(all[i]->digest, digest) == 0) {
            return true;
        }
    }
    return false;
}

static void create(struct front *f)
{
    fly_list_init(&apps_state(f)->release_fetches);
    fly_list_init(&apps_state(f)->stagings);
    fly_list_init(&apps_state(f)->successions);
    f->sharing = &app_sharing;
    host_ports_create(f);
    launched_create(f);
    apps_state(f)->runtime_needs = runtime_needs_create(f, has_process);
    reconciler_create(f);
}

static void turn(struct front *f, struct owner_now now)
{
    host_ports_turn(f, now.boot_ms);
    front_failover_turn(f, now);
    reconciler_turn(f, now);
}

static int64_t deadline(const struct front *f)
{
    return earlier_ms(front_failover_deadline(f), reconciler_deadline(f));
}

static void on_answer(struct front *f, enum ticket_kind kind, const struct owner_answer *answer,
                      struct owner_now now)
{
    if (kind == TICKET_FAILOVER) {
        front_failover_answer(f, answer, now);
    } else if (kind == TICKET_APPS) {
        reconciler_answer(f, answer->ticket, answer);
    }
}

static void on_unanswered(struct front *f, enum ticket_kind kind, uint64_t ticket, bool sent,
                          struct owner_now now)
{
    if (kind == TICKET_FAILOVER) {
        front_failover_unanswered(f, ticket, sent, now);
    } else if (kind == TICKET_APPS) {
        reconciler_answer(f, ticket, NULL);
    }
}

static void abandon(struct front *f, struct owner_now now)
{
    (void)now;
    reconciler_close(f);
    release_fetch_abandon(f);
}

static void destroy(struct front *f)
{
    host_ports_destroy(f);
    launched_destroy(f);
    front_failover_destroy(f);
    reconciler_destroy(f);
    runtime_needs_destroy(apps_state(f)->runtime_needs);
}

const struct feature apps_feature = {
    .methods =
        FEATURE_METHODS(app_change_methods, app_read_methods, release_copy_methods, release_methods,
                        release_serve_methods, stage_methods, trash_methods, user_methods),
    .state_size = sizeof(struct apps_state),
    .create = create,
    .turn = turn,
    .deadline = deadline,
    .answer = on_answer,
    .unanswered = on_unanswered,
    .abandon = abandon,
    .close = reconciler_close,
    .destroy = destroy,
};
