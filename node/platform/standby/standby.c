/*
 * standby - this host's duties for the groups of volumes that have a standby: rounds, leases, moves
 * and promotions. node/platform/standby/core/duty.h decides, and the agent does the work. The
 * loop's thread only.
 */
#include <stdlib.h>

#include "node/platform/apps/coordinator/coordinator.h"
#include "node/platform/apps/host/host.h"
#include "node/platform/apps/records/apps.h"
#include "node/platform/apps/records/extensions.h"
#include "node/platform/standby/calls.h"
#include "node/platform/standby/core/synchrony.h"
#include "node/platform/standby/core/withdrawal.h"
#include "node/platform/standby/expiry.h"
#include "node/platform/standby/handoff.h"
#include "node/platform/standby/hooks.h"
#include "node/platform/standby/parts.h"
#include "node/platform/standby/sender.h"
#include "node/platform/standby/streamer.h"
#include "node/platform/standby/table.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"

enum { TICK_MS = 200, ASK_MS = 3000, LEASE_OVER_MS = 1 };

static const struct {
    Fly__V1__StandbyVerb verb;
    const char *name; /* for the log */
} orders[] = {
    [DUTY_ADOPT] = {STANDBY_VERB(ADOPT), "adopt"},
    [DUTY_TRACK] = {STANDBY_VERB(TRACK), "track"},
    [DUTY_SEAL] = {STANDBY_VERB(SEAL), "seal"},
    [DUTY_HAND_OVER] = {STANDBY_VERB(HAND_OVER), "hand_over"},
    [DUTY_ACTIVATE] = {STANDBY_VERB(ACTIVATE), "activate"},
    [DUTY_RELEASE] = {STANDBY_VERB(RELEASE), "release"},
    [DUTY_RETIRE] = {STANDBY_VERB(RETIRE), "retire"},
    [DUTY_DROP] = {STANDBY_VERB(DROP), "drop"},
    [DUTY_REGROUP] = {STANDBY_VERB(REGROUP), "regroup"},
};

/* --- steps --- */

static void end_step(struct group *g, const struct duty_outcome *outcome, const char *error)
{
    const struct duty_facts facts = group_facts(g);
    const uint64_t failed_move = g->duty.failed_move;

    duty_done(&g->duty, &facts, g->step, outcome);
    if (g->duty.failed_move != failed_move) {
        (void)fly_copy_string(g->move_failure, sizeof g->move_failure, error);
    }
    if (g->step == DUTY_STREAM) {
        (void)fly_copy_string(g->stream_failure, sizeof g->stream_failure,
                              outcome->ok ? "" : error);
    } else if (outcome->ok && g->stream_failure[0] != '\0') {
        error = g->stream_failure; /* the rounds between two attempts must not hide it */
    }
    if (g->step != DUTY_ASK) {
        /* a round for the group's former volumes is expected to fail */
        group_set_cause(g, g->step == DUTY_ROUND && facts.regroups ? NULL : error);
        group_changed(g);
    }
    g->step = DUTY_WAIT;
    g->standby->due_ms = 0;
}

static void on_ordered(void *user, uint64_t epoch, const Fly__V1__StandbyAnswer *answer,
                       const char *error)
{
    struct group *g = user;

    (void)answer;
    if (error == NULL) {
        fly_log_info("standby.step", F_STR("app", g->app), F_STR("step", orders[g->step].name),
                     F_U64("epoch", epoch));
    }
    g->renewed_ms = g->permitted_ms = 0;
    end_step(g, &(struct duty_outcome){.ok = error == NULL}, error);
}

