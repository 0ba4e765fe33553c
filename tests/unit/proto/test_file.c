/* file: short transfers, EINTR, failing calls, a full disk, bounds and symbolic links. The linker
 * routes the library's system calls through the wrappers below. */
#include <dirent.h>
#include <errno.h>
#include <ftw.h>
#include <limits.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "proto/base/check.h"
#include "proto/base/file.h"

#define TEXT "abcdefghijklmnopqrstuvwxyz"
enum { SIZE = sizeof TEXT - 1 };

static struct faults {
    size_t piece;        /* the largest transfer; 0: no limit */
    bool interrupts;     /* every second call fails with EINTR */
    const char *failing; /* this call fails with `error`, after `spared` successes */
    int error;
    int spared;
    unsigned count;
    char trace[1024];
    ino_t last_synced;
} faults;

static char root[PATH_MAX];
static int directory;
static const struct fly_replacement usual = {.temporary = "new", .mode = 0600};

static bool fails(const char *call, bool interruptible)
{
    const size_t used = strlen(faults.trace);

    if (interruptible && faults.interrupts && faults.count++ % 2 == 0) {
        errno = EINTR;
        return true;
    }
    (void)snprintf(faults.trace + used, sizeof faults.trace - used, "%s ", call);
    if (faults.failing != NULL && strcmp(call, faults.failing) == 0 && faults.spared-- == 0) {
        errno = faults.error;
        return true;
    }
    return false;
}

static size_t shorten(size_t size)
{
    return faults.piece > 0 && size > faults.piece ? faults.piece : size;
}

#define WRAP(type, name, ...)                                                                      \
    type real_##name(__VA_ARGS__) __asm__("__real_" #name);                                        \
    type wrap_##name(__VA_ARGS__) __asm__("__wrap_" #name);                                        \
    type wrap_##name(__VA_ARGS__)

WRAP(int, openat, int at, const char *path, int flags, mode_t mode)
{
    return fails("open", true) ? -1 : real_openat(at, path, flags, mode);
}

WRAP(ssize_t, read, int fd, void *out, size_t size)
{
    return fails("read", true) ? -1 : real_read(fd, out, shorten(size));
}

WRAP(ssize_t, write, int fd, const void *bytes, size_t size)
{
    if (fails("write", true)) {
        return errno == 0 ? 0 : -1;
    }
    return real_write(fd, bytes, shorten(size));
}

WRAP(ssize_t, pwrite, int fd, const void *bytes, size_t size, off_t offset)
{
    return fails("pwrite", true) ? -1 : real_pwrite(fd, bytes, shorten(size), offset);
}

WRAP(int, fsync, int fd)
{
    struct stat info;

    assert_int_equal(fstat(fd, &info), 0);
    faults.last_synced = info.st_ino;
    return fails(S_ISDIR(info.st_mode) ? "sync-directory" : "sync", true) ? -1 : real_fsync(fd);
}

WRAP(int, close, int fd)
{
    assert_int_equal(real_close(fd), 0);
    errno = EDOM; /* a call that succeeds may change errno */
    return fails("close", false) ? -1 : 0;
}

WRAP(int, renameat, int from, const char *old, int to, const char *name)
{
    return fails("rename", false) ? -1 : real_renameat(from, old, to, name);
}

static void put(const char *path, const char *text)
{
    FILE *file = fopen(path, "we");

    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
}

static void expect_content(const char *path, const char *text)
{
    char found[2 * SIZE] = "";
    FILE *file = fopen(path, "re");

    assert_non_null(file);
    assert_int_equal(fread(found, 1, sizeof found - 1, file), strlen(text));
    assert_string_equal(found, text);
    assert_int_equal(fclose(file), 0);
}

static int count_entries(const char *path)
{
    DIR *list = opendir(path);
    int count = 0;

    assert_non_null(list);
    while (readdir(list) != NULL) {
        count++;
    }
    assert_int_equal(closedir(list), 0);
    return count - 2;
}

static struct stat info_of(const char *path)
{
    struct stat info;

