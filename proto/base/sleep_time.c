#include "proto/base/sleep_time.h"

#include <string.h>

#include "proto/base/time.h"

bool sleep_time_parse(const char *text, uint32_t *out_ms)
{
    int64_t ms = 0;

    if (strcmp(text, "off") != 0 && strcmp(text, "0") != 0 &&
        (!fly_duration_parse(text, &ms) || ms < SLEEP_TIME_MIN_MS || ms > SLEEP_TIME_MAX_MS)) {
        return false;
    }
    *out_ms = (uint32_t)ms;
    return true;
}

bool sleep_label_has(const char *labels)
{
    const size_t size = strlen(labels);

    return size > strlen(SLEEP_LABEL) &&
           strcmp(labels + size - strlen(SLEEP_LABEL), SLEEP_LABEL) == 0;
}
