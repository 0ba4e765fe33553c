/*
 * headers - parses gRPC's request headers, and formats the trailers that carry a call's status.
 *
 * Source: gRPC over HTTP2. No I/O.
 */
#ifndef FLY_GRPC_HEADERS_H
#define FLY_GRPC_HEADERS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/auth/token.h"
#include "proto/base/bytes.h"
#include "proto/base/status.h"
#include "proto/rpc/method.h"
#include "proto/rpc/reply.h"

enum {
    GRPC_PATH_SIZE = 128,
    /* Clients accept 8 KB of trailers by default. */
    GRPC_MESSAGE_MAX = 900,
    GRPC_DETAILS_MAX = 3000,
};

struct grpc_request {
    size_t size; /* of the header list, as HTTP/2 counts it */
    bool post;
    bool protobuf; /* the content type is gRPC's */
    bool has_authorization;
    int64_t timeout_ms; /* negative: none */
    struct frame_trace trace;
    struct fly_error error; /* about the first invalid header */
    char path[GRPC_PATH_SIZE];
    char token[TOKEN_TEXT_MAX + 2]; /* a longer token is truncated, and the server rejects it */
};

/* What a valid request calls. */
struct grpc_target {
    const struct rpc_method *method;
    bool reflection; /* then `method` is the call that checks the client's permission */
};

void grpc_request_init(struct grpc_request *request);
void grpc_request_header(struct grpc_request *request, struct fly_bytes name,
                         struct fly_bytes value);
/* After the last header. Returns the HTTP status of the response. The request is valid if
 * request->error.status is FLY_OK. */
unsigned grpc_request_finish(struct grpc_request *request, struct grpc_target *target);

/* Header values; an empty value is not sent. */
struct grpc_trailers {
    char status[4];
    char message[3 * GRPC_MESSAGE_MAX + 1];     /* percent-encoded; includes the hint */
    char details[GRPC_DETAILS_MAX / 3 * 4 + 1]; /* a google.rpc.Status, in base64 */
    const char *reason;                         /* "REGION_FULL" */
    const char *not_executed;
    char pushback_ms[24];
};

void grpc_trailers_format(const struct rpc_reply *reply, struct grpc_trailers *out);

#endif
