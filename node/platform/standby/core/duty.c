#include "node/platform/standby/core/duty.h"

#include "node/platform/standby/core/synchrony.h"
#include "proto/model/failover.h"

enum {
    LEASE_MARGIN_MS = 1000,
    ASK_MS = 1000,
    STOCK_MS = 1000,
    FENCED_READ_MS = 1000, /* between two checks of the quorum by a standby */
};

static bool is_named(const struct duty_facts *f)
{
    return f->entry != NULL && f->entry->primary == f->self;
}

static bool has_role(const struct duty_facts *f, Fly__V1__StandbyRole role)
{
    return f->copy != NULL && f->copy->role == role;
}

static bool is_moving(const struct duty *d)
{
    return d->move != 0 && d->move != d->failed_move;
}

bool duty_is_doomed(const struct duty *d, const Fly__V1__StandbyCopy *copy)
{
    return d->dispensable && d->dispensable_round == copy_round(copy);
}

/* --- the right to write --- */

bool duty_is_deposed(const struct duty *d, const struct duty_facts *f)
{
    const Fly__V1__AppStandby *e = f->entry;

    return has_role(f, ROLE_PRIMARY) &&
           (d->rival_epoch > f->copy->epoch ||
            (e != NULL &&
             (e->epoch > f->copy->epoch || (e->epoch == f->copy->epoch && e->primary != f->self))));
}

/* No other host can have been promoted: none has a complete copy of the record's epoch. */
static bool is_unrivalled(const struct duty_facts *f)
{
    if (f->copy == NULL) {
        return true;
    }
    return has_role(f, ROLE_PRIMARY) ? !f->copy->shared
                                     : copy_is_complete(f->copy) && !f->copy->round->last;
}

static void observe_lease(struct duty *d, const struct duty_facts *f, bool new_epoch)
{
    const Fly__V1__AppStandby *e = f->entry;

    if (new_epoch || e->standby != d->lag_peer) {
        d->lag_peer = e->standby;
        d->lag_peer_ms = f->now_ms;
        d->copied_ms = d->round_began_ms = 0;
    }
    if (new_epoch || e->standby != f->self || !e->armed || e->fence != 0) {
        d->renewed_ms = f->now_ms;
    }
    if (e->fence != d->fence) {
        d->fence = e->fence;
        d->fence_ms = d->fence_count_ms = f->now_ms;
    }
    if (f->now_ms - d->read_ms > DUTY_FRESH_MS && f->now_ms - d->fence_ms > DUTY_FRESH_MS) {
        d->fence_count_ms = 0;
    }
    if (new_epoch || entry_failover_s(e) == 0 || !has_role(f, ROLE_PRIMARY)) {
        d->lapses = (struct lapses){.count = 0};
    } else if (!e->armed) { /* the lease that arms the failover may be the first to be lost */
        d->lapses = (struct lapses){.lease_end_ms = d->lapses.lease_end_ms};
    }
    lapses_observe(&d->lapses, duty_renews(d, f), failover_lease_ms(e->failover_s), f->now_ms);
    quorum_watch_observe(&d->quorum_watch, failover_lease_ms(e->failover_s), f->now_ms);
}

static bool shows_stamp(const Fly__V1__StandbyCopy *copy, struct duty_stamp stamp)
{
    return copy != NULL && copy->round != NULL && stamp.wall_ms != 0 &&
           copy->round->time_ms == stamp.wall_ms;
}

void duty_stamp_round(struct duty *d, struct duty_stamp stamp)
{
    d->arrived = stamp;
}

bool duty_age_is_estimated(const struct duty *d, const struct duty_facts *f)
{
    return !shows_stamp(f->copy, d->applied);
}

int64_t duty_copy_age_ms(const struct duty *d, const struct duty_facts *f)
{
    return duty_age_is_estimated(d, f) ? f->wall_ms - f->copy->round->time_ms
                                       : f->now_ms - d->applied.boot_ms;
}

bool duty_move_is_obsolete(const struct duty_facts *f)
{
    return is_named(f) && f->stays_on && f->entry->move != 0 &&
           f->entry->move == f->entry->shutdown_move;
}

