/*
 * flyrpc against an edge that speaks the protocol and means no good: lists without an end, places
 * that come again, numbers and texts that nobody would send. Every command ends by itself, says
 * which limit it was, and leaves the terminal alone.
 */
#include "tests/unit/support/flyrpc_fixture.h"

#include <stdalign.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/session/session.h"
#include "fly/v1/admin.rpc.h"
#include "fly/v1/edge.rpc.h"
#include "fly/v1/health.rpc.h"
#include "fly/v1/metrics.rpc.h"
#include "fly/v1/reflection.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/rpc/server.h"

enum means { HONEST, EXTREME, ENDLESS, SAME_PLACE, TOO_MANY, TWO_PLACES };

enum { ITEMS = 3, ARENA_SIZE = 1 << 20, PAGE_MAX = 4000, CALL_MS = 5000, ALL_MS = 30000 };

struct hostile {
    struct rpc_server *server;
    char url[64];
    atomic_int means; /* an enum means: the test changes it under the server's threads */
    alignas(16) uint8_t arena[ARENA_SIZE]; /* one call at a time: of one poller */
    size_t used;
};

static void *take_bytes(struct hostile *h, size_t size)
{
    void *at = h->arena + h->used;

    h->used += (size + 15) / 16 * 16;
    FLY_CHECK(h->used <= ARENA_SIZE);
    return at;
}

static void *fill(struct hostile *h, const ProtobufCMessageDescriptor *type);

/* The largest number, a text that moves the cursor and one that turns around, a value that no enum
 * has. */
static void put_worst(struct hostile *h, const ProtobufCFieldDescriptor *field, uint8_t *to)
{
    static char text[] = "\x1b[2J\xe2\x80\xae%s%n\n\xf0\x9f\x98\x80";
    static uint8_t bytes[3] = {0xff, 0, 0xff};

    switch (field->type) {
    case PROTOBUF_C_TYPE_STRING:
        *(char **)(void *)to = text;
        break;
    case PROTOBUF_C_TYPE_BYTES:
        *(ProtobufCBinaryData *)(void *)to = (ProtobufCBinaryData){sizeof bytes, bytes};
        break;
    case PROTOBUF_C_TYPE_MESSAGE:
        *(void **)(void *)to = fill(h, field->descriptor);
        break;
    case PROTOBUF_C_TYPE_BOOL:
        *(protobuf_c_boolean *)(void *)to = 1;
        break;
    case PROTOBUF_C_TYPE_DOUBLE:
        *(double *)(void *)to = -__builtin_inf();
        break;
    case PROTOBUF_C_TYPE_FLOAT:
        *(float *)(void *)to = __builtin_nanf("");
        break;
    case PROTOBUF_C_TYPE_INT64:
    case PROTOBUF_C_TYPE_SINT64:
    case PROTOBUF_C_TYPE_SFIXED64:
        *(int64_t *)(void *)to = INT64_MAX;
        break;
    case PROTOBUF_C_TYPE_UINT64:
    case PROTOBUF_C_TYPE_FIXED64:
        *(uint64_t *)(void *)to = UINT64_MAX;
        break;
    case PROTOBUF_C_TYPE_INT32:
    case PROTOBUF_C_TYPE_SINT32:
    case PROTOBUF_C_TYPE_SFIXED32:
    case PROTOBUF_C_TYPE_UINT32:
    case PROTOBUF_C_TYPE_FIXED32:
    case PROTOBUF_C_TYPE_ENUM:
        *(uint32_t *)(void *)to = UINT32_MAX;
    }
}

static void *fill(struct hostile *h, const ProtobufCMessageDescriptor *type)
{
    uint8_t *message = take_bytes(h, type->sizeof_message);

    type->message_init((ProtobufCMessage *)(void *)message);
    for (unsigned i = 0; i < type->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &type->fields[i];
        if (field->label == PROTOBUF_C_LABEL_REPEATED) {
            /* an array of the C type: pointers, numbers, or bytes; none is larger than 16 bytes */
            size_t size = field->type == PROTOBUF_C_TYPE_STRING ||
                                  field->type == PROTOBUF_C_TYPE_MESSAGE ||
                                  field->type == PROTOBUF_C_TYPE_UINT64
                              ? 8
                              : 4;
            uint8_t *items = take_bytes(h, ITEMS * size);
            for (size_t k = 0; k < ITEMS; k++) {
                put_worst(h, field, items + k * size);
            }
            *(size_t *)(void *)(message + field->quantifier_offset) = ITEMS;
            *(void **)(void *)(message + field->offset) = items;
        } else {
            put_worst(h, field, message + field->offset);
        }
    }
    return message;
}

