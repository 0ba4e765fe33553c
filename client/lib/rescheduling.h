/*
 * rescheduling - moves bookings to another time, for the command and the HTTP API.
 *
 * Each machine's move is one log entry, so every machine has the old time or the new one at all
 * times. A repeat leaves those alone that have the new one, and so finishes the rest.
 */
#ifndef FLY_CLIENT_LIB_RESCHEDULING_H
#define FLY_CLIENT_LIB_RESCHEDULING_H

#include "client/lib/launching.h"
#include "client/lib/name_group.h"

enum { RESCHEDULING_WORDS_MAX = 64 };

/* What is not given stays: the start, or else the length. */
struct rescheduling_time {
    int64_t starts_ms;
    int64_t ends_ms;
    uint32_t ttl_s; /* instead of `ends_ms` */
};

/* The caller sets the first three members, and calls rescheduling_fini. */
struct rescheduling {
    const char *user;
    int64_t timeout_ms; /* of each call */
    bool urgent;

    const Fly__V1__Vm **vms; /* as they are now, with the new id of each that has moved */
    size_t count;
    size_t moved;         /* by this run */
    size_t left;          /* at the old time */
    bool has_other_times; /* that is why the run has failed */
    bool is_unknown;      /* so is the outcome of the move that has failed */
    int64_t starts_ms;    /* these two: the new time, once the run has begun to move */
    int64_t ends_ms;

    struct name_group groups[RESCHEDULING_WORDS_MAX];
    size_t group_count;
    struct rpc_reply *replies; /* of the moves */
};

/* Adds the user's bookings of this name, or the booking with this id or its successor. */
enum fly_status rescheduling_add(struct rescheduling *r, struct session *session, const char *word,
                                 struct failure *failure);
/* Stops at the first failure, whose message then says how far it has come. */
enum fly_status rescheduling_run(struct rescheduling *r, struct session *session,
                                 struct rescheduling_time time, struct failure *failure);
void rescheduling_fini(struct rescheduling *r);

#endif
