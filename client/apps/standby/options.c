#include "client/apps/standby/options.h"

#include "client/cli/command.h"
#include "proto/base/time.h"
#include "proto/model/failover.h"

enum { DAY_MS = 86400000 };

uint32_t standby_read_interval(const char *text)
{
    int64_t ms = 0;

    if (!fly_duration_parse(text, &ms) || ms < 1000 || ms > DAY_MS) {
        command_usage("--interval takes a time from 1s to 24h, not '%.40s'", text);
    }
    return (uint32_t)ms;
}

uint32_t standby_read_failover(const char *text)
{
    int64_t ms = 0;

    if (!fly_duration_parse(text, &ms) || ms % 1000 != 0 || ms / 1000 < FAILOVER_MIN_S ||
        ms / 1000 > FAILOVER_MAX_S) {
        command_usage("--failover takes whole seconds from %ds to 1h, not '%.40s'", FAILOVER_MIN_S,
                      text);
    }
    return (uint32_t)(ms / 1000);
}
