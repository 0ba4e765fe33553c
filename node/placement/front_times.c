#include "node/placement/front_times.h"

#include "node/server/version_gate.h"
#include "node/slice/host.h"
#include "proto/model/workload.h"

static int64_t wall_now_ms(const struct front *f)
{
    return front_wall_ms(f, host_now());
}

enum booking_calendar front_calendar(const struct front *f, const struct gate_peer *user)
{
    if (!front_allows(f, CHANGE_LONG_CALENDARS)) {
        return CALENDAR_SHORT;
    }
    return user != NULL && (user->scopes & TOKEN_SCOPE_ADMIN) != 0 ? CALENDAR_ADMIN : CALENDAR_LONG;
}

static const char *judge_booking(const Fly__V1__LaunchRequest *q, int64_t until_s, int64_t now_s)
{
    if (!q->whole_machine || q->lease_s != 0) {
        return "a booking takes whole machines, and has no lease";
    }
    if (q->ends_at_ms == 0 && q->ttl_s == 0) {
        return "a booking needs an end";
    }
    if (q->starts_at_ms / 1000 < now_s - BOOKING_PAST_MAX_S) {
        return "the start of the booking is in the past";
    }
    if (until_s <= q->starts_at_ms / 1000) {
        return "a booking must end after its start";
    }
    return NULL;
}

/* What is wrong with the times; NULL: nothing. */
static const char *judge(const Fly__V1__LaunchRequest *q, int64_t until_s, int64_t now_s)
{
    const char *fault = q->starts_at_ms != 0 ? judge_booking(q, until_s, now_s) : NULL;

    if (q->ends_at_ms != 0 && q->ttl_s != 0) {
        return "give either an end or a time to live";
    }
    if (fault != NULL) {
        return fault;
    }
    if (until_s <= now_s) {
        return "the end of the reservation is in the past";
    }
    return until_s > now_s + WORKLOAD_TTL_MAX_S || until_s > UINT32_MAX
               ? "a reservation must end within 366 days"
               : NULL;
}

bool front_times_read(const struct front *f, struct rpc_call *call, const Fly__V1__LaunchRequest *q,
                      struct vm_terms *terms, uint32_t *ttl_s)
{
    *ttl_s = q->ttl_s;
    if (!front_times_given(q)) {
        return true;
    }
    const int64_t now_s = wall_now_ms(f) / 1000;
    const int64_t starts_s = q->starts_at_ms / 1000;
    const int64_t until_s = q->ends_at_ms != 0 ? q->ends_at_ms / 1000 : starts_s + q->ttl_s;
    const char *fault = judge(q, until_s, now_s);

    terms->calendar = (uint8_t)(starts_s == 0    ? 0
                                : q->maintenance ? CALENDAR_MAINTENANCE
                                                 : front_calendar(f, front_user(call)));
    const uint32_t ahead_s = booking_limits_of(terms->calendar).ahead_s;
    if (starts_s != 0 && until_s > now_s + ahead_s) {
        front_refuse(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false,
                     terms->calendar == CALENDAR_SHORT ? FRONT_CALENDAR_HINT : NULL,
                     "a booking must end within %u days", ahead_s / (24 * 3600));
        return false;
    }
    if (fault != NULL) {
        front_refuse(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false, NULL,
                     "%s", fault);
        return false;
    }
    terms->reserved = true;
    terms->starts_s = (uint32_t)starts_s;
    terms->until_s = (uint32_t)until_s;
    *ttl_s = (uint32_t)(until_s - (starts_s > now_s ? starts_s : now_s));
    return true;
}

int64_t front_times_end_ms(const struct front *f, const struct launch_spec *spec)
{
    const int64_t end_ms =
        stay_end_ms(&spec->terms, spec->ttl_s != 0 ? spec->ttl_s : spec->max_ttl_s, wall_now_ms(f));

    return spec->succession.end_ms != 0 ? earlier_ms(end_ms, spec->succession.end_ms) : end_ms;
}

bool front_times_may_use_gap(const struct front *f, const struct launch_spec *spec)
{
    return catalog_has_bookings(f->config.catalog) &&
           stay_seconds(spec->ttl_s, spec->terms.lease_s) != 0;
}
