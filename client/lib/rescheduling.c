#include "client/lib/rescheduling.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/moving_room.h"
#include "proto/base/check.h"

static enum fly_status refuse(struct failure *failure, const char *word, const char *fault,
                              const char *hint)
{
    (void)failure_set(failure, FLY_FAILED_PRECONDITION, "");
    (void)snprintf(failure->message, sizeof failure->message, "%.63s %s, so nothing was moved",
                   word, fault);
    (void)fly_copy_string(failure->hint, sizeof failure->hint, hint);
    return FLY_FAILED_PRECONDITION;
}

/* --- the bookings --- */

/* A repeat has the old id. One log entry has ended that booking, and has made the new one. */
static enum fly_status find_successor(const struct rescheduling *r, struct session *session,
                                      struct name_group *group, struct failure *failure)
{
    const Fly__V1__Vm *old = group->vms[0];
    const struct name_query query = {
        .name = old->name, .user = old->subject, .only_booked = true, .timeout_ms = r->timeout_ms};
    struct name_group named = {.count = 0};
    const enum fly_status status = name_group_fetch(&named, session, &query, failure);

    for (size_t i = 0; i < named.count; i++) {
        if (named.vms[i]->created_at_ms == old->destroyed_at_ms &&
            strcmp(named.vms[i]->machine, old->machine) == 0) {
            named.vms[0] = named.vms[i];
            named.count = 1;
            name_group_fini(group);
            *group = named;
            return FLY_OK;
        }
    }
    name_group_fini(&named);
    return status;
}

static enum fly_status find(const struct rescheduling *r, struct session *session, const char *word,
                            struct name_group *group, struct failure *failure)
{
    const struct name_query query = {.name = word, .user = r->user, .timeout_ms = r->timeout_ms};
    enum fly_status status = name_group_fetch_word(group, session, &query, failure);

    if (status == FLY_OK && group->vms[0]->state == FLY__V1__VM_STATE__VM_STATE_DESTROYED) {
        status = find_successor(r, session, group, failure);
    }
    return status;
}

static bool is_added(const struct rescheduling *r, const Fly__V1__Vm *vm)
{
    for (size_t i = 0; i < r->count; i++) {
        if (strcmp(r->vms[i]->id, vm->id) == 0) {
            return true;
        }
    }
    return false;
}

enum fly_status rescheduling_add(struct rescheduling *r, struct session *session, const char *word,
                                 struct failure *failure)
{
    FLY_CHECK(r->group_count < RESCHEDULING_WORDS_MAX);
    struct name_group *group = &r->groups[r->group_count++];
    const enum fly_status status = find(r, session, word, group, failure);

    if (status != FLY_OK) {
        return status;
    }
    if (group->vms[0]->state == FLY__V1__VM_STATE__VM_STATE_DESTROYED) {
        return refuse(failure, word, "has ended", "");
    }
    if (!group->is_booked) {
        return refuse(failure, word, "has already started",
                      group->hidden_bookings > 0
                          ? "'flyrpc extend' changes its end; for its later bookings, give the ids "
                            "from 'flyrpc list --booked'"
                          : "'flyrpc extend' changes its end");
    }
    r->vms = (const Fly__V1__Vm **)reallocarray((void *)r->vms, r->count + group->count,
                                                sizeof(const Fly__V1__Vm *));
    FLY_CHECK(r->vms != NULL);
    for (size_t i = 0; i < group->count; i++) {
        if (!is_added(r, group->vms[i])) {
            r->vms[r->count++] = group->vms[i];
        }
    }
    return FLY_OK;
}

/* --- the time --- */

static struct placing_period target_of(const Fly__V1__Vm *vm, struct rescheduling_time time)
{
    const int64_t starts_ms = time.starts_ms != 0 ? time.starts_ms / 1000 * 1000 : vm->starts_at_ms;
    const int64_t length_ms =
        time.ttl_s != 0 ? booking_ms(time.ttl_s) : vm->ends_at_ms - vm->starts_at_ms;

    return (struct placing_period){.from_ms = starts_ms,
                                   .until_ms = time.ends_ms != 0 ? time.ends_ms / 1000 * 1000
                                                                 : starts_ms + length_ms};
}

/* A booking from a start that has just passed begins when it is made. */
static bool has_moved(const struct rescheduling *r, const Fly__V1__Vm *vm)
{
    return vm->ends_at_ms == r->ends_ms &&
           (vm->starts_at_ms == r->starts_ms ||
            (vm->starts_at_ms > r->starts_ms && vm->starts_at_ms <= vm->created_at_ms));
}

