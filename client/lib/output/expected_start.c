#include "client/lib/output/expected_start.h"

#include <stdio.h>

#include "client/lib/moment/moment_text.h"
#include "client/lib/output/shape.h"
#include "proto/base/check.h"

#define NO_START(name) FLY__V1__NO_START__NO_START_##name

static const struct reason {
    const char *code;
    const char *words;
} reasons[] = {
    [NO_START(UNKNOWN)] = {"", ""},
    [NO_START(NO_END)] = {"no_end", "no known end makes room for it"},
    [NO_START(BEHIND)] = {"behind", "an earlier waiter has none"},
    [NO_START(CLOSED)] = {"closed", "it needs a machine that is cordoned, down or unreachable"},
    [NO_START(QUOTA)] = {"quota", "no known end leaves it enough of your quota"},
    [NO_START(REFUSED)] = {"refused", "its launches fail although there is room"},
    [NO_START(TOO_FAR_BACK)] = {"too_far_back", "the line plans only its front"},
};

static const struct reason *reason_of(Fly__V1__NoStart no_start)
{
    return &reasons[(size_t)no_start < FLY_ARRAY_COUNT(reasons) ? no_start : NO_START(UNKNOWN)];
}

const char *expected_start_text(int64_t start_ms, Fly__V1__NoStart no_start, int64_t now_ms,
                                char out[static EXPECTED_START_SIZE])
{
    const char *words = reason_of(no_start)->words;
    char start[MOMENT_TEXT_SIZE];

    if (start_ms != 0) {
        (void)snprintf(out, EXPECTED_START_SIZE, "expected start: %s",
                       moment_text(start_ms, now_ms, MOMENT_UP, start));
    } else {
        (void)snprintf(out, EXPECTED_START_SIZE, "%s%s",
                       words[0] != '\0' ? "no expected start: " : "", words);
    }
    return out;
}

const char *no_start_code(Fly__V1__NoStart no_start)
{
    return reason_of(no_start)->code;
}

json_t *shape_expected_start(json_t *object, int64_t start_ms, Fly__V1__NoStart no_start)
{
    (void)json_object_set_new(object, "expected_start_at", shape_time_or_null(start_ms));
    (void)json_object_set_new(object, "no_start", shape_text_or_null(no_start_code(no_start)));
    return object;
}
