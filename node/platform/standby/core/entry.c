#include "node/platform/standby/core/entry.h"

#include "node/platform/standby/core/lapse.h"
#include "node/platform/standby/core/loss.h"

void entry_lift_fence(Fly__V1__AppStandby *entry)
{
    entry->fence = 0;
    entry->standby_unfit = false;
    entry->forced_by = "";
}

bool entry_is_forced(const Fly__V1__AppStandby *entry)
{
    return entry->fence != 0 && entry->forced_by[0] != '\0';
}

static void mark_stale(Fly__V1__AppStandby *entry, uint64_t next_stream)
{
    entry->stream = next_stream;
    entry->stream_current = false;
}

static void forget_lag(Fly__V1__AppStandby *entry)
{
    mark_stale(entry, 0);
    entry->promised_lag_ms = 0;
    entry->excess_lag_ms = 0;
    entry->standby_shut_down = false;
}

static void set_primary(Fly__V1__AppStandby *entry, uint32_t slice, uint64_t epoch)
{
    if (slice != entry->primary) {
        entry->standby = entry->primary;
    }
    entry->primary = slice;
    entry->epoch = epoch;
    entry->primary_unheard = false;
    entry->armed = false;
    entry->shutting_down = false;
    entry_lift_fence(entry);
    forget_lag(entry);
    entry_end_move(entry, "");
}

void entry_promote(Fly__V1__AppStandby *entry, uint32_t slice)
{
    set_primary(entry, slice, entry->epoch + 1);
}

