#include "node/platform/runtime/keeper/base/sleep.h"

enum { LOOKS = 8 };

static bool serves(const struct life *l)
{
    return l->state == LIFE_STARTED && l->healthy;
}

static void look_soon(struct sleep *s, int64_t now_ms)
{
    const int64_t pause_ms = s->idle_ms / LOOKS;

    s->counting = false;
    s->due_ms = now_ms + (pause_ms < SLEEP_LOOK_MIN_MS   ? SLEEP_LOOK_MIN_MS
                          : pause_ms > SLEEP_LOOK_MAX_MS ? SLEEP_LOOK_MAX_MS
                                                         : pause_ms);
}

/* Returns to AWAKE, and takes the stop that was waiting. */
static enum life_step leave(struct sleep *s, struct life *l, bool refuses, int64_t now_ms)
{
    const struct sleep before = *s;

    sleep_init(s, before.idle_ms, false);
    s->refuses = refuses;
    return before.stops ? life_stop(l, before.grace_ms, now_ms) : LIFE_WAIT;
}

static enum life_step wake(struct sleep *s, struct life *l, int64_t now_ms)
{
    const uint32_t restarts = l->restarts;
    const enum life_step step = life_start(l);

    l->restarts = s->hidden ? restarts : 0;
    s->phase = SLEEP_WAKING;
    s->arrived = false;
    if (!s->stops || s->due_ms > now_ms + SLEEP_WAKE_MS) {
        s->due_ms = now_ms + SLEEP_WAKE_MS;
    }
    return step;
}

void sleep_init(struct sleep *s, int64_t idle_ms, bool asleep)
{
    *s = (struct sleep){.idle_ms = idle_ms, .due_ms = -1};
    s->sleeping = asleep && idle_ms != 0;
    s->phase = s->sleeping ? SLEEP_FALLING : SLEEP_AWAKE;
}

enum life_step sleep_follow(struct sleep *s, struct life *l, enum life_step step, int64_t now_ms)
{
    if (s->phase == SLEEP_FALLING && !l->alive && l->state == LIFE_STOPPED) {
        s->phase = SLEEP_ASLEEP;
        s->sleeping = s->sleeping || !s->arrived;
    }
    if (s->phase == SLEEP_ASLEEP) {
        return s->arrived ? wake(s, l, now_ms) : LIFE_WAIT;
    }
    const bool failed = !l->alive || (s->phase == SLEEP_WAKING && l->state == LIFE_STOPPING);
    if (s->phase != SLEEP_AWAKE && (failed || serves(l))) {
        const enum life_step stop = leave(s, l, failed, now_ms);
        step = stop != LIFE_WAIT ? stop : step;
    }
    if (s->phase == SLEEP_AWAKE && (s->idle_ms == 0 || !serves(l))) {
        s->counting = false; /* sleep would hide that the program is unhealthy */
        s->due_ms = -1;
    } else if (s->phase == SLEEP_AWAKE && s->due_ms < 0) {
        look_soon(s, now_ms);
    }
    return step;
}

bool sleep_prepared(struct sleep *s, struct life *l, int64_t now_ms)
{
    if (s->phase != SLEEP_FALLING) {
        return true;
    }
    s->hidden = true;
    (void)life_stop(l, 0, now_ms);
    (void)life_refused(l, "");
    return false;
}

enum life_step sleep_refused(struct sleep *s, struct life *l, const char *words, int64_t now_ms)
{
    const struct life_end end = {.known = true, .code = LIFE_EXIT_NOT_RUN};

    if (s->phase == SLEEP_AWAKE) {
        return life_refused_for_now(l, words, now_ms);
    }
    return s->phase == SLEEP_WAKING && l->state == LIFE_CREATING ? life_ended(l, end, words, now_ms)
                                                                 : life_refused(l, words);
}

bool sleep_arrive(struct sleep *s, int64_t now_ms)
{
    const bool counting = s->counting;

    s->arrived = true;
    if (counting) {
        look_soon(s, now_ms);
    }
    return counting || s->phase == SLEEP_ASLEEP;
}

bool sleep_asks(const struct sleep *s)
{
    return s->phase == SLEEP_AWAKE && !s->arrived;
}

enum life_step sleep_tick(struct sleep *s, struct life *l, bool in_use, int64_t grace_ms,
                          int64_t now_ms)
{
    if (s->due_ms < 0 || now_ms < s->due_ms) {
        return LIFE_WAIT;
    }
    if (s->phase != SLEEP_AWAKE) {
        return leave(s, l, true, now_ms);
    }
    if (s->arrived || in_use) {
        s->arrived = false;
        look_soon(s, now_ms);
        return LIFE_WAIT;
    }
    if (!s->counting) {
        s->counting = true;
        s->due_ms = now_ms + s->idle_ms;
        return LIFE_WAIT;
    }
    s->phase = SLEEP_FALLING;
    s->hidden = true;
    s->counting = false;
    s->due_ms = -1;
    const enum life_step step = life_stop(l, grace_ms, now_ms);
    return step == LIFE_DRAIN ? life_drained(l, now_ms) : step; /* no request is in flight */
}

enum life_step sleep_stop(struct sleep *s, struct life *l, int64_t grace_ms, int64_t now_ms)
{
    const bool awaited = s->phase == SLEEP_WAKING || (s->phase == SLEEP_FALLING && s->arrived);

    if (awaited && grace_ms > 0) {
        if (s->due_ms < 0 || s->due_ms > now_ms + grace_ms) {
            s->due_ms = now_ms + grace_ms;
        }
        s->stops = true;
        s->grace_ms = grace_ms;
        return LIFE_WAIT;
    }
    if (s->phase == SLEEP_ASLEEP) { /* how it ended when it fell asleep is no news */
        l->end.known = false;
        l->reason[0] = '\0';
        l->limit = LIMIT_NONE;
    }
    if (s->phase != SLEEP_AWAKE) {
        s->stops = false;
        (void)leave(s, l, true, now_ms);
    }
    return life_stop(l, grace_ms, now_ms);
}

static void cancel_stop(struct sleep *s, int64_t now_ms)
{
    if (s->stops) {
        s->stops = false;
        s->due_ms = s->phase == SLEEP_WAKING ? now_ms + SLEEP_WAKE_MS : -1;
    }
}

enum life_step sleep_start(struct sleep *s, struct life *l, int64_t now_ms)
{
    if (s->phase == SLEEP_AWAKE) {
        return life_start(l);
    }
    cancel_stop(s, now_ms);
    s->arrived = true;
    return LIFE_WAIT;
}

enum life_step sleep_restart(struct sleep *s, struct life *l, int64_t grace_ms, int64_t now_ms)
{
    if (s->phase == SLEEP_AWAKE) {
        return life_restart(l, grace_ms, now_ms);
    }
    sleep_init(s, s->idle_ms, false);
    s->phase = SLEEP_FALLING;
    s->arrived = true;
    return life_stop(l, grace_ms, now_ms);
}

struct life sleep_view(const struct sleep *s, const struct life *l)
{
    if (!s->hidden && !s->stops) {
        return *l;
    }
    return (struct life){.state = s->stops ? LIFE_STOPPING : LIFE_STARTED,
                         .healthy = !s->stops,
                         .restarts = l->restarts};
}
