/* feed: real sockets on loopback; publishers that are ours, that come back, that are many. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/unit/support/feed_fixture.h"

static void test_publish(void **state)
{
    struct feed_publisher *p = publisher_on(0, 1);
    struct feed_counters c;
    struct reader r;

    (void)state;
    reader_init(&r, 1);
    follow(&r, feed_publisher_port(p), 3);
    until_heard(&r, p, "hello", 3);
    UNTIL(last_is(&r, "hello", 5));
    publish(p, ""); /* nothing is a message too */
    UNTIL(last_is(&r, "", 0));
    c = counted(&r);
    assert_true(c.messages >= 2 && c.refused == 0 && c.dropped == 0 && c.opened == 1);

    uint8_t *large = calloc(1, FEED_MESSAGE_MAX);
    assert_non_null(large);
    feed_publish(p, (struct fly_bytes){.data = large, .size = FEED_MESSAGE_MAX - SEAL_OVERHEAD});
    UNTIL(last_is(&r, large, FEED_MESSAGE_MAX - SEAL_OVERHEAD));
    UNTIL(counted(&r).bytes > FEED_MESSAGE_MAX);
    free(large);

    feed_publisher_counters(p, &c);
    assert_true(c.messages >= 3 && c.opened == 1 && c.closed == 0);
    feed_subscriber_destroy(r.subscriber);
    feed_publisher_destroy(p);
}

static void beat(struct feed_publisher *p)
{
    feed_publish_heartbeat(p, (struct fly_bytes){.data = (const uint8_t *)"beat", .size = 4});
}

static void test_heartbeat_reaches_each_reader_once(void **state)
{
    struct feed_publisher *p = publisher_on(0, 1);
    struct reader readers[3];

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(readers); i++) {
        reader_init(&readers[i], 1);
        follow(&readers[i], feed_publisher_port(p), 1);
        until_heard(&readers[i], p, "hello", 1);
    }
    publish(p, "last");
    uint64_t before[FLY_ARRAY_COUNT(readers)];
    for (size_t i = 0; i < FLY_ARRAY_COUNT(readers); i++) {
        UNTIL(last_is(&readers[i], "last", 4));
        before[i] = got(&readers[i], 1);
    }
    for (int i = 0; i < 5; i++) { /* as from a node that leads several slices */
        beat(p);
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(readers); i++) {
        UNTIL(got(&readers[i], 1) == before[i] + 5);
    }
    publish(p, "end");
    for (size_t i = 0; i < FLY_ARRAY_COUNT(readers); i++) {
        UNTIL(last_is(&readers[i], "end", 3));
        assert_int_equal(got(&readers[i], 1), before[i] + 6);
        feed_subscriber_destroy(readers[i].subscriber);
    }
    feed_publisher_destroy(p);
}

static void test_heartbeat_splits_no_message(void **state)
{
    enum { SIZE = FEED_MESSAGE_MAX - SEAL_OVERHEAD, COUNT = 8 };
    struct feed_publisher *p = publisher_on(0, 1);
    uint8_t *large = calloc(1, SIZE);
    struct reader r;

    (void)state;
    assert_non_null(large);
    reader_init(&r, 1);
    follow(&r, feed_publisher_port(p), 1);
    until_heard(&r, p, "hello", 1);
    for (int i = 0; i < COUNT; i++) {
        feed_publish(p, (struct fly_bytes){.data = large, .size = SIZE});
    }
    UNTIL((beat(p), counted(&r).bytes > (uint64_t)COUNT * SIZE || counted(&r).refused > 0));
    assert_int_equal(counted(&r).refused, 0);
    assert_int_equal(counted(&r).closed, 0);
    free(large);
    feed_subscriber_destroy(r.subscriber);
    feed_publisher_destroy(p);
}

static void test_addresses(void **state)
{
    static const char *const bad[] = {
        "",
        "tcp://localhost:80",
        "tcp://127.0.0.1",
        "tcp://127.0.0.1:",
        "tcp://127.0.0.1:65536",
        "tcp://127.0.0.1:80x",
        "tcp://127.0.0.256:80",
        "tcp://::1:80",
        "tcp://[127.0.0.1]:80",
        "tcp://*:80",
        "ipc:///tmp/x",
        "ws://127.0.0.1:80",
        "tcp://[0000:0000:0000:0000:0000:0000:0000:0000:0000:0000:0000:0000]:80",
    };
    struct seal_ring ring = ring_of(1);
    struct feed_publisher *p = NULL;
    struct feed_publisher *second = NULL;
    struct fly_error error = {0};
    struct reader r;
    char url[64];

    (void)state;
    reader_init(&r, 1);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(bad); i++) {
        if (feed_subscriber_follow(r.subscriber, bad[i], 1, &error) != FLY_INVALID_ARGUMENT ||
            feed_publisher_create(&p, bad[i], &ring, 1, &error) != FLY_INVALID_ARGUMENT) {
            fail_msg("%s", bad[i]);
        }
    }
    assert_int_equal(feed_publisher_create(&p, "tcp://[::1]:0", &ring, 1, &error), FLY_OK);
    (void)snprintf(url, sizeof url, "tcp://[::1]:%u", feed_publisher_port(p));
    assert_int_equal(feed_subscriber_follow(r.subscriber, url, 1, &error), FLY_OK);
    until_heard(&r, p, "six", 1);
    assert_int_equal(feed_publisher_create(&second, url, &ring, 1, &error), FLY_UNAVAILABLE);
    assert_true(strstr(error.text, url) != NULL);
    feed_subscriber_destroy(r.subscriber);
    feed_publisher_destroy(p);
}

