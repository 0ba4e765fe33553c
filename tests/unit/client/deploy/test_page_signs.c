/* What a deploy reads from an app's first page. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "client/deploy/rollout/page_signs.h"
#include "proto/base/check.h"

static void test_pages(void **state)
{
    static const struct {
        const char *html;
        bool is_installer;
        const char *file;
    } rows[] = {
        {"", false, NULL},
        {"<TITLE>Blog &rsaquo; Installation</TITLE>", true, NULL},
        {"<title>Setup</title>", true, NULL},
        {"<title>Installments</title>Install our app", false, NULL},
        {"<script>'<title>Setup'</script><!-- > <title>Setup --><style><title>Setup", false, NULL},
        {"<script defer src='/a.js?1'></script>", false, "/a.js?1"},
        {"<link rel=icon href=a.ico><link href=a.css rel=stylesheet>", false, "a.css"},
        {"<script src=\"http://localhost:3000/a.js\">", false, "http://localhost:3000/a.js"},
        {"<script src=\"http://localhost.example/a.js\">", false, NULL},
        {"<script src=\"//cdn.example/a.js\">", false, NULL},
        {"<base href=/b/><script src=a.js>", false, NULL},
    };
    struct page_signs signs;

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        page_signs_read(rows[i].html, &signs);
        assert_int_equal(signs.is_installer, rows[i].is_installer);
        assert_int_equal(signs.file_count, rows[i].file != NULL ? 1 : 0);
        if (rows[i].file != NULL) {
            assert_string_equal(signs.files[0], rows[i].file);
        }
    }
}

static void test_paths(void **state)
{
    (void)state;
    assert_true(page_signs_is_installer_path("/admin/install.php"));
    assert_true(page_signs_is_installer_path("/?page=setup"));
    assert_false(page_signs_is_installer_path("/installments"));
    assert_false(page_signs_is_installer_path("/docs/installation"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_pages), cmocka_unit_test(test_paths)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
