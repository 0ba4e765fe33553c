/*
 * user_removal - ends what a removed user would get later, for the command and the HTTP API.
 *
 * The caller revokes the user's tokens between the two steps. That ends every waiter, also at an
 * edge that is down, and keeps the user from booking again.
 */
#ifndef FLY_CLIENT_LIB_USER_REMOVAL_H
#define FLY_CLIENT_LIB_USER_REMOVAL_H

#include "client/lib/holdings.h"

/* The kinds that the revocation ends, and all that end with their user. */
#define USER_REMOVAL_REVOKES (HOLDINGS_WAITING | HOLDINGS_OF(HOLDING_SSH_KEY))
#define USER_REMOVAL_ENDS                                                                          \
    (USER_REMOVAL_REVOKES | HOLDINGS_BOOKED | HOLDINGS_SHARED | HOLDINGS_OF(HOLDING_TEAM))

/* The caller sets the first two members, and calls user_removal_fini. */
struct user_removal {
    const char *user;
    int64_t timeout_ms; /* of each call */
    json_t *cancelled;  /* an array of shape_holding */
    bool has_waiters;
};

/* The SSH keys that revoking the user's tokens will erase, as an array of shape_holding. NULL: no
 * key holder has answered soon. */
json_t *user_removal_list_keys(struct session *session, const char *user, int64_t timeout_ms);
/* Notes the waiters, which no list has after the revocation. It delays that only briefly. */
void user_removal_begin(struct user_removal *removal, struct session *session);
/* Cancels the bookings, and waits for the waiters to leave. Unless it returns FLY_OK, a booking may
 * still start. Repeating the removal is safe. */
enum fly_status user_removal_finish(struct user_removal *removal, struct session *session,
                                    struct failure *failure);
void user_removal_fini(struct user_removal *removal);

#endif
