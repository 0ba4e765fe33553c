/* archive: what is written is read again, however it is cut; what would lead out is refused. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "proto/model/archive.h"

struct built {
    uint8_t bytes[4096];
    size_t size;
};

static void add(struct built *b, enum archive_kind kind, const char *name, const char *bytes)
{
    uint8_t head[ARCHIVE_HEAD_SIZE + ARCHIVE_NAME_MAX];
    size_t size = archive_put(kind, name, strlen(bytes), head);

    assert_true(b->size + size + strlen(bytes) <= sizeof b->bytes);
    memcpy(b->bytes + b->size, head, size);
    memcpy(b->bytes + b->size + size, bytes, strlen(bytes));
    b->size += size + strlen(bytes);
}

/* All steps in one line, in pieces of `piece` bytes; what is wrong comes last. */
static void read_all(const struct built *b, size_t piece, char *out, size_t max,
                     struct archive_reader *r)
{
    struct fly_error error;
    size_t size = 0;

    memset(r, 0, sizeof *r);
    for (size_t at = 0; at < b->size; at += piece) {
        struct fly_bytes in = {b->bytes + at, b->size - at < piece ? b->size - at : piece};
        for (;;) {
            enum archive_step step = archive_next(r, &in, &error);
            if (step == ARCHIVE_MORE) {
                assert_int_equal(in.size, 0);
                break;
            }
            if (step == ARCHIVE_DATA) {
                size += (size_t)snprintf(out + size, max - size, "%.*s", (int)r->data.size,
                                         (const char *)r->data.data);
            } else if (step == ARCHIVE_ENTRY) {
                size += (size_t)snprintf(out + size, max - size, " %c%s%s%s:", (char)r->kind,
                                         r->name, r->target[0] != '\0' ? ">" : "", r->target);
            } else {
                (void)snprintf(out + size, max - size, " %s", error.text);
                return;
            }
        }
    }
}

static void test_round_trip(void **state)
{
    struct archive_reader r;
    struct built b = {.size = 0};
    char text[1024];

    (void)state;
    add(&b, ARCHIVE_FOLDER, "a", "");
    add(&b, ARCHIVE_PROGRAM, "run", "#!/bin/sh\n");
    add(&b, ARCHIVE_LINK, "up", "../b");
    add(&b, ARCHIVE_UP, "", "");
    add(&b, ARCHIVE_LINK, "py", "/usr/bin/python3");
    add(&b, ARCHIVE_FILE, "b", "words");
    add(&b, ARCHIVE_FILE, "empty", "");
    for (size_t piece = 1; piece <= b.size; piece++) {
        read_all(&b, piece, text, sizeof text, &r);
        assert_string_equal(
            text, " da: xrun:#!/bin/sh\n lup>../b: u: lpy>/usr/bin/python3: fb:words fempty:");
        assert_false(r.ended); /* it was cut off */
    }
    add(&b, ARCHIVE_UP, "", "");
    read_all(&b, 7, text, sizeof text, &r);
    assert_true(r.ended);
    add(&b, ARCHIVE_FILE, "late", "");
    read_all(&b, 7, text, sizeof text, &r);
    assert_non_null(strstr(text, "has trailing data"));
}

static void test_refused(void **state)
{
    static const struct {
        enum archive_kind kind;
        const char *name;
        const char *bytes;
        const char *why;
    } rows[] = {
        {ARCHIVE_FILE, "..", "", "an invalid file name"},
        {ARCHIVE_FOLDER, ".", "", "an invalid file name"},
        {ARCHIVE_FILE, "", "", "an invalid file name"},
        {ARCHIVE_FILE, "/etc/passwd", "", "an invalid file name"},
        {ARCHIVE_FILE, "a/../../b", "", "an invalid file name"},
        {ARCHIVE_LINK, "l", "/etc", "points outside"},
        {ARCHIVE_LINK, "l", "/usr/../etc", "points outside"},
        {ARCHIVE_LINK, "l", "..", "points outside"},
        {ARCHIVE_LINK, "l", "a/../..", "points outside"},
        {ARCHIVE_LINK, "l", "", "too long"},
        {ARCHIVE_FOLDER, "a", "b", "a nonzero size"},
        {ARCHIVE_UP, "a", "", "end-of-directory"},
        {(enum archive_kind)'b', "sda", "", "unknown kind"}, /* such as a device */
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct archive_reader r;
        struct built b = {.size = 0};
        char text[1024] = "";
        add(&b, rows[i].kind, rows[i].name, rows[i].bytes);
        read_all(&b, 1, text, sizeof text, &r);
        if (strstr(text, rows[i].why) == NULL) {
            fail_msg("%c%s: %s", (char)rows[i].kind, rows[i].name, text);
        }
    }
}

static void test_limits(void **state)
{
    uint8_t head[ARCHIVE_HEAD_SIZE + ARCHIVE_NAME_MAX];
    struct archive_reader r = {.ended = false};
    struct fly_error error;

    (void)state;
    size_t size = archive_put(ARCHIVE_FILE, "a", (uint64_t)ARCHIVE_SIZE_MAX + 1, head);
    struct fly_bytes in = {head, size};
    assert_int_equal(archive_next(&r, &in, &error), ARCHIVE_WRONG);

    memset(&r, 0, sizeof r);
    size = archive_put(ARCHIVE_FOLDER, "a", 0, head);
    for (int i = 0; i <= ARCHIVE_DEPTH_MAX; i++) {
        in = (struct fly_bytes){head, size};
        assert_int_equal(archive_next(&r, &in, &error),
                         i < ARCHIVE_DEPTH_MAX ? ARCHIVE_ENTRY : ARCHIVE_WRONG);
    }

    memset(&r, 0, sizeof r);
    size = archive_put(ARCHIVE_FILE, "a", 0, head);
    for (int i = 0; i <= 2 * ARCHIVE_ENTRIES_MAX; i++) {
        in = (struct fly_bytes){head, size};
        assert_int_equal(archive_next(&r, &in, &error),
                         i < 2 * ARCHIVE_ENTRIES_MAX ? ARCHIVE_ENTRY : ARCHIVE_WRONG);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_round_trip),
        cmocka_unit_test(test_refused),
        cmocka_unit_test(test_limits),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