/* All must get one time, and those that lack it must have one too. */
static bool settle_time(struct rescheduling *r, struct rescheduling_time time)
{
    const struct placing_period first = target_of(r->vms[0], time);
    const Fly__V1__Vm *old = NULL;

    r->starts_ms = first.from_ms;
    r->ends_ms = first.until_ms;
    for (size_t i = 0; i < r->count; i++) {
        const Fly__V1__Vm *vm = r->vms[i];
        const struct placing_period own = target_of(vm, time);
        if (own.from_ms != first.from_ms || own.until_ms != first.until_ms) {
            return false;
        }
        if (has_moved(r, vm)) {
            continue;
        }
        if (old != NULL &&
            (old->starts_at_ms != vm->starts_at_ms || old->ends_at_ms != vm->ends_at_ms)) {
            return false;
        }
        old = vm;
        r->left++;
    }
    return true;
}

/* --- the moves --- */

static enum fly_status move(struct rescheduling *r, struct session *session, size_t index,
                            struct failure *failure)
{
    const Fly__V1__Vm *old = r->vms[index];
    struct launching_candidates machine = {.count = 1};
    const struct launching_spec spec = {.region = "any",
                                        .name = "",
                                        .candidates = &machine,
                                        .owner = strcmp(old->subject, r->user) != 0 ? old->subject
                                                                                    : NULL,
                                        .whole_machine = true,
                                        .reserves = true,
                                        .urgent = r->urgent,
                                        .starts_ms = r->starts_ms,
                                        .ends_ms = r->ends_ms,
                                        .moves = old->id,
                                        .timeout_ms = r->timeout_ms};
    struct launching_result result;

    (void)fly_copy_string(machine.names[0], FLY_NAME_SIZE, old->machine);
    launching_run(session, &spec, &result);
    if (result.end == OUTCOME_OK) {
        r->vms[index] = launching_vm(&result, 0);
        rpc_reply_move(&r->replies[index], &result.reply);
        r->moved++;
        r->left--;
    } else {
        r->is_unknown = result.end == OUTCOME_UNKNOWN;
        *failure = result.failure;
        result.failure = (struct failure){0};
    }
    launching_result_fini(&result);
    return result.end == OUTCOME_OK ? FLY_OK : failure->status;
}

/* This replaces the advice for a launch, whose key and whose options do not apply. */
static void say_how_far(const struct rescheduling *r, struct failure *failure)
{
    if (r->is_unknown) {
        failure->reason = FLY__V1__REASON__REASON_OUTCOME_UNKNOWN;
        failure->retryable = true;
        (void)snprintf(
            failure->hint, sizeof failure->hint,
            "each machine has the old time or the new one; the same request finishes the move");
    } else if (r->left < r->count) {
        (void)snprintf(failure->hint, sizeof failure->hint,
                       "%zu of %zu bookings have the new time, and the others keep the old one; "
                       "the same request finishes the move",
                       r->count - r->left, r->count);
    } else if (failure->refusal != NULL && failure->refusal->n_obstacles > 0) {
        (void)snprintf(failure->hint, sizeof failure->hint, "nothing was moved");
    }
}

enum fly_status rescheduling_run(struct rescheduling *r, struct session *session,
                                 struct rescheduling_time time, struct failure *failure)
{
    r->has_other_times = !settle_time(r, time);
    if (r->has_other_times) {
        return refuse(failure, r->group_count == 1 ? r->vms[0]->name : "the request",
                      "has bookings with different times",
                      "give the ids of those that share a time");
    }
    enum fly_status status = FLY_OK;
    const struct placing_period period = {.from_ms = r->starts_ms, .until_ms = r->ends_ms};
    /* Asking first for a move that the cluster will refuse keeps the group together. */
    const struct moving_room room =
        r->left > 1 ? moving_room_find(session, r->vms, r->count, period, r->timeout_ms)
                    : (struct moving_room){.first_taken = 0};

    r->replies = calloc(r->count, sizeof *r->replies);
    FLY_CHECK(r->replies != NULL);
    for (size_t i = 0; i < r->count && status == FLY_OK; i++) {
        const size_t index = (room.first_taken + i) % r->count;
        status = has_moved(r, r->vms[index]) ? FLY_OK : move(r, session, index, failure);
    }
    if (status != FLY_OK) {
        say_how_far(r, failure);
    }
    if (status != FLY_OK && failure->refusal != NULL && r->left == r->count) {
        failure->refusal->bookable_from_ms = room.later.from_ms;
        failure->refusal->bookable_until_ms = room.later.until_ms;
    }
    return status;
}

void rescheduling_fini(struct rescheduling *r)
{
    for (size_t i = 0; i < r->group_count; i++) {
        name_group_fini(&r->groups[i]);
    }
    for (size_t i = 0; r->replies != NULL && i < r->count; i++) {
        rpc_reply_fini(&r->replies[i]);
    }
    free(r->replies);
    free((void *)r->vms);
}
