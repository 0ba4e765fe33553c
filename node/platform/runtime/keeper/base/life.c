#include "node/platform/runtime/keeper/base/life.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/check.h"

__attribute__((format(printf, 2, 3))) static void say(struct life *l, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    (void)vsnprintf(l->reason, sizeof l->reason, format, args);
    va_end(args);
    l->limit = LIMIT_NONE;
}

static enum life_step run(struct life *l)
{
    l->state = LIFE_CREATING;
    l->healthy = false;
    l->alive = true;
    l->failing = false;
    l->again = false;
    l->wait_ms = 0;
    l->due_ms = -1;
    return LIFE_RUN;
}

/* Without processes, for good; whoever asked for new ones meanwhile gets them. */
static enum life_step rest(struct life *l, enum life_state state)
{
    l->draining = false;
    if (l->again) {
        return life_start(l);
    }
    l->state = state;
    l->wait_ms = 0;
    l->due_ms = -1;
    return LIFE_WAIT;
}

enum life_step life_init(struct life *l, enum life_policy restart, bool asked)
{
    *l = (struct life){.restart = restart, .asked = asked, .pause_ms = LIFE_PAUSE_MIN_MS};
    return run(l);
}

enum life_step life_running(struct life *l, int64_t now_ms)
{
    l->since_ms = now_ms;
    if (l->state == LIFE_STOPPING) {
        return l->due_ms < 0 ? LIFE_KILL : LIFE_TERM; /* asked while they were made */
    }
    if (!l->asked) {
        life_health(l, true, "");
    }
    return LIFE_WAIT;
}

void life_health(struct life *l, bool well, const char *words)
{
    if (l->state != LIFE_CREATING && l->state != LIFE_STARTED) {
        return;
    }
    l->healthy = well;
    if (well) {
        l->state = LIFE_STARTED;
    }
    say(l, "%s", well ? "" : words);
}

enum life_step life_refused(struct life *l, const char *words)
{
    enum life_state state = l->state == LIFE_STOPPING ? LIFE_STOPPED : LIFE_FAILED;

    l->alive = false;
    l->healthy = false;
    say(l, "%s", words);
    return rest(l, state);
}

static enum life_step pause_first(struct life *l, int64_t now_ms)
{
    /* The host's own kills can come late in every run, so they keep the longer period. */
    const bool by_host = l->failing || l->end.evicted;

    if (now_ms - l->since_ms >= (l->service && !by_host ? LIFE_SERVICE_GOOD_MS : LIFE_GOOD_MS)) {
        l->pause_ms = LIFE_PAUSE_MIN_MS;
    }
    l->state = LIFE_CREATING;
    l->wait_ms = l->pause_ms;
    l->due_ms = now_ms + l->pause_ms;
    l->pause_ms = l->pause_ms * 2 < LIFE_PAUSE_MAX_MS ? l->pause_ms * 2 : LIFE_PAUSE_MAX_MS;
    return LIFE_WAIT;
}

enum life_step life_ended(struct life *l, struct life_end end, const char *words, int64_t now_ms)
{
    bool good = end.signal == 0 && end.code == 0;
    bool wanted = l->state == LIFE_STOPPING;

    l->alive = false;
    l->healthy = false;
    l->trial = LIFE_UNTRIED;
    l->end = end;
    if (words != NULL) {
        say(l, "%s", words);
    } else if (end.signal != 0) {
        say(l, "ended by signal %d (%s)", end.signal, strsignal(end.signal));
    } else {
        say(l, "exited with %d", end.code);
    }
    if (end.over_memory || end.over_processes) {
        l->limit = end.over_memory ? LIMIT_MEMORY : LIMIT_PROCESSES;
    }
    if (l->failing) {
        l->draining = false;
        say(l, "%s", "stopped because its health check kept failing");
        return pause_first(l, now_ms);
    }
    if (wanted) {
        return rest(l, LIFE_STOPPED);
    }
    if (l->restart == LIFE_ALWAYS || (l->restart == LIFE_ON_FAILURE && !good &&
                                      (l->max_restarts == 0 || l->restarts < l->max_restarts))) {
        return pause_first(l, now_ms);
    }
    return rest(l, good ? LIFE_STOPPED : LIFE_FAILED);
}

enum life_step life_refused_for_now(struct life *l, const char *words, int64_t now_ms)
{
    if (l->state != LIFE_CREATING || l->restart == LIFE_NEVER ||
        (l->restarts == 0 && !l->resumed)) {
        return life_refused(l, words);
    }
    l->since_ms = now_ms; /* or an earlier long run would reset the pause each time */
    return life_ended(l,
                      (struct life_end){.known = true, .code = LIFE_EXIT_NOT_RUN, .refused = true},
                      words, now_ms);
}

enum life_step life_drained(struct life *l, int64_t now_ms)
{
    if (!l->draining) {
        return LIFE_WAIT;
    }
    l->draining = false;
    l->due_ms = now_ms + l->grace_ms;
    return LIFE_TERM;
}

enum life_step life_tick(struct life *l, int64_t now_ms)
{
    if (l->due_ms < 0 || now_ms < l->due_ms) {
        return LIFE_WAIT;
    }
    l->due_ms = -1;
    if (l->state == LIFE_STOPPING) {
        return l->draining ? life_drained(l, now_ms) : LIFE_KILL;
    }
    l->restarts++;
    l->since_ms = now_ms; /* the program may end before life_running() */
    return run(l);
}

enum life_step life_stop(struct life *l, int64_t grace_ms, int64_t now_ms)
{
    l->failing = false;
    l->again = false;
    if (!l->alive) {
        return rest(l, LIFE_STOPPED);
    }
    if (l->state == LIFE_STOPPING && grace_ms > 0) {
        return LIFE_WAIT; /* many programs take a second signal as an order to exit at once */
    }
    l->draining = l->state == LIFE_STARTED && grace_ms > 0;
    l->grace_ms = grace_ms;
    l->state = LIFE_STOPPING;
    l->healthy = false;
    l->due_ms = grace_ms > 0 ? now_ms + grace_ms : -1;
    return l->draining ? LIFE_DRAIN : grace_ms > 0 ? LIFE_TERM : LIFE_KILL;
}

enum life_step life_unhealthy(struct life *l, int64_t grace_ms, int64_t now_ms)
{
    if (l->restart == LIFE_NEVER || !l->alive || l->state == LIFE_STOPPING) {
        return LIFE_WAIT;
    }
    const enum life_step step = life_stop(l, grace_ms, now_ms);
    l->failing = true;
    return step;
}

enum life_step life_start(struct life *l)
{
    if (l->alive) {
        l->again = l->state == LIFE_STOPPING;
        return LIFE_WAIT;
    }
    l->pause_ms = LIFE_PAUSE_MIN_MS;
    l->restarts = 0;
    l->resumed = l->remounts;
    l->remounts = false;
    l->end.known = false;
    say(l, "%s", "");
    return run(l);
}

enum life_step life_restart(struct life *l, int64_t grace_ms, int64_t now_ms)
{
    if (!l->alive) {
        return life_start(l);
    }
    enum life_step step = life_stop(l, grace_ms, now_ms);
    l->again = true;
    return step;
}

const char *life_state_name(enum life_state state)
{
    static const char *const names[] = {
        [LIFE_CREATING] = "creating", [LIFE_STARTED] = "started", [LIFE_STOPPING] = "stopping",
        [LIFE_STOPPED] = "stopped",   [LIFE_FAILED] = "failed",
    };

    FLY_CHECK((size_t)state < FLY_ARRAY_COUNT(names));
    return names[state];
}
