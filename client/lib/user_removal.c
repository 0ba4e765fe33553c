#include "client/lib/user_removal.h"

#include <stdio.h>
#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "fly/v1/line.rpc.h"
#include "proto/base/clock.h"

enum {
    WAITERS_MS = 3000,
    LEAVE_MS = 8000, /* a place outlasts its waiter's last call by a few seconds */
    PAUSE_MS = 250,
    MACHINES_PER_PAGE = 4000,
};

/* Nothing may delay a revocation for long. */
static int64_t briefly_ms(int64_t timeout_ms)
{
    return timeout_ms / 4 < WAITERS_MS ? timeout_ms / 4 : WAITERS_MS;
}

json_t *user_removal_list_keys(struct session *session, const char *user, int64_t timeout_ms)
{
    const struct holdings_query query = {HOLDINGS_OF(HOLDING_SSH_KEY), .user = user,
                                         .timeout_ms = briefly_ms(timeout_ms) / 2};
    struct holdings keys = {.count = 0};
    json_t *list = holdings_fetch(&keys, session, &query) == FLY_OK ? json_array() : NULL;

    for (size_t i = 0; i < keys.count; i++) {
        (void)json_array_append_new(list, shape_holding(&keys.items[i]));
    }
    holdings_fini(&keys);
    return list;
}

static void find_waiters(const struct user_removal *r, struct session *session,
                         struct holdings *out)
{
    const struct holdings_query query = {HOLDINGS_WAITING, .user = r->user,
                                         .timeout_ms = briefly_ms(r->timeout_ms)};

    (void)holdings_fetch(out, session, &query);
}

void user_removal_begin(struct user_removal *r, struct session *session)
{
    struct holdings waiters = {.count = 0};

    r->cancelled = json_array();
    find_waiters(r, session, &waiters);
    for (size_t i = 0; i < waiters.count; i++) {
        (void)json_array_append_new(r->cancelled, shape_holding(&waiters.items[i]));
    }
    r->has_waiters = waiters.count > 0;
    holdings_fini(&waiters);
}

static bool has_place(const struct user_removal *r, struct session *session)
{
    Fly__V1__ListWaitersRequest request = FLY__V1__LIST_WAITERS_REQUEST__INIT;
    bool found = false;

    do {
        struct rpc_reply reply = {0};
        const bool is_read = session_call(session, &rpc_line_list, &request.base, WAITERS_MS,
                                          &reply, NULL) == FLY_OK;
        const Fly__V1__ListWaitersReply *page = (const void *)reply.message;
        for (size_t i = 0; is_read && i < page->n_waiters; i++) {
            found = found || strcmp(page->waiters[i]->subject, r->user) == 0;
        }
        request.after = is_read ? page->next : 0;
        rpc_reply_fini(&reply);
    } while (!found && request.after != 0);
    return found;
}

/* Nobody can book a host, so a cluster of hosts removes users while one is down. */
static bool silence_hides_bookings(const struct user_removal *r, struct session *session,
                                   const struct holdings *found)
{
    Fly__V1__ListMachinesRequest request = FLY__V1__LIST_MACHINES_REQUEST__INIT;
    struct rpc_reply last = {0};
    bool hides = false;

    request.limit = MACHINES_PER_PAGE;
    do {
        struct rpc_reply reply = {0};
        hides = session_call_again(session, &rpc_edge_machines, &request.base, r->timeout_ms,
                                   &reply, NULL) != FLY_OK;
        rpc_reply_fini(&last);
        rpc_reply_move(&last, &reply);
        const Fly__V1__ListMachinesReply *page = (const void *)last.message;
        hides = hides || page->n_unheard > 0;
        for (size_t i = 0; !hides && i < page->n_machines; i++) {
            const Fly__V1__Machine *m = page->machines[i];
            hides = m->host == NULL && holdings_lack(found, m->slice);
        }
        request.after = hides ? NULL : page->next;
    } while (!hides && request.after[0] != '\0');
    rpc_reply_fini(&last);
    return hides;
}

