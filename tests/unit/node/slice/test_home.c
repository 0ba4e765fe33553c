/* home: what a log came to elsewhere is what the journal reads from the folder then. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/slice/home.h"
#include "tests/unit/support/journal_room.h"

static struct room room;

static void put(uint64_t from, uint64_t count)
{
    for (uint64_t i = 1; i <= count; i++) {
        assert_int_equal(room_append(&room, from + i), FLY_OK);
    }
    room_run_until(&room, from + count);
}

static void open_ok(void)
{
    if (room_open(&room) != FLY_OK) {
        fail_msg("%s", room.error.text);
    }
    room_lead_wait(&room);
    assert_int_equal(room.fails, 0);
}

/* Whatever the folder held before, and as often as it comes. */
static void test_comes_home(void **state)
{
    struct toy came = {.count = 1000, .index = 1, .hash = 77};
    struct fly_error error;
    uint8_t *data = NULL;
    size_t size = 0;

    (void)state;
    room_init(&room, FLY_BINARY, "home");
    for (uint64_t term = 50; term <= 52; term++) {
        assert_int_equal(room_encode(&room, &came, &data, &size), FLY_OK);
        if (home_write(room.dir, term, (struct fly_bytes){data, size}, &error) != FLY_OK) {
            fail_msg("%s", error.text);
        }
        free(data);
        open_ok();
        assert_memory_equal(&room.toy, &came, sizeof came);
        assert_int_equal(room.led_term, term + 1);
        put(1000, 300);
        const struct toy after = room.toy;
        room_close(&room);
        open_ok();
        assert_memory_equal(&room.toy, &after, sizeof after);
        room_close(&room);
    }
    room_fini(&room);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_comes_home)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