static void test_foreign_ring(void **state)
{
    struct feed_publisher *ours = publisher_on(0, 1);
    struct feed_publisher *foreign = publisher_on(0, 2);
    struct reader r;

    (void)state;
    reader_init(&r, 1);
    follow(&r, feed_publisher_port(ours), 1);
    follow(&r, feed_publisher_port(foreign), 2);
    UNTIL((publish(foreign, "psst"), counted(&r).refused >= 3));
    until_heard(&r, ours, "ours", 1);
    assert_int_equal(got(&r, 2), 0);
    feed_subscriber_destroy(r.subscriber);
    feed_publisher_destroy(ours);
    feed_publisher_destroy(foreign);
}

static void test_return(void **state)
{
    struct feed_publisher *p = publisher_on(0, 1);
    uint16_t port = feed_publisher_port(p);
    struct reader r;

    (void)state;
    reader_init(&r, 1);
    follow(&r, port, 1);
    for (int i = 0; i < 3; i++) {
        until_heard(&r, p, "here", 1);
        feed_publisher_destroy(p);
        UNTIL(counted(&r).closed == (uint64_t)i + 1);
        p = publisher_on(port, 1);
    }
    until_heard(&r, p, "back", 1);
    assert_int_equal(counted(&r).opened, 4);
    feed_subscriber_destroy(r.subscriber);
    feed_publisher_destroy(p);
}

static void test_no_room(void **state)
{
    struct feed_publisher *p = publisher_on(0, 1);
    struct reader r;

    (void)state;
    reader_init(&r, 1);
    follow(&r, feed_publisher_port(p), 1);
    until_heard(&r, p, "first", 1);
    set_full(&r, true);
    UNTIL((publish(p, "second"), counted(&r).dropped > 0));
    set_full(&r, false);
    until_heard(&r, p, "third", 1);
    feed_subscriber_destroy(r.subscriber);
    feed_publisher_destroy(p);
}

static void test_sources(void **state)
{
    struct feed_publisher *p = publisher_on(0, 1);
    struct feed_publisher *other = publisher_on(0, 1);
    struct reader r;

    (void)state;
    reader_init(&r, 1);
    follow(&r, feed_publisher_port(p), 1);
    follow(&r, feed_publisher_port(other), 9);
    until_heard(&r, p, "one", 1);
    follow(&r, feed_publisher_port(p), 2); /* the same socket, another name */
    until_heard(&r, p, "two", 2);
    feed_subscriber_unfollow(r.subscriber, 2);
    uint64_t before = got(&r, 2);
    publish(p, "nobody listens");
    until_heard(&r, other, "other", 9);
    assert_true(got(&r, 2) <= before + 1); /* one may have been on its way up */
    UNTIL(counted(&r).closed == 1);
    follow(&r, feed_publisher_port(p), 3);
    until_heard(&r, p, "three", 3);
    follow(&r, feed_publisher_port(other), 3); /* it has moved there */
    UNTIL((publish(other, "moved"), last_is(&r, "moved", 5)));
    publish(p, "the old place");
    until_heard(&r, other, "moved", 3);
    assert_false(heard_old(&r));
    feed_subscriber_destroy(r.subscriber);
    before = got(&r, 3);
    publish(p, "after the end");
    publish(other, "after the end");
    assert_int_equal(got(&r, 3), before);
    feed_publisher_destroy(p);
    feed_publisher_destroy(other);
}

/* Any number of publishers may come and go: who has been away for longest makes room. */
static void test_many_urls(void **state)
{
    struct feed_publisher *p = publisher_on(0, 1);
    struct reader r;
    char url[64];

    (void)state;
    reader_init(&r, 1);
    follow(&r, feed_publisher_port(p), 1);
    until_heard(&r, p, "here", 1);
    for (unsigned i = 0; i < 3 * FEED_URLS_MAX; i++) {
        (void)snprintf(url, sizeof url, "tcp://127.0.1.%u:%u", i % 250 + 1, 9 + i / 250);
        assert_int_equal(feed_subscriber_follow(r.subscriber, url, 100 + i, NULL), FLY_OK);
        if (i % 3 == 0) {
            feed_subscriber_unfollow(r.subscriber, 100 + i);
        }
    }
    until_heard(&r, p, "still there", 1);
    feed_subscriber_destroy(r.subscriber);
    feed_publisher_destroy(p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_publish),
        cmocka_unit_test(test_addresses),
        cmocka_unit_test(test_foreign_ring),
        cmocka_unit_test(test_return),
        cmocka_unit_test(test_no_room),
        cmocka_unit_test(test_sources),
        cmocka_unit_test(test_many_urls),
        cmocka_unit_test(test_heartbeat_reaches_each_reader_once),
        cmocka_unit_test(test_heartbeat_splits_no_message),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