/* One failure spares none of the other bookings. */
static void cancel_booking(struct user_removal *r, struct session *session,
                           const struct holding *booking, struct failure *failure)
{
    static char reason[] = "its user was removed";
    Fly__V1__DestroyRequest request = FLY__V1__DESTROY_REQUEST__INIT;
    struct rpc_reply reply = {0};

    request.vm = booking->vm->id;
    request.reason = reason;
    if (session_call_again(session, &rpc_edge_destroy, &request.base, r->timeout_ms, &reply,
                           failure->status == FLY_OK ? failure : NULL) == FLY_OK) {
        (void)json_array_append_new(r->cancelled, shape_holding(booking));
    }
    rpc_reply_fini(&reply);
}

/* Whoever is later invited under this name must not find the teams. */
static void leave_teams(struct user_removal *r, struct session *session,
                        const struct holding *membership, struct failure *failure)
{
    Fly__V1__ChangeTeamRequest request = FLY__V1__CHANGE_TEAM_REQUEST__INIT;
    struct rpc_reply reply = {0};

    request.users = &((Fly__V1__TeamChange *)(uintptr_t)membership->membership)->user;
    request.n_users = 1;
    request.remove = true;
    if (session_call_again(session, &rpc_edge_change_team, &request.base, r->timeout_ms, &reply,
                           failure->status == FLY_OK ? failure : NULL) == FLY_OK) {
        (void)json_array_append_new(r->cancelled, shape_holding(membership));
    }
    rpc_reply_fini(&reply);
}

/* Nor a machine that somebody has shared with this name. */
static void end_share(struct user_removal *r, struct session *session, const struct holding *share,
                      struct failure *failure)
{
    Fly__V1__ChangeAccessRequest request = FLY__V1__CHANGE_ACCESS_REQUEST__INIT;
    struct rpc_reply reply = {0};

    request.vm = share->vm->id;
    request.user = (char *)(uintptr_t)share->owner;
    request.change = share->kind == HOLDING_GUEST ? FLY__V1__ACCESS_CHANGE__ACCESS_CHANGE_DISALLOWED
                                                  : FLY__V1__ACCESS_CHANGE__ACCESS_CHANGE_WITHDRAWN;
    if (session_call_again(session, &rpc_edge_change_access, &request.base, r->timeout_ms, &reply,
                           failure->status == FLY_OK ? failure : NULL) == FLY_OK) {
        (void)json_array_append_new(r->cancelled, shape_holding(share));
    }
    rpc_reply_fini(&reply);
}

static void explain(const struct user_removal *r, struct failure *failure)
{
    char cause[sizeof failure->message];

    memcpy(cause, failure->message, sizeof cause);
    (void)snprintf(failure->message, sizeof failure->message,
                   "the tokens of %.63s are revoked, but a booking may still start: %.120s",
                   r->user, cause);
    (void)snprintf(failure->hint, sizeof failure->hint, "%s",
                   failure->status == FLY_PERMISSION_DENIED
                       ? "repeat the removal with the scopes admin and destroy"
                       : "repeat the removal when all peers answer");
}

enum fly_status user_removal_finish(struct user_removal *r, struct session *session,
                                    struct failure *failure)
{
    const struct holdings_query query = {USER_REMOVAL_ENDS & ~USER_REMOVAL_REVOKES, .user = r->user,
                                         .timeout_ms = r->timeout_ms};
    const int64_t until_ms = fly_clock_boot_ms() + LEAVE_MS;
    struct holdings found = {.count = 0};

    (void)holdings_fetch(&found, session, &query);
    *failure = found.failure;
    found.failure = (struct failure){0};
    for (size_t i = 0; i < found.count; i++) {
        const uint32_t kind = HOLDINGS_OF(found.items[i].kind);
        ((kind & HOLDINGS_BOOKED) != 0   ? cancel_booking
         : (kind & HOLDINGS_SHARED) != 0 ? end_share
                                         : leave_teams)(r, session, &found.items[i], failure);
    }
    if (failure->status == FLY_OK && found.silent_count > 0 &&
        silence_hides_bookings(r, session, &found)) {
        (void)failure_set(failure, FLY_UNAVAILABLE, "a peer does not answer");
        failure->reason = FLY__V1__REASON__REASON_OWNER_UNREACHABLE;
        failure->retryable = true;
    }
    holdings_fini(&found);
    if (failure->status != FLY_OK) {
        explain(r, failure);
        return failure->status;
    }
    while (r->has_waiters && fly_clock_boot_ms() < until_ms && has_place(r, session) &&
           session_pause(PAUSE_MS)) {
    }
    return FLY_OK;
}

void user_removal_fini(struct user_removal *r)
{
    json_decref(r->cancelled);
}
