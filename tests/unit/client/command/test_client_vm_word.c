/*
 * flyrpc destroy against an edge that knows its lines by heart: no word may reach another VM than
 * the one it means, above all when not every VM can be seen.
 */
#include "tests/unit/support/flyrpc_fixture.h"

#include <pthread.h>
#include <string.h>

#include "fly/v1/apps.rpc.h"
#include "fly/v1/edge.pb-c.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/rpc/server.h"

#define ONE "0123456789ab"
#define OTHER "4567890123cd"

static struct {
    struct rpc_server *server;
    pthread_mutex_t lock;
    const char *names[2];         /* of ONE and OTHER */
    const char *missing;          /* a slice that does not answer */
    enum fly_status refuses;      /* to list them */
    char destroyed[sizeof OTHER]; /* the last one */
} edge = {.lock = PTHREAD_MUTEX_INITIALIZER};

static void on_hello(void *user, struct rpc_hello *hello)
{
    Fly__V1__HelloReply reply = FLY__V1__HELLO_REPLY__INIT;
    uint8_t packed[64];

    (void)user;
    reply.time_ms = INT64_C(1790000000000); /* and no slices, as of one that has very many */
    rpc_hello_accept(hello, (struct fly_bytes){packed, fly__v1__hello_reply__pack(&reply, packed)},
                     &edge);
}

static void answer_list(struct rpc_call *call)
{
    const Fly__V1__ListRequest *request = (const Fly__V1__ListRequest *)rpc_call_request(call);
    Fly__V1__ListReply reply = FLY__V1__LIST_REPLY__INIT;
    Fly__V1__Vm vms[2] = {FLY__V1__VM__INIT, FLY__V1__VM__INIT};
    Fly__V1__Vm *found[2];

    vms[0].id = ONE;
    vms[1].id = OTHER;
    for (size_t i = 0; i < 2; i++) {
        vms[i].name = (char *)(uintptr_t)edge.names[i];
        if (strncmp(vms[i].id, request->id_prefix, strlen(request->id_prefix)) == 0 &&
            strncmp(vms[i].name, request->name_prefix, strlen(request->name_prefix)) == 0) {
            found[reply.n_vms++] = &vms[i];
        }
    }
    reply.vms = found;
    reply.n_unreachable = edge.missing != NULL;
    reply.unreachable = (char **)(uintptr_t)&edge.missing;
    rpc_call_reply(call, &reply.base);
}

static void on_call(void *user, struct rpc_call *call)
{
    Fly__V1__DestroyReply reply = FLY__V1__DESTROY_REPLY__INIT;
    Fly__V1__Vm vm = FLY__V1__VM__INIT;

    (void)user;
    vm.id = ONE;
    reply.vm = &vm;
    (void)pthread_mutex_lock(&edge.lock);
    if (rpc_call_method(call) == &rpc_edge_destroy) {
        (void)fly_copy_string(edge.destroyed, sizeof edge.destroyed,
                              ((const Fly__V1__DestroyRequest *)rpc_call_request(call))->vm);
        rpc_call_reply(call, &reply.base);
    } else if (rpc_call_method(call) == &rpc_apps_get) {
        rpc_call_fail(call, FLY_PERMISSION_DENIED, "not for you", (struct fly_bytes){0});
    } else if (edge.refuses != FLY_OK) {
        rpc_call_fail(call, edge.refuses, "not for you", (struct fly_bytes){0});
    } else {
        answer_list(call);
    }
    (void)pthread_mutex_unlock(&edge.lock);
}

static int start(void **state)
{
    static const struct rpc_method *const methods[] = {&rpc_edge_list, &rpc_edge_destroy,
                                                       &rpc_apps_get};
    const char *url = "tcp://127.0.0.1:0";
    struct fly_error error = {0};

    (void)state;
    return rpc_server_create(&edge.server,
                             &(struct rpc_server_config){.urls = &url,
                                                         .url_count = 1,
                                                         .methods = methods,
                                                         .method_count = FLY_ARRAY_COUNT(methods),
                                                         .on_hello = on_hello,
                                                         .on_call = on_call},
                             &error) == FLY_OK
               ? 0
               : -1;
}

static int stop(void **state)
{
    (void)state;
    rpc_server_destroy(edge.server);
    return 0;
}

static void test_the_one_that_is_meant(void **state)
{
    static const struct {
        const char *word;
        const char *names[2];
        const char *missing;
        enum fly_status refuses;
        int code;
        const char *destroyed; /* "": none */
    } cases[] = {
        {ONE, {"web", "db"}, NULL, FLY_OK, 0, ONE},
        {"db", {"web", "db"}, NULL, FLY_OK, 0, OTHER},
        {"0123", {"web", "db"}, NULL, FLY_OK, 0, "0123"},
        {"0123", {"web", "0123"}, NULL, FLY_OK, 1, ""},
        /* an id is one, whatever others call their VMs */
        {ONE, {"web", ONE}, NULL, FLY_OK, 0, ONE},
        {ONE, {"web", "db"}, "0a1b2c", FLY_OK, 0, ONE},
        /* another one may be called so where nobody answers */
        {"0123", {"web", "db"}, "0a1b2c", FLY_OK, 75, ""},
        {"0123", {"web", "db"}, NULL, FLY_INTERNAL, 1, ""},
        {"db", {"web", "db"}, "0a1b2c", FLY_OK, 75, ""},
        /* a token that may destroy and not list */
        {"0123", {"web", "db"}, NULL, FLY_PERMISSION_DENIED, 0, "0123"},
        {ONE, {"web", "db"}, NULL, FLY_PERMISSION_DENIED, 0, ONE},
    };
    char output[OUTPUT_SIZE];
    char line[64];

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        (void)pthread_mutex_lock(&edge.lock);
        memcpy(edge.names, cases[i].names, sizeof edge.names);
        edge.missing = cases[i].missing;
        edge.refuses = cases[i].refuses;
        edge.destroyed[0] = '\0';
        (void)pthread_mutex_unlock(&edge.lock);
        (void)snprintf(line, sizeof line, "flyrpc destroy %s", cases[i].word);
        int code = flyrpc(rpc_server_url(edge.server, 0), line, output);
        (void)pthread_mutex_lock(&edge.lock);
        if (code != cases[i].code || strcmp(edge.destroyed, cases[i].destroyed) != 0) {
            fail_msg("%zu: %s: exit code %d, destroyed '%s': %s", i, line, code, edge.destroyed,
                     output);
        }
        (void)pthread_mutex_unlock(&edge.lock);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_the_one_that_is_meant, start, stop),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
