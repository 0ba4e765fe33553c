/* ring: lines go in, the last of them come out, whoever died or was slow meanwhile. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "node/platform/runtime/keeper/log/ring.h"

enum { TIME_AND_KIND = 29 }; /* "2026-11-21T09:30:00.123Z out " */

static char dir[256];

static int enter_folder(void **state)
{
    (void)state;
    (void)snprintf(dir, sizeof dir, "%s/test-keeper-ring-XXXXXX", FLY_BINARY);
    return mkdtemp(dir) != NULL ? chdir(dir) : -1;
}

static int leave_folder(void **state)
{
    (void)state;
    (void)unlink("log.0");
    (void)unlink("log.1");
    return rmdir(dir);
}

static void close_ring(struct ring *ring)
{
    (void)close(ring->files[0]);
    (void)close(ring->files[1]);
    free(ring->lines);
}

/* The line at *offset without its time; moves on behind it. */
static const char *next_line(const struct ring *ring, uint64_t *offset)
{
    static char text[RING_LINE_MAX + 64];
    size_t size = ring_read(ring, offset, text, sizeof text - 1);

    text[size] = '\0';
    char *end = strchr(text, '\n');
    if (end == NULL) {
        return NULL;
    }
    *end = '\0';
    *offset += (uint64_t)(end - text) + 1;
    return text + TIME_AND_KIND;
}

static void test_lines(void **state)
{
    struct ring ring;
    uint64_t offset = 0;

    (void)state;
    assert_true(ring_open(&ring));
    assert_null(next_line(&ring, &offset));
    ring_line(&ring, "out", "one", 3);
    ring_line(&ring, "err", "", 0);
    assert_null(next_line(&ring, &offset));
    ring_flush(&ring);
    assert_string_equal(next_line(&ring, &offset), "one");
    assert_string_equal(next_line(&ring, &offset), "");
    assert_null(next_line(&ring, &offset));
    uint64_t end = ring.end;

    /* another keeper goes on, behind a line that this one left unfinished */
    assert_int_equal(pwrite(ring.files[0], "2026-", 5, (off_t)(RING_HEAD_SIZE + end)), 5);
    close_ring(&ring);
    assert_true(ring_open(&ring));
    assert_int_equal(ring.end, end);
    ring_line(&ring, "out", "two", 3);
    ring_flush(&ring);
    assert_string_equal(next_line(&ring, &offset), "two");

    /* the end, from the beginning of a line */
    offset = ring_tail(&ring, TIME_AND_KIND + 4);
    assert_string_equal(next_line(&ring, &offset), "two");
    offset = ring_tail(&ring, TIME_AND_KIND + 5);
    assert_string_equal(next_line(&ring, &offset), "two");
    offset = ring_tail(&ring, 1000000);
    assert_string_equal(next_line(&ring, &offset), "one");
    offset = ring_tail(&ring, 0);
    assert_null(next_line(&ring, &offset));
    offset = 1000000; /* a number that was never there */
    assert_null(next_line(&ring, &offset));
    assert_int_equal(offset, ring.end);
    close_ring(&ring);
}

static uint32_t number_of(const char *text)
{
    return text != NULL ? (uint32_t)strtoul(text, NULL, 10) : 0;
}

/* Three files' worth of numbered lines: the last are there, without a hole. */
static void test_turns(void **state)
{
    char text[1000];
    struct ring ring;
    uint64_t offset = 0;
    uint32_t count = 3 * RING_FILE_SIZE / (int)sizeof text;

    (void)state;
    assert_true(ring_open(&ring));
    for (uint32_t i = 1; i <= count; i++) {
        memset(text, '.', sizeof text);
        text[snprintf(text, sizeof text, "%u", i)] = '.';
        ring_line(&ring, "out", text, sizeof text);
        if (i == count / 2) { /* who comes later finds the same */
            ring_flush(&ring);
            uint64_t end = ring.end;
            close_ring(&ring);
            assert_true(ring_open(&ring));
            assert_int_equal(ring.end, end);
        }
    }
    ring_flush(&ring);
    uint32_t first = number_of(next_line(&ring, &offset));
    assert_in_range(ring.end - offset, RING_FILE_SIZE / 2, 2 * RING_FILE_SIZE);
    for (uint32_t i = first + 1; i <= count; i++) {
        assert_int_equal(number_of(next_line(&ring, &offset)), i);
    }
    assert_null(next_line(&ring, &offset));
    assert_true(lseek(ring.files[0], 0, SEEK_END) <= RING_FILE_SIZE + RING_HEAD_SIZE);
    assert_true(lseek(ring.files[1], 0, SEEK_END) <= RING_FILE_SIZE + RING_HEAD_SIZE);
    close_ring(&ring);
}

static void test_delete(void **state)
{
    struct ring ring;
    uint64_t offset = 0;

    (void)state;
    assert_true(ring_open(&ring));
    for (int round = 0; round < 3; round++) {
        ring_line(&ring, "out", "old", 3);
        ring_flush(&ring);
        ring_line(&ring, "out", "held", 4); /* it was printed too */
        const uint64_t end = ring.end;
        assert_true(ring_delete(&ring));
        assert_null(next_line(&ring, &offset));
        assert_int_equal(offset, end); /* readers go on there */
        ring_line(&ring, "out", "new", 3);
        ring_flush(&ring);
        close_ring(&ring);
        assert_true(ring_open(&ring));
        offset = 0;
        assert_string_equal(next_line(&ring, &offset), "new");
        assert_null(next_line(&ring, &offset));
    }
    close_ring(&ring);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_lines, enter_folder, leave_folder),
        cmocka_unit_test_setup_teardown(test_turns, enter_folder, leave_folder),
        cmocka_unit_test_setup_teardown(test_delete, enter_folder, leave_folder),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
