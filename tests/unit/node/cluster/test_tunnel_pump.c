/* tunnel: bytes between two programs, by two pumps and a stream between them. */
#include <fcntl.h>

#include "fly/v1/slice.rpc.h"
#include "node/cluster/peers/pump.h"
#include "tests/unit/support/rpc_fixture.h"

struct side {
    struct ends ends;
    struct end socket;
    struct pump *pump;
    struct links_stream there;
    int program; /* the other end of the socket */
    enum pump_state state;
};

struct world {
    struct fixture f;
    struct rpc_channel *channel;
    uv_loop_t loop;
};

static void on_gone(struct ends *ends)
{
    ends->left = false;
}

static void on_ready(struct end *end)
{
    FLY_CONTAINER(end, struct side, socket)->pump->readable = true;
}

static void side_open(struct world *w, struct side *s, struct rpc_call *call)
{
    int ends[2];

    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends), 0);
    s->ends = (struct ends){.loop = &w->loop, .gone = on_gone};
    s->socket = (struct end){.of = &s->ends, .ready = on_ready};
    end_open(&s->socket, ends[0]);
    s->program = ends[1];
    s->pump = calloc(1, sizeof *s->pump);
    assert_non_null(s->pump);
    s->pump->socket = &s->socket;
    s->pump->call = call;
    s->pump->there = &s->there;
    s->pump->granted = PUMP_WINDOW;
}

/* A connection from the program at sides[0] to that at sides[1]. */
static void connect_sides(struct world *w, struct side sides[static 2])
{
    struct fly_error error;

    memset(sides, 0, 2 * sizeof *sides);
    assert_int_equal(
        rpc_stream_open(&sides[0].there.stream, w->channel, &rpc_slice_dial, NULL, NULL, &error),
        FLY_OK);
    side_open(w, &sides[0], NULL);
    side_open(w, &sides[1], fixture_take(&w->f));
}

static void side_move(struct side *s)
{
    if (s->state == PUMP_OVER || s->state == PUMP_BROKE) {
        return;
    }
    s->state = pump_move(s->pump);
    if (s->pump->call != NULL && s->state == PUMP_OVER) {
        rpc_call_reply(s->pump->call, NULL);
    } else if (s->pump->call != NULL && s->state == PUMP_BROKE) {
        rpc_call_fail(s->pump->call, FLY_UNAVAILABLE, "broke", (struct fly_bytes){0});
    }
}

static void turn(struct world *w, struct side sides[static 2])
{
    (void)uv_run(&w->loop, UV_RUN_NOWAIT);
    side_move(&sides[0]);
    side_move(&sides[1]);
}

static void disconnect(struct world *w, struct side sides[static 2])
{
    if (sides[1].state != PUMP_OVER && sides[1].state != PUMP_BROKE) {
        rpc_call_fail(sides[1].pump->call, FLY_UNAVAILABLE, "cut", (struct fly_bytes){0});
    }
    for (int i = 0; i < 2; i++) {
        end_close(&sides[i].socket);
        (void)close(sides[i].program);
        rpc_stream_close(sides[i].there.stream);
        free(sides[i].pump);
    }
    (void)uv_run(&w->loop, UV_RUN_NOWAIT); /* their handles close */
}

static void start(struct world *w)
{
    /* room for one tunnel that nobody reads, if it could take any */
    const struct rpc_server_config limits = {.conn_window = 65536};

    fixture_start(&w->f, "tcp://127.0.0.1:0", &limits);
    w->channel = fixture_connect(&w->f, "node");
    assert_int_equal(uv_loop_init(&w->loop), 0);
}

static void stop(struct world *w)
{
    rpc_channel_close(w->channel);
    fixture_stop(&w->f);
    assert_int_equal(uv_loop_close(&w->loop), 0);
}

/* All of `size` bytes, each of which tells where it stands. */
static void pass(struct world *w, struct side sides[static 2], int from, size_t size)
{
    uint8_t chunk[5003];
    size_t put = 0;
    size_t got = 0;

    for (int64_t end_ms = fly_clock_boot_ms() + PATIENCE_MS; got < size;) {
        size_t left = size - put < sizeof chunk ? size - put : sizeof chunk;
        for (size_t i = 0; i < left; i++) {
            chunk[i] = (uint8_t)((put + i) * 31 >> 3);
        }
        ssize_t n = left > 0 ? write(sides[from].program, chunk, left) : 0;
        put += n > 0 ? (size_t)n : 0;
        turn(w, sides);
        n = read(sides[1 - from].program, chunk, sizeof chunk);
        for (ssize_t i = 0; i < n; i++, got++) {
            assert_int_equal(chunk[i], (uint8_t)(got * 31 >> 3));
        }
        assert_true(fly_clock_boot_ms() < end_ms);
    }
}

static ssize_t read_soon(struct world *w, struct side sides[static 2], int at)
{
    uint8_t byte = 0;
    ssize_t got = -1;

    for (int64_t end_ms = fly_clock_boot_ms() + PATIENCE_MS;
         (got = read(sides[at].program, &byte, 1)) < 0 && errno == EAGAIN;) {
        assert_true(fly_clock_boot_ms() < end_ms);
        turn(w, sides);
    }
    return got;
}

