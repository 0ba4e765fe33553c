/* holdings - GET /v1/holdings: what a user, a machine or a node has. */
#include "client/lib/holdings.h"

#include "dash/api/input.h"
#include "dash/api/reading.h"
#include "proto/base/check.h"

static const char *given(const struct reading *reading, const char *param)
{
    return json_object_get(reading->body, param) != NULL ? reading->name : NULL;
}

static void run(struct task *task, struct session *session)
{
    struct reading *reading = task->user;
    const char *machine = given(reading, "machine");
    const struct holdings_query query = {.kinds = HOLDINGS_ALL,
                                         .user = given(reading, "user"),
                                         .machines = machine != NULL ? &machine : NULL,
                                         .machine_count = machine != NULL,
                                         .node = given(reading, "node"),
                                         .timeout_ms = API_TIMEOUT_MS / 2};
    struct holdings holdings = {.count = 0};
    const enum fly_status status = holdings_fetch(&holdings, session, &query);

    /* What is known still helps while the line or a slice cannot be asked. */
    if (status == FLY_OK || (status == FLY_UNAVAILABLE && holdings.incomplete != HOLDINGS_ALL)) {
        task->status = FLY_OK;
        reading->result = shape_holdings(&holdings);
    } else {
        task->status = status;
        task->failure = holdings.failure;
        holdings.failure = (struct failure){0};
    }
    holdings_fini(&holdings);
}

void api_get_holdings(struct api *api, struct http_call *call, const char *rest)
{
    char names[3][FLY_NAME_SIZE] = {""};
    const struct api_param params[] = {{"user", names[0], sizeof names[0]},
                                       {"machine", names[1], sizeof names[1]},
                                       {"node", names[2], sizeof names[2]}};
    size_t count = 0;
    size_t at = 0;

    (void)rest;
    if (!api_params(call, params, FLY_ARRAY_COUNT(params))) {
        return;
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(params); i++) {
        count += names[i][0] != '\0';
        at = names[i][0] != '\0' ? i : at;
    }
    if (count != 1) {
        api_refuse_input(call, "/v1/holdings?user=ada",
                         "give exactly one of user, machine and node");
        return;
    }
    reading_start(api, call, names[at],
                  &(struct reading){.body = json_pack("{s:b}", params[at].name, true)}, run);
}
