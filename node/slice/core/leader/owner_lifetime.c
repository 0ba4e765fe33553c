/*
 * owner_lifetime - Extend and Renew, and whether the log may have the formats for sharing machines.
 */
#include "node/slice/core/leader/owner_parts.h"
#include "proto/base/check.h"
#include "proto/model/booking.h"
#include "proto/model/idle.h"
#include "proto/model/lifetime.h"

/* A renewal that gains less is answered from the lease that the log already has. */
enum { RENEWAL_GAIN_MIN_MS = 100 };

enum {
    GATHER_GAIN_MIN_MS = 1000, /* one that gains less precedes its command, or is a retry */
    GATHERED_MAX = 256,
};

bool owner_stores_sharing(const struct owner *o)
{
    return o->formats_allowed || slice_totals(o->state)->sharing;
}

/* `max_ttl_s` 0: there is no limit. */
static int64_t life_left_ms(uint32_t max_ttl_s, const struct slice_record *r, struct owner_now now)
{
    const int64_t age_ms = now.wall_ms > r->created_ms ? now.wall_ms - r->created_ms : 0;
    const int64_t left_ms = (int64_t)max_ttl_s * 1000 - age_ms;

    return max_ttl_s == 0 ? WORKLOAD_TTL_MAX_S * INT64_C(1000) : left_ms > 0 ? left_ms : 0;
}

int64_t owner_allowed_ms(const struct owner_call *c, const struct slice_record *r,
                         struct owner_now now)
{
    return life_left_ms(c->max_ttl_s, r, now);
}

/* An owner may take back the time that was lost for being idle, whatever the time limit says. */
static int64_t extension_max_ms(const struct owner *o, const struct owner_call *c,
                                const struct slice_record *r, struct owner_now now)
{
    const int64_t allowed_ms = owner_allowed_ms(c, r, now);
    const int64_t firm_ms = life_left_ms(c->firm_ttl_s, r, now);
    const int64_t former_ms = r->tenure.former_end_ms - owner_slice_ms(o, now);
    const int64_t back_ms =
        former_ms < firm_ms - BOOKING_SLACK_MS ? former_ms + BOOKING_SLACK_MS : firm_ms;

    return r->tenure.former_end_ms != 0 && back_ms > allowed_ms ? back_ms : allowed_ms;
}

static void refuse_too_long(struct owner *o, uint64_t cookie, uint64_t vm, int64_t left_ms)
{
    struct owner_answer *a = owner_answer_new(o, cookie, OWNER_EXTEND, OWNER_REFUSED);

    a->status = FLY_OUT_OF_RANGE;
    a->text = "the time exceeds the quota";
    a->vm_id = vm;
    a->left_ms = left_ms > 0 ? (uint64_t)left_ms : 0;
}

void owner_refuse_prolong(struct owner *o, uint64_t cookie, const struct command *c, uint32_t slot)
{
    const int64_t end_ms = slice_record_end(slice_record_at(o->state, slot));
    const int64_t taken_ms = c->addition != 0 ? end_ms - slice_totals(o->state)->slice_ms : 0;

    refuse_too_long(o, cookie, c->vm, (int64_t)c->most_s * 1000 - taken_ms);
}

/* An end that comes no later than the present one is always allowed. */
static void extend(struct owner *o, const struct owner_call *c, const struct slice_record *r,
                   struct owner_now now)
{
    const int64_t wanted_ms =
        c->terms.until_s != 0 ? booking_ms(c->terms.until_s) - now.wall_ms : booking_ms(c->ttl_s);
    const int64_t end_ms = slice_record_end(r);
    const int64_t most_ms = extension_max_ms(o, c, r, now);
    struct command command = owner_command_of(c, c->keeps_later ? COMMAND_PROLONG : COMMAND_EXTEND);

    if (!owner_stores_sharing(o)) {
        owner_answer_refused(o, c->cookie, c->kind, FLY_UNAVAILABLE, OWNER_STARTS);
        return;
    }
    if (slice_record_must_end_before(
            r, slice_extended_end(
                   r, (c->keeps_later && c->addition != 0 ? end_ms : owner_slice_ms(o, now)) +
                          wanted_ms))) {
        owner_answer_refused(o, c->cookie, c->kind, FLY_FAILED_PRECONDITION,
                             "this reservation has passed a waiter in the line because it ends in "
                             "time, so it cannot be extended");
        return;
    }
    command.end_s = c->terms.until_s;
    if (c->keeps_later) {
        command.addition = c->addition;
        /* Rounded up, or a quota of 8h would refuse 4h more for a launch of 4h. */
        command.most_s = (uint32_t)((most_ms + 999) / 1000);
    } else if (wanted_ms > most_ms && end_ms != 0 && owner_slice_ms(o, now) + wanted_ms > end_ms) {
        refuse_too_long(o, c->cookie, c->vm, most_ms);
        return;
    }
    o->has_extended |= owner_propose(o, c, &command, NULL) != NULL;
}

/* Of the owner's limits, only a clash with her own bookings counts. */
static void restore(struct owner *o, const struct owner_call *c, const struct slice_record *r,
                    struct owner_now now)
{
    struct command command = owner_command_of(c, COMMAND_PROLONG);

    command.end_s = IDLE_FORMER_END_S;
    command.addition = 0;
    command.most_s = c->firm_ttl_s != 0
                         ? (uint32_t)((life_left_ms(c->firm_ttl_s, r, now) + 999) / 1000)
                         : IDLE_NO_LIMIT_S;
    (void)owner_propose(o, c, &command, NULL);
}

