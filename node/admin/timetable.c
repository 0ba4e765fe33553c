#include "node/admin/timetable.h"

#include <stdio.h>
#include <stdlib.h>

#include "proto/base/check.h"
#include "proto/model/vmid.h"

void timetable_free(struct timetable *t)
{
    free(t->spans);
    t->spans = NULL;
    t->count = t->capacity = t->bookings = 0;
}

void timetable_put(struct timetable *t, const struct quota_span *span)
{
    if (t->count == t->capacity) {
        t->capacity = 2 * t->capacity + 4;
        t->spans = reallocarray(t->spans, t->capacity, sizeof *t->spans);
        FLY_CHECK(t->spans != NULL);
    }
    t->spans[t->count++] = *span;
    t->bookings += span->booked;
}

bool timetable_add(struct timetable *t, const struct timetable *more)
{
    if (!quota_add(&t->always, &more->always)) {
        return false;
    }
    for (size_t i = 0; i < more->count; i++) {
        timetable_put(t, &more->spans[i]);
    }
    return true;
}

const struct quota_span *timetable_find(const struct timetable *t, uint64_t vm)
{
    for (size_t i = 0; i < t->count; i++) {
        if (t->spans[i].vm == vm) {
            return &t->spans[i];
        }
    }
    return NULL;
}

void timetable_drop(struct timetable *t, uint64_t vm)
{
    const struct quota_span *span = timetable_find(t, vm);

    if (span != NULL) {
        t->bookings -= span->booked;
        t->spans[span - t->spans] = t->spans[--t->count];
    }
}

/* --- a walk through a window --- */

static int64_t later_ms(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

/* A VM that runs counts now, also if its end is overdue. */
static int64_t end_of(const struct quota_span *s, int64_t now_ms)
{
    return s->booked ? s->until_ms
                     : later_ms(now_ms + 1, holder_end_ms(s->open_ended, s->until_ms, 0, now_ms) -
                                                BOOKING_SLACK_MS);
}

struct change {
    int64_t at_ms;
    bool begins;
    const struct quota_span *span;
};

struct walk {
    struct change *changes; /* by time, and ends first */
    size_t count;
    size_t next;
    int64_t at_ms;
    struct quota_use used; /* at `at_ms` */
};

static int by_time(const void *first, const void *second)
{
    const struct change *a = first;
    const struct change *b = second;

    return a->at_ms != b->at_ms ? (a->at_ms < b->at_ms ? -1 : 1) : a->begins - b->begins;
}

/* The caller frees `changes`. */
static struct walk walk_begin(const struct timetable *t, const struct quota_window *window)
{
    const int64_t from_ms = later_ms(window->from_ms, window->now_ms);
    const int64_t until_ms = later_ms(window->until_ms, from_ms + 1);
    struct walk w = {.changes = reallocarray(NULL, 2 * t->count + 1, sizeof *w.changes),
                     .used = t->always};

    FLY_CHECK(w.changes != NULL);
    for (size_t i = 0; i < t->count; i++) {
        const struct quota_span *s = &t->spans[i];
        const int64_t begin_ms = s->booked ? later_ms(s->from_ms, from_ms) : from_ms;
        const int64_t end_ms = end_of(s, window->now_ms);
        if (s->vm != window->omits && begin_ms < until_ms && begin_ms < end_ms) {
            w.changes[w.count++] = (struct change){begin_ms, true, s};
            w.changes[w.count++] = (struct change){end_ms, false, s};
        }
    }
    qsort(w.changes, w.count, sizeof *w.changes, by_time);
    return w;
}

static void apply(struct walk *w, const struct change *c)
{
    if (c->begins) {
        (void)quota_add(&w->used, &c->span->use);
    } else {
        quota_subtract(&w->used, &c->span->use);
    }
    w->at_ms = c->at_ms;
}

/* Goes to the next moment at which the use grows. False: there is none. */
static bool walk_on(struct walk *w)
{
    bool has_grown = false;

    for (; w->next < w->count && !(has_grown && w->changes[w->next].at_ms != w->at_ms); w->next++) {
        apply(w, &w->changes[w->next]);
        has_grown = w->changes[w->next].begins;
    }
    return has_grown;
}

struct quota_use timetable_peak(const struct timetable *t, const struct quota_window *window)
{
    struct quota_use peak = t->always;

    if (t->count > 0) {
        struct walk w = walk_begin(t, window);
        while (walk_on(&w)) {
            quota_raise(&peak, &w.used);
        }
        free(w.changes);
    }
    return peak;
}

/* A booking that lasts at the walk's moment, and has some of what the request lacks then. */
static const struct quota_span *booking_in_the_way(const struct walk *w, const struct quota *quota,
                                                   const struct quota_use *wanted)
{
    for (size_t i = w->next; i < w->count; i++) {
        const struct quota_span *s = w->changes[i].span;
        if (s->booked && s->from_ms <= w->at_ms &&
            quota_lacks_some_of(quota, &w->used, wanted, &s->use)) {
            return s;
        }
    }
    return NULL;
}

bool timetable_clash(const struct timetable *t, const struct quota_window *window,
                     const struct quota *quota, const struct quota_use *wanted,
                     struct quota_clash *out)
{
    struct walk w = walk_begin(t, window);
    const struct quota_span *booking = NULL;

    while (booking == NULL && walk_on(&w)) {
        if (quota_fitting(quota, &w.used, wanted, 1) == 0) {
            booking = booking_in_the_way(&w, quota, wanted);
        }
    }
    if (booking != NULL) {
        *out = (struct quota_clash){w.at_ms, w.used, *booking};
    }
    free(w.changes);
    return booking != NULL;
}

size_t timetable_spent(const struct timetable *t, int64_t now_ms, const struct quota *quota,
                       const struct quota_use *wanted, struct placing_period *out)
{
    struct walk w =
        walk_begin(t, &(struct quota_window){.now_ms = now_ms, .until_ms = STAY_ENDLESS});
    bool was_spent = quota_fitting(quota, &w.used, wanted, 1) == 0;
    size_t count = was_spent;

    out[0] = (struct placing_period){.until_ms = STAY_ENDLESS};
    for (size_t i = 0; i < w.count; i++) {
        apply(&w, &w.changes[i]);
        const bool is_spent = quota_fitting(quota, &w.used, wanted, 1) == 0;
        if (is_spent && !was_spent) {
            out[count++] = (struct placing_period){.from_ms = w.at_ms, .until_ms = STAY_ENDLESS};
        } else if (was_spent && !is_spent) {
            out[count - 1].until_ms = w.at_ms;
            out[count - 1].open = w.changes[i].span->open_ended;
        }
        was_spent = is_spent;
    }
    free(w.changes);
    return count;
}

const char *timetable_clash_text(const struct quota *quota, const struct quota_clash *clash,
                                 char out[static QUOTA_TEXT_SIZE + TIMETABLE_TEXT_SIZE])
{
    const struct quota_span *b = &clash->booking;
    char used[QUOTA_TEXT_SIZE];
    char id[VMID_TEXT_SIZE];

    vmid_format(b->vm, id);
    (void)snprintf(out, QUOTA_TEXT_SIZE + TIMETABLE_TEXT_SIZE, "%s, with the booking %s of %s",
                   quota_format(quota, &clash->used, used), id, b->machine);
    return out;
}
