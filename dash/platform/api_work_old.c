/*
 * api_work_old - /api/v1/work as the work queue had it that this one follows: its replies, words
 * and codes. Programs written for that one go on; the ids are our own.
 */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "client/lib/output/shape_work.h"
#include "dash/platform/ask_work.h"
#include "dash/platform/platform_internal.h"
#include "proto/base/check.h"

#define QUEUE "work" /* it had one, without a name */

enum { HOST_SIZE = 64 };

static void refuse(struct http_call *call, const char *words)
{
    api_reply(call, 400, NULL, json_pack("{s:s}", "error", words));
}

static void tell_accepted(struct ask *ask, struct http_call *call)
{
    const Fly__V1__WorkJob *job = ask_job(ask);
    char host[HOST_SIZE] = "";
    char by[HOST_SIZE + 8];

    (void)gethostname(host, sizeof host - 1);
    (void)snprintf(by, sizeof by, "api@%s", host);
    api_reply(
        call, 200, NULL,
        json_pack("{s:s,s:s,s:s,s:o}", "status", "accepted", "accepted_by", by, "callback", job->id,
                  "data",
                  json_loadb((const char *)ask->data, ask->q.data.len, JSON_DECODE_ANY, NULL)));
}

void api_old_put(struct api *api, struct http_call *call, const char *rest)
{
    const struct fly_bytes body = http_body(call);
    json_t *object = json_loadb((const char *)body.data, body.size, JSON_REJECT_DUPLICATES, NULL);
    const json_t *data = json_object_get(object, "data");

    (void)rest;
    if (data == NULL) {
        json_decref(object);
        refuse(call, "POST body is NOT well-formed; `data` field is missing");
        return;
    }
    struct ask *ask = ask_work(api, call, FLY__V1__WORK_KIND__WORK_KIND_PUT, tell_accepted);
    ask->data = (uint8_t *)json_dumps(data, JSON_COMPACT | JSON_ENCODE_ANY);
    FLY_CHECK(ask->data != NULL);
    ask->q.data = (ProtobufCBinaryData){strlen((const char *)ask->data), ask->data};
    json_decref(object);
    (void)fly_copy_string(ask->queue, sizeof ask->queue, QUEUE);
    (void)fly_copy_string(ask->key, sizeof ask->key, http_header(call, "idempotency-key"));
    ask_send(ask, call);
}

static void tell_status(struct ask *ask, struct http_call *call)
{
    api_reply(call, 200, NULL, json_pack("{s:s}", "status", shape_job_state(ask_job(ask)->state)));
}

static void tell_missing(struct ask *ask, struct http_call *call)
{
    if (ask->status == FLY_NOT_FOUND) {
        api_reply(call, 404, NULL, json_pack("{s:s}", "status", "404. not found!"));
    } else {
        api_refuse_failure(call, &ask->failure, false, NULL, NULL);
    }
}

void api_old_get(struct api *api, struct http_call *call, const char *rest)
{
    if (rest[0] == '\0') {
        refuse(call, "No callback_id was given in GET request");
        return;
    }
    struct ask *ask = ask_work(api, call, FLY__V1__WORK_KIND__WORK_KIND_GET, tell_status);
    ask->failed = tell_missing;
    (void)fly_copy_string(ask->id, sizeof ask->id, rest);
    ask_send(ask, call);
}

void api_old_refuse(struct http_call *call)
{
    refuse(call, "unsupported");
}
