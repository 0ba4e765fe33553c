/* git_push: which commands deploy, and the decoding of a body that arrives in parts. */
#include <stdlib.h>

#include "dash/platform/git/body.h"
#include "dash/platform/git/wire.h"
#include "tests/unit/support/dash_fixture.h"

#define NONE "0000000000000000000000000000000000000000 "
#define SOME "1111111111111111111111111111111111111111 "
#define SET NONE SOME "refs/"
#define CAPABILITIES "|report-status side-band-64k"

/* `|` stands for a NUL. */
static struct fly_bytes body_of(const char *const *lines, char out[static 1024])
{
    size_t size = 0;

    for (; *lines != NULL; lines++) {
        size += (size_t)snprintf(out + size, 1024 - size, "%04zx%s", strlen(*lines) + 4, *lines);
    }
    size += (size_t)snprintf(out + size, 1024 - size, "0000");
    for (size_t i = 0; i < size; i++) {
        out[i] = out[i] == '|' ? '\0' : out[i];
    }
    return (struct fly_bytes){(const uint8_t *)out, size};
}

static void test_commands(void **state)
{
    static const struct {
        const char *lines[4];
        const char *branch;
        const char *refusal; /* both NULL: invalid */
    } rows[] = {
        {{SET "heads/main" CAPABILITIES}, "main", NULL},
        {{"shallow " SOME, SET "heads/master" CAPABILITIES "\n"}, "master", NULL},
        {{SET "tags/v1" CAPABILITIES, SET "heads/main"}, "main", NULL},
        {{SET "tags/v1" CAPABILITIES}, NULL, "a tag does not deploy"},
        {{SET "heads/main" CAPABILITIES, SET "heads/topic"}, NULL, "only main or master"},
        {{SET "heads/main2" CAPABILITIES}, NULL, "only main or master"},
        {{SET "heads/main" CAPABILITIES, SET "heads/master"}, NULL, "not both"},
        {{SOME NONE "refs/heads/main" CAPABILITIES}, NULL, "deletes nothing"},
        {{SET "heads/main|report-status-v3"}, NULL, NULL},
        {{"push-cert" CAPABILITIES}, NULL, NULL},
        {{""}, NULL, NULL},
    };
    struct git_commands commands;
    char text[1024];

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        const struct fly_bytes body = body_of(rows[i].lines, text);
        const bool valid = rows[i].branch != NULL || rows[i].refusal != NULL;
        assert_int_equal(git_commands_read(body, &commands),
                         valid ? GIT_PARSE_DONE : GIT_PARSE_INVALID);
        if (rows[i].branch != NULL) {
            assert_string_equal(commands.branch, rows[i].branch);
        } else if (valid) {
            assert_null(commands.branch);
            assert_non_null(strstr(commands.refusal, rows[i].refusal));
        }
        for (size_t size = 0; valid && size < body.size; size++) {
            assert_int_equal(git_commands_read((struct fly_bytes){body.data, size}, &commands),
                             GIT_PARSE_MORE);
        }
    }
}

/* Returns the number of decoded bytes, which must all be 'x'; -1: the body was refused. */
static int64_t decode(const uint8_t *bytes, size_t size, size_t part_max)
{
    struct push_body *body = calloc(1, sizeof *body);
    int64_t total = 0;
    bool good = true;

    push_body_init(body, true);
    for (size_t at = 0; good && at < size; at += part_max) {
        const size_t part = size - at < part_max ? size - at : part_max;
        push_body_add(body, (struct fly_bytes){bytes + at, part}, at + part == size);
        do {
            body->size = 0;
            good = push_body_decode(body);
            assert_true(body->size == 0 || body->data[body->size - 1] == 'x');
            total += (int64_t)body->size;
        } while (good && !push_body_is_drained(body));
    }
    push_body_fini(body);
    free(body);
    return good ? total : -1;
}

static void test_gzip(void **state)
{
    static uint8_t plain[4 * HTTP_PART_MAX];
    static uint8_t packed[8192];
    z_stream z = {
        .next_in = plain, .avail_in = sizeof plain, .next_out = packed, .avail_out = sizeof packed};

    (void)state;
    memset(plain, 'x', sizeof plain);
    assert_int_equal(deflateInit2(&z, 6, Z_DEFLATED, 31, 8, Z_DEFAULT_STRATEGY), Z_OK);
    assert_int_equal(deflate(&z, Z_FINISH), Z_STREAM_END);
    (void)deflateEnd(&z);
    assert_int_equal(decode(packed, z.total_out, 1), sizeof plain);
    assert_int_equal(decode(packed, z.total_out, sizeof packed), sizeof plain);
    assert_int_equal(decode(packed, z.total_out - 1, sizeof packed), -1);
    assert_int_equal(decode(packed, z.total_out + 1, sizeof packed), -1);
    assert_int_equal(decode(plain, 100, 100), -1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_commands),
                                       cmocka_unit_test(test_gzip)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
