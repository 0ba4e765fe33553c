#include "node/standby/core/entry.h"

static void set_primary(Fly__V1__AppStandby *entry, uint32_t slice, uint64_t epoch)
{
    if (slice != entry->primary) {
        entry->standby = entry->primary;
    }
    entry->primary = slice;
    entry->epoch = epoch;
    entry->armed = false;
    entry->fence = 0;
    entry_end_move(entry, "");
}

void entry_promote(Fly__V1__AppStandby *entry, uint32_t slice)
{
    set_primary(entry, slice, entry->epoch + 1);
}

void entry_pair(Fly__V1__AppStandby *entry, uint32_t slice, uint64_t random)
{
    entry->pairing = entry->standby == 0 ? random : entry->pairing;
    entry->standby = slice;
}

void entry_end_move(Fly__V1__AppStandby *entry, const char *failure)
{
    entry->move = 0;
    entry->failure = (char *)(uintptr_t)failure;
    entry->standby = entry->interval_ms != 0 ? entry->standby : 0;
}

void entry_turn_off(Fly__V1__AppStandby *entry)
{
    entry->paused_interval_ms = entry->paused_failover_s = 0;
    entry->interval_ms = 0;
    entry->failover_s = 0;
    entry->suspended = false;
    entry->armed = false;
    entry->fence = 0;
    entry_end_move(entry, "");
}

bool entry_can_promote(const Fly__V1__AppStandby *entry, const Fly__V1__StandbyReport *report)
{
    return entry->standby != 0 && report->time_ms != 0 && report->epoch == entry->epoch &&
           report->primary == entry->primary;
}

uint32_t entry_failover_s(const Fly__V1__AppStandby *entry)
{
    return entry->suspended ? 0 : entry->failover_s;
}

bool entry_suits_store(const Fly__V1__AppStandby *entry, enum entry_store store)
{
    return entry->suspended ? store != ENTRY_STORE_LASTS
                            : store != ENTRY_STORE_ENDS || entry->failover_s == 0;
}

static bool arms(const Fly__V1__AppStandby *entry, const Fly__V1__StandbyReport *report)
{
    return !entry->armed && entry_failover_s(entry) != 0 && report->lease_s == entry->failover_s &&
           report->epoch == entry->epoch;
}

static bool ends_move(const Fly__V1__AppStandby *entry, const Fly__V1__StandbyReport *report)
{
    return entry->move != 0 && report->failed_move == entry->move;
}

static bool outlasts_lease(const Fly__V1__AppStandby *entry, const Fly__V1__StandbyReport *report)
{
    return entry->fence != 0 && report->fence == entry->fence && !report->stale &&
           entry_can_promote(entry, report);
}

bool entry_needs_decision(const Fly__V1__AppStandby *entry, const Fly__V1__StandbyReport *report)
{
    return report->epoch > entry->epoch || arms(entry, report) || ends_move(entry, report) ||
           outlasts_lease(entry, report);
}

bool entry_is_steady(const Fly__V1__AppStandby *entry, bool primary_away)
{
    return entry->fence == 0 && !(entry->armed && primary_away);
}

static enum entry_change hear(Fly__V1__AppStandby *entry, const struct entry_witness *witness,
                              bool in_etcd)
{
    if (in_etcd && witness->slice == entry->standby && outlasts_lease(entry, witness->report)) {
        entry_promote(entry, witness->slice);
        return ENTRY_PROMOTED;
    }
    if (witness->slice == entry->primary && ends_move(entry, witness->report)) {
        entry_end_move(entry, witness->report->failure);
        return ENTRY_MOVE_FAILED;
    }
    if (witness->slice == entry->primary && witness->current && arms(entry, witness->report)) {
        entry->armed = true;
        return ENTRY_ADJUSTED;
    }
    return ENTRY_UNCHANGED;
}

static enum entry_change follow_store(Fly__V1__AppStandby *entry, enum entry_store store)
{
    if (entry_suits_store(entry, store)) {
        return ENTRY_UNCHANGED;
    }
    entry->suspended = !entry->suspended;
    entry->armed = false;
    entry->fence = 0;
    return entry->suspended ? ENTRY_SUSPENDED : ENTRY_RESUMED;
}

enum entry_change entry_plan(Fly__V1__AppStandby *entry, const struct entry_view *view)
{
    const bool in_etcd = view->store != ENTRY_STORE_ABSENT;
    const Fly__V1__StandbyReport *latest = NULL;
    bool promotable = false;
    bool stale = false;

    for (size_t i = 0; i < view->count; i++) {
        const Fly__V1__StandbyReport *report = view->witnesses[i].report;
        if (report->primary != 0 &&
            report->epoch > (latest != NULL ? latest->epoch : entry->epoch)) {
            latest = report;
        }
        promotable = promotable || entry_can_promote(entry, report);
        stale = stale || report->stale;
    }
    if (latest != NULL) { /* a handover, or a promotion that another change has superseded */
        set_primary(entry, latest->primary, latest->epoch);
        return ENTRY_MOVED;
    }
    if (entry->fence != 0 && !view->primary_away) {
        entry->fence = 0;
        return ENTRY_ADJUSTED;
    }
    for (size_t i = 0; i < view->count; i++) {
        const enum entry_change change = hear(entry, &view->witnesses[i], in_etcd);
        if (change != ENTRY_UNCHANGED) {
            return change;
        }
    }
    const bool fails_over = in_etcd && entry->armed && view->primary_away && promotable;
    if (fails_over && entry->fence == 0) {
        entry->fence = view->random;
        return ENTRY_ADJUSTED;
    }
    return fails_over && !stale ? ENTRY_UNCHANGED : follow_store(entry, view->store);
}