/* Each half ends for itself, whichever does first. */
static void test_halves(void **state)
{
    static struct world w;

    (void)state;
    start(&w);
    for (int first = 0; first < 2; first++) {
        struct side sides[2];
        connect_sides(&w, sides);
        pass(&w, sides, first, 1000000);
        pass(&w, sides, 1 - first, 1000);
        assert_int_equal(shutdown(sides[first].program, SHUT_WR), 0);
        assert_int_equal(read_soon(&w, sides, 1 - first), 0);
        pass(&w, sides, 1 - first, 1000000);
        assert_int_equal(shutdown(sides[1 - first].program, SHUT_WR), 0);
        assert_int_equal(read_soon(&w, sides, first), 0);
        WAIT_UNTIL((turn(&w, sides), sides[0].state == PUMP_OVER && sides[1].state == PUMP_OVER));
        disconnect(&w, sides);
    }
    stop(&w);
}

/* Who has said all gets the whole answer, also when its last piece came with the end. */
static void test_last_words(void **state)
{
    static const uint8_t answer[60000] = {1};
    static struct world w;
    struct side sides[2];
    uint8_t chunk[1000];
    size_t got = 0;

    (void)state;
    start(&w);
    connect_sides(&w, sides);
    assert_int_equal(shutdown(sides[0].program, SHUT_WR), 0);
    assert_int_equal(read_soon(&w, sides, 1), 0);
    assert_int_equal(write(sides[1].program, answer, sizeof answer), sizeof answer);
    assert_int_equal(shutdown(sides[1].program, SHUT_WR), 0);
    WAIT_UNTIL((uv_run(&w.loop, UV_RUN_NOWAIT), side_move(&sides[1]), sides[1].state == PUMP_OVER));
    for (int64_t come_ms = fly_clock_boot_ms() + 100; fly_clock_boot_ms() < come_ms;) {
        (void)uv_run(&w.loop, UV_RUN_NOWAIT); /* the end comes before anything is read */
    }
    WAIT_UNTIL((turn(&w, sides), sides[0].state == PUMP_OVER || sides[0].state == PUMP_BROKE));
    assert_int_equal(sides[0].state, PUMP_OVER);
    for (ssize_t n = 0; (n = read(sides[0].program, chunk, sizeof chunk)) > 0;) {
        got += (size_t)n;
    }
    assert_int_equal(got, sizeof answer);
    disconnect(&w, sides);
    stop(&w);
}

/* Who has said all, and is gone before the answer, leaves nothing behind. */
static void test_gone(void **state)
{
    static struct world w;
    struct side sides[2];

    (void)state;
    start(&w);
    connect_sides(&w, sides);
    assert_int_equal(shutdown(sides[0].program, SHUT_WR), 0);
    assert_int_equal(read_soon(&w, sides, 1), 0);
    (void)close(sides[0].program);
    sides[0].program = open("/dev/null", O_RDONLY);
    /* as the node does: only what is ready is moved */
    WAIT_UNTIL((sides[0].pump->readable = false, (void)uv_run(&w.loop, UV_RUN_NOWAIT),
                sides[0].pump->readable));
    WAIT_UNTIL((side_move(&sides[0]), sides[0].state == PUMP_BROKE));
    disconnect(&w, sides);
    stop(&w);
}

/* What its program does not read is not sent: another connection has all of the stream's credit. */
static void test_stalled(void **state)
{
    static const uint8_t chunk[4096];
    static struct world w;
    struct side stalled[2];
    struct side other[2];

    (void)state;
    start(&w);
    connect_sides(&w, stalled);
    connect_sides(&w, other);
    WAIT_UNTIL((write(stalled[0].program, chunk, sizeof chunk), turn(&w, stalled),
                stalled[0].pump->granted == 0 &&
                    stalled[1].pump->held + stalled[1].pump->taken == PUMP_WINDOW));
    pass(&w, other, 0, 1000000);
    disconnect(&w, other);
    disconnect(&w, stalled);
    stop(&w);
}

/* A program that is gone in the middle is not taken for one that has said all. */
static void test_broken(void **state)
{
    static struct world w;

    (void)state;
    start(&w);
    for (int gone = 0; gone < 2; gone++) {
        struct side sides[2];
        connect_sides(&w, sides);
        pass(&w, sides, gone, 1000);
        (void)close(sides[gone].program);
        sides[gone].program = open("/dev/null", O_RDONLY);
        WAIT_UNTIL((turn(&w, sides), sides[gone].state == PUMP_BROKE));
        if (gone == 0) {
            rpc_stream_cancel(sides[0].there.stream);
        }
        WAIT_UNTIL((turn(&w, sides), sides[1 - gone].state == PUMP_BROKE));
        disconnect(&w, sides);
    }
    stop(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_halves), cmocka_unit_test(test_last_words),
        cmocka_unit_test(test_gone),   cmocka_unit_test(test_stalled),
        cmocka_unit_test(test_broken),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
