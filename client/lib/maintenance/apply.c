/* apply - carries plans out, until one is empty. */
#include <stdio.h>
#include <string.h>

#include "client/lib/launching.h"
#include "client/lib/maintenance/parts.h"
#include "fly/v1/tending.rpc.h"

enum { ROUNDS_MAX = 8 };

struct run {
    struct maintenance *m;
    struct session *session;
    struct failure *failure;
    char reason[FLY_NOTE_SIZE];
};

static void note(json_t **done, const struct holding *holding)
{
    *done = *done != NULL ? *done : json_array();
    (void)json_array_append_new(*done, shape_holding(holding));
}

/* The slice cancels a booking, or shortens it if it has started since the plan. */
static bool shorten(struct run *r, struct maintained_machine *one, const struct holding *h)
{
    Fly__V1__ShortenRequest request = FLY__V1__SHORTEN_REQUEST__INIT;
    struct rpc_reply reply = {0};

    request.vm = h->vm->id;
    request.ends_by_ms = one->free_by_ms;
    request.reason = r->reason;
    failure_fini(r->failure);
    const bool is_done = session_call_again(r->session, &rpc_tending_shorten, &request.base,
                                            r->m->timeout_ms, &reply, r->failure) == FLY_OK;
    const Fly__V1__ExtendReply *answer = (const Fly__V1__ExtendReply *)reply.message;
    if (is_done && !answer->unchanged && answer->vm != NULL) {
        const bool has_ended = answer->vm->state == FLY__V1__VM_STATE__VM_STATE_DESTROYED;
        note(has_ended ? &one->cancelled : &one->shortened, h);
    }
    rpc_reply_fini(&reply);
    return is_done;
}

/* It needs no key of its own, because the calendar refuses a second booking of the time. */
static bool book(const struct run *r, struct maintained_machine *one)
{
    const int64_t now_ms = session_wall_ms(r->session);
    struct launching_candidates named = {.count = 1};
    const struct launching_spec spec = {.region = one->machine->region,
                                        .name = r->m->name,
                                        .candidates = &named,
                                        .whole_machine = true,
                                        .starts_ms =
                                            r->m->starts_ms > now_ms ? r->m->starts_ms : now_ms,
                                        .ends_ms = r->m->ends_ms,
                                        .maintenance = true,
                                        .timeout_ms = r->m->timeout_ms};
    struct launching_result result = {0};

    (void)fly_copy_string(named.names[0], FLY_NAME_SIZE, one->machine->name);
    launching_run(r->session, &spec, &result);
    const Fly__V1__Vm *vm = result.end == OUTCOME_OK ? launching_vm(&result, 0) : NULL;
    if (vm != NULL) {
        (void)fly_copy_string(one->vm, sizeof one->vm, vm->id);
    }
    failure_fini(r->failure);
    *r->failure = vm != NULL ? (struct failure){0} : result.failure;
    if (vm == NULL) {
        result.failure = (struct failure){0};
    }
    launching_result_fini(&result);
    /* Somebody has booked the time since the plan, which the next round finds. */
    return vm != NULL || r->failure->reason == FLY__V1__REASON__REASON_REGION_FULL ||
           r->failure->status == FLY_ABORTED;
}

static bool take_steps(struct run *r, struct maintained_machine *one)
{
    bool goes_on = true;

    r->m->has_begun = true;
    for (size_t i = 0; goes_on && i < one->shorten.count; i++) {
        goes_on = shorten(r, one, one->shorten.items[i]);
    }
    for (size_t i = 0; goes_on && i < one->cancel.count; i++) {
        goes_on = shorten(r, one, one->cancel.items[i]);
    }
    return goes_on && (one->vm[0] != '\0' || book(r, one));
}

static enum fly_status explain(const struct maintenance *m, struct failure *failure)
{
    char cause[sizeof failure->message];
    size_t booked = 0;

    for (size_t i = 0; i < m->count; i++) {
        booked += m->machines[i].vm[0] != '\0';
    }
    if (m->has_begun) {
        memcpy(cause, failure->message, sizeof cause);
        (void)snprintf(failure->message, sizeof failure->message,
                       "the maintenance is incomplete, with %zu of %zu machines booked: %.*s",
                       booked, m->count, (int)sizeof cause - 100, cause);
    }
    if (m->has_begun && failure->hint[0] == '\0') {
        (void)fly_copy_string(failure->hint, sizeof failure->hint,
                              "repeating it with the same times finishes it");
    }
    return failure->status;
}

enum fly_status maintenance_apply(struct maintenance *m, struct session *session,
                                  struct failure *failure)
{
    struct run r = {m, session, failure, ""};

    (void)snprintf(r.reason, sizeof r.reason, MAINTENANCE_PREFIX "%s", m->reason);
    for (unsigned round = 0; round < ROUNDS_MAX; round++) {
        bool is_empty = true;
        if (maintenance_survey(m, session, failure) != FLY_OK ||
            maintenance_check(m, failure) != FLY_OK) {
            return explain(m, failure);
        }
        for (size_t i = 0; i < m->count; i++) {
            if (!maintenance_has_steps(&m->machines[i])) {
                continue;
            }
            is_empty = false;
            if (m->progress != NULL) {
                m->progress(m, i);
            }
            if (!take_steps(&r, &m->machines[i])) {
                return explain(m, failure);
            }
        }
        if (is_empty) {
            m->is_applied = true;
            return FLY_OK;
        }
    }
    if (failure->status == FLY_OK) {
        (void)maintenance_fail(failure, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_BUSY, "",
                               "the machines' holdings keep changing");
    }
    return explain(m, failure);
}
