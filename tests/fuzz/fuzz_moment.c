/* Times and durations: an accepted time is printed as texts with the same value, and a stored
 * duration means what a typed one does. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/moment/moment.h"
#include "proto/base/check.h"
#include "proto/base/time.h"
#include "proto/base/timeline.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_time(const char *text, enum moment_direction direction, enum moment_zone zone)
{
    const int64_t now_ms = INT64_C(1774526400000);
    const struct moment_frame frame = {.direction = direction, .zone = zone, .now_ms = now_ms};
    char again[MOMENT_TEXT_SIZE];
    struct fly_error error;
    int64_t first = 0;
    int64_t second = 0;

    if (moment_parse(text, frame, &first, &error) != FLY_OK) {
        return;
    }
    FLY_CHECK(first > 0);
    if (timeline_is_possible(first)) {
        fly_time_format(first, again);
        FLY_CHECK(moment_parse_exact(again, &second) && second == first);
    }
    (void)moment_text(first, now_ms, MOMENT_EXACT, again);
    FLY_CHECK(moment_parse_ahead(again, now_ms, now_ms, &second, &error) == FLY_OK);
    FLY_CHECK(!timeline_is_possible(first) || second == first - first % 1000);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = malloc(size + 1);
    int64_t typed = 0;
    int64_t stored = 0;

    FLY_CHECK(text != NULL && setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1) == 0);
    memcpy(text, data, size);
    text[size] = '\0';
    for (int zone = MOMENT_LOCAL; zone <= MOMENT_STATED; zone++) {
        check_time(text, MOMENT_BEHIND, (enum moment_zone)zone);
        check_time(text, MOMENT_AHEAD, (enum moment_zone)zone);
    }
    if (fly_duration_parse(text, &typed)) {
        FLY_CHECK(typed > 0 && fly_duration_parse_stored(text, &stored) && stored == typed);
    }
    free(text);
    return 0;
}
