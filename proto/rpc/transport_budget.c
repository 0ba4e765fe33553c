/*
 * transport_budget - what many connections together may have waiting to be sent.
 *
 * A refused connection need not have anything of its own under way, so its own writer cannot tell
 * when there is room: it is listed, and whoever gives back the half that frees the budget tells.
 */
#include "proto/base/check.h"
#include "proto/rpc/transport_internal.h"

void transport_budget_init(struct transport_budget *budget, size_t max)
{
    FLY_CHECK(max > 0);
    budget->max = max;
    atomic_init(&budget->used, 0);
    atomic_init(&budget->refused, 0);
    atomic_init(&budget->waiters, 0);
    (void)pthread_mutex_init(&budget->lock, NULL);
    fly_list_init(&budget->waiting);
}

void transport_budget_fini(struct transport_budget *budget)
{
    FLY_CHECK(atomic_load(&budget->used) == 0 && fly_list_empty(&budget->waiting));
    (void)pthread_mutex_destroy(&budget->lock);
}

void transport_share_init(struct transport_share *share, size_t max)
{
    FLY_CHECK(max > 0);
    share->max = max;
    share->assured = 0;
    atomic_init(&share->used, 0);
    fly_list_init(&share->waiting);
}

/* With the budget's lock: one that is listed is told, on the timer thread. */
static void post(struct transport_budget *budget, struct transport *t)
{
    fly_list_drop(&t->budget_node);
    (void)atomic_fetch_sub(&budget->waiters, 1);
    t->budget_waits = TRANSPORT_WAITS_POSTED;
    rpc_job_post(&t->room_job);
}

static void post_waiting(struct transport_budget *budget, struct fly_list *waiting)
{
    while (!fly_list_empty(waiting)) {
        post(budget, FLY_CONTAINER(waiting->next, struct transport, budget_node));
    }
}

static bool half_free(const struct transport_budget *budget)
{
    return atomic_load(&budget->used) <= budget->max / 2;
}

static bool share_half_free(const struct transport_share *share)
{
    return atomic_load(&share->used) <= share->max / 2;
}

bool transport_budget_crowded(const struct transport *t)
{
    return t->charged > 0 &&
           (!half_free(t->config.budget) || (t->share != NULL && !share_half_free(t->share)));
}

bool transport_share_spent(const struct transport *t)
{
    return t->share != NULL && atomic_load(&t->share->used) >= t->share->max;
}

/* With both locks: tells the waiters of the budget, and those of this connection's share. */
static void post_if_room(const struct transport *t)
{
    struct transport_budget *budget = t->config.budget;

    if (half_free(budget)) {
        post_waiting(budget, &budget->waiting);
    }
    if (t->share != NULL && share_half_free(t->share)) {
        post_waiting(budget, &t->share->waiting);
    }
}

static void wait_for_room(struct transport *t, struct fly_list *waiting)
{
    struct transport_budget *budget = t->config.budget;

    (void)atomic_fetch_add_explicit(&budget->refused, 1, memory_order_relaxed);
    (void)pthread_mutex_lock(&budget->lock);
    if (t->budget_waits == TRANSPORT_WAITS_NOT) {
        transport_hold(t);
        t->budget_waits = TRANSPORT_WAITS_LISTED;
        fly_list_append(waiting, &t->budget_node);
        (void)atomic_fetch_add(&budget->waiters, 1);
        post_if_room(t); /* given back since: nobody else may tell */
    }
    (void)pthread_mutex_unlock(&budget->lock);
}

void transport_tell_room(struct rpc_job *job)
{
    struct transport *t = FLY_CONTAINER(job, struct transport, room_job);
    struct transport_budget *budget = t->config.budget;

    /* first this: a refusal from now on lists it again */
    (void)pthread_mutex_lock(&budget->lock);
    t->budget_waits = TRANSPORT_WAITS_NOT;
    (void)pthread_mutex_unlock(&budget->lock);
    transport_lock(t);
    t->room_wanted = t->room_wanted > 0 ? t->room_wanted : 1; /* if not now, its writer tells */
    bool tell = transport_owes_room(t);
    transport_unlock(t);
    if (tell) {
        t->config.events->drained(t->user);
    }
    transport_drop(t);
}

