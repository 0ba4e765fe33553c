/* A request's head: what is taken has a straight path, and all its texts fit into the head. */
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "dash/http/request.h"
#include "proto/base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check(const struct request *request, size_t head_size)
{
    FLY_CHECK(request->path[0] == '/' && strlen(request->path) <= HTTP_PATH_MAX);
    FLY_CHECK(strstr(request->path, "//") == NULL && strstr(request->path, "/../") == NULL);
    FLY_CHECK(request->body_size <= HTTP_BODY_MAX);
    size_t all = strlen(request->path);
    for (uint32_t i = 0; i < request->query.count; i++) {
        all += strlen(request->query.params[i].name) + strlen(request->query.params[i].value);
    }
    for (size_t i = 0; i < REQUEST_FIELDS; i++) {
        all += strlen(request->fields[i]);
    }
    FLY_CHECK(all <= head_size);
}

/* However it comes, it is the same body. */
static void check_body(struct request whole, const uint8_t *data, size_t size)
{
    static char room[REQUEST_BODY_ROOM];
    static char again[REQUEST_BODY_ROOM];
    struct request pieces = whole;
    struct request_fault fault;
    size_t had = size < HTTP_BODY_MAX ? size : HTTP_BODY_MAX;
    size_t stands = 0;
    enum request_body then = REQUEST_BODY_MORE;

    size = had;
    memcpy(room, data, size);
    enum request_body body = request_take_body(&whole, room, &had, &fault);
    for (size_t i = 0; i < size && then == REQUEST_BODY_MORE; i++) {
        again[stands++] = (char)data[i];
        then = request_take_body(&pieces, again, &stands, &fault);
    }
    FLY_CHECK(whole.body_size <= HTTP_BODY_MAX);
    if (size > 0 && body == REQUEST_BODY_WHOLE) {
        FLY_CHECK(then == body && whole.body_size == pieces.body_size);
        FLY_CHECK(whole.last == pieces.last);
        FLY_CHECK(memcmp(room, again, whole.chunk == CHUNK_DONE ? whole.body_size : 0) == 0);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    size_t head = request_head_size((const char *)data, size);
    struct request request;
    struct request_fault fault;

    FLY_CHECK(head <= size);
    if (head == 0) {
        return 0;
    }
    char *room = malloc(head); /* not a byte more: what is read behind it is found */
    FLY_CHECK(room != NULL);
    memcpy(room, data, head);
    if (request_read(&request, room, head, &fault)) {
        check(&request, head);
        check_body(request, data + head, size - head);
    } else {
        FLY_CHECK(fault.status >= 400 && fault.message[0] != '\0');
    }
    free(room);
    return 0;
}
