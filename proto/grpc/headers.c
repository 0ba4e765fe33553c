#include "proto/grpc/headers.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "fly/v1/common.pb-c.h"
#include "fly/v1/health.rpc.h"
#include "fly/v1/reflection.rpc.h"
#include "grpc/standard.pb-c.h"
#include "proto/base/check.h"
#include "proto/grpc/listener.h"
#include "proto/rpc/methods.h"
#include "proto/wire/metadata.h"
#include "proto/wire/trace.h"
#include "proto/wire/validate.h"

enum { HEADER_OVERHEAD = 32, TIMEOUT_DIGITS_MAX = 8 };

/* --- requests --- */

static bool equals(struct fly_bytes bytes, const char *text)
{
    return bytes.size == strlen(text) && memcmp(bytes.data, text, bytes.size) == 0;
}

/* Removes the prefix from *bytes, if it is there in any letter case. */
static bool skip(struct fly_bytes *bytes, const char *prefix)
{
    size_t size = strlen(prefix);

    if (bytes->size < size || strncasecmp((const char *)bytes->data, prefix, size) != 0) {
        return false;
    }
    *bytes = (struct fly_bytes){bytes->data + size, bytes->size - size};
    return true;
}

static void copy_truncated(char *out, size_t out_size, struct fly_bytes bytes)
{
    size_t size = bytes.size < out_size ? bytes.size : out_size - 1;

    memcpy(out, bytes.data, size);
    out[size] = '\0';
}

static void reject(struct grpc_request *request, enum fly_status status, const char *text)
{
    if (request->error.status == FLY_OK) {
        (void)fly_error_set(&request->error, status, "%s", text);
    }
}

/* Rounds up to milliseconds. */
static bool parse_timeout(struct fly_bytes text, int64_t *out_ms)
{
    static const struct {
        uint8_t letter;
        int64_t factor;
        int64_t divisor;
    } units[] = {{'H', 3600000, 1}, {'M', 60000, 1}, {'S', 1000, 1},
                 {'m', 1, 1},       {'u', 1, 1000},  {'n', 1, 1000000}};
    int64_t value = 0;

    if (text.size < 2 || text.size > TIMEOUT_DIGITS_MAX + 1) {
        return false;
    }
    for (size_t i = 0; i + 1 < text.size; i++) {
        if (text.data[i] < '0' || text.data[i] > '9') {
            return false;
        }
        value = value * 10 + (text.data[i] - '0');
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(units); i++) {
        if (units[i].letter == text.data[text.size - 1]) {
            *out_ms = (value * units[i].factor + units[i].divisor - 1) / units[i].divisor;
            return true;
        }
    }
    return false;
}

static bool is_protobuf(struct fly_bytes type)
{
    if (!skip(&type, "application/grpc")) {
        return false;
    }
    (void)skip(&type, "+proto");
    return type.size == 0 || type.data[0] == ';';
}

static void take_authorization(struct grpc_request *request, struct fly_bytes value)
{
    bool bearer = skip(&value, "bearer ");

    while (bearer && value.size > 0 && value.data[0] == ' ') {
        value = (struct fly_bytes){value.data + 1, value.size - 1};
    }
    if (request->has_authorization) {
        reject(request, FLY_UNAUTHENTICATED, "the call has more than one authorization header");
    } else if (!bearer || value.size == 0) {
        reject(request, FLY_UNAUTHENTICATED, "the authorization header must be 'Bearer TOKEN'");
    } else {
        copy_truncated(request->token, sizeof request->token, value);
    }
    request->has_authorization = true;
}

void grpc_request_init(struct grpc_request *request)
{
    request->size = 0;
    request->post = false;
    request->protobuf = false;
    request->has_authorization = false;
    request->timeout_ms = -1;
    request->trace = (struct frame_trace){0};
    request->error.status = FLY_OK;
    request->path[0] = '\0';
    request->token[0] = '\0';
}

