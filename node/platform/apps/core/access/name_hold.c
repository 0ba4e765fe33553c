#include "node/platform/apps/core/access/name_hold.h"

struct name_hold name_hold_of(const Fly__V1__App *app)
{
    if (app->name_hold != NULL) {
        return (struct name_hold){app->name_hold->destroyed_ms, app->name_hold->n_destroyed_ms};
    }
    if (app->trashed != NULL && app->trashed->release != NULL) {
        return (struct name_hold){&app->trashed->destroyed_ms, 1};
    }
    return (struct name_hold){NULL, 0};
}

/* A draft has at most one such change. */
static void rewrite(struct app_draft *d, int64_t added_ms, int64_t removed_ms)
{
    const struct name_hold old = name_hold_of(&d->app);
    size_t count = 0;

    if (added_ms != 0) {
        d->hold_times[count++] = added_ms;
    }
    for (size_t i = 0; i < old.count && count < APP_NAME_HOLDS_MAX; i++) {
        if (old.destroyed_ms[i] != removed_ms) {
            d->hold_times[count++] = old.destroyed_ms[i];
        }
    }
    d->name_hold = (Fly__V1__AppNameHold)FLY__V1__APP_NAME_HOLD__INIT;
    d->name_hold.destroyed_ms = d->hold_times;
    d->name_hold.n_destroyed_ms = count;
    d->app.name_hold = &d->name_hold;
    d->changed = d->changed || added_ms != 0 || count != old.count;
}

void name_hold_add(struct app_draft *d, int64_t destroyed_ms)
{
    rewrite(d, destroyed_ms, 0);
}

void name_hold_remove(struct app_draft *d, int64_t destroyed_ms)
{
    rewrite(d, 0, destroyed_ms);
}
