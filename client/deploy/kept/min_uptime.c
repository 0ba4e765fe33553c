#include "client/deploy/kept/min_uptime.h"

#include "client/cli/arguments.h"
#include "proto/base/time.h"
#include "proto/model/min_uptime_limits.h"

/* 0: the text is NULL or invalid. */
static uint32_t parse(const char *text)
{
    int64_t ms = 0;

    return text != NULL && fly_duration_parse(text, &ms) && ms >= MIN_UPTIME_SHORTEST_MS &&
                   ms <= MIN_UPTIME_LONGEST_MS
               ? (uint32_t)ms
               : 0;
}

void min_uptime_check(const char *text)
{
    if (parse(text) == 0) {
        command_usage("--" MIN_UPTIME_OPTION ": invalid duration '%.40s': must be 1s to 1h, such "
                      "as 30s",
                      text);
    }
}

uint32_t min_uptime_read(const struct variables *variables)
{
    json_t *record = record_read(variables);
    const json_t *given = json_object_get(json_object_get(record, "options"), MIN_UPTIME_OPTION);
    const uint32_t ms = parse(
        json_string_value(given != NULL ? given : json_object_get(record, RECORD_FILE_MIN_UPTIME)));

    json_decref(record);
    return ms;
}