void grpc_request_header(struct grpc_request *request, struct fly_bytes name,
                         struct fly_bytes value)
{
    request->size += name.size + value.size + HEADER_OVERHEAD;
    if (request->size > GRPC_HEADERS_MAX) {
        reject(request, FLY_RESOURCE_EXHAUSTED, "request headers are limited to 16 KiB");
    }
    if (equals(name, ":method")) {
        request->post = equals(value, "POST");
    } else if (equals(name, ":path")) {
        copy_truncated(request->path, sizeof request->path, value);
    } else if (equals(name, "content-type")) {
        request->protobuf = is_protobuf(value);
    } else if (equals(name, "authorization")) {
        take_authorization(request, value);
    } else if (equals(name, "grpc-timeout") && !parse_timeout(value, &request->timeout_ms)) {
        reject(request, FLY_INTERNAL,
               "invalid grpc-timeout: must be 1 to 8 digits and one of H, M, S, m, u and n");
    } else if (equals(name, "grpc-encoding") && !equals(value, "identity")) {
        reject(request, FLY_UNIMPLEMENTED,
               "compressed requests are not supported: turn off the client's compression");
    } else if (equals(name, "traceparent")) {
        (void)trace_parse((const char *)value.data, value.size, &request->trace);
    }
}

static bool find_target(const char *path, struct grpc_target *target)
{
    static const struct {
        const char *path;
        struct grpc_target target;
    } standard[] = {
        {"/grpc.health.v1.Health/Check", {&rpc_health_check, false}},
        {"/grpc.health.v1.Health/Watch", {&rpc_health_watch, false}},
        {"/grpc.reflection.v1.ServerReflection/ServerReflectionInfo", {&rpc_reflection_list, true}},
        {"/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo",
         {&rpc_reflection_list, true}},
    };
    size_t count = 0;
    const struct rpc_method *const *known = rpc_methods_known(&count);

    if (path[0] != '/') {
        return false;
    }
    uint32_t hash = rpc_method_hash(path + 1);
    for (size_t i = 0; i < count; i++) {
        if (known[i]->hash == hash && strcmp(known[i]->name, path + 1) == 0) {
            *target = (struct grpc_target){.method = known[i]};
            return true;
        }
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(standard); i++) {
        if (strcmp(standard[i].path, path) == 0) {
            *target = standard[i].target;
            return true;
        }
    }
    return false;
}

unsigned grpc_request_finish(struct grpc_request *request, struct grpc_target *target)
{
    struct fly_error *error = &request->error;

    if (!request->post) {
        (void)fly_error_set(error, FLY_INTERNAL, "this port serves gRPC, which uses only POST");
        return 405;
    }
    if (!request->protobuf) {
        (void)fly_error_set(error, FLY_INTERNAL, "the content type must be application/grpc");
        return 415;
    }
    if (error->status != FLY_OK) {
        return 200;
    }
    if (!find_target(request->path, target)) {
        (void)fly_error_set(error, FLY_UNIMPLEMENTED, "unknown method '%s'", request->path);
    } else if (request->token[0] == '\0' && (target->method->flags & RPC_OPEN) == 0) {
        reject(request, FLY_UNAUTHENTICATED,
               "this method needs a token: send the metadata 'authorization: Bearer TOKEN'");
    }
    return 200;
}

/* --- trailers --- */

/* Clients decode the message as UTF-8, but it can quote any bytes of a request. */
static void compose_message(const char *text, const char *hint,
                            char out[static GRPC_MESSAGE_MAX + 1])
{
    (void)snprintf(out, GRPC_MESSAGE_MAX + 1, hint[0] != '\0' ? "%s (%s)" : "%s%s", text, hint);
    if (!validate_utf8((const uint8_t *)out, strlen(out))) {
        for (char *c = out; *c != '\0'; c++) {
            *c = (char)((uint8_t)*c < 0x80 ? *c : '?');
        }
    }
}

