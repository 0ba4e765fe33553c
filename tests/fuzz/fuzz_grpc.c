/*
 * A client's bytes after the HTTP/2 preface: the gRPC listener survives them and closes the
 * connection when the client has finished. Each input is also parsed as header values.
 */
#include <nghttp2/nghttp2.h>
#include <string.h>

#include "proto/grpc/headers.h"
#include "tests/unit/support/grpc_world.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_headers(struct fly_bytes value)
{
    static const char *const names[] = {":path", "content-type", "authorization", "grpc-timeout",
                                        "traceparent"};
    static struct grpc_request request;
    static struct grpc_trailers trailers;
    struct rpc_reply reply = {.status = FLY_INTERNAL};
    struct grpc_target target;

    grpc_request_init(&request);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(names); i++) {
        grpc_request_header(&request,
                            (struct fly_bytes){(const uint8_t *)names[i], strlen(names[i])}, value);
    }
    FLY_CHECK(request.timeout_ms >= -1 && grpc_request_finish(&request, &target) == 405);
    memcpy(reply.text, value.data, value.size < FRAME_TEXT_MAX ? value.size : FRAME_TEXT_MAX);
    grpc_trailers_format(&reply, &trailers);
    FLY_CHECK(nghttp2_check_header_value_rfc9113((const uint8_t *)trailers.message,
                                                 strlen(trailers.message)) != 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char preface[] = NGHTTP2_CLIENT_MAGIC "\0\0\0\4\0\0\0\0\0";
    static struct grpc_world world;
    uint8_t answer[4096];

    if (world.listener == NULL) {
        grpc_world_open(&world);
    }
    if (size > 0) {
        check_headers((struct fly_bytes){data, size});
    }
    int fd = grpc_world_dial(&world);
    FLY_CHECK(send(fd, preface, sizeof preface - 1, MSG_NOSIGNAL) == sizeof preface - 1);
    (void)send(fd, data, size, MSG_NOSIGNAL | MSG_DONTWAIT);
    /* the calls get a millisecond to reach the server */
    const struct timeval pause = {.tv_usec = 1000};
    FLY_CHECK(setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &pause, sizeof pause) == 0);
    while (recv(fd, answer, sizeof answer, 0) > 0) {
    }
    (void)shutdown(fd, SHUT_WR);
    const struct timeval forever = {.tv_usec = 0};
    FLY_CHECK(setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &forever, sizeof forever) == 0);
    while (recv(fd, answer, sizeof answer, 0) > 0) {
    }
    (void)close(fd);
    return 0;
}