    assert_int_equal(lstat(path, &info), 0);
    return info;
}

static void test_short_and_interrupted_transfers(void **state)
{
    (void)state;
    for (size_t piece = 1; piece <= SIZE; piece += 5) {
        char text[SIZE + 1];
        faults = (struct faults){.piece = piece, .interrupts = true};
        assert_true(fly_file_replace(directory, "file", TEXT, SIZE, &usual));
        assert_true(faults.count > 2 * (SIZE / piece));
        expect_content("file", TEXT);
        assert_int_equal(fly_file_read_text(directory, "file", FILE_WHOLE, text, sizeof text),
                         SIZE);
        assert_string_equal(text, TEXT);

        const int fd = open("file", O_WRONLY | O_CLOEXEC);
        assert_true(fly_write_all_at(fd, TEXT, SIZE, 3));
        assert_int_equal(lseek(fd, 0, SEEK_CUR), 0);
        assert_int_equal(close(fd), 0);
        expect_content("file", "abc" TEXT);
    }
}

static void test_each_step_fails(void **state)
{
    static const struct {
        const char *call;
        int spared;
        int error; /* 0: the write stores nothing, and reports no error */
        const char *content;
    } rows[] = {
        {"open", 0, ENOSPC, "old"},   {"write", 0, ENOSPC, "old"},      {"write", 2, EDQUOT, "old"},
        {"write", 1, 0, "old"},       {"sync", 0, EIO, "old"},          {"close", 0, ENOSPC, "old"},
        {"rename", 0, ENOSPC, "old"}, {"sync-directory", 0, EIO, TEXT},
    };
    const struct fly_replacement ways[] = {usual, {.mode = 0600}};
    const int descriptors = count_entries("/proc/self/fd");
    char text[SIZE];

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        for (size_t way = 0; way < FLY_ARRAY_COUNT(ways); way++) {
            put("file", "old");
            faults = (struct faults){.piece = 4,
                                     .failing = rows[i].call,
                                     .spared = rows[i].spared,
                                     .error = rows[i].error};
            assert_false(fly_file_replace(AT_FDCWD, "file", TEXT, SIZE, &ways[way]));
            assert_int_equal(errno, rows[i].error != 0 ? rows[i].error : ENOSPC);
            expect_content("file", rows[i].content);
            assert_int_equal(count_entries("."), 1);
        }
    }
    faults = (struct faults){.piece = 4, .failing = "read", .spared = 1, .error = EIO};
    assert_int_equal(fly_file_read_text(directory, "file", FILE_NOFOLLOW, text, sizeof text), -1);
    assert_int_equal(errno, EIO);
    assert_string_equal(text, "");
    assert_int_equal(count_entries("/proc/self/fd"), descriptors);
}

static void test_durability(void **state)
{
    static const char *const traces[] = {
        [FILE_SYNC_ALL] = "open write sync close rename sync-directory ",
        [FILE_SYNC_CONTENT] = "open write sync close rename ",
        [FILE_SYNC_NONE] = "open write close rename ",
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(traces); i++) {
        const struct fly_replacement how = {.mode = 0600, .durability = (enum fly_durability)i};
        faults = (struct faults){0};
        assert_true(fly_file_replace(directory, "file", TEXT, SIZE, &how));
        assert_string_equal(faults.trace, traces[i]);
    }
    assert_int_equal(mkdir("below", 0700), 0);
    assert_true(fly_file_replace(directory, "below/file", TEXT, SIZE, &usual));
    assert_int_equal(faults.last_synced, info_of("below").st_ino);
    assert_true(fly_file_replace(AT_FDCWD, "file", NULL, 0, &usual));
    assert_int_equal(faults.last_synced, info_of(".").st_ino);
    expect_content("file", "");
}

