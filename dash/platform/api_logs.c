/* api_logs - /v1/vms/{id}/logs: what is asked for, which dash/api/sse.h reads. */
#include <string.h>

#include "dash/platform/platform_internal.h"
#include "dash/platform/sse_logs.h"
#include "proto/base/check.h"

enum { LINES_MAX = 1000000 };

void api_get_logs(struct api *api, struct http_call *call, const char *rest)
{
    char vm[API_VM_SIZE];
    char since[24] = "";
    char lines[24] = "";
    char follow[8] = "";
    char from[8] = "";
    const struct api_param params[] = {{"since", since, sizeof since},
                                       {"lines", lines, sizeof lines},
                                       {"follow", follow, sizeof follow},
                                       {"from", from, sizeof from}};
    const char *last = http_header(call, "last-event-id");
    struct sse_log log = {.vm = vm, .from = from};
    uint64_t count = 0;

    if (!api_params(call, params, FLY_ARRAY_COUNT(params)) || !api_take_vm(call, rest, vm) ||
        !api_param_number(call, "since", since, 0, UINT64_MAX, &log.since) ||
        !api_param_number(call, "Last-Event-ID", last, 0, UINT64_MAX, &log.since) ||
        !api_param_number(call, "lines", lines, 1, LINES_MAX, &count)) {
        return;
    }
    log.last_lines = (uint32_t)count;
    log.follow = strcmp(follow, "true") == 0;
    if (!log.follow && follow[0] != '\0' && strcmp(follow, "false") != 0) {
        api_refuse_input(call, "", "follow must be true or false");
        return;
    }
    if (from[0] != '\0' && strcmp(from, "out") != 0 && strcmp(from, "err") != 0 &&
        strcmp(from, "fly") != 0) {
        api_refuse_input(call, "omit the parameter to disable the filter",
                         "from must be out, err or fly");
        return;
    }
    sse_logs(api->sse, call, &log);
}