static void give_order(struct group *g, const struct duty_facts *facts)
{
    Fly__V1__StandbyOrder order = FLY__V1__STANDBY_ORDER__INIT;
    Fly__V1__StandbyCopy copy = FLY__V1__STANDBY_COPY__INIT;
    Fly__V1__StandbyRound kept = FLY__V1__STANDBY_ROUND__INIT;
    char *staying[STANDBY_VOLUMES_MAX];

    copy.id = g->id;
    copy.owner = g->owner;
    copy.app = g->app;
    if (facts->entry != NULL) {
        copy.epoch = facts->entry->epoch;
        copy.peer = facts->entry->standby;
        order.sync = facts->entry->sync;
    }
    if (facts->entry != NULL &&
        (g->step == DUTY_ADOPT || g->step == DUTY_REGROUP || g->step == DUTY_ACTIVATE)) {
        copy.volumes = facts->entry->volumes;
        copy.n_volumes = facts->entry->n_volumes;
    } else if (g->step == DUTY_RETIRE) {
        copy.volumes = staying;
        copy.n_volumes = handoff_staying(g, facts, staying);
    }
    kept.id = g->duty.dispensable_round;
    order.verb = orders[g->step].verb;
    order.copy = &copy;
    order.round = g->step == DUTY_HAND_OVER ? g->sending.round : &kept;
    order.until_ms = duty_lease_ms(&g->duty, facts);
    calls_order_for(g, &order, on_ordered, copy.epoch);
}

static void on_status(struct group *g, uint64_t round, const Fly__V1__StandbyExchangeReply *reply,
                      const char *error)
{
    const struct duty_facts facts = group_facts(g);

    if (reply != NULL) {
        duty_heard(&g->duty, &facts, reply, round);
    }
    end_step(g, &(struct duty_outcome){.ok = reply != NULL}, error);
}

static void begin_step(struct group *g, const struct duty_facts *facts)
{
    Fly__V1__StandbyExchangeRequest status = FLY__V1__STANDBY_EXCHANGE_REQUEST__INIT;

    g->failure = CAUSE(OTHER);
    g->step = duty_next(&g->duty, facts);
    g->step = handoff_delays(g, g->step) ? DUTY_WAIT : g->step;
    if (g->step == DUTY_ASK) {
        calls_exchange(g, duty_peer(facts), &status, ASK_MS, on_status, copy_round(facts->copy));
    } else if (g->step == DUTY_ROUND) {
        sender_begin(g, facts, end_step);
    } else if (g->step == DUTY_STREAM) {
        streamer_begin(g, facts, facts->entry->stream, end_step);
    } else if (g->step != DUTY_WAIT) {
        give_order(g, facts);
    }
}

/* --- the lease, which no step may delay --- */

static void on_announced(struct group *g, uint64_t context,
                         const Fly__V1__StandbyExchangeReply *reply, const char *error)
{
    (void)g;
    (void)context;
    (void)reply;
    (void)error;
}

/* A renewal is only a read, so the standby would not otherwise notice when renewals stop. */
static void announce_renewal(struct group *g, const struct duty_facts *facts)
{
    Fly__V1__StandbyExchangeRequest request = FLY__V1__STANDBY_EXCHANGE_REQUEST__INIT;

    if (duty_renews(&g->duty, facts) && facts->entry->fence == 0) {
        request.topic = STANDBY_TOPIC(RENEWED);
        calls_exchange(g, facts->entry->standby, &request, ASK_MS, on_announced, 0);
    }
}

static void on_proved(struct store_read *read, bool ok)
{
    struct group *g = FLY_CONTAINER(read, struct group, proof);
    const struct duty_facts facts = group_facts(g);

    if (ok) {
        duty_proved(&g->duty, &facts, g->proof_ms);
        announce_renewal(g, &facts);
    }
    g->proof_ms = 0;
    g->standby->due_ms =
        ok && facts.entry != NULL && facts.entry->fence == 0 ? 0 : g->standby->due_ms;
}

/* 0: the tracker is to be told nothing. */
static int64_t lease_for_tracker(const struct group *g, const struct duty_facts *facts)
{
    if (facts->copy == NULL || facts->copy->role != ROLE_PRIMARY || !facts->copy->tracked) {
        return 0;
    }
    return duty_is_deposed(&g->duty, facts) ? LEASE_OVER_MS : duty_lease_ms(&g->duty, facts);
}

