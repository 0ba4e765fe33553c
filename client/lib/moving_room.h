/*
 * moving_room - when the machines of some bookings have room for them at another time. It judges
 * the calendars by the one rule, but knows neither quotas nor waiters: the cluster decides each
 * move.
 */
#ifndef FLY_CLIENT_LIB_MOVING_ROOM_H
#define FLY_CLIENT_LIB_MOVING_ROOM_H

#include "client/lib/session/session.h"
#include "proto/model/placing.h"

struct moving_room {
    size_t first_taken; /* the index of a booking that cannot have the period, or their count */
    struct placing_period later; /* the first of that length for all of them; zero: none is known */
};

struct moving_room moving_room_find(struct session *session, const Fly__V1__Vm *const *bookings,
                                    size_t count, struct placing_period period, int64_t timeout_ms);

#endif