static void shorten(struct owner *o, const struct owner_call *c, const struct slice_record *r)
{
    const bool is_idle = c->shortens == SHORTENS_IDLE;
    struct command command = owner_command_of(c, COMMAND_SHORTEN);

    if (is_idle ? c->ttl_s < IDLE_GRACE_MIN_S : c->terms.until_s == 0) {
        owner_answer_refused(o, c->cookie, c->kind, FLY_INVALID_ARGUMENT,
                             "the time is out of bounds");
    } else if (!r->tenure.reserved || (is_idle && r->state == VM_BOOKED)) {
        owner_answer_refused(o, c->cookie, c->kind, FLY_FAILED_PRECONDITION,
                             "only a reservation that has started can be shortened");
    } else {
        command.shorten.end_s = is_idle ? 0 : c->terms.until_s;
        (void)fly_copy_string(command.shorten.reason, sizeof command.shorten.reason,
                              c->note != NULL ? c->note : "");
        o->has_extended |= owner_propose(o, c, &command, NULL) != NULL;
    }
}

/* A routine renewal waits for others if an entry has just been written, so that they share a sync.
 * Its answer still follows its entry. Returns the end of that wait, or 0. */
static int64_t gather_until_ms(const struct owner *o, const struct slice_record *r,
                               uint32_t lease_s, struct owner_now now)
{
    const int64_t slice_ms = owner_slice_ms(o, now);
    const int64_t until_ms = o->batch_ms + OWNER_GATHER_MS;
    const bool is_routine =
        r->ends_ms - slice_ms >= lease_s * INT64_C(1000) / 2 &&
        slice_renewed_end(r, slice_ms, lease_s) - r->ends_ms >= GATHER_GAIN_MIN_MS;
    const bool follows_urgent =
        o->renewals_due_ms == 0 && book_first(&o->book, FLIGHT_WAITING) != NULL;

    return is_routine && !follows_urgent && until_ms > now.boot_ms ? until_ms : 0;
}

bool owner_gathers_renewals(const struct owner *o, int64_t boot_ms)
{
    const struct fly_list *waiting = &o->book.lists[FLIGHT_WAITING];
    uint32_t count = 0;

    if (boot_ms >= o->renewals_due_ms) {
        return false;
    }
    for (struct fly_list *at = waiting->next; at != waiting; at = at->next) {
        if (FLY_CONTAINER(at, struct flight, link)->command.type != COMMAND_RENEW ||
            ++count == GATHERED_MAX) {
            return false;
        }
    }
    return true;
}

static void renew(struct owner *o, const struct owner_call *c, uint32_t slot, struct owner_now now)
{
    const struct slice_record *r = slice_record_at(o->state, slot);
    const int64_t slice_ms = owner_slice_ms(o, now);
    const bool is_longer = c->terms.lease_s > slice_machine_at(o->state, r->machine)->lease_s;
    struct command command = owner_command_of(c, is_longer ? COMMAND_LENGTHEN : COMMAND_RENEW);

    if (slice_lease_end(o->state, r, owner_slice_now(o, now), c->terms.lease_s) <
        r->ends_ms + RENEWAL_GAIN_MIN_MS) {
        const uint64_t left_ms = owner_lease_left_ms(r, slice_ms);
        owner_answer_record(o, c->cookie, c->kind, slot, true)->left_ms = left_ms;
    } else {
        command.ttl_s = c->terms.lease_s;
        o->renewals_due_ms = gather_until_ms(o, r, c->terms.lease_s, now);
        (void)owner_propose(o, c, &command, NULL);
    }
}

void owner_call_lifetime(struct owner *o, const struct owner_call *c, struct owner_now now)
{
    const uint32_t slot = slice_vm_find(o->state, c->vm);
    const struct slice_record *r = slice_record_at(o->state, slot);
    const bool renews = c->kind == OWNER_RENEW;
    const uint32_t time_s = renews ? c->terms.lease_s : c->ttl_s;

    if (slot == SLICE_NONE) {
        (void)owner_answer_new(o, c->cookie, c->kind, OWNER_NOT_FOUND);
    } else if (time_s == 0 || (renews && time_s > FLY_LEASE_MAX_S)) {
        owner_answer_refused(o, c->cookie, c->kind, FLY_INVALID_ARGUMENT,
                             "the time is out of bounds");
    } else if (workload_given(&r->workload)) {
        owner_answer_refused(o, c->cookie, c->kind, FLY_FAILED_PRECONDITION,
                             "this VM runs a program, whose time to live is fixed at its launch");
    } else if (r->state == VM_DESTROYED || r->tenure.revoked_by[0] != '\0') {
        (void)owner_answer_record(o, c->cookie, c->kind, slot, true);
    } else if (!renews && c->shortens != SHORTENS_NOT) {
        shorten(o, c, r);
    } else if (!renews && r->state == VM_BOOKED) {
        owner_refuse_booked(o, c->cookie, slot);
    } else if (!renews && c->terms.until_s == IDLE_FORMER_END_S) {
        restore(o, c, r, now);
    } else if (!renews) {
        extend(o, c, r, now);
    } else if (!r->tenure.held) {
        owner_answer_refused(o, c->cookie, c->kind, FLY_FAILED_PRECONDITION, OWNER_NOT_HELD);
    } else {
        renew(o, c, slot, now);
    }
}
