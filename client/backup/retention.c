#include "client/backup/retention.h"

#include <time.h>

#include "proto/base/timeline.h"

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

/* What the policy still keeps, as a walk goes from newer to older backups. */
struct allowance {
    uint32_t last;
    struct bucket days;
    struct bucket weeks;
    struct bucket months;
};

static bool allows(struct allowance *a, int64_t time_ms)
{
    const int64_t day = time_ms / DAY_MS;
    const bool daily = takes(&a->days, day);
    const bool weekly = takes(&a->weeks, (day + DAYS_FROM_MONDAY_TO_EPOCH) / 7);
    const bool monthly = takes(&a->months, month_of(time_ms));

    if (a->last > 0) {
        a->last--;
        return true;
    }
    return daily || weekly || monthly;
}

static bool is_used_up(const struct allowance *a)
{
    return a->last == 0 && a->days.left == 0 && a->weeks.left == 0 && a->months.left == 0;
}

static void mark_misdated(struct backup_age *list, size_t count, int64_t now_ms)
{
    int64_t latest_ms = 0;

    for (size_t i = count; i-- > 0;) {
        const int64_t time_ms = list[i].time_ms;
        list[i].misdated =
            timeline_is_ahead(time_ms, now_ms) || timeline_is_ahead(latest_ms, time_ms);
        if (!list[i].misdated && time_ms > latest_ms) {
            latest_ms = time_ms;
        }
    }
}

void backup_retain(const Fly__V1__BackupRetention *policy, struct backup_age *list, size_t count,
                   int64_t now_ms)
{
    struct allowance regular = {.last = policy->last,
                                .days = {policy->daily, INT64_MIN},
                                .weeks = {policy->weekly, INT64_MIN},
                                .months = {policy->monthly, INT64_MIN}};
    struct allowance misdated = regular;
    bool has_complete = false;

    mark_misdated(list, count, now_ms);
    for (size_t i = 0; i < count; i++) {
        const bool allowed = list[i].misdated
                                 ? !is_used_up(&regular) && allows(&misdated, list[i].time_ms)
                                 : allows(&regular, list[i].time_ms);
        list[i].keep = i == 0 || allowed || (list[i].complete && !has_complete);
        has_complete = has_complete || list[i].complete;
    }
}
