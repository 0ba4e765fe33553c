#include "node/platform/standby/sender.h"

#include <sodium.h>

#include "node/platform/standby/calls.h"
#include "node/platform/standby/core/idle.h"
#include "node/platform/standby/table.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum {
    CALL_MS = 15000,
    SEALED_MS = 10000, /* the app is down for this long at most, if the standby does not answer */
    APPLY_BYTES_PER_MS = 2000,
    BUSY_MS = 100,
    RESUME_BYTES = 1 << 20,  /* a smaller round is cut anew after a lost connection */
    RESUME_MS = 300000,      /* a larger one waits so long for the connection to return, … */
    MOVE_RESUME_MS = 10000,  /* … or in a move so long */
    SEALED_RESUME_MS = 5000, /* a host does not serve for a moment while its slice's log moves */
    RECONNECT_MS = 500,
    PIECES_MAX = 8,
    ALL_PIECES_MAX = 64,
};

static front_timer_fn check, offer, cut, transfer, commit;

static struct group *group_of(struct front_timer *timer)
{
    return FLY_CONTAINER(timer, struct group, sending.again);
}

/* Each stage begins on a turn of its own. */
static void continue_with(struct group *g, front_timer_fn *stage, int64_t delay_ms)
{
    front_timer_set(g->standby->front, &g->sending.again, delay_ms, stage);
}

static void finish(struct group *g, const char *error)
{
    const struct sending *t = &g->sending;
    const bool ok = error == NULL;
    const struct duty_outcome outcome = {.ok = ok,
                                         .complete =
                                             ok && t->round->cursor->volume == t->round->n_sizes,
                                         .last = ok ? t->round->last : t->sealed,
                                         .stocked = t->stocked,
                                         .took_ms = fly_clock_boot_ms() - t->began_ms};

    if (ok) {
        g->round_ms = (uint32_t)outcome.took_ms;
        g->round_bytes = t->round->changed_bytes;
        g->round_sent_bytes = t->round->file_bytes;
    }
    t->done(g, &outcome, error);
}

/* True: the round has ended, because it failed or is no longer wanted. */
static bool ends(struct group *g, const char *error)
{
    const struct sending *t = &g->sending;

    if (error == NULL && g->standby->closed) {
        error = "the node is stopping";
    } else if (error == NULL) {
        const struct duty_facts facts = group_facts(g);
        const bool wanted = facts.entry != NULL && facts.copy != NULL && facts.copy->tracked &&
                            !facts.regroups && facts.entry->epoch == t->epoch &&
                            facts.entry->standby == t->peer;
        error = wanted ? NULL : "the round was interrupted";
    }
    if (error != NULL) {
        finish(g, error);
    }
    return error != NULL;
}

static int64_t patience_ms(const struct sending *t)
{
    return t->sealed ? SEALED_MS : CALL_MS;
}

/* Whether the round outlasts the failure of an exchange. The standby keeps the pieces that it has,
 * and checks the whole file at the commit. */
static bool survives(struct group *g, const char *error)
{
    const struct sending *t = &g->sending;
    const Fly__V1__AppStandby *entry = group_facts(g).entry;

    if (!g->disconnected || entry == NULL || (!t->sealed && t->size < RESUME_BYTES)) {
        return false;
    }
    const int64_t resume_ms = entry->move != 0 ? MOVE_RESUME_MS : RESUME_MS;
    if (fly_clock_boot_ms() - t->progress_ms > (t->sealed ? SEALED_RESUME_MS : resume_ms)) {
        return false;
    }
    group_set_cause(g, error);
    return true;
}

/* What every request says about its sender. */
static Fly__V1__StandbyRound heading(const struct group *g, uint64_t id)
{
    Fly__V1__StandbyRound round = FLY__V1__STANDBY_ROUND__INIT;

    round.id = id;
    round.epoch = g->sending.epoch;
    round.pairing = g->sending.pairing;
    round.roster = g->sending.roster;
    round.primary = g->standby->front->config.tag;
    round.origin = g->copy != NULL ? g->copy->origin : 0;
    return round;
}

/* --- a confirmation, if the volumes still equal the previous round --- */

