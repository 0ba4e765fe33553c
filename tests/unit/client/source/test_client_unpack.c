/* unpack_app_files keeps what tar would keep, and writes nothing outside its directory. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <archive.h>
#include <archive_entry.h>
#include <cmocka.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/lib/scratch.h"
#include "client/worker/unpack.h"

/* A regular file, unless it has a link target. */
struct item {
    const char *path;
    const char *text;
    const char *symlink;
    const char *hard_link;
};

static char top[SCRATCH_PATH_SIZE];

static void write_item(struct archive *archive, const struct item *item)
{
    struct archive_entry *entry = archive_entry_new();
    const size_t size = item->text != NULL ? strlen(item->text) : 0;

    archive_entry_set_pathname(entry, item->path);
    archive_entry_set_mode(entry, (item->symlink != NULL ? S_IFLNK : S_IFREG) | 0644);
    archive_entry_set_size(entry, (la_int64_t)size);
    if (item->symlink != NULL) {
        archive_entry_set_symlink(entry, item->symlink);
    } else if (item->hard_link != NULL) {
        archive_entry_set_hardlink(entry, item->hard_link);
    }
    assert_int_equal(archive_write_header(archive, entry), ARCHIVE_OK);
    assert_true(size == 0 || archive_write_data(archive, item->text, size) == (la_ssize_t)size);
    archive_entry_free(entry);
}

/* The list ends with an item without a path. */
static enum fly_status unpack(const struct item *items)
{
    struct archive *archive = archive_write_new();
    const int fd = memfd_create("tar", MFD_CLOEXEC);
    struct fly_error error = {0};

    assert_int_equal(archive_write_set_format_gnutar(archive), ARCHIVE_OK);
    assert_int_equal(archive_write_open_fd(archive, fd), ARCHIVE_OK);
    for (; items->path != NULL; items++) {
        write_item(archive, items);
    }
    assert_int_equal(archive_write_free(archive), ARCHIVE_OK);
    assert_int_equal(lseek(fd, 0, SEEK_SET), 0);
    const enum fly_status status = unpack_app_files(fd, &error);
    (void)close(fd);
    return status;
}

/* -1: there is no such file. A symlink's size is that of its target's name. */
static off_t size_of(const char *path)
{
    struct stat info;

    return lstat(path, &info) == 0 ? info.st_size : -1;
}

static int enter_directory(void **state)
{
    (void)state;
    return !scratch_folder(top) || chdir(top) != 0 || mkdir("app", 0700) != 0 || chdir("app") != 0;
}

static int remove_directory(void **state)
{
    (void)state;
    scratch_remove(top);
    return chdir("/");
}

static void keeps_git_links_and_repeated_files(void **state)
{
    static const struct item items[] = {
        {.path = "./.git/HEAD", .text = "ref"},
        {.path = "./far", .symlink = "/data/x"},
        {.path = "./far too", .hard_link = "./far"},
        {.path = "./twice", .text = "a"},
        {.path = "./twice", .text = "later"},
        {.path = "./twice", .hard_link = "./twice"},
        {.path = NULL},
    };

    (void)state;
    assert_int_equal(unpack(items), FLY_OK);
    assert_int_equal(size_of(".git/HEAD"), strlen("ref"));
    assert_int_equal(size_of("far too"), strlen("/data/x"));
    assert_int_equal(size_of("twice"), strlen("later"));
}

static void writes_nothing_outside(void **state)
{
    static const struct item refused[][3] = {
        {{.path = "../outside", .text = "x"}},
        {{.path = "up", .symlink = ".."}, {.path = "up/outside", .text = "x"}},
        {{.path = "up", .symlink = ".."}, {.path = "inside", .hard_link = "up/neighbour"}},
    };
    static const struct item replaced[3] = {{.path = "link", .symlink = "../outside"},
                                            {.path = "link", .text = "x"}};

    (void)state;
    assert_int_equal(mknod("../neighbour", S_IFREG | 0600, 0), 0);
    for (size_t i = 0; i < sizeof refused / sizeof refused[0]; i++) {
        assert_int_equal(unpack(refused[i]), FLY_INVALID_ARGUMENT);
    }
    assert_int_equal(unpack(replaced), FLY_OK);
    assert_int_equal(size_of("link"), 1);
    assert_int_equal(size_of("../outside"), -1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(keeps_git_links_and_repeated_files, enter_directory,
                                        remove_directory),
        cmocka_unit_test_setup_teardown(writes_nothing_outside, enter_directory, remove_directory),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
