/* rpc: the credit of widened streams, against a distant sender that is played by hand. */
#include "tests/unit/support/bare_server.h"

#include <poll.h>

#include "proto/rpc/widening.h"

enum { WINDOW = 4096, CONN_WINDOW = 16384, MESSAGE = 1000, ROUNDS_MAX = 200, STREAMS = 2 };

static const struct fly_bytes none;

static struct {
    struct bare bare;
    int64_t conn_credit;
    struct {
        struct rpc_stream *stream;
        uint32_t id;
        int64_t credit;
    } streams[STREAMS];
} far;

static void start(void)
{
    struct fly_error error;
    struct bare_text m;
    struct frame frame;

    bare_start(&far.bare, WINDOW, CONN_WINDOW,
               (struct rpc_channel_config){.stream_window = WINDOW, .conn_window = CONN_WINDOW});
    far.conn_credit = CONN_WINDOW;
    for (size_t i = 0; i < STREAMS; i++) {
        assert_int_equal(rpc_stream_open(&far.streams[i].stream, far.bare.channel, &bare_watch,
                                         bare_message(&m, 1, 'r'), NULL, &error),
                         FLY_OK);
        bare_expect(&far.bare, FRAME_REQ, &frame);
        far.streams[i].id = frame.header.call_id;
        far.streams[i].credit = WINDOW;
    }
    rpc_stream_widen(far.streams[0].stream);
}

static void stop(void)
{
    for (size_t i = 0; i < STREAMS; i++) {
        rpc_stream_close(far.streams[i].stream);
    }
    assert_int_equal(widening_total(), 0);
    bare_stop(&far.bare);
}

static void hear_grants(void)
{
    struct frame frame;

    bare_say(&far.bare, (struct frame_header){.type = FRAME_PING}, none, none);
    while (bare_hear(&far.bare, &frame) && frame.header.type != FRAME_PONG) {
        const int64_t bytes = frame.header.type == FRAME_WINDOW ? frame.header.arg : 0;
        far.conn_credit += frame.header.call_id == 0 ? bytes : 0;
        for (size_t i = 0; i < STREAMS; i++) {
            far.streams[i].credit += frame.header.call_id == far.streams[i].id ? bytes : 0;
        }
    }
    assert_int_equal(frame.header.type, FRAME_PONG);
}

/* Sends all that the credit allows, after a delay. Returns the number of messages. */
static size_t send_all(size_t i, int delay_ms)
{
    size_t count = 0;

    (void)poll(NULL, 0, delay_ms);
    for (; far.streams[i].credit > 0 && far.conn_credit > 0; count++) {
        const uint32_t spent = bare_say_message(&far.bare, far.streams[i].id, MESSAGE, 'x', 0);
        far.streams[i].credit -= spent;
        far.conn_credit -= spent;
    }
    return count;
}

static size_t round_trip(size_t i, int delay_ms)
{
    const size_t count = send_all(i, delay_ms);
    struct rpc_reply reply;

    for (size_t k = 0; k <= count; k++) {
        assert_int_equal(rpc_stream_next(far.streams[i].stream, k < count ? -1 : 0, &reply),
                         k < count ? RPC_NEXT_MESSAGE : RPC_NEXT_NOTHING);
        rpc_reply_fini(&reply);
    }
    hear_grants();
    assert_true(far.streams[i].credit <= (int64_t)WINDOW + widening_total());
    return count;
}

static void widen(void)
{
    for (size_t rounds = 0; round_trip(0, 20) < 4 * CONN_WINDOW / MESSAGE; rounds++) {
        assert_true(rounds < ROUNDS_MAX);
    }
}

static void test_only_a_marked_stream_widens(void **state)
{
    (void)state;
    start();
    widen();
    for (size_t i = 0; i < 5; i++) {
        (void)round_trip(1, 5);
        assert_true(far.streams[1].credit <= WINDOW);
    }
    stop();
}

static void test_a_stalled_stream_leaves_the_connection_its_credit(void **state)
{
    (void)state;
    start();
    widen();
    (void)send_all(0, 0);
    for (size_t i = 0; i < 10; i++) {
        assert_true(round_trip(1, 0) > 0);
    }
    stop();
}

static void test_a_stream_that_may_stall_holds_no_credit_of_the_connection(void **state)
{
    enum { STEP = CONN_WINDOW / 16 }; /* less than this is not granted yet */

    (void)state;
    start();
    (void)send_all(0, 0);
    hear_grants();
    for (size_t i = 0; i < STREAMS; i++) { /* one has messages already, and the other gets them */
        rpc_stream_may_stall(far.streams[i].stream);
    }
    assert_true(send_all(1, 0) > 0);
    hear_grants();
    assert_in_range(far.conn_credit, CONN_WINDOW - STEP, CONN_WINDOW);

    struct rpc_reply reply;
    while (rpc_stream_next(far.streams[1].stream, 0, &reply) == RPC_NEXT_MESSAGE) {
        rpc_reply_fini(&reply);
    }
    rpc_reply_fini(&reply);
    rpc_stream_close(far.streams[0].stream);
    far.streams[0].stream = NULL;
    hear_grants();
    assert_in_range(far.conn_credit, CONN_WINDOW - STEP, CONN_WINDOW); /* nothing is repaid twice */
    stop();
}

static void test_the_connection_takes_the_credit_back(void **state)
{
    (void)state;
    start();
    widen();
    rpc_stream_close(far.streams[0].stream);
    far.streams[0].stream = NULL;
    assert_int_equal(widening_total(), 0);
    for (size_t sent = 0; sent < WINDOW_MAX / MESSAGE && far.conn_credit > CONN_WINDOW;) {
        sent += round_trip(1, 0);
    }
    for (size_t i = 0; i < 20; i++) {
        assert_true(round_trip(1, 0) > 0);
        assert_true(far.conn_credit <= CONN_WINDOW);
    }
    stop();
}

static void test_a_late_answer_narrows_the_window(void **state)
{
    (void)state;
    start();
    widen();
    const uint32_t wide = widening_total();
    (void)round_trip(0, 1500);
    assert_true(widening_total() < wide);
    assert_true(far.streams[0].credit > 0);
    stop();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_a_marked_stream_widens),
        cmocka_unit_test(test_a_stalled_stream_leaves_the_connection_its_credit),
        cmocka_unit_test(test_a_stream_that_may_stall_holds_no_credit_of_the_connection),
        cmocka_unit_test(test_the_connection_takes_the_credit_back),
        cmocka_unit_test(test_a_late_answer_narrows_the_window),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