static void percent_encode(const char *text, char *out)
{
    static const char digits[] = "0123456789ABCDEF";

    for (const char *c = text; *c != '\0'; c++) {
        uint8_t byte = (uint8_t)*c;
        bool outer_space = byte == ' ' && (c == text || c[1] == '\0'); /* invalid in HTTP/2 */
        if (byte < ' ' || byte > '~' || byte == '%' || outer_space) {
            *out++ = '%';
            *out++ = digits[byte >> 4];
            *out++ = digits[byte & 15];
        } else {
            *out++ = *c;
        }
    }
    *out = '\0';
}

static void format_details(enum fly_status code, char *message, Fly__V1__Refusal *refusal,
                           struct grpc_trailers *out)
{
    static char type_url[] = "type.googleapis.com/fly.v1.Refusal";
    enum { REFUSAL_MAX = GRPC_DETAILS_MAX - GRPC_MESSAGE_MAX - sizeof type_url - 32 };
    Fly__Grpc__Status status = FLY__GRPC__STATUS__INIT;
    Fly__Grpc__Any any = FLY__GRPC__ANY__INIT;
    Fly__Grpc__Any *details = &any;
    uint8_t packed_refusal[REFUSAL_MAX];
    uint8_t packed[GRPC_DETAILS_MAX];

    status.has_code = true;
    status.code = (int32_t)code;
    status.message = message;
    if (refusal != NULL) {
        Fly__V1__Refusal fitted = *refusal;
        while (fitted.n_tags > 0 && fly__v1__refusal__get_packed_size(&fitted) > REFUSAL_MAX) {
            fitted.n_tags /= 2; /* they are only capacity hints */
        }
        if (fly__v1__refusal__get_packed_size(&fitted) <= REFUSAL_MAX) {
            any.type_url = type_url;
            any.has_value = true;
            any.value.data = packed_refusal;
            any.value.len = fly__v1__refusal__pack(&fitted, packed_refusal);
            status.n_details = 1;
            status.details = &details;
        }
    }
    (void)sodium_bin2base64(out->details, sizeof out->details, packed,
                            fly__grpc__status__pack(&status, packed),
                            sodium_base64_VARIANT_ORIGINAL_NO_PADDING);
}

static const char *reason_name(const Fly__V1__Refusal *refusal)
{
    const ProtobufCEnumValue *value =
        refusal != NULL && refusal->reason != FLY__V1__REASON__REASON_NONE
            ? protobuf_c_enum_descriptor_get_value(&fly__v1__reason__descriptor,
                                                   (int)refusal->reason)
            : NULL;

    return value != NULL ? value->name + strlen("REASON_") : "";
}

void grpc_trailers_format(const struct rpc_reply *reply, struct grpc_trailers *out)
{
    char message[GRPC_MESSAGE_MAX + 1];
    int64_t pushback_ms = 0;

    out->message[0] = '\0';
    out->details[0] = '\0';
    out->pushback_ms[0] = '\0';
    out->reason = "";
    out->not_executed = "";
    (void)snprintf(out->status, sizeof out->status, "%d", (int)reply->status);
    if (reply->status == FLY_OK) {
        return;
    }
    Fly__V1__Refusal *refusal =
        reply->detail.size > 0
            ? fly__v1__refusal__unpack(NULL, reply->detail.size, reply->detail.data)
            : NULL;
    compose_message(reply->text, refusal != NULL ? refusal->hint : "", message);
    percent_encode(message, out->message);
    format_details(reply->status, message, refusal, out);
    out->reason = reason_name(refusal);
    out->not_executed = reply->sent ? "" : "true";
    if (metadata_find_number(reply->trailer, METADATA_PUSHBACK, &pushback_ms)) {
        (void)snprintf(out->pushback_ms, sizeof out->pushback_ms, "%" PRId64, pushback_ms);
    } else if (refusal != NULL && !refusal->retryable) {
        /* A retry policy sees only the status, and would try the other edges. */
        (void)fly_copy_string(out->pushback_ms, sizeof out->pushback_ms, "-1");
    }
    if (refusal != NULL) {
        fly__v1__refusal__free_unpacked(refusal, NULL);
    }
}
