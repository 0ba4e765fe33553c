/* usage - GET /v1/usage, as JSON or CSV. */
#include <stdlib.h>
#include <string.h>

#include "client/lib/moment/moment.h"
#include "client/lib/output/shape_usage.h"
#include "dash/api/ask.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"

/* A report reads the history of its whole period. It must end before its session counts as idle. */
enum { REPORT_MS = 55000 };
_Static_assert((int)REPORT_MS < (int)ACTIONS_IDLE_MS, "an idle session is closed");

static void reply_json(struct ask *ask, struct http_call *call)
{
    api_reply(call, 200, NULL, shape_usage(ask->reply.message));
}

static void reply_csv(struct ask *ask, struct http_call *call)
{
    const Fly__V1__UsageReply *report = (const Fly__V1__UsageReply *)ask->reply.message;

    if (report->total == NULL) {
        reply_json(ask, call); /* which refuses such a report */
        return;
    }
    char *text = shape_usage_csv(report);
    http_reply(call, 200, "text/csv", NULL,
               (struct fly_bytes){(const uint8_t *)text, strlen(text)});
    free(text);
}

void api_get_usage(struct api *api, struct http_call *call, const char *rest)
{
    Fly__V1__UsageRequest request = FLY__V1__USAGE_REQUEST__INIT;
    char since[MOMENT_TEXT_SIZE] = "";
    char until[MOMENT_TEXT_SIZE] = "";
    char owner[FLY_NAME_SIZE] = "";
    char machine[FLY_NAME_SIZE] = "";
    char by[24] = "";
    char format[8] = "";
    const struct api_param params[] = {
        {"since", since, sizeof since}, {"until", until, sizeof until},
        {"owner", owner, sizeof owner}, {"machine", machine, sizeof machine},
        {"by", by, sizeof by},          {"format", format, sizeof format}};

    (void)rest;
    if (!api_params(call, params, FLY_ARRAY_COUNT(params)) ||
        !api_param_moment(call, "since", since, &request.since_ms) ||
        !api_param_moment(call, "until", until, &request.until_ms)) {
        return;
    }
    const bool csv = strcmp(format, "csv") == 0;
    if (!csv && format[0] != '\0' && strcmp(format, "json") != 0) {
        api_refuse_input(call, NULL, "format must be json or csv");
        return;
    }
    if (by[0] != '\0' && !shape_usage_group_find(by, &request.by)) {
        api_refuse_input(call, NULL, "by must be " USAGE_GROUP_NAMES);
        return;
    }
    request.owner = owner;
    request.machine = machine;
    struct ask *ask =
        ask_create_for(api, call, &rpc_edge_usage, &request.base, csv ? reply_csv : reply_json);
    ask->extra_ms = REPORT_MS - API_TIMEOUT_MS;
    ask_send(ask, call);
}
