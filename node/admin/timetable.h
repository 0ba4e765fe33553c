/*
 * timetable - what one user has over time, and so what counts against a request for some period.
 *
 * Times are on the wall clock. Only users with bookings need spans: without any, nothing that a
 * user has begins later, so the present use is the highest.
 */
#ifndef FLY_NODE_ADMIN_TIMETABLE_H
#define FLY_NODE_ADMIN_TIMETABLE_H

#include "proto/model/placing.h"
#include "proto/model/quota/quota.h"

enum { TIMETABLE_TEXT_SIZE = 200 };

/* A booking, or a running VM with an end. */
struct quota_span {
    uint64_t vm;
    int64_t from_ms;
    int64_t until_ms;
    bool booked;
    bool open_ended; /* a held command without a total time; `until_ms` is the end of its lease */
    char machine[FLY_NAME_SIZE]; /* of a booking */
    struct quota_use use;
};

/* Begins with only `always`, as quota_nothing. Every use has the same kinds of device. */
struct timetable {
    struct quota_use always; /* of the VMs without a span */
    struct quota_span *spans;
    size_t count;
    size_t capacity;
    size_t bookings; /* among the spans */
};

/* The period of a request, without its end. */
struct quota_window {
    int64_t now_ms;
    int64_t from_ms;  /* an earlier time counts as now */
    int64_t until_ms; /* or STAY_ENDLESS */
    uint64_t omits;   /* a VM that the request replaces or extends; or 0 */
};

/* The first moment at which a booking keeps a request from fitting. */
struct quota_clash {
    int64_t at_ms;
    struct quota_use used; /* at that moment */
    struct quota_span booking;
};

void timetable_free(struct timetable *t);
void timetable_put(struct timetable *t, const struct quota_span *span);
/* False: `more` lacks a kind of device, and `t` has not changed. */
bool timetable_add(struct timetable *t, const struct timetable *more);
/* Nothing happens if the VM has no span. */
void timetable_drop(struct timetable *t, uint64_t vm);
/* NULL: the VM has no span. */
const struct quota_span *timetable_find(const struct timetable *t, uint64_t vm);

/* The most of each resource that the user has at one time in the window. O(n log n). */
struct quota_use timetable_peak(const struct timetable *t, const struct quota_window *window);
/* False: `wanted` fits throughout the window, or fails only while no booking lasts. */
bool timetable_clash(const struct timetable *t, const struct quota_window *window,
                     const struct quota *quota, const struct quota_use *wanted,
                     struct quota_clash *out);
/* The periods from now on in which `wanted` does not fit. `out` has room for one more than the
 * spans. Returns their number. */
size_t timetable_spent(const struct timetable *t, int64_t now_ms, const struct quota *quota,
                       const struct quota_use *wanted, struct placing_period *out);
/* "gpu=4, with the booking 7hqfrtagnwsk of gpu-01", which its period should follow. Returns `out`.
 */
const char *timetable_clash_text(const struct quota *quota, const struct quota_clash *clash,
                                 char out[static QUOTA_TEXT_SIZE + TIMETABLE_TEXT_SIZE]);

#endif
