/*
 * front_watch: where a watch begins in a slice that its cursor does not name, whoever tells of the
 * slice first, its owner or others.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/events/front_watch_parts.h"

enum {
    TAG = 0xa1,
    INCARNATION = 0xc0de,
    BEGAN_MS = 1000, /* the watch */
    HEARSAY = 7,     /* the last event that others have seen */
    PICTURE = 9,     /* and the owner's, when it tells */
};

struct world {
    struct streams *streams;
    struct stream *st;
    struct watcher w;
    struct watch_slice ws;
};

static int setup(void **state)
{
    static struct world world;
    struct world *o = &world;

    *o = (struct world){.w = {.from_now = true, .began_ms = BEGAN_MS}, .ws = {.tag = TAG}};
    o->streams = streams_create(&(struct streams_config){.seed = 1});
    streams_remember(o->streams, TAG, INCARNATION, HEARSAY);
    o->st = streams_find(o->streams, TAG);
    assert_non_null(o->st);
    *state = o;
    return 0;
}

static int teardown(void **state)
{
    struct world *o = *state;

    streams_destroy(o->streams);
    return 0;
}

/* The owner's picture comes, as the repair takes it. */
static void owner_tells(struct world *o, int64_t founded_ms)
{
    assert_int_equal(follow_next(&o->st->follow, 0), FOLLOW_SNAPSHOT);
    assert_true(follow_snapshot(&o->st->follow, o->st->follow.question, INCARNATION, PICTURE, 0));
    o->st->founded_ms = founded_ms;
    stream_begin(o->st, INCARNATION, PICTURE);
}

static void expect_waiting(struct world *o)
{
    watch_place(&o->w, &o->ws, o->st);
    assert_int_equal(o->ws.mode, WATCH_WAIT);
    assert_int_equal(o->ws.incarnation, 0); /* no cursor names the slice */
    assert_false(o->w.tell);
}

static void expect_place(struct world *o, enum watch_mode mode, uint64_t next)
{
    watch_place(&o->w, &o->ws, o->st);
    assert_int_equal(o->ws.mode, mode);
    assert_int_equal(o->ws.incarnation, INCARNATION);
    assert_int_equal(o->ws.next, next);
    assert_true(o->w.tell);
}

static void test_new_slice_is_told_from_its_first_event(void **state)
{
    struct world *o = *state;

    o->ws.waited = true; /* the watch ran when others told of the slice */
    expect_waiting(o);
    owner_tells(o, BEGAN_MS + 1);
    expect_place(o, WATCH_CATCHUP, 1);
}

static void test_old_slice_is_told_from_where_it_was_heard_of(void **state)
{
    struct world *o = *state;

    o->ws.waited = true;
    expect_waiting(o);
    owner_tells(o, BEGAN_MS - 1);
    expect_place(o, WATCH_CATCHUP, HEARSAY + 1);
}

static void test_cursor_without_the_slice_is_older_than_it(void **state)
{
    struct world *o = *state;

    o->w.from_now = false;
    expect_waiting(o);
    owner_tells(o, BEGAN_MS - 1);
    expect_place(o, WATCH_CATCHUP, 1);
}

/* Its owner may be down for long: what it does when it is back is news. */
static void test_watch_that_begins_stands_behind_what_others_saw(void **state)
{
    struct world *o = *state;

    expect_place(o, WATCH_LIVE, HEARSAY + 1);
    owner_tells(o, BEGAN_MS - 1);
    expect_place(o, WATCH_CATCHUP, HEARSAY + 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_new_slice_is_told_from_its_first_event, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_old_slice_is_told_from_where_it_was_heard_of, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_cursor_without_the_slice_is_older_than_it, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_watch_that_begins_stands_behind_what_others_saw, setup,
                                        teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
