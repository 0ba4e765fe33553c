/*
 * name_group - what a name covers: all of a user's reservations that have it, or else all of the
 * user's bookings. A machine's name never means a booking.
 */
#ifndef FLY_CLIENT_LIB_NAME_GROUP_H
#define FLY_CLIENT_LIB_NAME_GROUP_H

#include "client/lib/session/session.h"

struct name_query {
    const char *name;
    const char *user;   /* must not be empty */
    bool only_booked;   /* its reservations do not hide its bookings */
    bool with_missed;   /* otherwise, missed bookings count only if the name has no other */
    int64_t due_by_ms;  /* a maintenance that should have started by then counts as started */
    int64_t timeout_ms; /* of each call */
};

/* Start with {0}. The VMs borrow from the replies. */
struct name_group {
    const Fly__V1__Vm **vms; /* by their starts, and then by their machines */
    size_t count;            /* 0: the name covers nothing */
    bool is_booked;          /* they are bookings that have not started */
    size_t hidden_bookings;  /* of that name, beside its reservations */
    struct rpc_reply *replies;
    size_t reply_count;
};

/* Replaces `out`. A silent peer is a failure, because it may have a part of the group. */
enum fly_status name_group_fetch(struct name_group *out, struct session *session,
                                 const struct name_query *query, struct failure *failure);
/* For a command on bookings, where `query->name` is what the user has typed. If that covers
 * nothing, the group is the one VM whose id begins so, in any state. It is never empty. */
enum fly_status name_group_fetch_word(struct name_group *out, struct session *session,
                                      const struct name_query *query, struct failure *failure);
void name_group_fini(struct name_group *group);
/* Whether all of them have one start and one end. */
bool name_group_has_one_time(const struct name_group *group);
/* Keeps the bookings that start first. Reservations all stay. */
void name_group_keep_next(struct name_group *group);

/* The machine of that name in an answer to Edge.Machines, or NULL. */
const Fly__V1__Machine *name_find_machine(const char *name, const struct rpc_reply *reply);

#endif