static void test_bounds(void **state)
{
    char text[4];
    size_t size = 0;

    (void)state;
    put("file", TEXT);
    assert_int_equal(fly_file_read_text(directory, "file", FILE_NOFOLLOW, text, sizeof text), 3);
    assert_string_equal(text, "abc");
    assert_null(fly_file_load(directory, "file", FILE_NOFOLLOW, SIZE - 1, &size));
    assert_int_equal(errno, EFBIG);
    char *whole = fly_file_load(directory, "file", FILE_NOFOLLOW, SIZE, &size);
    assert_string_equal(whole, TEXT);
    assert_int_equal(size, SIZE);
    free(whole);
    assert_null(fly_file_load(directory, "missing", FILE_NOFOLLOW, SIZE, NULL));
    assert_int_equal(errno, ENOENT);
    assert_null(fly_file_load(AT_FDCWD, "/proc/self/status", FILE_NOFOLLOW, SIZE, NULL));
    assert_int_equal(errno, EFBIG);
    assert_int_equal(mkfifo("pipe", 0600), 0);
    assert_int_equal(fly_file_read(directory, "pipe", FILE_NONBLOCK, text, sizeof text), 0);
}

static void test_links(void **state)
{
    char text[SIZE];

    (void)state;
    put("target", "old");
    assert_int_equal(symlink("target", "file"), 0);
    assert_int_equal(fly_file_read(directory, "file", FILE_NOFOLLOW, text, sizeof text), -1);
    assert_int_equal(errno, ELOOP);
    assert_int_equal(fly_file_read(directory, "file", FILE_FOLLOW, text, sizeof text), 3);

    assert_int_equal(symlink("target", usual.temporary), 0);
    assert_true(fly_file_replace(directory, "file", TEXT, SIZE, &usual));
    assert_int_equal(link("target", usual.temporary), 0);
    assert_true(fly_file_replace(directory, "file", TEXT, SIZE, &usual));
    expect_content("target", "old");
    expect_content("file", TEXT);
}

static void test_modes(void **state)
{
    const mode_t before = umask(027);
    struct fly_replacement how = {.mode = 0666};

    (void)state;
    faults = (struct faults){.failing = "open", .error = EEXIST}; /* the first name is taken */
    assert_true(fly_file_replace(directory, "file", TEXT, SIZE, &how));
    assert_int_equal(info_of("file").st_mode, S_IFREG | 0640);
    how.ignore_umask = true;
    assert_true(fly_file_replace(directory, "file", TEXT, SIZE, &how));
    assert_int_equal(info_of("file").st_mode, S_IFREG | 0666);
    (void)umask(before);
}

static void test_full_disk(void **state)
{
    static char large[1 << 20];
    const struct fly_replacement how = {.mode = 0600};

    (void)state;
    assert_int_equal(mkdir("disk", 0700), 0);
    if (unshare(CLONE_NEWNS) != 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0 ||
        mount("none", "disk", "tmpfs", 0, "size=256k") != 0) {
        print_message("only root can mount a small disk; the injected ENOSPC must suffice\n");
        return;
    }
    put("disk/file", "old");
    assert_false(fly_file_replace(AT_FDCWD, "disk/file", large, sizeof large, &how));
    assert_int_equal(errno, ENOSPC);
    assert_string_equal(faults.trace, "open write write close "); /* the first write was short */
    expect_content("disk/file", "old");
    assert_true(
        fly_file_replace(AT_FDCWD, "disk/file", TEXT, SIZE, &how)); /* space is free again */
    expect_content("disk/file", TEXT);
    assert_int_equal(umount("disk"), 0);
}

static int set_up(void **state)
{
    (void)state;
    faults = (struct faults){0};
    (void)snprintf(root, sizeof root, "%s/test-file-XXXXXX", FLY_BINARY);
    assert_non_null(mkdtemp(root));
    directory = open(root, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return fchdir(directory);
}

static int remove_entry(const char *path, const struct stat *info, int kind, struct FTW *walk)
{
    (void)info;
    (void)kind;
    (void)walk;
    return remove(path);
}

static int tear_down(void **state)
{
    (void)state;
    assert_int_equal(close(directory), 0);
    return nftw(root, remove_entry, 4, FTW_DEPTH | FTW_PHYS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_short_and_interrupted_transfers, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_each_step_fails, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_durability, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_bounds, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_links, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_modes, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_full_disk, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