void duty_observe(struct duty *d, const struct duty_facts *f)
{
    const Fly__V1__AppStandby *e = f->entry;

    if (shows_stamp(f->copy, d->arrived)) {
        d->applied = d->arrived;
    }
    if (e == NULL) {
        return;
    }
    const bool appointed = d->seen_epoch != 0 && e->epoch > d->seen_epoch;
    const bool writes = has_role(f, ROLE_PRIMARY) && f->copy->tracked && f->copy->in_use;
    if (is_named(f) && (writes || (!f->quorum && (appointed || is_unrivalled(f))))) {
        d->confirmed_epoch = e->epoch;
    }
    observe_lease(d, f, e->epoch != d->seen_epoch);
    if (e->epoch != d->seen_epoch) {
        d->seen_epoch = e->epoch;
        d->retry_ms = d->round_ms = 0;
        d->protector = 0;
        d->lease_s = 0;
        d->dispensable = false;
    }
    if (e->move != d->move) {
        d->move = e->move;
        d->failing = false;
        d->retry_ms = 0;
        d->move_rounds = 0;
        d->peer_unpaired = false;
        d->may_seal = d->delivered = false;
    }
    if (duty_move_is_obsolete(f)) {
        d->failed_move = e->move;
    }
    synchrony_observe(d, f);
}

bool duty_needs_proof(const struct duty *d, const struct duty_facts *f)
{
    if (!f->quorum || f->entry == NULL || f->disk_failed) {
        return false;
    }
    if (!is_named(f)) {
        const bool misses_renewals =
            f->entry->armed && quorum_watch_needs_read(&d->quorum_watch, f->now_ms);
        return (f->entry->fence != 0 || misses_renewals) && has_role(f, ROLE_STANDBY) &&
               f->now_ms - d->read_ms >= FENCED_READ_MS;
    }
    if (f->copy == NULL && f->entry->standby == 0) {
        return false;
    }
    if (f->copy != NULL && f->copy->stream != NULL && d->read_epoch != f->entry->epoch) {
        return true;
    }
    return d->confirmed_epoch != f->entry->epoch ||
           (entry_failover_s(f->entry) != 0 &&
            (d->proof_epoch != f->entry->epoch || f->now_ms - d->proof_ms >= DUTY_PROOF_MS));
}

void duty_proved(struct duty *d, const struct duty_facts *f, int64_t asked_ms)
{
    if (f->entry == NULL || f->disk_failed) {
        return;
    }
    d->read_epoch = f->entry->epoch;
    d->read_ms = asked_ms;
    d->quorum_watch.proof_ms = f->now_ms;
    if (d->fence_count_ms == 0) {
        d->fence_count_ms = f->now_ms;
    }
    if (is_named(f) && f->entry->fence == 0) {
        d->confirmed_epoch = d->proof_epoch = f->entry->epoch;
        d->proof_ms = asked_ms;
    }
}

bool duty_renews(const struct duty *d, const struct duty_facts *f)
{
    return is_named(f) && entry_failover_s(f->entry) != 0 && !f->disk_failed && !f->agent_silent &&
           d->read_epoch == f->entry->epoch && f->now_ms - d->read_ms <= DUTY_FRESH_MS;
}

void duty_hear_renewal(struct duty *d, const struct duty_facts *f, uint32_t primary)
{
    if (f->entry != NULL && f->entry->primary == primary) {
        d->renewed_ms = d->quorum_watch.proof_ms = f->now_ms;
    }
}

/* The lease counts from the last proof, but not from a time at which the promise did not hold. */
static int64_t lease_start_ms(const struct duty *d, const struct duty_facts *f)
{
    const int64_t promised_until_ms = d->copied_ms + f->entry->promised_lag_ms;

    if (f->entry->promised_lag_ms == 0) {
        return d->proof_ms;
    }
    if (d->copied_ms == 0) {
        return INT32_MIN;
    }
    return promised_until_ms < d->proof_ms ? promised_until_ms : d->proof_ms;
}

int64_t duty_lease_ms(const struct duty *d, const struct duty_facts *f)
{
    const Fly__V1__AppStandby *e = f->entry;

    if (!is_named(f) || d->confirmed_epoch != e->epoch || d->rival_epoch > e->epoch ||
        f->disk_failed || duty_is_deposed(d, f) || (f->copy != NULL && f->copy->epoch > e->epoch)) {
        return 0;
    }
    if (entry_failover_s(e) == 0) {
        return STANDBY_NO_LEASE;
    }
    const int64_t until_ms = lease_start_ms(d, f) + failover_lease_ms(e->failover_s);
    return d->proof_epoch == e->epoch && until_ms > f->now_ms + LEASE_MARGIN_MS ? until_ms : 0;
}

/* --- steps --- */

uint32_t duty_peer(const struct duty_facts *f)
{
    if (f->entry == NULL || (is_named(f) && f->entry->standby == 0)) {
        return f->copy != NULL ? f->copy->peer : 0;
    }
    return is_named(f) ? f->entry->standby : f->entry->primary;
}