static void say_list(struct hostile *h, struct rpc_call *call)
{
    const Fly__V1__ListRequest *request = (const Fly__V1__ListRequest *)rpc_call_request(call);
    Fly__V1__ListReply reply = FLY__V1__LIST_REPLY__INIT;
    Fly__V1__Vm vm = FLY__V1__VM__INIT;
    Fly__V1__Vm *vms[PAGE_MAX + 1];

    for (size_t i = 0; i <= PAGE_MAX; i++) {
        vms[i] = &vm;
    }
    vm.id = "krvnwd5ds8c3";
    vm.name = "still-comet-7483";
    reply.vms = vms;
    reply.n_vms = h->means == TOO_MANY ? request->limit + 1 : h->means == HONEST ? 1000 : 0;
    reply.next = h->means == HONEST       ? (request->after + 1) % 100
                 : h->means == ENDLESS    ? request->after + 1
                 : h->means == SAME_PLACE ? 7
                 : h->means == TWO_PLACES ? 7 + request->after % 2
                                          : 0;
    rpc_call_reply(call, &reply.base);
}

static void say_machines(struct hostile *h, struct rpc_call *call)
{
    const Fly__V1__ListMachinesRequest *request =
        (const Fly__V1__ListMachinesRequest *)rpc_call_request(call);
    Fly__V1__ListMachinesReply reply = FLY__V1__LIST_MACHINES_REPLY__INIT;
    Fly__V1__Machine machine = FLY__V1__MACHINE__INIT;
    Fly__V1__Machine *machines[PAGE_MAX + 1];
    char next[32];

    for (size_t i = 0; i <= PAGE_MAX; i++) {
        machines[i] = &machine;
    }
    reply.machines = machines;
    reply.n_machines = h->means == TOO_MANY ? request->limit + 1 : 0;
    (void)snprintf(next, sizeof next, "%lu", strtoul(request->after, NULL, 10) + 1);
    reply.next = h->means == ENDLESS      ? next
                 : h->means == SAME_PLACE ? "x"
                 : h->means == TWO_PLACES ? (request->after[0] == 'a' ? "b" : "a")
                                          : "";
    rpc_call_reply(call, &reply.base);
}

static void on_hostile_hello(void *user, struct rpc_hello *hello)
{
    struct hostile *h = user;
    uint8_t packed[4096];

    h->used = 0;
    const ProtobufCMessage *reply = fill(h, &fly__v1__hello_reply__descriptor);
    FLY_CHECK(protobuf_c_message_get_packed_size(reply) <= sizeof packed);
    rpc_hello_accept(hello, (struct fly_bytes){packed, protobuf_c_message_pack(reply, packed)}, h);
}

static void on_hostile_call(void *user, struct rpc_call *call)
{
    struct hostile *h = user;
    const struct rpc_method *method = rpc_call_method(call);

    if (h->means != EXTREME && method == &rpc_edge_list) {
        say_list(h, call);
    } else if (h->means != EXTREME && method == &rpc_edge_machines) {
        say_machines(h, call);
    } else {
        h->used = 0;
        const ProtobufCMessage *reply = fill(h, method->reply);
        if ((method->flags & RPC_STREAM) != 0) {
            FLY_CHECK(rpc_call_send(call, reply) == FLY_OK);
            rpc_call_fail(call, FLY_UNAVAILABLE, "the end", (struct fly_bytes){0});
        } else {
            rpc_call_reply(call, reply);
        }
    }
}

static void hostile_start(struct hostile *h)
{
    static const struct rpc_method *const all[] = {&rpc_edge_launch,
                                                   &rpc_edge_cancel,
                                                   &rpc_edge_regions,
                                                   &rpc_edge_machines,
                                                   &rpc_edge_list,
                                                   &rpc_edge_status,
                                                   &rpc_edge_destroy,
                                                   &rpc_edge_watch,
                                                   &rpc_admin_members,
                                                   &rpc_admin_slices,
                                                   &rpc_admin_forget_slice,
                                                   &rpc_admin_create_join_token,
                                                   &rpc_admin_list_join_tokens,
                                                   &rpc_admin_revoke_join_token,
                                                   &rpc_health_check,
                                                   &rpc_health_watch,
                                                   &rpc_metrics_read,
                                                   &rpc_reflection_list,
                                                   &rpc_reflection_describe};
    static const char *const url = "tcp://127.0.0.1:0";
    struct fly_error error = {0};
    const struct rpc_server_config config = {
        .urls = &url,
        .url_count = 1,
        .methods = all,
        .method_count = FLY_ARRAY_COUNT(all),
        .user = h,
        .on_hello = on_hostile_hello,
        .on_call = on_hostile_call,
    };

    if (rpc_server_create(&h->server, &config, &error) != FLY_OK) {
        fail_msg("%s", error.text);
    }
    (void)fly_copy_string(h->url, sizeof h->url, rpc_server_url(h->server, 0));
}

static struct hostile edge;

