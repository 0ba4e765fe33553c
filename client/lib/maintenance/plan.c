/* plan - what stands between each machine and its maintenance. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/maintenance/parts.h"
#include "client/lib/output/holding.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/model/machine.h"
#include "proto/model/placing.h"

#define DEFAULT_NAME "maintenance"

static void add(struct maintenance_list *list, const struct holding *holding)
{
    list->items = reallocarray((void *)list->items, list->count + 1, sizeof(void *));
    FLY_CHECK(list->items != NULL);
    list->items[list->count++] = holding;
}

/* The first of MAINTENANCE_OBSTACLES counts. */
static void obstruct(struct maintained_machine *one, enum maintenance_obstacle obstacle)
{
    if (one->obstacle == MAINTENANCE_POSSIBLE || obstacle < one->obstacle) {
        one->obstacle = obstacle;
    }
}

/* Whether the VM has, or will have, the machine for the whole period as a maintenance. */
static bool covers(const struct maintenance *m, const struct maintained_machine *one,
                   const Fly__V1__Vm *vm, int64_t now_ms)
{
    const int64_t from_ms = m->starts_ms > now_ms ? m->starts_ms : now_ms;

    return vm->maintenance && !vm->missed &&
           (strcmp(vm->id, one->vm) == 0 || (vm->starts_at_ms <= from_ms + BOOKING_SLACK_MS &&
                                             vm->ends_at_ms >= m->ends_ms - BOOKING_SLACK_MS));
}

static bool overlaps(const struct maintenance *m, const struct maintained_machine *one,
                     const Fly__V1__Vm *vm, int64_t now_ms)
{
    const struct placing_booking booking = {(uint32_t)(vm->starts_at_ms / 1000),
                                            (uint32_t)(vm->ends_at_ms / 1000), vm->missed};
    const struct placing_schedule schedule = {.bookings = &booking, .booking_count = 1};
    const struct placing_machine machine = {
        .labels = "", .clean_s = one->machine->clean_s, .schedule = &schedule};
    const struct placing_spec spec = {.whole = true,
                                      .now_ms = now_ms,
                                      .starts_ms = m->starts_ms,
                                      .until_ms = m->ends_ms,
                                      .calendar = CALENDAR_MAINTENANCE};

    return (placing_judge(&machine, &spec).lacks & PLACING_BIT(PLACING_BOOKED)) != 0;
}

/* If the boundary has passed, it is enough that a holder ends now. */
static bool outstays(const struct maintained_machine *one, const Fly__V1__Vm *vm, int64_t now_ms)
{
    const int64_t by_ms = one->free_by_ms > now_ms ? one->free_by_ms : now_ms;

    return vm->revoked_by[0] == '\0' &&
           (holding_end_ms(vm) == 0 || holding_end_ms(vm) > by_ms + BOOKING_SLACK_MS);
}

/* Of one machine. */
struct tally {
    const Fly__V1__Vm *maintenance;
    size_t bookings; /* that stay */
    size_t own;
};

static void place(const struct maintenance *m, struct maintained_machine *one,
                  const struct holding *h, int64_t now_ms, struct tally *tally)
{
    const bool is_booked = (HOLDINGS_OF(h->kind) & HOLDINGS_BOOKED) != 0;

    if (covers(m, one, h->vm, now_ms)) {
        tally->maintenance = h->vm;
        return;
    }
    one->is_late |= !is_booked && one->free_by_ms < now_ms;
    if (!(is_booked ? overlaps(m, one, h->vm, now_ms) : outstays(one, h->vm, now_ms))) {
        tally->bookings += is_booked;
        tally->own += is_booked && strcmp(h->owner, m->subject) == 0;
    } else if (h->vm->maintenance || h->kind == HOLDING_VM) {
        obstruct(one, h->vm->maintenance ? MAINTENANCE_OVERLAPS : MAINTENANCE_ALLOCATION);
        add(&one->in_the_way, h);
    } else {
        add(is_booked ? &one->cancel : &one->shorten, h);
    }
}

static void conclude(struct maintenance *m, struct maintained_machine *one,
                     const struct tally *tally)
{
    const Fly__V1__Vm *vm = tally->maintenance;

    (void)fly_copy_string(one->vm, sizeof one->vm, vm != NULL ? vm->id : "");
    if (holdings_lack(&m->holdings, one->machine->slice) ||
        strcmp(one->machine->state, "unreachable") == 0) {
        obstruct(one, MAINTENANCE_UNREACHABLE);
    }
    if (vm == NULL && booking_calendar_is_full(CALENDAR_MAINTENANCE, tally->bookings, tally->own)) {
        obstruct(one, MAINTENANCE_CALENDAR_FULL);
    }
    /* The rest of an interrupted run joins its first part. */
    if (vm != NULL && m->name[0] == '\0' && vm->ends_at_ms <= m->ends_ms + BOOKING_SLACK_MS) {
        (void)fly_copy_string(m->name, sizeof m->name, vm->name);
    }
}

