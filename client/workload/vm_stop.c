#include "client/workload/vm_stop.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "client/cli/arguments.h"
#include "proto/base/time.h"
#include "proto/model/workload.h"

static bool parse_timeout(const char *text, uint32_t *out_ms)
{
    int64_t timeout_ms = (int64_t)command_number(text, 9) * 1000;

    if (strcmp(text, "0") == 0 || strcmp(text, "0s") == 0) {
        timeout_ms = 1; /* in a workload, 0 means the default */
    }
    if ((timeout_ms == 0 && !fly_duration_parse(text, &timeout_ms)) ||
        timeout_ms > WORKLOAD_STOP_TIMEOUT_MAX_MS) {
        return false;
    }
    *out_ms = (uint32_t)timeout_ms;
    return true;
}

bool vm_stop_parse_signal(const char *text, uint32_t *out)
{
    const char *name = strncasecmp(text, "SIG", 3) == 0 ? text + 3 : text;
    uint32_t number = command_number(text, 2);

    if (strncasecmp(name, "RTMIN+", strlen("RTMIN+")) == 0) { /* systemd stops at RTMIN+3 */
        const uint32_t offset = command_number(name + strlen("RTMIN+"), 2);
        number = offset != 0 ? (uint32_t)SIGRTMIN + offset : 0;
    }
    for (int i = 1; i <= SIGSYS; i++) {
        if (strcasecmp(name, sigabbrev_np(i)) == 0) {
            number = (uint32_t)i;
        }
    }
    if (number == 0 || number > WORKLOAD_SIGNAL_MAX) {
        return false;
    }
    *out = number;
    return true;
}

void vm_stop_take_timeout(Fly__V1__Workload *workload, const char *value)
{
    if (!parse_timeout(value, &workload->stop_timeout_ms)) {
        command_usage("--stop-timeout: invalid time '%.40s': must be 0 to 24h, such as 30s or 5m",
                      value);
    }
}

void vm_stop_take_signal(Fly__V1__Workload *workload, const char *value)
{
    if (!vm_stop_parse_signal(value, &workload->stop_signal)) {
        command_usage("--stop-signal: unknown signal '%.40s': use a name such as SIGINT, or a "
                      "number from 1 to %d",
                      value, WORKLOAD_SIGNAL_MAX);
    }
}

void vm_stop_put_options(const Fly__V1__Workload *workload)
{
    if (workload->stop_timeout_ms != 0) {
        (void)fprintf(stderr, " --stop-timeout %ums", workload->stop_timeout_ms);
    }
    if (workload->stop_signal != 0) {
        (void)fprintf(stderr, " --stop-signal %u", workload->stop_signal);
    }
}