static uint32_t lease_seconds(const struct duty_facts *facts, int64_t until_ms)
{
    return until_ms > LEASE_OVER_MS ? entry_failover_s(facts->entry) : 0;
}

static void on_renewed(void *user, uint64_t until_ms, const Fly__V1__StandbyAnswer *answer,
                       const char *error)
{
    struct group *g = user;

    (void)answer;
    g->renewing = false;
    if (error == NULL) {
        lapses_grant(&g->duty.lapses, (int64_t)until_ms, fly_clock_boot_ms());
    }
}

/* A permit waits behind the agent's other work, but a renewal does not. */
static void renew(struct group *g, const struct duty_facts *facts)
{
    Fly__V1__StandbyOrder order = FLY__V1__STANDBY_ORDER__INIT;

    order.verb = STANDBY_VERB(PERMIT);
    order.only_renews = true;
    order.until_ms = lease_for_tracker(g, facts);
    if (!g->renewing && order.until_ms != 0 && order.until_ms != g->renewed_ms) {
        /* A lease of another length must not arm the failover on the strength of an old permit. */
        g->renewed_s = lease_seconds(facts, order.until_ms);
        g->duty.lease_s = g->duty.lease_s == g->renewed_s ? g->renewed_s : 0;
        g->renewing = true;
        g->renewed_ms = order.until_ms;
        calls_order_for(g, &order, on_renewed, (uint64_t)order.until_ms);
    }
}

static void on_permitted(void *user, uint64_t lease_s, const Fly__V1__StandbyAnswer *answer,
                         const char *error)
{
    struct group *g = user;
    const bool open = error == NULL && answer->present;

    g->permitting = false;
    g->duty.lease_s = open && lease_s == g->renewed_s ? (uint32_t)lease_s : 0;
}

static void permit(struct group *g, const struct duty_facts *facts)
{
    Fly__V1__StandbyOrder order = FLY__V1__STANDBY_ORDER__INIT;
    const Fly__V1__StandbyCopy *copy = facts->copy;

    order.verb = STANDBY_VERB(PERMIT);
    order.until_ms = lease_for_tracker(g, facts);
    if (g->permitting || order.until_ms == 0) {
        return;
    }
    const uint32_t lease_s = lease_seconds(facts, order.until_ms);
    const bool repeats =
        order.until_ms == g->permitted_ms &&
        (copy->permitted || copy->sealed || g->permitted_list == g->standby->lists_done);
    if (repeats) {
        return;
    }
    g->permitting = true;
    g->permitted_ms = order.until_ms;
    g->permitted_list = g->standby->lists_done;
    g->duty.lease_s = g->duty.lease_s == lease_s ? lease_s : 0;
    calls_order_for(g, &order, on_permitted, lease_s);
}

/* --- the end of a stream, for which the app's syncs wait --- */

static void on_stream_ended(void *user, uint64_t context, const Fly__V1__StandbyAnswer *answer,
                            const char *error)
{
    (void)user;
    (void)context;
    (void)answer;
    (void)error;
}

/* The order is repeated with each observation that still shows the stream. */
static void end_stream(struct group *g, const struct duty_facts *facts)
{
    Fly__V1__StandbyOrder order = FLY__V1__STANDBY_ORDER__INIT;
    const uint64_t ended_id = g->duty.streams.ended_id;

    order.stream = synchrony_stream_to_end(&g->duty, facts);
    if (order.stream == 0 || g->stream_is_ending) {
        return;
    }
    if (order.stream != ended_id) {
        fly_log_info("standby.stream_ended", F_STR("app", g->app),
                     F_STR("cause", facts->copy->stream->cause));
    }
    g->stream_is_ending = true;
    order.verb = STANDBY_VERB(END_STREAM);
    calls_order_for(g, &order, on_stream_ended, 0);
}