static void on_confirmed(struct group *g, uint64_t context,
                         const Fly__V1__StandbyExchangeReply *reply, const char *error)
{
    struct sending *t = &g->sending;

    (void)context;
    if (reply != NULL) {
        const struct duty_facts facts = group_facts(g);
        duty_heard(&g->duty, &facts, reply, 0);
    }
    /* The offer finds the cause of a refusal. */
    if (ends(g, reply == NULL && g->disconnected ? error : NULL)) {
        return;
    }
    if (reply == NULL || reply->answer == NULL || !reply->answer->unchanged) {
        continue_with(g, offer, 0);
        return;
    }
    t->stocked = reply->stocked;
    t->round->time_ms = fly_clock_wall_ms() - (fly_clock_boot_ms() - t->began_ms);
    t->round->changed_bytes = t->round->file_bytes = 0;
    finish(g, NULL);
}

static void on_checked(void *user, uint64_t context, const Fly__V1__StandbyAnswer *answer,
                       const char *error)
{
    struct group *g = user;
    const struct sending *t = &g->sending;
    Fly__V1__StandbyExchangeRequest request = FLY__V1__STANDBY_EXCHANGE_REQUEST__INIT;
    Fly__V1__StandbyRound round = *t->round;

    (void)context;
    if (ends(g, NULL)) {
        return;
    }
    if (error != NULL || !answer->unchanged) {
        continue_with(g, offer, 0);
        return;
    }
    round.time_ms = fly_clock_boot_ms() - t->began_ms; /* an age, as in a commit */
    request.topic = STANDBY_TOPIC(CONFIRM);
    request.round = &round;
    calls_exchange(g, t->peer, &request, CALL_MS, on_confirmed, 0);
}

static void check(struct front *f, struct front_timer *timer)
{
    struct group *g = group_of(timer);
    Fly__V1__StandbyOrder order = FLY__V1__STANDBY_ORDER__INIT;
    Fly__V1__StandbyCopy copy = FLY__V1__STANDBY_COPY__INIT;

    (void)f;
    copy.id = g->id;
    copy.peer = g->sending.peer;
    order.verb = STANDBY_VERB(CHECK);
    order.copy = &copy;
    order.round = g->sending.round;
    calls_order_for(g, &order, on_checked, 0);
}

/* --- the offer --- */

static void on_offered(struct group *g, uint64_t context,
                       const Fly__V1__StandbyExchangeReply *reply, const char *error)
{
    struct sending *t = &g->sending;

    (void)context;
    if (reply != NULL) {
        const struct duty_facts facts = group_facts(g);
        duty_heard(&g->duty, &facts, reply, 0);
    }
    const bool repeats = reply == NULL && survives(g, error);
    if (ends(g, repeats ? NULL : error)) {
        return;
    }
    if (repeats) {
        continue_with(g, offer, RECONNECT_MS);
    } else if (reply->busy && t->sealed && fly_clock_boot_ms() - t->began_ms > SEALED_MS) {
        finish(g, "the standby is busy");
    } else if (reply->busy) {
        continue_with(g, offer, BUSY_MS);
    } else if (reply->answer == NULL) {
        finish(g, "the standby's host has another version of the app's record");
    } else {
        t->stocked = reply->stocked;
        t->theirs = reply->answer->round != NULL ? message_copy(&reply->answer->round->base) : NULL;
        continue_with(g, cut, 0);
    }
}

static void offer(struct front *f, struct front_timer *timer)
{
    struct group *g = group_of(timer);
    Fly__V1__StandbyExchangeRequest request = FLY__V1__STANDBY_EXCHANGE_REQUEST__INIT;
    Fly__V1__StandbyRound round = heading(g, 0);

    (void)f;
    request.topic = STANDBY_TOPIC(OFFER);
    request.round = &round;
    calls_exchange(g, g->sending.peer, &request, patience_ms(&g->sending), on_offered, 0);
}

/* --- the cut --- */

static void begin_transfer(struct group *g, bool downloads, uint64_t size)
{
    struct sending *t = &g->sending;

    t->downloads = downloads;
    t->size = size;
    t->next = 0;
    t->resume = UINT64_MAX;
    t->progress_ms = fly_clock_boot_ms();
    t->busy = false;
    t->error[0] = '\0';
    continue_with(g, transfer, 0);
}

