/*
 * machines_file - the routes of the cluster's machines file. A request body passes to the edge one
 * part at a time, so the dashboard never holds a whole export.
 */
#include "client/lib/machines_file.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/machines_division.h"
#include "client/lib/output/shape_machines_file.h"
#include "dash/api/lifetime.h"
#include "dash/api/task.h"
#include "dash/http/upload.h"
#include "fly/v1/machines_file.rpc.h"
#include "proto/base/check.h"

struct applying {
    struct api *api;
    Fly__V1__ApplyMachinesRequest request;
    char region[API_CODE_SIZE];
    protobuf_c_boolean waits;
};

static void on_part_sent(struct task *task);

static void on_part(struct http_call *call, uint64_t offset, struct fly_bytes part)
{
    struct applying *x = http_upload_state(call);

    x->request.offset = offset;
    x->request.text = (ProtobufCBinaryData){part.size, (uint8_t *)(uintptr_t)part.data};
    x->request.more = !http_upload_complete(call);
    struct task *task = task_create(x->api, http_token(call), &rpc_machines_file_apply,
                                    &x->request.base, on_part_sent);
    task->until_ms += x->request.more ? 0 : machines_file_extra_ms(offset);
    /* Another edge lacks the earlier parts, and its refusal would hide this call's outcome. */
    task->once = offset != 0 && !x->request.more;
    api_submit(call, task);
}

/* These two run on a thread of the pool, and add to the response in task->user. */
static void find_holdings(struct task *task, struct session *session)
{
    struct holdings holdings = {.count = 0};

    machines_file_find_holdings(&holdings, session, (const void *)task->reply.message,
                                API_TIMEOUT_MS);
    (void)json_object_update_new(task->user, shape_holdings(&holdings));
    holdings_fini(&holdings);
}

static void await_division(struct task *task, struct session *session)
{
    const struct session_limits limits = session->limits;
    struct machines_division division;

    find_holdings(task, session);
    machines_division_await(session, API_TIMEOUT_MS,
                            (const Fly__V1__ApplyMachinesReply *)task->reply.message, &division);
    session->limits = limits; /* the session serves other requests next */
    machines_division_add_json(task->user, &division);
    machines_division_fini(&division);
}

/* The file is stored, so the request has succeeded even if nothing more was observed. */
static void on_divided(struct task *task)
{
    struct http_call *call = http_find(task->api->server, task->call);

    if (call != NULL) {
        api_reply(call, 200, NULL, json_incref(task->user));
    }
    json_decref(task->user);
    task_destroy(task);
}

static void reply_applied(struct task *sent, struct http_call *call, bool plan)
{
    const struct applying *x = http_upload_state(call);
    json_t *result =
        shape_machines_applied((const Fly__V1__ApplyMachinesReply *)sent->reply.message, plan);
    const bool waits = !plan && x->waits;
    struct task *task = task_create_launch(sent->api, http_token(call), on_divided);

    (void)json_object_update_new(result,
                                 shape_holdings(&(struct holdings){.incomplete = HOLDINGS_ALL}));
    if (waits) {
        machines_division_add_json(result, &(struct machines_division){.peers = NULL});
    }
    rpc_reply_move(&task->reply, &sent->reply);
    task->run = waits ? await_division : find_holdings;
    task->user = result;
    task->call = sent->call;
    if (!task_submit(task)) {
        on_divided(task);
    }
}

static void on_part_sent(struct task *task)
{
    struct http_call *call = http_find(task->api->server, task->call);
    const Fly__V1__ApplyMachinesRequest *q = (const Fly__V1__ApplyMachinesRequest *)task->request;

    if (call != NULL && task->status != FLY_OK) {
        task->failure.retryable |= task->status == FLY_ABORTED;
        api_refuse_failure(call, &task->failure, !q->more && !q->plan, NULL, NULL);
    } else if (call != NULL && q->more) {
        http_upload_read(call, on_part);
    } else if (call != NULL) {
        reply_applied(task, call, q->plan);
    }
    task_destroy(task);
}