static void group_turn(struct group *g)
{
    struct standby *s = g->standby;
    const struct duty_facts facts = group_facts(g);
    const bool attention = hooks_need_decision(g);

    if (attention != g->attention) {
        g->attention = attention;
        reconciler_wake(s->front);
    }
    if (g->proof_ms == 0 && duty_needs_proof(&g->duty, &facts)) {
        g->proof_ms = facts.now_ms;
        g->proof = (struct store_read){.r = apps_reconciler(s->front), .done = on_proved};
        store_read_app(&g->proof, g->app, g->owner);
    } else if (g->proof_ms != 0) {
        store_press_read(&g->proof, facts.now_ms);
    }
    renew(g, &facts);
    permit(g, &facts);
    const enum withdrawal withdrawal = withdrawal_next(&g->duty, &facts);
    if (withdrawal != WITHDRAW_NOTHING) {
        reconciler_withdraw(s->front, apps_find(s->front, g->owner, g->app), g->id, withdrawal);
    }
    end_stream(g, &facts);
    if (g->stream_failure[0] != '\0' && facts.entry != NULL &&
        entry_sync_state(facts.entry) != STANDBY_SYNC(STALE)) {
        g->stream_failure[0] = '\0';
        group_set_cause(g, NULL);
    }
    if (g->step == DUTY_WAIT && s->lists_done >= g->needed_list) {
        begin_step(g, &facts);
    }
}

/* --- its life --- */

static void standby_create(struct front *f)
{
    struct standby *s = standby_of(f);

    s->front = f;
    s->seen_records = UINT64_MAX;
    fly_list_init(&s->groups);
    apps_use_standbys(f, &standby_hooks);
}

static bool is_idle(const struct front *f)
{
    return standby_of(f)->closed || f->config.platform->fetch == NULL || f->config.tag == 0;
}

static void standby_tick(struct front *f, struct owner_now now)
{
    struct standby *s = standby_of(f);
    const int64_t now_ms = now.boot_ms;

    if (is_idle(f) || (now_ms < s->due_ms && s->seen_records == apps_version(f))) {
        return;
    }
    s->due_ms = INT64_MAX;
    groups_turn(s, now_ms);
    for (struct fly_list *at = s->groups.next; s->list != NULL && at != &s->groups; at = at->next) {
        group_turn(FLY_CONTAINER(at, struct group, link));
    }
    const int64_t expiry_ms = expiry_turn(s, now_ms);
    s->due_ms = earlier_ms(expiry_ms, s->due_ms);
    if (!fly_list_empty(&s->groups)) {
        s->due_ms = earlier_ms(s->due_ms, now_ms + TICK_MS);
    } else if (!s->listing) {
        s->due_ms = earlier_ms(s->due_ms, groups_list_due_ms(s));
    }
}

static int64_t standby_deadline(const struct front *f)
{
    return is_idle(f)                                       ? INT64_MAX
           : standby_of(f)->seen_records != apps_version(f) ? 0
                                                            : standby_of(f)->due_ms;
}

static void standby_close(struct front *f)
{
    struct standby *s = standby_of(f);

    s->closed = true;
    for (struct fly_list *at = s->groups.next; at != &s->groups; at = at->next) {
        struct group *g = FLY_CONTAINER(at, struct group, link);
        if (g->proof_ms != 0) {
            store_give_up_read(&g->proof);
            g->proof_ms = 0;
        }
    }
}

static void standby_destroy(struct front *f)
{
    struct standby *s = standby_of(f);

    for (struct fly_list *at = s->groups.next, *next = NULL; at != &s->groups; at = next) {
        next = at->next;
        group_free(FLY_CONTAINER(at, struct group, link));
    }
    message_free(s->list);
    message_free(s->partial);
}

static void standby_abandon(struct front *f, struct owner_now now)
{
    (void)now;
    standby_close(f);
}

extern const struct front_method standby_methods[], standby_copies_methods[],
    standby_receiver_methods[];

const struct feature standby_feature = {
    .methods = FEATURE_METHODS(standby_methods, standby_copies_methods, standby_receiver_methods),
    .state_size = sizeof(struct standby),
    .create = standby_create,
    .tick = standby_tick,
    .deadline = standby_deadline,
    .abandon = standby_abandon,
    .close = standby_close,
    .destroy = standby_destroy,
};