static void on_cut(void *user, uint64_t context, const Fly__V1__StandbyAnswer *answer,
                   const char *error)
{
    struct group *g = user;
    struct sending *t = &g->sending;

    (void)context;
    if (ends(g, error)) {
        return;
    }
    if (answer->round != NULL) {
        message_free(t->round);
        t->round = message_copy(&answer->round->base);
        begin_transfer(g, false, t->round->file_bytes);
    } else if (t->compared || t->sealed || t->theirs == NULL) {
        finish(g, "cannot compare the volumes with the standby");
    } else {
        t->compared = true;
        begin_transfer(g, true, 1); /* the first piece tells the size */
    }
}

static void cut(struct front *f, struct front_timer *timer)
{
    struct group *g = group_of(timer);
    const Fly__V1__StandbyRound *theirs = g->sending.theirs;
    Fly__V1__StandbyOrder order = FLY__V1__STANDBY_ORDER__INIT;
    Fly__V1__StandbyCopy copy = FLY__V1__STANDBY_COPY__INIT;
    Fly__V1__StandbyCursor cursor = FLY__V1__STANDBY_CURSOR__INIT;
    Fly__V1__StandbyRound round = heading(g, 0);

    (void)f;
    while (round.id == 0) {
        randombytes_buf(&round.id, sizeof round.id);
    }
    round.base_round = theirs != NULL ? theirs->id : 0;
    round.cursor = theirs != NULL && theirs->cursor != NULL ? theirs->cursor : &cursor;
    copy.id = g->id;
    copy.peer = g->sending.peer;
    g->sending.cut_ms = fly_clock_boot_ms();
    order.verb = STANDBY_VERB(CUT);
    order.copy = &copy;
    order.round = &round;
    calls_order_for(g, &order, on_cut, 0);
}

/* --- files: a piece is read on one host and written on the other --- */

static void end_piece(struct group *g, const char *error)
{
    struct sending *t = &g->sending;

    t->pieces--;
    g->standby->pieces--;
    if (error != NULL && t->error[0] == '\0') {
        (void)fly_copy_string(t->error, sizeof t->error, error);
    }
    continue_with(g, transfer, t->resume != UINT64_MAX ? RECONNECT_MS : t->busy ? BUSY_MS : 0);
}

/* Takes the outcome of a piece's exchange. Returns the error that ends the round, or NULL. */
static const char *note_piece(struct group *g, uint64_t offset, const char *error)
{
    struct sending *t = &g->sending;

    if (error == NULL) {
        t->progress_ms = fly_clock_boot_ms();
        if (t->interrupted && t->resume == UINT64_MAX) {
            t->interrupted = false;
            group_set_cause(g, NULL);
        }
    } else if (survives(g, error)) {
        t->resume = offset < t->resume ? offset : t->resume;
        t->interrupted = true;
        return NULL;
    }
    return error;
}

static void on_put(struct group *g, uint64_t offset, const Fly__V1__StandbyExchangeReply *reply,
                   const char *error)
{
    end_piece(g, reply != NULL && reply->answer == NULL ? "the standby refused the round"
                                                        : note_piece(g, offset, error));
}

static void on_read(void *user, uint64_t offset, const Fly__V1__StandbyAnswer *answer,
                    const char *error)
{
    struct group *g = user;
    Fly__V1__StandbyExchangeRequest request = FLY__V1__STANDBY_EXCHANGE_REQUEST__INIT;
    Fly__V1__StandbyRound round = heading(g, g->sending.round->id);

    if (error != NULL) {
        end_piece(g, error);
        return;
    }
    request.topic = STANDBY_TOPIC(PUT);
    request.round = &round;
    request.offset = offset;
    request.data = answer->data;
    calls_exchange(g, g->sending.peer, &request, patience_ms(&g->sending), on_put, offset);
}

static void on_written(void *user, uint64_t context, const Fly__V1__StandbyAnswer *answer,
                       const char *error)
{
    (void)context;
    (void)answer;
    end_piece(user, error);
}

static void on_hashes(struct group *g, uint64_t offset, const Fly__V1__StandbyExchangeReply *reply,
                      const char *error)
{
    struct sending *t = &g->sending;
    Fly__V1__StandbyOrder order = FLY__V1__STANDBY_ORDER__INIT;
    Fly__V1__StandbyRound round = heading(g, t->theirs->id);

    t->busy = reply != NULL && reply->busy && offset == 0;
    error = note_piece(g, offset, error);
    if (reply == NULL || reply->answer == NULL) {
        t->next = t->busy ? 0 : t->next;
        end_piece(g, t->busy || reply == NULL ? error : "the standby has no hashes");
        return;
    }
    t->size = reply->answer->size;
    order.verb = STANDBY_VERB(WRITE);
    order.round = &round;
    order.offset = offset;
    order.data = reply->answer->data;
    calls_order_for(g, &order, on_written, 0);
}