void entry_pair(Fly__V1__AppStandby *entry, uint32_t slice, uint64_t random)
{
    if (slice != entry->standby) {
        forget_lag(entry);
    }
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
    entry->paused_interval_ms = entry->paused_failover_s = entry->paused_max_loss_ms = 0;
    entry->max_loss_ms = 0;
    entry->sync = false;
    entry->primary_unheard = false;
    entry->failback_epoch = 0;
    entry->interval_ms = 0;
    entry->failover_s = 0;
    entry->suspended = false;
    entry->armed = false;
    entry->shutting_down = false;
    entry_lift_fence(entry);
    forget_lag(entry);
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

bool entry_streams(const Fly__V1__AppStandby *entry)
{
    return entry->sync && entry_failover_s(entry) != 0;
}

Fly__V1__StandbySync entry_sync_state(const Fly__V1__AppStandby *entry)
{
    if (!entry->sync) {
        return STANDBY_SYNC(OFF);
    }
    return entry->stream_current ? STANDBY_SYNC(CURRENT) : STANDBY_SYNC(STALE);
}

bool entry_is_synchronous(const Fly__V1__AppStandby *entry, const Fly__V1__StandbyReport *copy)
{
    return entry->stream_current && copy->stream == entry->stream;
}

void entry_set_sync(Fly__V1__AppStandby *entry, bool sync)
{
    entry->sync = sync;
    if (!sync) {
        mark_stale(entry, 0);
    }
}

void entry_withdraw(Fly__V1__AppStandby *entry, enum withdrawal withdrawal)
{
    if (withdrawal == WITHDRAW_FENCE) {
        entry_lift_fence(entry);
        entry->primary_unheard = true;
    }
    if (withdrawal >= WITHDRAW_PROMISE) {
        entry->promised_lag_ms = 0;
    }
    if (withdrawal >= WITHDRAW_LAG) {
        entry->excess_lag_ms = entry_failover_s(entry) != 0 ? LOSS_LAG_UNKNOWN : 0;
    }
    if (withdrawal >= WITHDRAW_STREAM) {
        mark_stale(entry, 0);
    }
}

bool entry_bars_failover(const Fly__V1__AppStandby *entry)
{
    const bool is_behind = entry->sync ? !entry->stream_current : entry->excess_lag_ms != 0;

    return is_behind || entry->shutting_down || entry->standby_shut_down;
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
    const bool is_stale = report->stale || (entry->sync && !entry_is_synchronous(entry, report));

    return entry->fence != 0 && report->fence == entry->fence &&
           (!is_stale || entry_is_forced(entry)) && entry_can_promote(entry, report);
}

static bool renews(const Fly__V1__AppStandby *entry, const Fly__V1__StandbyReport *report)
{
    return report->renewal == STANDBY_RENEWAL(WORKS) && report->epoch <= entry->epoch;
}

static bool changes_lag(const Fly__V1__AppStandby *entry, const Fly__V1__StandbyReport *report)
{
    return entry->fence == 0 && renews(entry, report) &&
           (report->promised_lag_ms != entry->promised_lag_ms ||
            report->excess_lag_ms != entry->excess_lag_ms);
}

static bool changes_stream(const Fly__V1__AppStandby *entry, const Fly__V1__StandbyReport *report)
{
    if (!entry_streams(entry) || entry->fence != 0 || !renews(entry, report)) {
        return false;
    }
    if (report->next_stream != 0) {
        return report->next_stream != entry->stream;
    }
    return !entry->stream_current && report->stream_live && report->stream == entry->stream;
}

/* Whether the standby has ended the current stream, and may take over. */
static bool has_cut_off_primary(const Fly__V1__AppStandby *entry,
                                const Fly__V1__StandbyReport *report)
{
    return entry->armed && report->stream_silent && !report->stale &&
           entry_is_synchronous(entry, report) && entry_can_promote(entry, report);
}

static bool doubts_primary(const Fly__V1__StandbyReport *report)
{
    return report->unrenewed || report->renewal == STANDBY_RENEWAL(DISK_FAILED);
}

bool entry_needs_decision(const Fly__V1__AppStandby *entry, const Fly__V1__StandbyReport *report)
{
    return report->epoch > entry->epoch || arms(entry, report) || ends_move(entry, report) ||
           outlasts_lease(entry, report) || changes_lag(entry, report) ||
           changes_stream(entry, report) || has_cut_off_primary(entry, report) ||
           report->n_lapse_ages_ms >= LAPSES_FOR_MOVE ||
           (entry->fence == 0 ? entry->armed && doubts_primary(report) : renews(entry, report));
}

bool entry_is_steady(const Fly__V1__AppStandby *entry, bool primary_away)
{
    return entry->fence == 0 && !entry->shutting_down && !entry->standby_shut_down &&
           !entry->primary_unheard && !(entry->armed && primary_away);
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
    entry_lift_fence(entry);
    forget_lag(entry);
    return entry->suspended ? ENTRY_SUSPENDED : ENTRY_RESUMED;
}

/* What the reports say, taken together. */
struct findings {
    const struct entry_witness *primary;  /* NULL: it has not reported */
    const Fly__V1__StandbyReport *latest; /* of the highest later epoch; NULL: there is none */
    bool promotable;
    bool refreshed; /* the standby has had a round since its node started */
    bool stale;
    bool doubted;
    bool streaming; /* the standby hears the primary's tracker, which outlives its node */
    bool cut_off;
};

static struct findings collect(const Fly__V1__AppStandby *entry, const struct entry_view *view)
{
    struct findings all = {.doubted = false};

    for (size_t i = 0; i < view->count; i++) {
        const Fly__V1__StandbyReport *report = view->witnesses[i].report;
        if (report->primary != 0 &&
            report->epoch > (all.latest != NULL ? all.latest->epoch : entry->epoch)) {
            all.latest = report;
        }
        if (view->witnesses[i].slice == entry->primary) {
            all.primary = &view->witnesses[i];
        }
        if (view->witnesses[i].slice == entry->standby) {
            all.refreshed = report->time_ms != 0 && !report->age_estimated;
            all.streaming = report->stream_live && entry_is_synchronous(entry, report);
            all.cut_off = has_cut_off_primary(entry, report);
        }
        all.promotable = all.promotable || entry_can_promote(entry, report);
        all.stale = all.stale || report->stale;
        all.doubted = all.doubted || doubts_primary(report);
    }
    all.doubted = all.doubted || (view->primary_away && !all.streaming);
    return all;
}

/* Only membership can speak for a primary that does not report on its lease. */
static bool keeps_role(const Fly__V1__AppStandby *entry, const struct entry_view *view,
                       const struct entry_witness *primary)
{
    if (primary == NULL) {
        return false;
    }
    if (primary->report->renewal == STANDBY_RENEWAL(UNKNOWN)) {
        return !view->primary_away;
    }
    return renews(entry, primary->report) && !primary->runs_no_programs;
}

/* Whether the standby has had a round since the shutdown, or the record says that it is behind. */
static bool has_settled_lag(const Fly__V1__AppStandby *entry, const struct entry_witness *primary)
{
    return entry_failover_s(entry) == 0 || entry->excess_lag_ms != 0 ||
           (primary != NULL && primary->report->promised_lag_ms != 0);
}

/* A host whose disk has failed has no writes to save, so its shutdown does not delay a failover. */
static bool note_shutdown(Fly__V1__AppStandby *entry, const struct entry_view *view,
                          const struct entry_witness *primary)
{
    const bool before = entry->shutting_down;
    const bool failed = primary != NULL && primary->report->renewal == STANDBY_RENEWAL(DISK_FAILED);

    if (view->primary_stops && entry_failover_s(entry) != 0 && !failed) {
        entry->shutting_down = true;
    } else if (view->primary_stays && keeps_role(entry, view, primary) &&
               has_settled_lag(entry, primary)) {
        entry->shutting_down = false;
    }
    return entry->shutting_down != before;
}

/* Without the standby's host, the quorum may end before the primary can record its own shutdown. */
static bool note_standby_shutdown(Fly__V1__AppStandby *entry, const struct entry_view *view,
                                  bool refreshed)
{
    const bool before = entry->standby_shut_down;

    if (view->standby_stops && entry_failover_s(entry) != 0) {
        entry->standby_shut_down = true;
    } else if (view->standby_stays && refreshed) {
        entry->standby_shut_down = false;
    }
    return entry->standby_shut_down != before;
}

/* A promise must be about this version of the record, but any report may withdraw one. */
static bool note_lag(Fly__V1__AppStandby *entry, const struct entry_witness *primary)
{
    if (primary == NULL || !changes_lag(entry, primary->report) ||
        (primary->report->promised_lag_ms != 0 && !primary->current)) {
        return false;
    }
    entry->promised_lag_ms = primary->report->promised_lag_ms;
    entry->excess_lag_ms = primary->report->excess_lag_ms;
    return true;
}

/* Any report may mark the copy as stale. "Current" must be about this version of the record. */
static bool note_stream(Fly__V1__AppStandby *entry, const struct entry_witness *primary)
{
    if (primary == NULL || !changes_stream(entry, primary->report)) {
        return false;
    }
    if (primary->report->next_stream != 0) {
        mark_stale(entry, primary->report->next_stream);
        return true;
    }
    entry->stream_current = primary->current;
    return entry->stream_current;
}

bool entry_primary_may_serve(const Fly__V1__AppStandby *entry, const Fly__V1__StandbyReport *report,
                             bool primary_away)
{
    if (report != NULL && report->renewal != STANDBY_RENEWAL(UNKNOWN)) {
        return report->renewal == STANDBY_RENEWAL(WORKS);
    }
    return !primary_away || entry->primary_unheard;
}

static bool may_fence(const Fly__V1__AppStandby *entry, const struct entry_view *view,
                      const struct entry_witness *primary)
{
    const bool is_barred = view->standby_is_barred || entry_bars_failover(entry);

    return !is_barred || entry_is_forced(entry) ||
           !entry_primary_may_serve(entry, primary != NULL ? primary->report : NULL,
                                    view->primary_away);
}

/* The lag grows while a primary serves without reporting, so the recorded figure no longer holds.
 */
static bool forget_excess_lag(Fly__V1__AppStandby *entry)
{
    if (entry->excess_lag_ms == 0 || entry->excess_lag_ms == LOSS_LAG_UNKNOWN) {
        return false;
    }
    entry->excess_lag_ms = LOSS_LAG_UNKNOWN;
    return true;
}

enum entry_change entry_plan(Fly__V1__AppStandby *entry, const struct entry_view *view)
{
    const bool in_etcd = view->store != ENTRY_STORE_ABSENT;
    const struct findings found = collect(entry, view);

    if (found.latest != NULL) { /* a handover, or a promotion that another change has superseded */
        set_primary(entry, found.latest->primary, found.latest->epoch);
        return ENTRY_MOVED;
    }
    const bool stays = keeps_role(entry, view, found.primary);
    const bool fences = may_fence(entry, view, found.primary);
    const bool lifts =
        entry->fence != 0 && (stays || !fences) && !(entry_is_forced(entry) && found.promotable);
    const bool heard_again = entry->primary_unheard && stays && !view->primary_away;
    if (heard_again) {
        entry->primary_unheard = false;
    }
    if (lifts) {
        entry_lift_fence(entry);
    }
    const bool noted_shutdown = note_shutdown(entry, view, found.primary);
    const bool noted_standby = note_standby_shutdown(entry, view, found.refreshed);
    const bool noted_lag = note_lag(entry, found.primary);
    const bool noted_stream = in_etcd && note_stream(entry, found.primary);
    if (lifts || heard_again || noted_shutdown || noted_standby || noted_lag || noted_stream) {
        return ENTRY_ADJUSTED;
    }
    if (in_etcd && found.cut_off && (found.primary == NULL || entry->fence != 0)) {
        entry_promote(entry, entry->standby);
        return ENTRY_PROMOTED;
    }
    for (size_t i = 0; i < view->count; i++) {
        const enum entry_change change = hear(entry, &view->witnesses[i], in_etcd);
        if (change != ENTRY_UNCHANGED) {
            return change;
        }
    }
    const bool is_lost = entry->fence != 0 || (found.doubted && !stays);
    if (is_lost && !fences && found.primary == NULL && forget_excess_lag(entry)) {
        return ENTRY_ADJUSTED;
    }
    const bool fails_over = in_etcd && entry->armed && is_lost && found.promotable && fences;
    if (fails_over && entry->fence == 0) {
        entry->fence = view->random;
        entry->forced_by = "";
        return ENTRY_ADJUSTED;
    }
    return fails_over && (!found.stale || entry_is_forced(entry))
               ? ENTRY_UNCHANGED
               : follow_store(entry, view->store);
}
