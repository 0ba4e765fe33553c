#include "client/workload/vm_sleep.h"

#include <stdio.h>

#include "client/cli/arguments.h"
#include "client/cli/print.h"
#include "proto/base/sleep_time.h"

void vm_sleep_take(Fly__V1__Workload *workload, const char *value)
{
    if (!sleep_time_parse(value, &workload->sleep_ms)) {
        command_usage("--sleep: invalid time '%.40s': must be " SLEEP_TIME_RULE, value);
    }
}

void vm_sleep_put_option(const Fly__V1__Workload *workload)
{
    if (workload->sleep_ms != 0) {
        (void)fprintf(stderr, " --sleep %ums", workload->sleep_ms);
    }
}

void vm_sleep_put_line(uint32_t sleep_ms)
{
    static const struct {
        uint32_t ms;
        const char *name;
    } units[] = {{3600000, "h"}, {60000, "m"}, {1000, "s"}, {1, "ms"}};
    char line[64];
    size_t i = 0;

    while (sleep_ms % units[i].ms != 0) {
        i++;
    }
    if (sleep_ms != 0) {
        (void)snprintf(line, sizeof line, "after %u%s without use", sleep_ms / units[i].ms,
                       units[i].name);
        command_put_line("sleeps", line);
    }
}