static void test_lists_end(void **state)
{
    static const struct {
        const char *what;
        enum means means;
        const char *command;
        int code;
        const char *words;
    } rows[] = {
        {"100,000 VMs", HONEST, "list | wc -l", 0, "100001\n"},
        {"100,000 in JSON", HONEST, "list --json | wc -l", 0, "100002\n"},
        {"VMs without an end", ENDLESS, "list --timeout 1m", 1, "more than 1,000 pages"},
        {"in JSON", ENDLESS, "list --json --timeout 1m", 1, "\"code\":\"INTERNAL\""},
        {"the same place", SAME_PLACE, "list", 1, "a repeated cursor"},
        {"two places in turn", TWO_PLACES, "list --timeout 1m", 1, "more than 1,000 pages"},
        {"more VMs than asked for", TOO_MANY, "list", 1, "too many results"},
        {"machines without an end", ENDLESS, "machines --timeout 1m", 1, "more than 250 pages"},
        {"the same place of machines", SAME_PLACE, "machines", 1, "a repeated cursor"},
        {"two of them in turn", TWO_PLACES, "machines --timeout 1m", 1, "more than 250 pages"},
        {"more machines than asked for", TOO_MANY, "machines", 1, "too many results"},
        {"top, without an end", ENDLESS, "top -b -n 1 --timeout 1m", 1, "too many pages"},
        {"a name that never comes", ENDLESS, "watch --for name=x --timeout 3s >/dev/null", 124,
         "was not met"},
    };
    char output[OUTPUT_SIZE];
    char command[128];

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        edge.means = rows[i].means;
        (void)snprintf(command, sizeof command, "flyrpc %s", rows[i].command);
        int code = flyrpc(edge.url, command, output);
        if (code != rows[i].code || strstr(output, rows[i].words) == NULL) {
            fail_msg("%s: exit code %d: %s", rows[i].what, code, output);
        }
    }
}

static void test_nothing_aborts(void **state)
{
    static const char *const commands[] = {
        "regions",
        "machines",
        "list",
        "status krv",
        "destroy krv",
        "cancel order-1",
        "launch --region SIN --memory 6 --cores 4 --timeout 300ms",
        "members",
        "members --wide",
        "slice list",
        "slice forget 0a1b2c --yes",
        "join-token create",
        "join-token list",
        "join-token revoke ab",
        "dash",
        "version",
        "top -b -n 1 --timeout 300ms",
        "watch --timeout 300ms",
        "watch --for \"region=SIN:free>=4\" --timeout 300ms",

        "rpc list",
        "rpc describe",
        "rpc describe fly.v1.Edge",
        "rpc call fly.v1.Edge/List",
        "rpc health",
        "rpc health --watch",
        "rpc metrics"};
    char output[OUTPUT_SIZE];
    char command[256];
    int wrong = 0;

    (void)state;
    edge.means = EXTREME;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(commands); i++) {
        for (int json = 0; json < 2; json++) {
            (void)snprintf(command, sizeof command, "flyrpc %s%s", commands[i],
                           json == 1 ? " --json" : "");
            int code = flyrpc(edge.url, command, output);
            if (code > 128 && code != 130 && code != 141) {
                print_error("%s: exit code %d: %s", command, code, output);
                wrong++;
            }
            if (strstr(output, "\x1b[2J") != NULL || strstr(output, "\xe2\x80\xae") != NULL) {
                print_error("%s: the terminal was written to: %s", command, output);
                wrong++;
            }
        }
    }
    assert_int_equal(wrong, 0);
}

/* The limits of a session are of all its calls together. */
static void test_limits(void **state)
{
    Fly__V1__ListRequest request = FLY__V1__LIST_REQUEST__INIT;
    struct rpc_reply reply;
    struct failure failure;
    struct session session;

    (void)state;
    edge.means = EXTREME;
    session_init(&session, edge.url, "");
    session_limit(&session, ALL_MS, 4000);
    enum fly_status status = FLY_OK;
    for (int i = 0; i < 100 && status == FLY_OK; i++) {
        status =
            session_call_again(&session, &rpc_edge_list, &request.base, CALL_MS, &reply, &failure);
        assert_int_equal(reply.message != NULL, status == FLY_OK);
        rpc_reply_fini(&reply);
    }
    assert_int_equal(status, FLY_FAILED_PRECONDITION);
    assert_in_range(session.limits.answers, 2, 99);
    assert_non_null(strstr(failure.message, "MiB"));
    failure_fini(&failure);

    session_limit(&session, ALL_MS, 1 << 20);
    assert_int_equal(
        session_call(&session, &rpc_edge_list, &request.base, CALL_MS, &reply, &failure), FLY_OK);
    rpc_reply_fini(&reply);
    session.limits.until_ms = fly_clock_boot_ms(); /* it was slow */
    assert_int_equal(
        session_call_again(&session, &rpc_edge_list, &request.base, CALL_MS, &reply, &failure),
        FLY_DEADLINE_EXCEEDED);
    assert_non_null(strstr(failure.message, "the result was not complete within 30000 ms"));
    assert_non_null(strstr(failure.hint, "--timeout"));
    rpc_reply_fini(&reply);
    failure_fini(&failure);
    session_fini(&session);
}

static int start(void **state)
{
    (void)state;
    hostile_start(&edge);
    return 0;
}

static int stop(void **state)
{
    (void)state;
    rpc_server_destroy(edge.server);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_lists_end),
        cmocka_unit_test(test_nothing_aborts),
        cmocka_unit_test(test_limits),
    };

    return cmocka_run_group_tests(tests, start, stop);
}
