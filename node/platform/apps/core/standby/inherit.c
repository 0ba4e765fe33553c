#include "node/platform/apps/core/standby/inherit.h"

#include "node/platform/apps/core/unit.h"
#include "node/platform/standby/core/entry.h"
#include "proto/model/takeover.h"

/* The primary must take the new lease before a failover may count on it. */
static void set_failover(Fly__V1__AppStandby *entry, uint32_t failover_s)
{
    entry->armed = entry->armed && entry->failover_s == failover_s;
    entry->failover_s = failover_s;
}

static bool keeps_failover(uint32_t own_s, uint32_t inherited_s,
                           const Fly__V1__AppProtection *given)
{
    if (given != NULL && (given->failover_s != 0 || given->takeover_s > inherited_s / 2)) {
        return true;
    }
    return own_s != STANDBY_FAILOVER_S && own_s > inherited_s;
}

void inherit_sync(struct app_draft *d, const struct app_view *v, const Fly__V1__AppProtection *from,
                  const Fly__V1__AppProtection *given)
{
    Fly__V1__AppProtection *own = &d->protection;
    const uint32_t former_s = own->failover_s;

    own->sync = true;
    own->failover_s =
        keeps_failover(former_s, from->failover_s, given) ? former_s : from->failover_s;
    own->takeover_s =
        from->takeover_s <= own->failover_s / 2 ? from->takeover_s : own->failover_s / 2;
    for (size_t i = 0; i < d->app.n_standbys; i++) {
        Fly__V1__AppStandby *entry = &d->standbys[i];
        const bool follows = entry->failover_s == former_s || entry->failover_s < own->failover_s;
        /* A failover that is under way relies on the present lease. */
        if (follows && entry->failover_s != 0 && !unit_is_mirror(entry) && entry->fence == 0 &&
            view_host(v, entry->primary)->up != NULL) {
            set_failover(entry, own->failover_s);
        }
    }
}

void inherit_sync_in_group(const struct app_draft *d, Fly__V1__AppStandby *entry)
{
    if (entry->failover_s < 2 * takeover_seconds(&d->protection)) {
        set_failover(entry, d->protection.failover_s);
    }
    entry_set_sync(entry, true);
}