void transport_budget_leave(struct transport *t)
{
    struct transport_budget *budget = t->config.budget;

    if (budget == NULL) {
        return;
    }
    (void)pthread_mutex_lock(&budget->lock);
    bool listed = t->budget_waits == TRANSPORT_WAITS_LISTED;
    if (listed) {
        fly_list_drop(&t->budget_node);
        (void)atomic_fetch_sub(&budget->waiters, 1);
        t->budget_waits = TRANSPORT_WAITS_NOT;
    }
    (void)pthread_mutex_unlock(&budget->lock);
    if (listed) {
        transport_drop(t);
    }
}

/* What a connection with so many bytes waiting is to be charged. */
static size_t charge_of(size_t waiting)
{
    size_t over = waiting <= TRANSPORT_BUDGET_FREE ? 0 : waiting - TRANSPORT_BUDGET_FREE;

    return (over + TRANSPORT_BUDGET_STEP - 1) / TRANSPORT_BUDGET_STEP * TRANSPORT_BUDGET_STEP;
}

/* Adds `more`, unless `limit` is reached already. */
static bool take(atomic_size_t *used, size_t limit, size_t more)
{
    size_t before = atomic_load(used);

    do {
        if (before >= limit) {
            return false;
        }
    } while (!atomic_compare_exchange_weak(used, &before, before + more));
    return true;
}

/* After the budget or the share has got something back. */
static void tell_waiters(const struct transport *t)
{
    struct transport_budget *budget = t->config.budget;

    if (atomic_load(&budget->waiters) > 0) {
        (void)pthread_mutex_lock(&budget->lock);
        post_if_room(t);
        (void)pthread_mutex_unlock(&budget->lock);
    }
}

static void repay_share(const struct transport *t, size_t size)
{
    if (t->share != NULL) {
        (void)atomic_fetch_sub(&t->share->used, size);
    }
}

/* For a connection that would then hold `want`. Refusals are urgent, and a caller who does not read
 * can provoke any number of them. */
static size_t share_limit(const struct transport_share *share, size_t want, bool urgent)
{
    return want <= share->assured ? SIZE_MAX : share->max + (urgent ? share->max / 4 : 0);
}

/* The former share would tell it only when that one has room. */
static void end_wait(struct transport *t)
{
    struct transport_budget *budget = t->config.budget;

    (void)pthread_mutex_lock(&budget->lock);
    if (t->budget_waits == TRANSPORT_WAITS_LISTED) {
        post(budget, t);
    }
    (void)pthread_mutex_unlock(&budget->lock);
}

void transport_join_share(struct transport *t, struct transport_share *share)
{
    FLY_CHECK(t->config.budget != NULL);
    if (t->charged > 0) {
        if (share != NULL &&
            !take(&share->used, share_limit(share, t->charged, true), t->charged)) {
            t->cut = true;
            return;
        }
        repay_share(t, t->charged);
        tell_waiters(t);
    }
    t->share = share;
    end_wait(t);
}

bool transport_charge(struct transport *t, size_t size, bool urgent)
{
    struct transport_budget *budget = t->config.budget;
    size_t want = budget == NULL ? 0 : charge_of(transport_waiting(t) + size);

    if (want <= t->charged) {
        return true;
    }
    const size_t more = want - t->charged;
    struct transport_share *share = t->share;
    if (share != NULL && !take(&share->used, share_limit(share, want, urgent), more)) {
        if (!urgent) {
            wait_for_room(t, &share->waiting);
        }
        return false;
    }
    if (!take(&budget->used, urgent ? SIZE_MAX : budget->max, more)) {
        repay_share(t, more);
        wait_for_room(t, &budget->waiting);
        tell_waiters(t);
        return false;
    }
    t->charged = want;
    return true;
}

void transport_repay(struct transport *t)
{
    struct transport_budget *budget = t->config.budget;
    size_t want = t->charged == 0 ? 0 : charge_of(transport_waiting(t));

    if (want >= t->charged) {
        return;
    }
    (void)atomic_fetch_sub(&budget->used, t->charged - want);
    repay_share(t, t->charged - want);
    t->charged = want;
    tell_waiters(t);
}
