#include "proto/events/notice_words.h"

#include <stdio.h>

#include "proto/base/append.h"
#include "proto/base/check.h"
#include "proto/base/time.h"

const char *notice_kind_word(Fly__V1__NoticeKind kind)
{
    static const char *const words[] = {"unknown",   "turn",     "booking", "ending", "ended",
                                        "shortened", "cordoned", "down",    "missed", "moved"};

    return words[(size_t)kind < FLY_ARRAY_COUNT(words) ? kind : 0];
}

/* "": it has no end, or none is left. */
static const char *time_left(const Fly__V1__OwnerNotice *n, char out[static FLY_TIME_TEXT_SIZE])
{
    const int64_t left_s =
        n->ends_at_ms > n->time_ms ? (n->ends_at_ms - n->time_ms + 500) / 1000 : 0;

    out[0] = '\0';
    if (left_s > 0) {
        fly_duration_format((uint32_t)(left_s < 120 ? left_s : (left_s + 30) / 60 * 60), out);
    }
    return out;
}

/* The reason comes last, because the webhook cuts a long text. */
const char *notice_words(const Fly__V1__OwnerNotice *n, const char *starts, const char *ends,
                         char out[static NOTICE_TEXT_SIZE])
{
    char booking[NOTICE_TEXT_SIZE];
    char left[FLY_TIME_TEXT_SIZE];
    const bool lasts = time_left(n, left)[0] != '\0';
    size_t size = 0;

    (void)snprintf(booking, sizeof booking, "%s's booking %s of %s from %s until %s", n->owner,
                   n->vm, n->machine, starts, ends);
#define SAY(...) fly_text_append(out, NOTICE_TEXT_SIZE, &size, __VA_ARGS__)
    if (n->kind == FLY__V1__NOTICE_KIND__NOTICE_KIND_TURN ||
        n->kind == FLY__V1__NOTICE_KIND__NOTICE_KIND_BOOKING) {
        SAY("%s's %s on %s has begun%s%s", n->owner, notice_kind_word(n->kind), n->machine,
            lasts ? ", and lasts " : "", left);
    } else if (n->kind == FLY__V1__NOTICE_KIND__NOTICE_KIND_ENDING) {
        SAY("%s's reservation on %s ends in %s", n->owner, n->machine, lasts ? left : "a moment");
    } else if (n->kind == FLY__V1__NOTICE_KIND__NOTICE_KIND_ENDED && n->taken) {
        SAY("%s has taken over %s's reservation on %s", n->by, n->owner, n->machine);
    } else if (n->kind == FLY__V1__NOTICE_KIND__NOTICE_KIND_MOVED) {
        SAY("%s has moved a booking, which is now %s", n->by, booking);
    } else if (n->kind == FLY__V1__NOTICE_KIND__NOTICE_KIND_ENDED && n->starts_at_ms == 0) {
        SAY("%s has ended %s's reservation on %s", n->by, n->owner, n->machine);
    } else if (n->kind == FLY__V1__NOTICE_KIND__NOTICE_KIND_ENDED) {
        SAY("%s has cancelled %s", n->by, booking);
    } else if (n->kind == FLY__V1__NOTICE_KIND__NOTICE_KIND_SHORTENED) {
        SAY("%s has shortened %s's reservation %s on %s, which now lasts until %s", n->by, n->owner,
            n->vm, n->machine, ends);
    } else if (n->kind == FLY__V1__NOTICE_KIND__NOTICE_KIND_CORDONED) {
        SAY("%s is at risk, because %s has cordoned the machine", booking, n->by);
    } else if (n->kind == FLY__V1__NOTICE_KIND__NOTICE_KIND_DOWN) {
        SAY("%s cannot start while the machine is down after a failed check", booking);
    } else if (n->kind == FLY__V1__NOTICE_KIND__NOTICE_KIND_MISSED) {
        SAY("%s was missed, because it could not start before its end", booking);
    } else {
        SAY("%s", n->text);
        return out;
    }
    if (n->reason[0] != '\0') {
        SAY(": %s", n->reason);
    }
#undef SAY
    return out;
}
