/* The rules by which a deploy merges project files into a volume, and the stream of an image. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "node/platform/runtime/layer/volume/merge.h"
#include "proto/base/check.h"
#include "proto/base/rng.h"
#include "proto/model/image_stream.h"

static const struct merge_version versions[] = {
    {MERGE_ABSENT, {0}},  {MERGE_DIRECTORY, {0}}, {MERGE_FILE, {1}}, {MERGE_FILE, {2}},
    {MERGE_PROGRAM, {1}}, {MERGE_FILE, {3}},      {MERGE_LINK, {1}},
};
/* Equal numbers: equal contents. */
static const int contents[] = {0, 1, 2, 3, 2, 4, 5};

static void check_merge(size_t base, size_t project, size_t volume)
{
    const enum merge_action action =
        merge_decide(&versions[base], &versions[project], &versions[volume], false);
    const enum merge_action in_database =
        merge_decide(&versions[base], &versions[project], &versions[volume], true);
    const bool destroys = action == MERGE_WRITE || action == MERGE_REMOVE;
    const size_t after = destroys ? project : volume;
    const bool written = volume != 0 && contents[volume] != contents[base];

    assert_true(in_database == MERGE_KEEP || in_database == MERGE_PROTECTED);
    assert_true(!destroys || (action == MERGE_REMOVE) == (project == 0));
    if (base == project) {
        assert_int_equal(action, MERGE_KEEP);
    } else if (!written) {
        assert_int_equal(after, project);
    } else {
        assert_int_equal(contents[after], contents[volume]);
        assert_int_equal(action == MERGE_CONFLICT,
                         project != 0 && contents[project] != contents[volume]);
    }
}

static void test_every_merge_keeps_the_service_and_delivers_the_project(void **state)
{
    const size_t count = FLY_ARRAY_COUNT(versions);

    (void)state;
    for (size_t i = 0; i < count * count * count; i++) {
        check_merge(i % count, i / count % count, i / count / count);
    }
}

static void test_databases(void **state)
{
    static const struct {
        const char *what;
        const char *path;
        const char *start;
        size_t size;
        bool is_database;
    } rows[] = {
        {"SQLite under any name", "store", "SQLite format 3", 16, true},
        {"an empty placeholder", "a/app.db", "", 0, true},
        {"BoltDB", "bolt.db", "\0\0\0", 3, true},
        {"a log of Redis is text", "appendonly.aof", "*2\r\n", 4, true},
        {"a DNS zone", "example.db", "$TTL 60\n", 8, false},
        {"a picture", "logo.png", "\x89PNG\0", 5, false},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        if (merge_is_database_file(rows[i].path, (const uint8_t *)rows[i].start, rows[i].size) !=
            rows[i].is_database) {
            fail_msg("%s", rows[i].what);
        }
    }
    assert_int_equal(merge_main_file("a/store-wal"), strlen("a/store"));
    assert_int_equal(merge_main_file("-wal"), strlen("-wal"));
}

/* Whatever the headers are, accepted extents ascend, fit the buffer and stay inside the image. */
static void test_image_stream_stays_in_bounds(void **state)
{
    enum { SIZE = 3 * IMAGE_STREAM_EXTENT_MAX };
    static const uint64_t numbers[] = {
        0,        1,    4096,      IMAGE_STREAM_EXTENT_MAX, IMAGE_STREAM_EXTENT_MAX + 1,
        SIZE - 1, SIZE, UINT64_MAX};
    uint8_t header[IMAGE_STREAM_HEADER_SIZE];
    struct fly_rng rng;
    size_t ended = 0;

    (void)state;
    fly_rng_seed(&rng, 53);
    for (int round = 0; round < 2000; round++) {
        struct image_stream s = {.size_bytes = 0};
        uint64_t end = 0;
        image_stream_encode_extent(0, SIZE, header);
        assert_false(image_stream_decode(&s, header));
        image_stream_encode_start(SIZE, header);
        assert_true(image_stream_decode(&s, header));
        for (int step = 0; step < 30; step++) {
            const bool was_over = s.ended;
            image_stream_encode_extent(numbers[fly_rng_below(&rng, FLY_ARRAY_COUNT(numbers))],
                                       numbers[fly_rng_below(&rng, FLY_ARRAY_COUNT(numbers))],
                                       header);
            if (image_stream_decode(&s, header)) {
                assert_true(!was_over && s.offset >= end && s.offset <= SIZE);
                assert_true(s.length <= IMAGE_STREAM_EXTENT_MAX && s.offset + s.length <= SIZE);
                assert_true(s.ended == (s.offset == SIZE));
                end = s.offset + s.length;
            }
        }
        ended += s.ended;
    }
    assert_true(ended > 100);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_merge_keeps_the_service_and_delivers_the_project),
        cmocka_unit_test(test_databases),
        cmocka_unit_test(test_image_stream_stays_in_bounds),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