static void begin_piece(struct group *g)
{
    struct sending *t = &g->sending;
    Fly__V1__StandbyExchangeRequest request = FLY__V1__STANDBY_EXCHANGE_REQUEST__INIT;
    Fly__V1__StandbyOrder order = FLY__V1__STANDBY_ORDER__INIT;
    Fly__V1__StandbyRound round = heading(g, t->downloads ? t->theirs->id : t->round->id);

    t->pieces++;
    g->standby->pieces++;
    request.offset = order.offset = t->next;
    request.round = order.round = &round;
    t->next += STANDBY_PIECE_BYTES;
    if (t->downloads) {
        request.topic = STANDBY_TOPIC(HASHES);
        calls_exchange(g, t->peer, &request, CALL_MS, on_hashes, request.offset);
    } else {
        order.verb = STANDBY_VERB(READ);
        calls_order_for(g, &order, on_read, order.offset);
    }
}

static void transfer(struct front *f, struct front_timer *timer)
{
    struct group *g = group_of(timer);
    struct sending *t = &g->sending;

    (void)f;
    if (t->pieces == 0 && ends(g, t->error[0] != '\0' ? t->error : NULL)) {
        return;
    }
    if (t->pieces == 0 && t->resume != UINT64_MAX) {
        t->next = t->resume;
        t->resume = UINT64_MAX;
    }
    if (t->pieces == 0 && t->next >= t->size) {
        continue_with(g, t->downloads ? cut : commit, 0);
        return;
    }
    while (t->error[0] == '\0' && t->resume == UINT64_MAX && t->next < t->size &&
           t->pieces < PIECES_MAX && (t->pieces == 0 || g->standby->pieces < ALL_PIECES_MAX)) {
        begin_piece(g);
    }
}

/* --- the commit --- */

static void on_committed(struct group *g, uint64_t context,
                         const Fly__V1__StandbyExchangeReply *reply, const char *error)
{
    const bool repeats = reply != NULL ? reply->busy && g->sending.interrupted : survives(g, error);

    (void)context;
    if (ends(g, repeats ? NULL : error)) {
        return;
    }
    if (repeats) { /* if the first commit did arrive, this one fails, and the next round follows */
        g->sending.interrupted = true;
        continue_with(g, commit, RECONNECT_MS);
    } else {
        finish(g, reply->answer != NULL ? NULL : "the standby refused the round");
    }
}

static void commit(struct front *f, struct front_timer *timer)
{
    struct group *g = group_of(timer);
    const struct sending *t = &g->sending;
    Fly__V1__StandbyExchangeRequest request = FLY__V1__STANDBY_EXCHANGE_REQUEST__INIT;
    Fly__V1__StandbyRound round = *t->round;

    (void)f;
    if (round.last) { /* after the handover, this host is a standby with that round */
        duty_stamp_round(&g->duty, (struct duty_stamp){round.time_ms, t->cut_ms});
    }
    round.time_ms = fly_clock_boot_ms() - t->cut_ms; /* the hosts' clocks may differ */
    request.topic = STANDBY_TOPIC(COMMIT);
    request.round = &round;
    calls_exchange(g, t->peer, &request,
                   patience_ms(t) + (int64_t)(round.changed_bytes / APPLY_BYTES_PER_MS),
                   on_committed, 0);
}

void sender_begin(struct group *g, const struct duty_facts *facts, step_done *done)
{
    struct sending *t = &g->sending;

    message_free(t->theirs);
    *t = (struct sending){.done = done,
                          .round = t->round,
                          .peer = facts->entry->standby,
                          .epoch = facts->entry->epoch,
                          .pairing = facts->entry->pairing,
                          .roster = copy_roster(facts->copy->volumes, facts->copy->n_volumes),
                          .began_ms = facts->now_ms,
                          .progress_ms = facts->now_ms,
                          .sealed = facts->copy->sealed};
    const Fly__V1__StandbyRound next = heading(g, 0);
    const bool moves = t->sealed || facts->entry->move != 0;
    continue_with(g, !moves && idle_may_confirm(t->round, &next) ? check : offer, 0);
}
