#include "node/platform/apps/host/host.h"

#include "node/platform/apps/host/feature_state.h"
#include "node/platform/apps/host/progress.h"
#include "node/platform/apps/records/local.h"

enum { CHECK_MS = 3000 };

bool apps_host_stores(const struct front *f, const Fly__V1__App *app,
                      const Fly__V1__AppProcess *process)
{
    const struct app_entry *entry = table_find(&reconciler_of(f)->table, app->name, app->owner);
    const struct stock *stock = progress_find(entry, process->release, process->digest);

    return stock != NULL && stock->state == APP_STOCK_STORED;
}

void reconciler_wake(struct front *f)
{
    reconciler_of(f)->shares_version++;
}

bool reconciler_has_checked(struct front *f, int64_t now_ms)
{
    struct reconciler *r = reconciler_of(f);
    struct app_host_state *state = app_host_state(f);
    bool checked = r->table.count == 0;

    for (size_t i = 0; i < r->led_count && !checked; i++) {
        checked = r->led[i].tag == f->config.tag && local_may_act(r, &r->led[i]) &&
                  state->shares_seen == r->shares_version &&
                  state->records_seen == r->table.changes && state->flight_count == 0 &&
                  !state->awaits_disk;
    }
    state->checking_ms = state->checking_ms != 0 ? state->checking_ms : now_ms;
    checked = checked || now_ms - state->checking_ms >= CHECK_MS;
    state->checking_ms = checked ? 0 : state->checking_ms;
    return checked;
}
