/* The parts of transfers on a host: their order, their budget, and the window that it states. */
#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "fly/v1/edge.rpc.h"
#include "node/server/feature.h"
#include "node/server/handler.h"
#include "node/server/part_calls.h"
#include "proto/wire/window.h"

enum { CALLS_MAX = 512, AHEAD_MAX = PARTS_BYTES_MAX / PARTS_LEAST_BYTES };

extern const struct feature parts_feature;

static const struct feature *const features[] = {&parts_feature, NULL};
static struct front front;
static struct rpc_server *server;
static struct rpc_channel *channel;
static struct rpc_call *arrived;
static sem_t arrival;
static sem_t refusals;
static uint64_t started[CALLS_MAX]; /* cookies */
static size_t start_count;

static void on_call(void *user, struct rpc_call *call)
{
    (void)user;
    arrived = call;
    (void)sem_post(&arrival);
}

static void on_done(void *user, struct rpc_reply *reply)
{
    (void)user;
    if (reply->status == FLY_UNAVAILABLE && !reply->sent) {
        (void)sem_post(&refusals);
    }
}

static void start(struct front *f, uint64_t cookie, const char *subject)
{
    (void)f;
    (void)subject;
    started[start_count++] = cookie;
}

static void send_part(const char *subject, uint64_t pipeline, bool ahead, uint64_t number)
{
    Fly__V1__UploadRequest q = FLY__V1__UPLOAD_REQUEST__INIT;

    q.offset = number;
    assert_int_equal(
        rpc_channel_start(channel, &rpc_edge_upload, &q.base, NULL, on_done, NULL, NULL), FLY_OK);
    assert_int_equal(sem_wait(&arrival), 0);
    parts_serve(&front, arrived, subject, (struct part){pipeline, ahead, 1}, start);
}

/* Ends the part that was started as the index-th, and returns its number. */
static uint64_t end_part(size_t index, bool failed)
{
    const Fly__V1__UploadReply reply = FLY__V1__UPLOAD_REPLY__INIT;
    struct rpc_call *call = front_slot_give(&front.served, started[index]);
    const uint64_t number = ((const Fly__V1__UploadRequest *)rpc_call_request(call))->offset;

    rpc_call_reply(call, &reply.base);
    parts_end(&front, started[index], failed);
    return number;
}

static void expect_refusals(size_t count)
{
    for (size_t i = 0; i < count; i++) {
        assert_int_equal(sem_wait(&refusals), 0);
    }
}

static int set_up(void **state)
{
    static const struct rpc_method *const methods[] = {&rpc_edge_upload};
    static void *states[1];
    const char *url = "tcp://127.0.0.1:0";
    const struct rpc_server_config config = {.urls = &url,
                                             .url_count = 1,
                                             .methods = methods,
                                             .method_count = 1,
                                             .calls_max = CALLS_MAX,
                                             .on_call = on_call};
    struct fly_error error;

    (void)state;
    states[0] = calloc(1, parts_feature.state_size);
    front = (struct front){.features = features,
                           .states = states,
                           .served = front_slots_make(COOKIE_SERVED, CALLS_MAX)};
    parts_feature.create(&front);
    start_count = 0;
    (void)sem_init(&arrival, 0, 0);
    (void)sem_init(&refusals, 0, 0);
    assert_int_equal(rpc_server_create(&server, &config, &error), FLY_OK);
    const struct rpc_channel_config to = {.url = rpc_server_url(server, 0)};
    return rpc_channel_open(&channel, &to, &error) == FLY_OK ? 0 : -1;
}

static int tear_down(void **state)
{
    (void)state;
    assert_int_equal(front.served.count, 0);
    assert_int_equal(parts_window(&front, WINDOW_MAX), WINDOW_MAX);
    rpc_channel_close(channel);
    rpc_server_destroy(server);
    parts_feature.destroy(&front);
    free(front.states[0]);
    free(front.served.slots);
    return 0;
}

static void test_one_at_a_time_in_order(void **state)
{
    (void)state;
    for (uint64_t i = 0; i < 10; i++) {
        send_part("ada", 7, i > 0, i);
    }
    for (size_t i = 0; i < 10; i++) {
        assert_int_equal(start_count, i + 1);
        assert_int_equal(end_part(i, false), i);
    }
}

static void test_transfers_do_not_wait_for_each_other(void **state)
{
    (void)state;
    send_part("ada", 7, false, 0);
    send_part("ada", 8, true, 1);
    send_part("bob", 7, true, 2);
    send_part("ada", 0, false, 3);
    send_part("ada", 0, false, 4);
    assert_int_equal(start_count, 5);
    for (size_t i = 0; i < 5; i++) {
        assert_int_equal(end_part(i, false), i);
    }
}

static void test_a_failure_refuses_what_waits(void **state)
{
    (void)state;
    for (uint64_t i = 0; i < 4; i++) {
        send_part("ada", 7, i > 0, i);
    }
    (void)end_part(0, true);
    expect_refusals(3);
    assert_int_equal(start_count, 1);
}

static void test_a_retry_overtakes_what_waits(void **state)
{
    (void)state;
    for (uint64_t i = 0; i < 4; i++) {
        send_part("ada", 7, i > 0, i);
    }
    send_part("ada", 7, false, 100);
    expect_refusals(3);
    send_part("ada", 7, true, 101);
    assert_int_equal(end_part(1, false), 100);
    assert_int_equal(start_count, 2);
    assert_int_equal(end_part(0, false), 0);
    assert_int_equal(end_part(2, false), 101);
}

static void test_the_budget_holds_and_lets_single_parts_pass(void **state)
{
    uint32_t window = WINDOW_MAX;

    (void)state;
    assert_int_equal(parts_window(&front, 0), 0); /* the next node is older */
    for (uint64_t i = 0; i < 1 + AHEAD_MAX + 5; i++) {
        send_part("ada", 7, i > 0, i);
        assert_true(parts_window(&front, WINDOW_MAX) <= window);
        window = parts_window(&front, WINDOW_MAX);
    }
    expect_refusals(5);
    assert_int_equal(window, PARTS_LEAST_BYTES);
    assert_int_equal(front.served.count, 1 + AHEAD_MAX);
    send_part("bob", 9, false, 1000);
    assert_int_equal(end_part(1, false), 1000);
    (void)end_part(0, true);
    expect_refusals(AHEAD_MAX);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(test_one_at_a_time_in_order),
        TEST(test_transfers_do_not_wait_for_each_other),
        TEST(test_a_failure_refuses_what_waits),
        TEST(test_a_retry_overtakes_what_waits),
        TEST(test_the_budget_holds_and_lets_single_parts_pass),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
