/* user: whom an image means by its user, as Docker reads it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "node/platform/runtime/guest/user.h"

static const char *const passwd = "root:x:0:0:root:/root:/bin/sh\n"
                                  "not a line\n"
                                  "db:x:70:71:the database:/var/lib/db:/bin/sh\n"
                                  "1000:x:1234:1234::/digits:/bin/sh\n"
                                  "far:x:70000:70000::/far:/bin/sh\n";
static const char *const group = "root:x:0:\n"
                                 "db:x:71:\n"
                                 "tls:x:80:www,db\n"
                                 "log:x:81:db,root\n"
                                 "dbs:x:82:dbs\n";

static bool find(const char *text, bool with_files, struct user *out)
{
    FILE *files[2] = {NULL, NULL};

    if (with_files) {
        files[0] = fmemopen((char *)(uintptr_t)passwd, strlen(passwd), "r");
        files[1] = fmemopen((char *)(uintptr_t)group, strlen(group), "r");
        assert_non_null(files[0]);
        assert_non_null(files[1]);
    }
    bool found = user_find(text, files[0], files[1], out);
    for (size_t i = 0; with_files && i < 2; i++) {
        (void)fclose(files[i]);
    }
    return found;
}

static void test_find(void **state)
{
    static const struct {
        const char *text;
        bool found;
        uid_t uid;
        gid_t gid;
        const char *home;
        size_t group_count;
        gid_t groups[2];
    } rows[] = {
        {"", true, 0, 0, "/root", 1, {81}},
        {"0", true, 0, 0, "/root", 1, {81}},
        {"root", true, 0, 0, "/root", 1, {81}},
        {"db", true, 70, 71, "/var/lib/db", 2, {80, 81}},
        {"70", true, 70, 71, "/var/lib/db", 2, {80, 81}},
        {"db:", true, 70, 71, "/var/lib/db", 2, {80, 81}},
        {"db:tls", true, 70, 80, "/var/lib/db", 0, {0}},
        {"db:999", true, 70, 999, "/var/lib/db", 0, {0}},
        {"1000", true, 1000, 0, "/", 0, {0}}, /* a number is one, whoever has it as a name */
        {"65535:65535", true, 65535, 65535, "/", 0, {0}},
        {":tls", true, 0, 80, "/root", 0, {0}},
        {"far", false, 0, 0, NULL, 0, {0}}, /* a VM has no such number */
        {"nobody", false, 0, 0, NULL, 0, {0}},
        {"db:nobody", false, 0, 0, NULL, 0, {0}},
        {"d", false, 0, 0, NULL, 0, {0}},
        {"-1", false, 0, 0, NULL, 0, {0}},
        {"70x", false, 0, 0, NULL, 0, {0}},
        {"65536", false, 0, 0, NULL, 0, {0}},
        {"18446744073709551616", false, 0, 0, NULL, 0, {0}},
        {"0:65536", false, 0, 0, NULL, 0, {0}},
    };
    struct user user;

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        bool found = find(rows[i].text, true, &user);
        if (found != rows[i].found ||
            (found &&
             (user.uid != rows[i].uid || user.gid != rows[i].gid ||
              strcmp(user.home, rows[i].home) != 0 || user.group_count != rows[i].group_count ||
              memcmp(user.groups, rows[i].groups, user.group_count * sizeof(gid_t)) != 0))) {
            fail_msg("'%s': %s, %u:%u, %s, %zu groups", rows[i].text, found ? "found" : "not found",
                     user.uid, user.gid, user.home, user.group_count);
        }
    }
}

static void test_without_files(void **state)
{
    struct user user;

    (void)state;
    assert_true(find("", false, &user));
    assert_int_equal(user.uid, 0);
    assert_string_equal(user.home, "/");
    assert_true(find("33:34", false, &user));
    assert_int_equal(user.gid, 34);
    assert_false(find("www", false, &user));
    assert_false(find("33:www", false, &user));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_find),
                                       cmocka_unit_test(test_without_files)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
