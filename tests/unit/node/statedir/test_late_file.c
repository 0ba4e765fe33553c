/* late_file: the last content at shutdown, a cache on a failing disk, and a disk that hangs. The
 * linker routes fsync through the wrapper below. */
#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "node/statedir/late_file.h"

enum disk_state { DISK_SLOW, DISK_FULL, DISK_HANGS };

static _Atomic enum disk_state disk;
static atomic_int syncs;
static char root[PATH_MAX];
static struct folder folder;
static const struct late_file_options cache = {
    .name = "file", .failure_event = "cache.not_written", .is_cache = true};

int wrap_fsync(int fd) __asm__("__wrap_fsync");
int wrap_fsync(int fd)
{
    const enum disk_state state = disk;

    (void)fd;
    syncs++;
    (void)poll(NULL, 0, state == DISK_HANGS ? -1 : 10);
    errno = ENOSPC;
    return state == DISK_FULL ? -1 : 0;
}

/* ctest's time limit ends a wait that never succeeds. */
#define WAIT_UNTIL(condition)                                                                      \
    while (!(condition))                                                                           \
    (void)poll(NULL, 0, 1)

static void put(struct late_file *file, const char *text, uint64_t version)
{
    late_file_put(file, strdup(text), strlen(text), version);
}

static void expect_content(const char *text)
{
    char found[16] = "";
    ssize_t size = 0;

    assert_int_equal(folder_read(&folder, "file", found, sizeof found, &size, NULL), FLY_OK);
    assert_string_equal(found, text);
}

static void test_shutdown_after_a_failure(void **state)
{
    struct late_file *file = late_file_create(&folder, "file");

    (void)state;
    disk = DISK_FULL;
    put(file, "first", 1);
    WAIT_UNTIL(syncs > 0);
    assert_int_equal(late_file_durable(file), 0);
    disk = DISK_SLOW;
    put(file, "second", 2);
    late_file_destroy(file);
    expect_content("second");

    disk = DISK_FULL;
    file = late_file_create(&folder, "file");
    put(file, "third", 1);
    late_file_destroy(file);
    expect_content("second");
}

static void test_cache(void **state)
{
    struct late_file *file = late_file_open(root, cache);

    (void)state;
    put(file, "first", 1);
    WAIT_UNTIL(late_file_durable(file) == 1);
    disk = DISK_FULL;
    put(file, "second", 2);
    WAIT_UNTIL(!folder_has(&folder, "file"));
    disk = DISK_SLOW;
    WAIT_UNTIL(late_file_durable(file) == 2);
    expect_content("second");
    put(file, "", 3);
    WAIT_UNTIL(late_file_durable(file) == 3);
    assert_false(folder_has(&folder, "file"));
    put(file, "last", 4);
    late_file_destroy(file);
    expect_content("last");
}

static void test_shutdown_while_the_disk_hangs(void **state)
{
    struct late_file *file = late_file_open(root, cache);

    (void)state;
    disk = DISK_HANGS;
    put(file, "first", 1);
    WAIT_UNTIL(syncs > 0);
    late_file_destroy(file);
    assert_false(folder_has(&folder, "file"));
}

static int set_up(void **state)
{
    (void)state;
    disk = DISK_SLOW;
    syncs = 0;
    (void)snprintf(root, sizeof root, "%s/test-late-XXXXXX", FLY_BINARY);
    assert_non_null(mkdtemp(root));
    folder = folder_part(root);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    (void)unlinkat(folder.fd, "file", 0);
    (void)unlinkat(folder.fd, "file.tmp", 0);
    folder_close(&folder);
    return rmdir(root);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_shutdown_after_a_failure, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_cache, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_shutdown_while_the_disk_hangs, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
