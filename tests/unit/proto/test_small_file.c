/* small_file: what is read whole, and what is refused. */
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "proto/base/small_file.h"

enum { MAX = 16 };

static void test_files(void **state)
{
    static const struct {
        const char *what;
        const char *text; /* NULL: no such file */
        size_t size;
        mode_t mode;
        enum small_file_secret secret;
        enum fly_status status;
        const char *says;
    } rows[] = {
        {"a text", "hello\n", 6, 0644, SMALL_FILE_PUBLIC, FLY_OK, ""},
        {"as long as may be", "123456789012345", 15, 0600, SMALL_FILE_OWNER, FLY_OK, ""},
        {"one more", "1234567890123456", 16, 0600, SMALL_FILE_OWNER, FLY_INVALID_ARGUMENT,
         "too long"},
        {"nothing", "", 0, 0600, SMALL_FILE_PUBLIC, FLY_INVALID_ARGUMENT, "empty"},
        {"all of it as UTF-16",
         "\xff\xfe"
         "a\0b\0c\0d\0e\0f",
         14, 0600, SMALL_FILE_PUBLIC, FLY_INVALID_ARGUMENT, "too long"},
        {"not text", "a\0b", 3, 0600, SMALL_FILE_PUBLIC, FLY_INVALID_ARGUMENT, "not text"},
        {"no such file", NULL, 0, 0, SMALL_FILE_PUBLIC, FLY_NOT_FOUND, "No such file"},
        {"a secret of a group", "hello\n", 6, 0640, SMALL_FILE_GROUP, FLY_OK, ""},
        {"but not for its owner", "hello\n", 6, 0640, SMALL_FILE_OWNER, FLY_FAILED_PRECONDITION,
         "chmod 600 "},
        {"a secret of all", "hello\n", 6, 0644, SMALL_FILE_GROUP, FLY_FAILED_PRECONDITION,
         "chmod o= "},
    };
    char dir[256];
    char path[512];
    char out[MAX];
    struct fly_error error;

    (void)state;
    (void)snprintf(dir, sizeof dir, "%s/test-small-file-XXXXXX", FLY_BINARY);
    assert_non_null(mkdtemp(dir));
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        (void)snprintf(path, sizeof path, "%s/%zu", dir, i);
        if (rows[i].text != NULL) {
            FILE *file = fopen(path, "w");
            assert_non_null(file);
            assert_int_equal(fwrite(rows[i].text, 1, rows[i].size, file), rows[i].size);
            assert_int_equal(fclose(file), 0);
            assert_int_equal(chmod(path, rows[i].mode), 0);
        }
        memset(out, 'x', sizeof out);
        error.text[0] = '\0';
        enum fly_status status = small_file_read(path, rows[i].secret, out, MAX, &error);
        if (status != rows[i].status || strstr(error.text, rows[i].says) == NULL) {
            fail_msg("%s: %d %s", rows[i].what, (int)status, error.text);
        }
        if (status == FLY_OK) {
            assert_string_equal(out, rows[i].text);
        } else if (rows[i].text != NULL) {
            assert_non_null(strstr(error.text, path));
            assert_true(rows[i].status != FLY_INVALID_ARGUMENT || out[0] == '\0');
        }
    }
    assert_int_equal(small_file_read(dir, SMALL_FILE_PUBLIC, out, MAX, &error),
                     FLY_FAILED_PRECONDITION);
}

/* As of the shell's <(pass show fly), whose program takes its time; and one that nobody writes to.
 */
static void test_pipe(void **state)
{
    char path[64];
    char out[MAX];
    int ends[2];
    struct fly_error error;

    (void)state;
    assert_int_equal(pipe(ends), 0);
    (void)snprintf(path, sizeof path, "/dev/fd/%d", ends[0]);
    pid_t writer = fork();
    if (writer == 0) {
        (void)poll(NULL, 0, 50); /* the reader most likely waits by then */
        _exit(write(ends[1], "hello", 5) == 5 ? 0 : 1);
    }
    assert_int_equal(close(ends[1]), 0);
    assert_int_equal(small_file_read(path, SMALL_FILE_OWNER, out, MAX, &error), FLY_OK);
    assert_string_equal(out, "hello");
    assert_int_equal(waitpid(writer, NULL, 0), writer);
    assert_int_equal(small_file_read(path, SMALL_FILE_OWNER, out, MAX, &error),
                     FLY_INVALID_ARGUMENT);
    assert_int_equal(close(ends[0]), 0);
}

static void test_pem(void **state)
{
#define BLOCK "-----BEGIN KEY-----\nMII=\n-----END KEY-----\n"
    static const struct {
        const char *text;
        const char *pem; /* NULL: refused */
    } rows[] = {
        {BLOCK, BLOCK},
        {"Certificate:\n    Data:\n" BLOCK "Bag Attributes\n" BLOCK "\n", BLOCK BLOCK},
        {"-----BEGIN KEY-----\nMII=", "-----BEGIN KEY-----\nMII="},
        {"none\n", NULL},
    };
    char path[512];
    char out[256];
    struct fly_error error;

    (void)state;
    (void)snprintf(path, sizeof path, "%s/test-small-file-pem", FLY_BINARY);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        FILE *file = fopen(path, "w");
        assert_non_null(file);
        assert_true(fputs(rows[i].text, file) >= 0);
        assert_int_equal(fclose(file), 0);
        enum fly_status status =
            small_file_read_pem(path, SMALL_FILE_PUBLIC, out, sizeof out, &error);
        assert_int_equal(status, rows[i].pem != NULL ? FLY_OK : FLY_INVALID_ARGUMENT);
        assert_string_equal(out, rows[i].pem != NULL ? rows[i].pem : "");
    }
    assert_int_equal(unlink(path), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_files), cmocka_unit_test(test_pipe),
                                       cmocka_unit_test(test_pem)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
