#include "node/slice/core/leader/retirement.h"

#include <string.h>

#include "node/slice/core/leader/owner_parts.h"
#include "node/slice/core/state/expiry.h"
#include "proto/model/app_cron.h"

static bool has_machines(const struct owner *o)
{
    return slice_totals(o->state)->machines > 0;
}

enum retirement_intake retirement_intake(const struct owner *o)
{
    return !o->config.standby || has_machines(o) ? RETIREMENT_OPEN : o->retirement.intake;
}

bool retirement_is_busy(const struct owner *o)
{
    return o->book.flight_count > 0 || o->desk.first != o->desk.end;
}

/* Another slice takes over the schedules of apps, unless one of them is running. */
static bool is_needed(const struct work_queue *q)
{
    uint32_t jobs = 0;

    if (strncmp(q->name, APP_CRON_QUEUE, sizeof APP_CRON_QUEUE - 1) == 0) {
        return q->lists[WORK_WORKING].count > 0;
    }
    for (unsigned place = 0; place < WORK_PLACES; place++) {
        jobs += q->lists[place].count;
    }
    return jobs > 0 || work_configured(q);
}

static bool has_queues(const struct owner *o)
{
    const struct work *work = slice_work(o->state);

    for (uint32_t slot = 0; slot < work_queue_slots(work); slot++) {
        if (is_needed(work_queue_at(work, slot))) {
            return true;
        }
    }
    return false;
}

/* Only an entry drops expired keys, and a retired slice may never get another one by itself. */
static void drop_expired_keys(struct owner *o, struct owner_now now)
{
    /* No key has an empty subject, so this command changes nothing else. */
    const struct command nothing = {.type = COMMAND_RELEASE};

    if (o->book.flight_count == 0 && slice_next_expiry_ms(o->state) <= owner_slice_ms(o, now)) {
        (void)book_add(&o->book, &nothing, FLIGHT_WAITING, NULL);
    }
}

bool retirement_review(struct owner *o, struct retirement_view view, struct owner_now now)
{
    struct retirement *r = &o->retirement;
    const struct slice_totals *sum = slice_totals(o->state);

    if (!owner_may_speak(o)) {
        return false;
    }
    if (r->intake == RETIREMENT_UNKNOWN) {
        r->intake = has_machines(o)       ? RETIREMENT_OPEN
                    : view.is_retired     ? RETIREMENT_CLOSED
                    : view.has_read_peers ? RETIREMENT_OPEN
                                          : RETIREMENT_UNKNOWN;
    }
    if (!view.is_retired) {
        return false;
    }
    drop_expired_keys(o, now);
    if (has_machines(o) || (!r->counts_down && !view.is_stored)) {
        return false;
    }
    if (!r->counts_down) {
        r->counts_down = true;
        r->closes_ms = now.boot_ms + RETIREMENT_GRACE_MS;
    }
    if (now.boot_ms < r->closes_ms) {
        return false;
    }
    r->intake = RETIREMENT_CLOSED;
    return !view.may_record_texts && !retirement_is_busy(o) && sum->records == 0 &&
           sum->finished == 0 && !has_queues(o);
}
