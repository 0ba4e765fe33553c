/* repeats: which messages wake the loop, and when the others count as heard. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "node/events/core/repeats.h"

static struct repeats repeats;
static int64_t heard[2 * REPEATS_MAX + 1]; /* by slice */
static unsigned taken;

static int reset(void **state)
{
    (void)state;
    memset(&repeats, 0, sizeof repeats);
    memset(heard, 0, sizeof heard);
    return 0;
}

static bool wakes(uint64_t source, uint32_t slice, uint64_t last, int64_t now_ms)
{
    uint8_t bytes[EVENT_HEAD_BYTES_MAX];
    const size_t size = event_heartbeat_encode(slice, 7, last, bytes);

    return !repeats_keep(&repeats, source, (struct fly_bytes){bytes, size}, now_ms);
}

static void note(void *user, uint64_t source, struct fly_bytes bytes, int64_t heard_ms)
{
    struct event_message message;
    struct fly_error error;

    (void)user;
    assert_int_equal(event_message_decode(bytes.data, bytes.size, &message, &error), FLY_OK);
    assert_int_equal(source, message.slice);
    heard[message.slice] = heard_ms;
    taken++;
}

static unsigned take(int64_t now_ms)
{
    taken = 0;
    repeats_take(&repeats, now_ms, note, NULL);
    return taken;
}

static void test_idle_slices_wake_once(void **state)
{
    unsigned count = 0;

    (void)state;
    for (int64_t round_ms = 1000; round_ms <= 60000; round_ms += 1000) {
        for (uint32_t slice = 1; slice <= REPEATS_MAX; slice++) {
            count += wakes(slice, slice, 5, round_ms + slice);
        }
        assert_int_equal(take(round_ms + 500), round_ms == 1000 ? 0 : REPEATS_MAX);
        assert_int_equal(take(round_ms + 600), 0);
    }
    assert_int_equal(count, REPEATS_MAX);
    assert_int_equal(heard[9], 60009);
}

static void test_news_wakes(void **state)
{
    const struct fly_bytes other = {(const uint8_t *)"no heartbeat", 12};

    (void)state;
    assert_true(wakes(1, 1, 5, 1000));
    assert_false(wakes(1, 1, 5, 2000));
    assert_true(wakes(1, 1, 6, 3000)); /* an event may have been lost */
    assert_true(wakes(2, 1, 6, 3001)); /* another leader */
    assert_true(wakes(1, 2, 6, 3002)); /* a second slice */
    assert_false(wakes(1, 1, 6, 4000));
    assert_true(wakes(1, 1, 6, 4000 + REPEATS_PAUSE_MAX_MS));
    assert_false(repeats_keep(&repeats, 1, other, 6000));
    assert_false(repeats_keep(&repeats, 1, other, 6001));
}

static void test_a_late_turn_keeps_the_time_of_arrival(void **state)
{
    (void)state;
    assert_true(wakes(1, 1, 5, 1000));
    assert_false(wakes(1, 1, 5, 2000));
    assert_false(wakes(1, 1, 5, 3000));
    assert_true(wakes(2, 2, 5, 8000)); /* must not take the place of the one that waits */
    assert_int_equal(take(9000), 1);
    assert_int_equal(heard[1], 3000);

    assert_false(wakes(2, 2, 5, 9001)); /* the turn has read its clock before */
    assert_int_equal(take(9000), 1);
    assert_int_equal(heard[2], 9000);
}

static void test_places_are_reused(void **state)
{
    (void)state;
    for (uint32_t slice = 1; slice <= 2 * REPEATS_MAX; slice++) {
        assert_true(wakes(slice, slice, 5, 1000));
    }
    assert_true(wakes(REPEATS_MAX + 1, REPEATS_MAX + 1, 5, 2000));
    assert_true(wakes(REPEATS_MAX + 1, REPEATS_MAX + 1, 5, 3000));
    assert_false(wakes(REPEATS_MAX + 1, REPEATS_MAX + 1, 5, 4000));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_idle_slices_wake_once, reset),
        cmocka_unit_test_setup(test_news_wakes, reset),
        cmocka_unit_test_setup(test_a_late_turn_keeps_the_time_of_arrival, reset),
        cmocka_unit_test_setup(test_places_are_reused, reset),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