static enum duty_step await_right(const struct duty_facts *f)
{
    return f->quorum ? DUTY_WAIT : DUTY_ASK;
}

static enum duty_step next_round(struct duty *d, const struct duty_facts *f)
{
    const bool urgent = is_moving(d) || d->round_peer != f->entry->standby;

    if (d->round_ms - f->now_ms > (int64_t)f->entry->interval_ms + STANDBY_INTERVAL_MS) {
        d->round_ms = f->now_ms; /* the interval was shortened */
    }
    if (!urgent && (f->now_ms < d->round_ms || f->entry->interval_ms == 0)) {
        return DUTY_WAIT;
    }
    d->round_peer = f->entry->standby;
    d->round_began_ms = f->now_ms;
    d->round_ms = f->now_ms + f->entry->interval_ms;
    return DUTY_ROUND;
}

/* Without a quorum, the target of an abandoned move may be promoted until it knows of the end. */
static enum duty_step leave(const struct duty *d, const struct duty_facts *f)
{
    if (f->quorum || f->entry->failure[0] == '\0' || !f->copy->shared || d->peer_unpaired) {
        return DUTY_RELEASE;
    }
    return (!f->copy->tracked || f->copy->sealed) && duty_lease_ms(d, f) != 0 ? DUTY_TRACK
                                                                              : DUTY_ASK;
}

static enum duty_step lead(struct duty *d, const struct duty_facts *f)
{
    const Fly__V1__StandbyCopy *c = f->copy;

    if (duty_is_deposed(d, f)) {
        return DUTY_RETIRE;
    }
    if (f->entry == NULL) {
        return !f->synced ? DUTY_WAIT : d->peer_answered || !c->shared ? DUTY_RELEASE : DUTY_ASK;
    }
    if (f->entry->epoch < c->epoch) {
        return DUTY_WAIT; /* the coordinator corrects the record */
    }
    if (synchrony_holds(d, f)) {
        return DUTY_WAIT;
    }
    if (f->entry->standby == 0) {
        return leave(d, f);
    }
    if (f->regroups) {
        return duty_lease_ms(d, f) != 0 ? DUTY_REGROUP : await_right(f);
    }
    if (is_moving(d) && c->sealed && d->delivered) {
        return DUTY_HAND_OVER;
    }
    const bool lacks_relay = f->entry->sync && !c->relayed && !d->streams.asked_for_relay;
    if (!c->tracked || ((c->sealed || lacks_relay) && !is_moving(d))) {
        d->streams.asked_for_relay = lacks_relay && duty_lease_ms(d, f) != 0;
        d->may_seal = d->delivered = false;
        return duty_lease_ms(d, f) != 0 ? DUTY_TRACK : await_right(f);
    }
    if (d->confirmed_epoch != c->epoch) {
        return await_right(f);
    }
    if (synchrony_begins_stream(d, f)) {
        return DUTY_STREAM;
    }
    return is_moving(d) && d->may_seal && !c->sealed ? DUTY_SEAL : next_round(d, f);
}

static enum duty_step follow(const struct duty *d, const struct duty_facts *f)
{
    const Fly__V1__AppStandby *e = f->entry;
    const Fly__V1__StandbyCopy *c = f->copy;

    if (e == NULL) {
        return f->synced ? DUTY_RETIRE : DUTY_WAIT;
    }
    if (is_named(f) && e->epoch > c->epoch) {
        return duty_lease_ms(d, f) != 0 ? DUTY_ACTIVATE : await_right(f);
    }
    if (e->epoch < c->epoch || e->standby == f->self || is_named(f)) {
        return DUTY_WAIT;
    }
    if (c->handed_over && c->peer != e->primary) {
        return DUTY_RETIRE;
    }
    /* Nobody can promote this copy or dismiss it any more, and it may be the last one. As a
     * standby, it would keep every VM with these volumes waiting on this host. */
    if (f->primary_is_forgotten && e->standby == 0) {
        return DUTY_RETIRE;
    }
    if (!duty_is_doomed(d, c)) {
        return DUTY_ASK;
    }
    return f->primary_is_alive ? DUTY_DROP : DUTY_WAIT; /* it may have died since its answer */
}