void api_apply_machines_file(struct api *api, struct http_call *call, const char *rest)
{
    struct applying given = {.api = api, .request = FLY__V1__APPLY_MACHINES_REQUEST__INIT};
    char replaces[24] = "";
    char plan[8] = "";
    char confirm[8] = "";
    char wait[8] = "";
    const struct api_param params[] = {{"replaces", replaces, sizeof replaces},
                                       {"plan", plan, sizeof plan},
                                       {"confirm", confirm, sizeof confirm},
                                       {"wait", wait, sizeof wait},
                                       {"region", given.region, sizeof given.region}};

    (void)rest;
    if (!api_params(call, params, FLY_ARRAY_COUNT(params)) ||
        !api_param_number(call, "replaces", replaces, 0, INT64_MAX, &given.request.replaces) ||
        !api_take_flag_param(call, "plan", plan, &given.request.plan) ||
        !api_take_flag_param(call, "confirm", confirm, &given.request.confirmed) ||
        !api_take_flag_param(call, "wait", wait, &given.waits) ||
        (given.region[0] != '\0' && !api_region(call, given.region))) {
        return;
    }
    if (http_upload_size(call) == 0 || http_upload_size(call) > MACHINES_FILE_BYTES_MAX) {
        api_refuse_input(call, "send a CSV file, for example with curl -T FILE",
                         "the body must have 1 byte to %d MiB", MACHINES_FILE_BYTES_MAX >> 20);
        return;
    }
    struct applying *x = http_upload_begin(call, sizeof *x);
    if (x != NULL) {
        *x = given;
        x->request.region = x->region;
        randombytes_buf(&x->request.upload, sizeof x->request.upload);
        http_upload_read(call, on_part);
    }
}

/* These two run on a thread of the pool, and leave the response's body in task->user. */
static void export_json(struct task *task, struct session *session)
{
    struct machines_export export = {.page_count = 0};

    task->status = machines_file_export(session, API_TIMEOUT_MS, &export, &task->failure);
    if (task->status == FLY_OK && export.file.version == 0) {
        task->status = machines_export_check(&export.file, &task->failure);
    }
    if (task->status == FLY_OK) {
        json_t *object = shape_machines_file(&export.file);
        task->user = json_dumps(object, JSON_COMPACT);
        FLY_CHECK(task->user != NULL);
        json_decref(object);
    }
    machines_export_fini(&export);
}

/* CSV cannot say that its rows may be outdated, so such rows are refused. */
static void export_csv(struct task *task, struct session *session)
{
    struct machines_export export = {.as_csv = true};

    task->status = machines_file_export(session, API_TIMEOUT_MS, &export, &task->failure);
    if (task->status == FLY_OK) {
        task->status = machines_export_check(&export.file, &task->failure);
    }
    task->user = task->status == FLY_OK ? machines_export_csv(&export) : NULL;
    machines_export_fini(&export);
}

static void on_exported(struct task *task)
{
    struct http_call *call = http_find(task->api->server, task->call);

    if (call != NULL && task->status != FLY_OK) {
        api_refuse_failure(call, &task->failure, false, NULL, NULL);
    } else if (call != NULL) {
        http_reply(call, 200, task->run == export_csv ? "text/csv" : "application/json", NULL,
                   (struct fly_bytes){task->user, strlen(task->user)});
    }
    free(task->user);
    task_destroy(task);
}

void api_export_machines_file(struct api *api, struct http_call *call, const char *rest)
{
    char format[8] = "";
    const struct api_param param = {"format", format, sizeof format};

    (void)rest;
    if (!api_params(call, &param, 1)) {
        return;
    }
    const bool csv = strcmp(format, "csv") == 0;
    if (!csv && format[0] != '\0' && strcmp(format, "json") != 0) {
        api_refuse_input(call, NULL, "format must be json or csv");
        return;
    }
    struct task *task = task_create_launch(api, http_token(call), on_exported);
    task->run = csv ? export_csv : export_json;
    api_submit(call, task);
}
