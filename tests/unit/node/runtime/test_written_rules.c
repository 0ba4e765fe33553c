/* Which written files a host reports, and which directories a volume may cover. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/platform/runtime/layer/volume/written_rules.h"
#include "proto/base/check.h"

static void test_classes(void **state)
{
    static const struct {
        const char *path;
        enum written_class expected;
    } rows[] = {
        {"/app/pages/note", WRITTEN_DATA},
        {"/notes.json", WRITTEN_DATA},
        {"/app/catalog/blog/template", WRITTEN_DATA},
        {"/app/uploads/cache", WRITTEN_DATA},
        {"/app/storage/app/photo.jpg", WRITTEN_DATA},
        {"/etc/letsencrypt/live/key.pem", WRITTEN_DATA},
        {"/var/lib/gitea/repositories/a.git/HEAD", WRITTEN_DATA},
        {"/data/.config/wiki/users.json", WRITTEN_DATA},
        {"/app/store/000003.log", WRITTEN_INCIDENTAL},
        {"/etc/services.d/cron/supervise/status", WRITTEN_INCIDENTAL},
        {"/app/storage/logs/today", WRITTEN_INCIDENTAL},
        {"/app/tmp/pids/server", WRITTEN_INCIDENTAL},
        {"/var/log/nginx/access", WRITTEN_INCIDENTAL},
        {"/app/staticfiles/admin/base.css", WRITTEN_INCIDENTAL},
        {"/etc/resolv.conf", WRITTEN_INCIDENTAL},
        {"/etc/hosts", WRITTEN_INCIDENTAL},
        {"/etc/nginx/conf.d/default", WRITTEN_INCIDENTAL},
        {"/root/.bash_history", WRITTEN_INCIDENTAL},
        {"/tmp/upload", WRITTEN_CACHE},
        {"/var/cache/nginx/client_temp/1", WRITTEN_CACHE},
        {"/app/shop/__pycache__/views.cpython-311.pyc", WRITTEN_CACHE},
        {"/app/.next/server/app/index.html", WRITTEN_CACHE},
        {"/app/storage/framework/views/a.php", WRITTEN_CACHE},
        {"/data/.npm/_update-notifier-last-checked", WRITTEN_CACHE},
        {"/data/flylight/vm", WRITTEN_CACHE},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        if (written_classify(rows[i].path) != rows[i].expected) {
            fail_msg("%s has the class %d", rows[i].path, written_classify(rows[i].path));
        }
    }
}

static void test_shared_directories(void **state)
{
    (void)state;
    assert_true(written_is_shared_directory("/var/lib"));
    assert_true(written_is_shared_directory("/home/node"));
    assert_true(written_is_shared_directory("/root/.local/share"));
    assert_false(written_is_shared_directory("/var/lib/wiki"));
    assert_false(written_is_shared_directory("/home/node/notes"));
    assert_false(written_is_shared_directory("/data"));
}

static void test_code(void **state)
{
    (void)state;
    assert_true(written_is_code("server.js", 10, false));
    assert_true(written_is_code("002-users.sql", 10, false));
    assert_true(written_is_code("server", 10, true));
    assert_true(written_is_code("index.php", 2000, false));
    assert_false(written_is_code("index.php", 30, false));
    assert_true(written_is_placeholder("<?php /* includes $ */ header('Location: ../');"));
    assert_false(written_is_placeholder("<?php /* licence */ require '../start.php';"));
    assert_false(written_is_code("notes.json", 10, true));
}

static void test_markers(void **state)
{
    (void)state;
    assert_true(written_is_marker("/app/install.lock", 10));
    assert_true(written_is_marker("/app/.ready", 0));
    assert_false(written_is_marker("/app/.ready", 1));
    assert_false(written_is_marker("/app/error.log", 0));
    assert_true(written_is_installer_lock("/app/INSTALLED"));
    assert_false(written_is_installer_lock("/app/queue.lock"));
    assert_int_equal(written_filtered_directory("/app/tmp/cache/a"), sizeof "/app/tmp" - 1);
    assert_int_equal(written_filtered_directory("/app/pages/tmp"), 0);
}

static void test_containment(void **state)
{
    (void)state;
    assert_true(written_is_within("/app/data", "/app/data/"));
    assert_true(written_is_within("/app/data/a", "/app/data"));
    assert_true(written_is_within("/a", "/"));
    assert_false(written_is_within("/app/database", "/app/data"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_classes),     cmocka_unit_test(test_shared_directories),
        cmocka_unit_test(test_code),        cmocka_unit_test(test_markers),
        cmocka_unit_test(test_containment),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
