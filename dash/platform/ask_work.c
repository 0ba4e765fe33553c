#include "dash/platform/ask_work.h"

#include <stdlib.h>
#include <string.h>

#include "fly/v1/work.rpc.h"
#include "proto/base/check.h"

struct ask *ask_work(struct api *api, struct http_call *call, Fly__V1__WorkKind kind,
                     void (*ended)(struct ask *ask, struct http_call *call))
{
    const bool reads = kind >= FLY__V1__WORK_KIND__WORK_KIND_GET;

    return ask_create(api, call, reads ? &rpc_work_read : &rpc_work_change, kind, ended);
}

void ask_take_body(struct ask *ask, struct http_call *call)
{
    const struct fly_bytes body = http_body(call);

    ask->data = malloc(body.size + 1);
    FLY_CHECK(ask->data != NULL);
    if (body.size > 0) {
        memcpy(ask->data, body.data, body.size);
    }
    ask->q.data = (ProtobufCBinaryData){body.size, ask->data};
}

const Fly__V1__WorkJob *ask_job(const struct ask *ask)
{
    const Fly__V1__WorkReply *told = (const Fly__V1__WorkReply *)ask->reply.message;

    return told->n_jobs > 0 ? told->jobs[0] : NULL;
}
