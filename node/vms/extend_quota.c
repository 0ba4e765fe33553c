#include "node/vms/extend_quota.h"

#include <stdio.h>
#include <stdlib.h>

#include "fly/v1/edge.rpc.h"
#include "node/admin/front_settings.h"
#include "node/admin/front_uses.h"
#include "node/admin/quota_lock.h"
#include "node/server/front_timers.h"
#include "node/slice/host.h"
#include "proto/base/check.h"
#include "proto/base/time.h"

struct check {
    struct uses uses;
    struct quota_lock lock;
    struct front_timer timer;
    uint64_t cookie; /* of the call, in front.served */
    uint64_t change; /* its later one, in front.directs; or 0 */
    char subject[FLY_SUBJECT_SIZE];
    char *name; /* points at it */
    struct quota quota;
    struct quota_use used;
    struct timetable table;
    struct extension extension;
    extend_quota_done *done;
};

/* The time that the VM already has is not judged again. */
static bool find_bar(const struct check *c, struct extension_bar *out)
{
    const struct quota_span *vm = timetable_find(&c->table, c->extension.vm);

    if (vm == NULL || vm->booked) {
        return false;
    }
    const struct quota_window window = {.now_ms = front_wall_ms(c->uses.front, host_now()),
                                        .from_ms = vm->open_ended ? 0 : vm->until_ms,
                                        .until_ms = STAY_ENDLESS,
                                        .omits = vm->vm};
    out->quota = c->quota;
    out->vm = *vm;
    return timetable_clash(&c->table, &window, &c->quota, &vm->use, &out->clash);
}

/* The next count must see the new end. */
static void await_change(struct front *f, struct front_timer *timer)
{
    struct check *c = FLY_CONTAINER(timer, struct check, timer);

    if (c->change != 0 && !f->stopping && front_slot_peek(&f->directs, c->change) != NULL) {
        front_timer_set(f, timer, QUOTA_LOCK_LOOK_MS, await_change);
        return;
    }
    quota_lock_end(&c->lock);
    timetable_free(&c->table);
    free(c);
}

/* An incomplete count matters only to a user with bookings. A release that would keep its VM must
 * not fail, so it goes by what is known. */
static void on_counted(struct uses *u)
{
    struct check *c = FLY_CONTAINER(u, struct check, uses);
    struct rpc_call *call = front_slot_give(&u->front->served, c->cookie);
    struct extension_bar bar;
    struct refusal r;

    if (call != NULL && front_uses_undecided(u) && c->table.bookings > 0 &&
        rpc_call_method(call) == &rpc_edge_extend) {
        front_uses_say_undecided(u, &r);
        refusal_send(call, &r);
    } else if (call != NULL) {
        c->change = c->done(u->front, call, c->extension, find_bar(c, &bar) ? &bar : NULL);
    }
    await_change(u->front, &c->timer);
}

static void await_lock(struct front *f, struct front_timer *timer)
{
    struct check *c = FLY_CONTAINER(timer, struct check, timer);

    if (f->stopping) {
        struct rpc_call *call = front_slot_give(&f->served, c->cookie);
        if (call != NULL) {
            front_turn_away(call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_STOPPING, true, NULL,
                            "the node is stopping");
        }
        await_change(f, timer);
    } else if (!quota_lock_is_granted(f, &c->lock)) {
        front_timer_set(f, timer, QUOTA_LOCK_LOOK_MS, await_lock);
    } else if (c->lock.is_alone) {
        front_uses_count(&c->uses);
    } else {
        c->change = c->done(f, front_slot_give(&f->served, c->cookie), c->extension, NULL);
        await_change(f, timer);
    }
}

void extend_quota_check(struct front *f, struct rpc_call *call, struct extension extension,
                        extend_quota_done *done)
{
    const char *subject = front_user(call)->subject;
    struct quota quota;

    if (!front_quota_of(f, subject, &quota) ||
        !(quota.max.vms != 0 || quota_limits_sizes(&quota))) {
        (void)done(f, call, extension, NULL);
        return;
    }
    const uint64_t cookie = front_slot_take(&f->served, call);
    if (cookie == 0) {
        front_refuse_overloaded(call, "calls");
        return;
    }
    struct check *c = malloc(sizeof *c);
    FLY_CHECK(c != NULL);
    *c = (struct check){.cookie = cookie, .quota = quota, .extension = extension, .done = done};
    FLY_CHECK(fly_copy_string(c->subject, sizeof c->subject, subject));
    c->name = c->subject;
    c->uses = (struct uses){.front = f,
                            .done = on_counted,
                            .subjects = &c->name,
                            .used = &c->used,
                            .count = 1,
                            .table = &c->table,
                            .with_ends = true};
    quota_lock_queue(f, &c->lock, c->subject, false);
    await_lock(f, &c->timer);
}

void extend_quota_refuse(struct front *f, struct rpc_call *call, const struct extension_bar *bar)
{
    const int64_t left_s = (bar->clash.at_ms - front_wall_ms(f, host_now())) / 1000;
    char hint[REFUSAL_TEXT_SIZE] = "cancel that booking, or ask an admin to extend it";
    char clash[QUOTA_TEXT_SIZE + TIMETABLE_TEXT_SIZE];
    char left[FLY_TIME_TEXT_SIZE];
    char max[QUOTA_TEXT_SIZE];
    struct refusal r;

    if (left_s >= 60) { /* whole minutes still fit when the user has typed them */
        fly_duration_format((uint32_t)(left_s / 60 * 60), left);
        (void)snprintf(hint, sizeof hint,
                       "it can end at most %s from now, unless you cancel that booking", left);
    }
    refusal_set(&r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_QUOTA, false, hint,
                "the extension exceeds %s's quota of %s; also in use then: %s",
                front_user(call)->subject, quota_format(&bar->quota, &bar->quota.max, max),
                timetable_clash_text(&bar->quota, &bar->clash, clash));
    refusal_add_period(&r, bar->clash.booking.from_ms, bar->clash.booking.until_ms);
    refusal_send(call, &r);
}
