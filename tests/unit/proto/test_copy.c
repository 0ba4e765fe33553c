/* copy: Docker's rules for the destination, and streams that are hostile or cut short. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "proto/base/check.h"
#include "proto/base/process.h"
#include "proto/exec/copy.h"

static char directory[256];
static uint8_t stream[1 << 18];
static size_t stream_size;
static size_t stream_at;

static bool read_memory(void *user, void *out, size_t size)
{
    (void)user;
    if (size > stream_size - stream_at) {
        return false;
    }
    memcpy(out, stream + stream_at, size);
    stream_at += size;
    return true;
}

static bool write_memory(void *user, const void *data, size_t size)
{
    (void)user;
    assert_true(size <= sizeof stream - stream_size);
    memcpy(stream + stream_size, data, size);
    stream_size += size;
    return true;
}

static void note_skipped(void *user, const char *path, const char *reason)
{
    (void)user;
    (void)reason;
    assert_string_equal(strrchr(path, '/'), "/pipe");
}

static struct copy copy = {.read = read_memory, .write = write_memory, .skip = note_skipped};

static bool shell(const char *script)
{
    const struct fly_process sh = {.argv = (const char *const[]){"sh", "-c", script, NULL}};
    pid_t child = 0;

    return fly_process_start(&sh, &child) == 0 && fly_process_wait(child) == 0;
}

static void begin_case(void)
{
    assert_true(shell(
        "rm -rf from to outside && mkdir -p from/dir/sub to/dir outside && "
        "echo new >from/file && echo a >from/dir/sub/a && ln -s file from/link && "
        "mkfifo from/dir/pipe to/pipe && echo old >to/file && echo old >outside/file "
        "&& ln -s ../outside to/exit && ln -s ../outside/file to/link && ln -s pipe to/stdout"));
    stream_size = stream_at = 0;
}

static bool receive(const char *source, const char *destination, bool trusts)
{
    char name[COPY_PATH_SIZE];

    copy_source_name(source, name);
    copy.error[0] = '\0';
    stream_at = 0;
    return copy_receive(&copy, &(struct copy_destination){destination, name, trusts});
}

static void test_rules(void **state)
{
    static const struct {
        const char *source;
        const char *destination;
        const char *check; /* NULL: it is refused */
        bool follows;
        bool trusts;
    } rows[] = {
        {.source = "from/file", "to/new", "cmp from/file to/new"},
        {.source = "from/file", "to/new/", NULL},
        {.source = "from/file", "to/new/file", NULL},
        {.source = "from/file", "to/file", "cmp from/file to/file"},
        {.source = "from/file", "to/file/", NULL},
        {.source = "from/file", "to/dir", "cmp from/file to/dir/file"},
        {.source = "from/file", "to/pipe", NULL},
        {.source = "from/file", "to/stdout", NULL},
        {.source = "from/file", "to/exit", "cmp from/file outside/file"},
        {.source = "from/file", "to/link", "test ! -L to/link && grep -q old outside/file"},
        {"from/file", "to/link", "test -L to/link && grep -q new outside/file", .trusts = true},
        {.source = "from/dir", "to/new", "test -f to/new/sub/a -a ! -e to/new/pipe"},
        {.source = "from/dir", "to/new/", "test -f to/new/sub/a"},
        {.source = "from/dir", "to/file", NULL},
        {.source = "from/dir/", "to/dir", "test -f to/dir/dir/sub/a"},
        {.source = "from/dir/.", "to/dir", "test -f to/dir/sub/a"},
        {.source = "from/dir/.", "to/new", "test -f to/new/sub/a"},
        {.source = "from/link", "to/dir", "test $(readlink to/dir/link) = file"},
        {"from/link", "to/dir", "test -f to/dir/link -a ! -L to/dir/link", .follows = true},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        begin_case();
        assert_true(copy_send(&copy, rows[i].source, rows[i].follows));
        const bool copied = receive(rows[i].source, rows[i].destination, rows[i].trusts);
        if (copied != (rows[i].check != NULL) ||
            !shell(copied ? rows[i].check : "test ! -e to/new && grep -q old to/file")) {
            fail_msg("%s to %s: %s", rows[i].source, rows[i].destination, copy.error);
        }
    }
}

