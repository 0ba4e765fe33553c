#include "node/platform/standby/expiry.h"

#include "node/platform/apps/core/standby/groups.h"
#include "node/platform/apps/records/apps.h"
#include "node/platform/standby/calls.h"
#include "node/platform/standby/core/lead.h"
#include "node/platform/standby/core/loss.h"
#include "node/platform/standby/table.h"
#include "proto/base/clock_watch.h"
#include "proto/base/log.h"

enum { LOOK_MS = 10000 };

static const Fly__V1__AppStandby *entry_of(const struct standby *s,
                                           const Fly__V1__StandbyCopy *copy)
{
    return groups_entry(apps_find(s->front, copy->owner, copy->app), copy->id);
}

static int64_t expiry_by(const struct standby *s, const Fly__V1__StandbyCopy *copy,
                         const struct timeline *timeline)
{
    const int64_t expires_ms = lead_expiry_ms(copy, s->front->config.tag, entry_of(s, copy),
                                              s->list->copies, s->list->n_copies);

    return lead_certain_expiry_ms(copy, expires_ms, timeline);
}

int64_t expiry_of(const struct standby *s, const Fly__V1__StandbyCopy *copy)
{
    const struct timeline timeline = clock_watch_timeline();

    return expiry_by(s, copy, &timeline);
}

/* `g` may be NULL. */
static bool has_current_copy(struct group *g, const Fly__V1__AppStandby *entry)
{
    if (g == NULL || !copy_is_complete(g->copy)) {
        return false;
    }
    const struct duty_facts facts = group_facts(g);
    return !duty_age_is_estimated(&g->duty, &facts) &&
           duty_copy_age_ms(&g->duty, &facts) < loss_bound_ms(entry);
}

/* An old copy may be all that is left, so it stays while the group lacks one of its two hosts. */
static bool is_spare(const struct standby *s, const Fly__V1__StandbyCopy *old)
{
    const Fly__V1__AppStandby *entry = entry_of(s, old);
    const struct gossip_member *primary =
        directory_host(s->front->config.directory, entry->primary);
    const struct gossip_member *standby =
        directory_host(s->front->config.directory, entry->standby);

    if (!entry->armed || entry->fence != 0 || primary == NULL || !directory_serves(primary) ||
        standby == NULL || !directory_serves(standby)) {
        return false;
    }
    return entry->standby != s->front->config.tag ||
           has_current_copy(group_find(s, old->id), entry);
}

static void on_removed(void *user, uint64_t context, const Fly__V1__StandbyAnswer *answer,
                       const char *error)
{
    (void)context;
    (void)answer;
    if (error != NULL) {
        fly_log_warn("standby.failed", F_STR("app", ""), F_STR("error", error));
    }
    groups_want_list(user);
}

int64_t expiry_turn(struct standby *s, int64_t now_ms)
{
    bool any = false;

    if (s->list == NULL || !apps_synced(s->front)) {
        return s->list == NULL ? INT64_MAX : now_ms + LOOK_MS;
    }
    if (now_ms < s->expiry_ms) {
        return s->expiry_ms;
    }
    s->expiry_ms = now_ms + LOOK_MS;
    const struct timeline timeline = clock_watch_timeline();
    for (size_t i = 0; i < s->list->n_copies; i++) {
        Fly__V1__StandbyCopy *copy = s->list->copies[i];
        const int64_t expires_ms = expiry_by(s, copy, &timeline);
        any = any || expires_ms != 0;
        if (expires_ms != 0 && expires_ms <= timeline_wall_ms(&timeline) && is_spare(s, copy)) {
            Fly__V1__StandbyOrder order = FLY__V1__STANDBY_ORDER__INIT;
            order.verb = STANDBY_VERB(REMOVE);
            order.copy = copy;
            order.name = (char *)(uintptr_t)copy_name(copy);
            order.keep_snapshots = true;
            fly_log_info("standby.step", F_STR("app", copy->app), F_STR("step", "expire"),
                         F_U64("epoch", copy->epoch));
            calls_order(s, &order, on_removed, s, 0);
        }
    }
    return any ? s->expiry_ms : INT64_MAX;
}