static enum fly_status fetch_holdings(struct maintenance *m, struct session *session,
                                      struct failure *failure)
{
    const char *names[FLY_LIST_MACHINES_MAX];
    struct holdings_query query = {HOLDINGS_STARTED | HOLDINGS_BOOKED, .timeout_ms = m->timeout_ms};

    for (size_t i = 0; m->count <= FLY_LIST_MACHINES_MAX && i < m->count; i++) {
        names[query.machine_count++] = m->machines[i].machine->name;
        query.machines = names;
    }
    (void)holdings_fetch(&m->holdings, session, &query);
    failure_fini(failure);
    *failure = m->holdings.failure;
    m->holdings.failure = (struct failure){0};
    return failure->status;
}

enum fly_status maintenance_survey(struct maintenance *m, struct session *session,
                                   struct failure *failure)
{
    for (size_t i = 0; i < m->count; i++) {
        struct maintained_machine *one = &m->machines[i];
        one->free_by_ms = m->starts_ms - booking_ms(one->machine->clean_s);
        one->shorten.count = one->cancel.count = one->in_the_way.count = 0;
        one->obstacle = MAINTENANCE_POSSIBLE;
    }
    if (fetch_holdings(m, session, failure) != FLY_OK) {
        return failure->status;
    }
    const int64_t now_ms = session_wall_ms(session);
    struct tally *tallies = calloc(m->count, sizeof *tallies);

    FLY_CHECK(tallies != NULL);
    for (size_t i = 0; i < m->holdings.count; i++) {
        const struct holding *h = &m->holdings.items[i];
        struct maintained_machine *one = maintenance_find(m, h->machine);
        if (one != NULL) {
            place(m, one, h, now_ms, &tallies[one - m->machines]);
        }
    }
    for (size_t i = 0; i < m->count; i++) {
        conclude(m, &m->machines[i], &tallies[i]);
    }
    free(tallies);
    return FLY_OK;
}

/* One name must end this maintenance, and no other. */
static enum fly_status choose_name(struct maintenance *m, struct session *session,
                                   struct failure *failure)
{
    Fly__V1__ListRequest request = FLY__V1__LIST_REQUEST__INIT;
    json_t *taken = json_object();

    request.name_prefix = DEFAULT_NAME;
    request.with_booked = true;
    do {
        struct rpc_reply reply = {0};
        const bool is_read = session_call_again(session, &rpc_edge_list, &request.base,
                                                m->timeout_ms, &reply, failure) == FLY_OK;
        const Fly__V1__ListReply *page = (const void *)reply.message;
        for (size_t i = 0; is_read && i < page->n_vms; i++) {
            (void)json_object_set_new(taken, page->vms[i]->name, json_true());
        }
        request.after = is_read ? page->next : 0;
        rpc_reply_fini(&reply);
    } while (request.after != 0);
    (void)fly_copy_string(m->name, sizeof m->name, DEFAULT_NAME);
    for (unsigned number = 2; json_object_get(taken, m->name) != NULL; number++) {
        (void)snprintf(m->name, sizeof m->name, DEFAULT_NAME "-%u", number);
    }
    json_decref(taken);
    return failure->status;
}

enum fly_status maintenance_plan(struct maintenance *m, struct session *session,
                                 struct failure *failure)
{
    (void)fly_copy_string(m->name, sizeof m->name, m->given_name);
    if (maintenance_select(m, session, failure) != FLY_OK ||
        maintenance_survey(m, session, failure) != FLY_OK) {
        return failure->status;
    }
    return m->name[0] == '\0' ? choose_name(m, session, failure) : FLY_OK;
}

void maintenance_fini(struct maintenance *m)
{
    for (size_t i = 0; i < m->count; i++) {
        free((void *)m->machines[i].shorten.items);
        free((void *)m->machines[i].cancel.items);
        free((void *)m->machines[i].in_the_way.items);
        json_decref(m->machines[i].shortened);
        json_decref(m->machines[i].cancelled);
    }
    for (size_t i = 0; i < m->page_count; i++) {
        rpc_reply_fini(&m->pages[i]);
    }
    free(m->machines);
    free(m->pages);
    holdings_fini(&m->holdings);
}
