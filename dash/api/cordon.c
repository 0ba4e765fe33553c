/* cordon - the routes that cordon a machine, or all machines of a node, and open them again, also
 * after a restore. */
#include <string.h>

#include "client/lib/cordoning.h"
#include "client/lib/holdings.h"
#include "dash/api/cordon.h"
#include "dash/api/input.h"
#include "dash/api/reading.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/clock.h"
#include "proto/model/cordon_note.h"

static void run(struct task *task, struct session *session, bool opens)
{
    struct reading *reading = task->user;
    struct cordon cordon = {
        .name = reading->name, .opens = opens, .reason = input_text(reading->body, "reason")};
    const Fly__V1__CordonRequest request = cordon_begin(&cordon);

    for (bool more = true; more;) {
        more = reading_call(task, session, &rpc_edge_cordon, &request.base) &&
               cordon_take_reply(&cordon, (const Fly__V1__CordonReply *)task->reply.message);
    }
    reading->result = task->status == FLY_OK ? shape_cordon(&cordon) : NULL;
    cordon_fini(&cordon);
}

static void run_cordon(struct task *task, struct session *session)
{
    run(task, session, false);
}

static void run_uncordon(struct task *task, struct session *session)
{
    run(task, session, true);
}

static void begin(struct api *api, struct http_call *call, const char *name, bool opens)
{
    static const struct input_field reason = {"reason", .type = INPUT_ANY_TEXT};
    json_t *body = api_params(call, NULL, 0) ? input_body(call, &reason, opens ? 0 : 1) : NULL;

    if (body == NULL) {
        return;
    }
    if (strlen(name) >= FLY_NAME_SIZE) {
        api_refuse_input(call, NULL, "a name has at most %d characters", FLY_NAME_SIZE - 1);
    } else if (!cordon_reason_ok(input_text(body, "reason"))) {
        api_refuse_input(call, NULL, CORDON_REASON_RULE);
    } else {
        reading_start(api, call, name, &(struct reading){.body = json_incref(body)},
                      opens ? run_uncordon : run_cordon);
    }
    json_decref(body);
}

void api_cordon_machine(struct api *api, struct http_call *call, const char *name)
{
    begin(api, call, name, false);
}

void api_uncordon_machine(struct api *api, struct http_call *call, const char *name)
{
    begin(api, call, name, true);
}

/* --- after a restore --- */

static void list_restored(struct task *task, struct session *session)
{
    struct reading *reading = task->user;
    const struct holdings_query query = {HOLDINGS_OF(HOLDING_CORDON), .timeout_ms = API_TIMEOUT_MS};
    struct holdings cordons = {.count = 0};
    json_t *names = json_array();

    task->status = holdings_fetch(&cordons, session, &query);
    task->failure = cordons.failure;
    cordons.failure = (struct failure){0};
    for (size_t i = 0; i < cordons.count; i++) {
        if (cordons.items[i].closed->closed_by_restore) {
            api_append(&names, json_string(cordons.items[i].machine));
        }
    }
    reading->result = json_pack("{s:o}", "machines", names);
    holdings_fini(&cordons);
}

static void open_restored(struct task *task, struct session *session)
{
    struct reading *reading = task->user;
    json_t *opened = json_array();

    task->status = cordon_open_restored(session, API_TIMEOUT_MS, opened, &task->failure);
    reading->result = shape_restored_opened(opened);
    json_decref(opened);
}

void api_list_restored_machines(struct api *api, struct http_call *call, const char *rest)
{
    (void)rest;
    if (api_params(call, NULL, 0)) {
        reading_start(api, call, "", NULL, list_restored);
    }
}

void api_open_restored_machines(struct api *api, struct http_call *call, const char *rest)
{
    (void)rest;
    if (api_params(call, NULL, 0)) {
        reading_start(api, call, "", NULL, open_restored);
    }
}
