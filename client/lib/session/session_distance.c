#include "client/lib/session/session_distance.h"

#include <stdatomic.h>

#include "proto/base/clock.h"

enum {
    NEAR_MS = 50, /* every timeout has room for such round trips */
    NEAR_CONNECT_MS = 3 * NEAR_MS,
    CONNECT_MAX_MS = 3000,
    CONNECTIONS = 2, /* time to reach another edge, and to repeat a lost packet */
    DISTANCE_MAX_MS = 1000,
    /* A text key takes three calls, each with an entry of three round trips, which may wait for
     * another entry or for an election. */
    CLUSTER_TRIPS = 24,
};

static _Atomic int64_t user_deadline_ms;

void session_set_user_deadline(int64_t until_ms)
{
    atomic_store(&user_deadline_ms, until_ms);
}

int64_t session_user_deadline(void)
{
    return atomic_load(&user_deadline_ms);
}

static int64_t least(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

int64_t session_allowance_ms(int64_t connect_ms, uint32_t distance_ms)
{
    return (connect_ms < NEAR_CONNECT_MS ? 0 : CONNECTIONS * least(connect_ms, CONNECT_MAX_MS)) +
           (distance_ms < NEAR_MS ? 0 : CLUSTER_TRIPS * least(distance_ms, DISTANCE_MAX_MS));
}

int64_t session_deadline(const struct session *session, int64_t until_ms)
{
    if (until_ms > INT64_MAX - session->allowance_ms) {
        return until_ms;
    }
    int64_t later_ms = until_ms + session->allowance_ms;
    if (session->user_until_ms != 0) {
        later_ms = least(later_ms, session->user_until_ms);
    }
    if (session->limits.time_ms != 0) {
        later_ms = least(later_ms, session->limits.until_ms);
    }
    return later_ms > until_ms ? later_ms : until_ms;
}

int64_t session_timeout(const struct session *session, int64_t timeout_ms)
{
    const int64_t now_ms = fly_clock_boot_ms();

    return session_deadline(session, now_ms + timeout_ms) - now_ms;
}