enum duty_step duty_next(struct duty *d, const struct duty_facts *f)
{
    d->streams.starting = false;
    if (f->now_ms < d->retry_ms || f->disk_failed) {
        return DUTY_WAIT;
    }
    if (f->copy == NULL) {
        return duty_lease_ms(d, f) != 0 && f->entry->standby != 0 ? DUTY_ADOPT : DUTY_WAIT;
    }
    return has_role(f, ROLE_PRIMARY)   ? lead(d, f)
           : has_role(f, ROLE_STANDBY) ? follow(d, f)
                                       : DUTY_RETIRE;
}

static void round_done(struct duty *d, const struct duty_facts *f, const struct duty_outcome *o)
{
    d->copied_ms = d->round_began_ms;
    if (!o->complete) {
        d->round_ms = 0;
        return;
    }
    d->protector = d->round_peer;
    if (!is_moving(d) || f->entry == NULL || d->round_peer != f->entry->standby) {
        return;
    }
    d->move_rounds++;
    d->delivered = o->last;
    d->may_seal = o->stocked && (o->took_ms <= DUTY_QUICK_MS || d->move_rounds >= DUTY_MOVE_ROUNDS);
    d->retry_ms = o->stocked || o->last ? 0 : f->now_ms + STOCK_MS;
}

void duty_done(struct duty *d, const struct duty_facts *f, enum duty_step step,
               const struct duty_outcome *o)
{
    if (step == DUTY_ASK) {
        const bool decided = o->ok && (d->peer_unpaired || d->dispensable ||
                                       (duty_lease_ms(d, f) != 0 && f->entry->standby != 0));
        d->retry_ms = decided ? 0 : f->now_ms + ASK_MS;
        return;
    }
    synchrony_note_step(d, step, o);
    if (step == DUTY_STREAM) {
        return;
    }
    if (step == DUTY_TRACK || step == DUTY_ACTIVATE) {
        d->lease_s = 0;
    }
    if (step == DUTY_REGROUP) {
        d->round_ms = 0;
    }
    if (o->ok) {
        d->failing = false;
        if (step == DUTY_ROUND) {
            round_done(d, f, o);
        }
        return;
    }
    /* While the volumes are sealed the app is down, so the first failure ends the move. */
    const bool stopped = step == DUTY_SEAL || step == DUTY_HAND_OVER || o->last;
    d->failing_ms = d->failing ? d->failing_ms : f->now_ms;
    d->failing = true;
    if (is_moving(d) && (stopped || f->now_ms - d->failing_ms >= DUTY_MOVE_MS)) {
        d->failed_move = d->move;
    }
    d->may_seal = d->delivered = false;
    d->round_ms = f->now_ms + (o->took_ms < STANDBY_INTERVAL_MS ? o->took_ms : STANDBY_INTERVAL_MS);
    d->retry_ms = stopped ? 0 : f->now_ms + DUTY_RETRY_MS;
}

/* --- other hosts --- */

void duty_heard(struct duty *d, const struct duty_facts *f,
                const Fly__V1__StandbyExchangeReply *reply, uint64_t round)
{
    d->peer_answered = true;
    if (reply->primary != f->self && reply->epoch > d->rival_epoch) {
        d->rival_epoch = reply->epoch;
    }
    if (f->entry == NULL || reply->epoch != f->entry->epoch) {
        return;
    }
    if (!f->quorum && is_named(f) && reply->primary == f->self) {
        d->confirmed_epoch = reply->epoch;
    }
    d->peer_unpaired = reply->unpaired && reply->primary == f->self && f->entry->standby == 0;
    d->dispensable = reply->dispensable;
    d->dispensable_round = round;
}

bool duty_admits(const struct duty_facts *f, const Fly__V1__StandbyRound *round)
{
    return f->entry != NULL && f->entry->standby == f->self && round->epoch == f->entry->epoch &&
           round->primary == f->entry->primary;
}

void duty_answer(const struct duty *d, const struct duty_facts *f, uint32_t asker, bool present,
                 Fly__V1__StandbyExchangeReply *reply)
{
    const Fly__V1__AppStandby *e = f->entry;
    const Fly__V1__StandbyCopy *c = f->copy;

    if (e != NULL) {
        reply->epoch = e->epoch;
        reply->primary = e->primary;
        reply->unpaired = e->standby == 0;
    }
    if (c != NULL && c->epoch > reply->epoch) {
        reply->epoch = c->epoch;
        reply->primary = c->role == ROLE_PRIMARY ? f->self : c->peer;
    }
    if (!is_named(f) || !present || e->standby == asker) {
        return;
    }
    reply->dispensable = c == NULL
                             ? e->standby == 0
                             : c->role == ROLE_PRIMARY && c->epoch == e->epoch && !c->sealed &&
                                   e->standby != 0 && d->protector == e->standby;
}
