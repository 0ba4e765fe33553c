/*
 * owner_time - slice time, and what the leader proposes when the wall clock departs from it.
 *
 * Slice time is the time that leaders have measured, plus downtimes of up to a day between them.
 */
#include "node/slice/core/base/slice_time.h"
#include "node/slice/core/leader/owner_parts.h"
#include "proto/base/timeline.h"

/* A slice with deadlines logs its time this often. The next leader would take a longer silence for
 * downtime. */
enum { STAMP_EVERY_MS = 3600000 };

int64_t owner_slice_ms(const struct owner *o, struct owner_now now)
{
    const int64_t elapsed_ms = now.boot_ms - o->lead_boot_ms;

    return o->lead_slice_ms + (elapsed_ms > 0 ? elapsed_ms : 0);
}

int64_t owner_time_at_lead(const struct owner *o, int64_t wall_ms)
{
    const struct slice_totals *sum = slice_totals(o->state);
    const int64_t down_ms = wall_ms - sum->wall_ms;

    if (sum->tag == 0) {
        return wall_ms < TIMELINE_LATEST_MS ? wall_ms : TIMELINE_EARLIEST_MS;
    }
    return down_ms > 0 && down_ms <= TIMELINE_DOWNTIME_MS ? sum->slice_ms + down_ms : sum->slice_ms;
}

bool owner_has_deadlines(const struct owner *o)
{
    return o->ending.count > 0 || o->desk.ending.count > 0;
}

void owner_stamp_time(struct owner *o, struct owner_now now)
{
    const struct slice_totals *sum = slice_totals(o->state);
    const int64_t silent_ms = owner_slice_ms(o, now) - sum->slice_ms;
    const int64_t jump_ms = now.wall_ms - sum->wall_ms - silent_ms;
    /* no key has an empty subject, so this command changes nothing on a node of any version */
    const struct command nothing = {.type = COMMAND_RELEASE};

    if (owner_may_speak(o) && owner_has_deadlines(o) && o->book.flight_count == 0 &&
        now.wall_ms < SLICE_TIME_MAX && sum->slice_ms < SLICE_TIME_END &&
        (silent_ms >= STAMP_EVERY_MS || jump_ms > TIMELINE_JUMP_MS ||
         jump_ms < -TIMELINE_JUMP_MS)) {
        (void)book_add(&o->book, &nothing, FLIGHT_WAITING, NULL);
    }
}

void owner_set_stamp(struct owner *o, int64_t stamp_ms)
{
    o->stamp_ms = timeline_is_possible(stamp_ms) ? stamp_ms : 0;
}

bool owner_skip_time(struct owner *o, struct skipped_time skipped)
{
    struct command clock = {.type = COMMAND_CLOCK, .skipped = skipped};

    if (!owner_may_speak(o) || o->upkeep_asked) {
        return false;
    }
    clock.skipped.ms = skipped.ms < SLICE_TIME_MAX ? skipped.ms : SLICE_TIME_MAX;
    o->upkeep_asked = book_add(&o->book, &clock, FLIGHT_WAITING, NULL) != NULL;
    return o->upkeep_asked;
}

void owner_correct_times(struct owner *o, struct owner_now now)
{
    if (slice_is_ahead(o->state, now.wall_ms)) {
        (void)owner_skip_time(o, (struct skipped_time){.ms = 0});
    }
}
