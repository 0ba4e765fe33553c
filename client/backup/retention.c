#include "client/backup/retention.h"

#include <time.h>

enum { DAY_MS = 86400000, DAYS_FROM_MONDAY_TO_EPOCH = 3 };

struct bucket {
    uint32_t left;
    int64_t period; /* of the last backup that it kept */
};

static bool takes(struct bucket *b, int64_t period)
{
    const bool wanted = b->left > 0 && period != b->period;

    b->left -= wanted;
    b->period = period;
    return wanted;
}

static int64_t month_of(int64_t time_ms)
{
    const time_t seconds = time_ms / 1000;
    struct tm date = {0};

    (void)gmtime_r(&seconds, &date);
    return date.tm_year * INT64_C(12) + date.tm_mon;
}

void backup_retain(const Fly__V1__BackupRetention *policy, struct backup_age *list, size_t count)
{
    struct bucket days = {policy->daily, INT64_MIN};
    struct bucket weeks = {policy->weekly, INT64_MIN};
    struct bucket months = {policy->monthly, INT64_MIN};
    bool has_complete = false;

    for (size_t i = 0; i < count; i++) {
        const int64_t day = list[i].time_ms / DAY_MS;
        const bool daily = takes(&days, day);
        const bool weekly = takes(&weeks, (day + DAYS_FROM_MONDAY_TO_EPOCH) / 7);
        const bool monthly = takes(&months, month_of(list[i].time_ms));
        list[i].keep = i == 0 || i < policy->last || daily || weekly || monthly ||
                       (list[i].complete && !has_complete);
        has_complete = has_complete || list[i].complete;
    }
}
