/* relay: halves of a connection, and what is left of it when a program has gone. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <arpa/inet.h>
#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/net/relay.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum { PATIENCE_MS = 15000, TURN_MS = 10 };

struct world {
    struct loop loop;
    struct relay relay;
    struct loop_timer turn;
    int server; /* listens */
    int caller; /* the two ends of a connection */
    int callee;
};

static struct sockaddr_in address_of(int listener)
{
    struct sockaddr_in at;
    socklen_t size = sizeof at;

    assert_int_equal(getsockname(listener, (struct sockaddr *)&at, &size), 0);
    return at;
}

static int connect_to(int listener)
{
    const struct sockaddr_in at = address_of(listener);
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    assert_int_equal(connect(fd, (const struct sockaddr *)&at, sizeof at), 0);
    return fd;
}

static int listen_somewhere(int flags)
{
    const struct sockaddr_in at = {.sin_family = AF_INET,
                                   .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | flags, 0);

    assert_int_equal(bind(fd, (const struct sockaddr *)&at, sizeof at), 0);
    assert_int_equal(listen(fd, 1), 0);
    return fd;
}

static void dial(struct relay *relay, struct dial *dial, int caller)
{
    const struct world *w = FLY_CONTAINER(relay, struct world, relay);
    int fd = connect_to(w->server);

    (void)caller;
    assert_int_equal(fcntl(fd, F_SETFL, O_NONBLOCK), 0);
    dial->done(dial, fd, 0);
}

static void on_turn(struct loop_timer *timer)
{
    FLY_CONTAINER(timer, struct world, turn)->loop.ended = true;
}

static void turn(struct world *w)
{
    w->loop.ended = false;
    loop_set(&w->loop, &w->turn, TURN_MS);
    loop_run(&w->loop);
}

/* What the next read of `fd` says: a size, or minus errno. */
static ssize_t read_soon(struct world *w, int fd)
{
    char byte = 0;
    ssize_t got = -1;

    for (int64_t end_ms = fly_clock_boot_ms() + PATIENCE_MS;
         (got = recv(fd, &byte, 1, MSG_DONTWAIT)) < 0 && errno == EAGAIN;) {
        assert_true(fly_clock_boot_ms() < end_ms);
        turn(w);
    }
    return got < 0 ? -errno : got;
}

static void connect_ends(struct world *w)
{
    memset(w, 0, sizeof *w);
    assert_true(loop_init(&w->loop));
    w->turn.due = on_turn;
    w->server = listen_somewhere(0);
    w->relay = (struct relay){.loop = &w->loop, .dial = dial};
    relay_init(&w->relay, UINT32_MAX);
    int listener = listen_somewhere(SOCK_NONBLOCK);
    assert_true(relay_serve(&w->relay, listener));
    w->caller = connect_to(listener);
    turn(w);
    w->callee = accept(w->server, NULL, NULL);
    assert_true(w->callee >= 0);
}

static void stop(struct world *w)
{
    relay_close(&w->relay);
    assert_int_equal(w->relay.count, 0);
    (void)close(w->loop.epoll);
    (void)close(w->server);
    (void)close(w->caller);
    (void)close(w->callee);
}

static void test_halves(void **state)
{
    struct world w;

    (void)state;
    connect_ends(&w);
    assert_int_equal(send(w.caller, "?", 1, 0), 1);
    assert_int_equal(shutdown(w.caller, SHUT_WR), 0);
    assert_int_equal(read_soon(&w, w.callee), 1);
    assert_int_equal(read_soon(&w, w.callee), 0);
    assert_int_equal(send(w.callee, "!", 1, 0), 1);
    assert_int_equal(read_soon(&w, w.caller), 1);
    assert_int_equal(shutdown(w.callee, SHUT_WR), 0);
    assert_int_equal(read_soon(&w, w.caller), 0);
    assert_int_equal(w.relay.count, 0);
    stop(&w);
}

/* Who has said all, and is gone before the answer, leaves nothing behind. */
static void test_gone(void **state)
{
    const struct linger reset = {.l_onoff = 1};
    struct world w;

    (void)state;
    connect_ends(&w);
    assert_int_equal(shutdown(w.caller, SHUT_WR), 0);
    assert_int_equal(read_soon(&w, w.callee), 0);
    assert_int_equal(setsockopt(w.caller, SOL_SOCKET, SO_LINGER, &reset, sizeof reset), 0);
    (void)close(w.caller);
    w.caller = -1;
    for (int64_t end_ms = fly_clock_boot_ms() + PATIENCE_MS; w.relay.count > 0;) {
        assert_true(fly_clock_boot_ms() < end_ms);
        turn(&w);
    }
    stop(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_halves),
        cmocka_unit_test(test_gone),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
