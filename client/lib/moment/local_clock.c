#include "client/lib/moment/local_clock.h"

#include <stdbool.h>
#include <time.h>

static long offset_at(int64_t instant_s)
{
    const time_t at = (time_t)instant_s;
    struct tm local;

    return localtime_r(&at, &local) != NULL ? local.tm_gmtoff : 0;
}

int64_t local_reading_s(int64_t instant_s)
{
    return instant_s + offset_at(instant_s);
}

int local_instants(int64_t reading_s, int64_t out_s[static 2])
{
    const long before = offset_at(reading_s - LOCAL_DAY_S);
    const long after = offset_at(reading_s + LOCAL_DAY_S);
    const bool fits_before = offset_at(reading_s - before) == before;
    const bool fits_after = after != before && offset_at(reading_s - after) == after;

    out_s[0] = reading_s - (fits_after && !fits_before ? after : before);
    out_s[1] = reading_s - after;
    return fits_before + fits_after;
}