static void test_attributes(void **state)
{
    struct stat info;

    (void)state;
    begin_case();
    assert_true(shell("chmod 4751 from/dir/sub/a && chmod 750 from/dir/sub && "
                      "touch -d @1000 from/dir/sub/a from/dir/sub"));
    assert_true(copy_send(&copy, "from/dir", false) && receive("from/dir", "to/new", false));
    assert_int_equal(stat("to/new/sub/a", &info), 0);
    assert_true((info.st_mode & ALLPERMS) == 0751 && info.st_mtime == 1000);
    assert_int_equal(stat("to/new/sub", &info), 0);
    assert_true((info.st_mode & ALLPERMS) == 0750 && info.st_mtime == 1000);
}

static void test_a_private_file_stays_private(void **state)
{
    static const mode_t rows[][3] = {/* new, old, result */
                                     {0644, 0600, 0600},
                                     {0755, 0640, 0750},
                                     {0755, 0644, 0755},
                                     {0600, 0644, 0600}};
    struct stat info;

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        begin_case();
        assert_true(chmod("from/file", rows[i][0]) == 0 && chmod("to/file", rows[i][1]) == 0);
        assert_true(copy_send(&copy, "from/file", false) && receive("from/file", "to", false));
        assert_int_equal(stat("to/file", &info), 0);
        assert_int_equal(info.st_mode & ALLPERMS, rows[i][2]);
    }
}

/* An entry is its kind and its name; a link leads to the directory `outside`. */
static void test_hostile_streams(void **state)
{
    static const struct {
        const char *what;
        const char *entries[7];
    } rows[] = {
        {"a parent directory", {"D", "D..", "Doutside", "Fx", "E"}},
        {"a name with slashes", {"D", "F../outside/x", "E"}},
        {"an absolute name", {"D", "F/x", "E"}},
        {"an empty name", {"D", "D", "E", "E"}},
        {"its own link as a directory", {"D", "Lway", "Dway", "Fx", "E", "E", "E"}},
        {"an existing link as a directory", {"D", "Dexit", "Fx", "E", "E", "E"}},
        {"a link in place of a directory's contents", {"L"}},
        {"data without a file", {"D", "Bx", "E"}},
        {"an entry inside a file", {"D", "Fx", "Fy", "E", "E"}},
        {"an unknown kind", {"D", "Hx", "E"}},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        begin_case();
        for (size_t k = 0; k < FLY_ARRAY_COUNT(rows[i].entries) && rows[i].entries[k]; k++) {
            copy.record.kind = (uint8_t)rows[i].entries[k][0];
            copy.record.mode = ACCESSPERMS;
            copy_set_texts(&copy.record, rows[i].entries[k] + 1, "../outside");
            assert_true(copy_put(&copy));
        }
        if (receive("/x/.", "to", false) || copy.error[0] == '\0' ||
            !shell("test -z \"$(find . -name x -o -name '.flyrpc*')\"")) {
            fail_msg("%s", rows[i].what);
        }
    }
}

static void test_sender_cannot_name_the_root(void **state)
{
    (void)state;
    begin_case();
    copy.record.kind = COPY_LINK;
    copy_set_texts(&copy.record, "file", "target");
    assert_true(copy_put(&copy) && receive("/asked", "to", false));
    assert_true(shell("test -L to/asked && grep -q old to/file"));
}

static void test_cut_streams(void **state)
{
    struct stat info;

    (void)state;
    begin_case();
    assert_true(shell("head -c 70000 /dev/urandom >from/file"));
    assert_true(copy_send(&copy, "from/file", false));
    const size_t whole = stream_size;
    for (stream_size = 0; stream_size < whole;
         stream_size += stream_size < 40 || stream_size + 1000 > whole ? 1 : 900) {
        assert_false(receive("from/file", "to/file", false));
        assert_true(stat("to/file", &info) == 0 && info.st_size == sizeof "old");
    }
    assert_true(shell("test -z \"$(find . -name '.flyrpc*')\""));
    assert_true(receive("from/file", "to/file", false) && shell("cmp from/file to/file"));
}

static int enter_directory(void **state)
{
    const char *temporary = getenv("TMPDIR");

    (void)state;
    (void)snprintf(directory, sizeof directory, "%s/copy-XXXXXX",
                   temporary != NULL ? temporary : "/tmp");
    return mkdtemp(directory) != NULL ? chdir(directory) : -1;
}

static int remove_directory(void **state)
{
    (void)state;
    return shell("rm -rf from to outside") ? rmdir(directory) : -1;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_rules),           cmocka_unit_test(test_attributes),
        cmocka_unit_test(test_hostile_streams), cmocka_unit_test(test_sender_cannot_name_the_root),
        cmocka_unit_test(test_cut_streams),     cmocka_unit_test(test_a_private_file_stays_private),
    };

    return cmocka_run_group_tests(tests, enter_directory, remove_directory);
}
