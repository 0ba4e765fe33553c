/* feature - event streams to clients, and the stored history of this node's slice. */
#include <stdlib.h>

#include "node/events/feature_state.h"
#include "node/events/front_history.h"
#include "node/events/front_watch_parts.h"
#include "node/events/stored_events.h"
#include "node/events/watch.h"
#include "node/server/handler.h"
#include "node/slice/history/history_store.h"
#include "proto/base/clock.h"

extern const struct front_method lab_usage_methods[], watch_methods[];

static void create(struct front *f)
{
    struct events_state *s = events_state(f);

    fly_list_init(&s->watchers);
    fly_list_init(&s->first_pages);
    s->batches = watch_batches_create(fly_rng_next(&f->rng));
    s->watch_due_ms = INT64_MAX;
    if (f->config.state != NULL && f->config.tag != 0) {
        s->history = history_store_create(f->config.state);
    }
}

static void tick(struct front *f, struct owner_now now)
{
    struct history_store *history = events_state(f)->history;

    front_watch_turn(f, now);
    front_history_tick(f, now.boot_ms);
    if (history != NULL) {
        history_store_turn(history, router_owner(f->config.router, f->config.tag), now.boot_ms);
    }
}

static int64_t deadline(const struct front *f)
{
    const struct events_state *s = events_state(f);
    const int64_t store_ms =
        s->history != NULL ? history_store_deadline(s->history, fly_clock_boot_ms()) : INT64_MAX;

    return earlier_ms(earlier_ms(s->watch_due_ms, front_history_deadline(f)), store_ms);
}

static void stop(struct front *f)
{
    front_watch_stop(f, FLY_UNAVAILABLE, "the node is stopping");
    front_history_tick(f, INT64_MAX);
}

uint32_t front_watch_count(const struct front *f)
{
    return events_state(f)->watcher_count;
}

static bool idle(const struct front *f)
{
    return front_watch_count(f) == 0;
}

static void destroy(struct front *f)
{
    history_store_destroy(events_state(f)->history);
    free(events_state(f)->members);
    watch_batches_destroy(events_state(f)->batches);
}

const struct feature events_feature = {
    .methods =
        FEATURE_METHODS(history_methods, stored_events_methods, lab_usage_methods, watch_methods),
    .state_size = sizeof(struct events_state),
    .create = create,
    .tick = tick,
    .deadline = deadline,
    .stop = stop,
    .idle = idle,
    .destroy = destroy,
};
