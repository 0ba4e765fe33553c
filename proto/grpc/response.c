/*
 * response - a call's response headers, messages and trailers. A call that ends before its first
 * message gets a single header block ("Trailers-Only"), which lets clients retry it.
 */
#include <endian.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/grpc/parts.h"

struct header_list {
    nghttp2_nv fields[10];
    size_t count;
};

static void add(struct header_list *list, const char *name, const char *value)
{
    if (value[0] != '\0') {
        list->fields[list->count++] = (nghttp2_nv){.name = (uint8_t *)(uintptr_t)name,
                                                   .namelen = strlen(name),
                                                   .value = (uint8_t *)(uintptr_t)value,
                                                   .valuelen = strlen(value),
                                                   .flags = NGHTTP2_NV_FLAG_NO_COPY_NAME};
    }
}

static void add_headers(struct header_list *list, const char *http_status)
{
    add(list, ":status", http_status);
    add(list, "content-type", "application/grpc");
    add(list, "grpc-accept-encoding", "identity");
}

/* NULL stands for OK. */
static void add_trailers(struct header_list *list, const struct grpc_trailers *trailers)
{
    add(list, "grpc-status", trailers != NULL ? trailers->status : "0");
    if (trailers != NULL) {
        add(list, "grpc-message", trailers->message);
        add(list, "grpc-status-details-bin", trailers->details);
        add(list, "grpc-retry-pushback-ms", trailers->pushback_ms);
        add(list, "fly-reason", trailers->reason);
        add(list, "fly-not-executed", trailers->not_executed);
    }
}

/* nghttp2 asks for as much as the client's flow control windows allow. */
static ssize_t read_body(nghttp2_session *session, int32_t id, uint8_t *to, size_t max,
                         uint32_t *flags, nghttp2_data_source *source, void *user)
{
    struct grpc_call *call = source->ptr;
    struct fly_bytes unsent = grpc_buffer_bytes(&call->out);
    size_t size = unsent.size < max ? unsent.size : max;

    if (size > 0) {
        memcpy(to, unsent.data, size);
        grpc_buffer_consume(call, &call->out, size);
    }
    if (call->finished && size == unsent.size) {
        struct header_list list = {.count = 0};
        add_trailers(&list, call->trailers);
        *flags |= NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
        return nghttp2_submit_trailer(session, id, list.fields, list.count) == 0
                   ? (ssize_t)size
                   : NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    }
    if (unsent.size >= GRPC_UNSENT_MAX && unsent.size - size < GRPC_UNSENT_MAX) {
        grpc_post(user, &call->task, GRPC_CHANGED);
    }
    return size > 0 ? (ssize_t)size : NGHTTP2_ERR_DEFERRED;
}

static void submit(struct grpc_call *call, const struct header_list *list,
                   const nghttp2_data_provider *body)
{
    struct grpc_connection *c = call->connection;

    call->responding = true;
    if (nghttp2_submit_response(c->session, call->id, list->fields, list->count, body) != 0) {
        transport_close(c->transport);
    }
}

static void end(struct grpc_call *call, const char *http_status, const struct rpc_reply *reply)
{
    if (call->finished || call->gone) {
        return;
    }
    call->finished = true;
    if (reply->status != FLY_OK) {
        call->trailers = malloc(sizeof *call->trailers);
        FLY_CHECK(call->trailers != NULL);
        grpc_trailers_format(reply, call->trailers);
    }
    if (call->responding) {
        (void)nghttp2_session_resume_data(call->connection->session, call->id);
        return;
    }
    struct header_list list = {.count = 0};
    add_headers(&list, http_status);
    add_trailers(&list, call->trailers);
    submit(call, &list, NULL);
    free(call->trailers);
    call->trailers = NULL;
}

static void fail(struct grpc_call *call, const char *http_status, enum fly_status status,
                 const char *text)
{
    struct rpc_reply reply = {.status = status, .sent = call->started};

    (void)fly_copy_string(reply.text, sizeof reply.text, text);
    end(call, http_status, &reply);
}

void grpc_fail(struct grpc_call *call, enum fly_status status, const char *text)
{
    fail(call, "200", status, text);
}

void grpc_reject(struct grpc_call *call, unsigned http_status, const struct fly_error *error)
{
    char number[12];

    (void)snprintf(number, sizeof number, "%u", http_status);
    fail(call, number, error->status, error->text);
}

void grpc_respond(struct grpc_call *call, const ProtobufCMessage *message)
{
    if (call->finished || call->gone) {
        return;
    }
    size_t size = protobuf_c_message_get_packed_size(message);
    uint32_t length = htobe32((uint32_t)size);
    uint8_t *room = grpc_buffer_extend(call, &call->out, GRPC_PREFIX_SIZE + size);
    if (room == NULL) {
        grpc_fail(call, FLY_RESOURCE_EXHAUSTED,
                  "the reply was dropped, because too much data is waiting for clients to read it");
        return;
    }
    room[0] = 0;
    memcpy(room + 1, &length, sizeof length);
    (void)protobuf_c_message_pack(message, room + GRPC_PREFIX_SIZE);
    if (call->responding) {
        (void)nghttp2_session_resume_data(call->connection->session, call->id);
        return;
    }
    const nghttp2_data_provider body = {.source.ptr = call, .read_callback = read_body};
    struct header_list list = {.count = 0};
    add_headers(&list, "200");
    submit(call, &list, &body);
}

void grpc_finish(struct grpc_call *call, const struct rpc_reply *reply)
{
    if (reply->message != NULL) {
        grpc_respond(call, reply->message);
    }
    end(call, "200", reply);
}
