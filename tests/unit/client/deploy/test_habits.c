/* The PHP rules that a live app keeps, by the version that has deployed it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "client/deploy/program/habits.h"
#include "client/lib/scratch.h"
#include "client/source/runtime/php_rules.h"
#include "proto/base/check.h"

#define PHP "{\"runtime\": {\"php\": \"8.3\"}"
#define BUILT ", \"built\": {\"variables\": \"all\"}"

static void test_php_rules(void **state)
{
    static const struct {
        const char *what;
        const char *record; /* NULL: the app is new */
        const char *script;
        bool has_short_tags;
        bool denies_hashes;
    } rows[] = {
        {"new, with a tag in a string", NULL, "<?php '<?php/';", false, true},
        {"new, with a tag at the start", NULL, "<? 1;", true, true},
        {"0.14.0", PHP "}", "<? 1;", false, false},
        {"0.15.0, with a tag in a string", PHP BUILT "}", "<?php '<?php/';", true, true},
        {"0.15.0, with a tag that it missed", PHP BUILT "}", "<?echo 1;", false, true},
        {"recorded",
         PHP BUILT ", \"habits\": {\"php_short_tags\": true, \"php_deny_password_hashes\": false}}",
         "<?php ", true, false},
    };
    static struct deploy d;
    struct app *app = &d.plan.app;
    char folder[SCRATCH_PATH_SIZE];
    char path[SCRATCH_PATH_SIZE + sizeof "/index.php"];

    (void)state;
    assert_true(scratch_folder(folder));
    (void)snprintf(path, sizeof path, "%s/index.php", folder);
    d.plan.source.path = folder;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        FILE *file = fopen(path, "we");
        assert_non_null(file);
        assert_true(fputs(rows[i].script, file) >= 0);
        assert_int_equal(fclose(file), 0);
        app_init(app);
        app->language = APP_PHP;
        app->generated = true;
        d.inherit.record = json_loads(rows[i].record, 0, NULL);
        d.plan.runtime.earlier = json_object_get(d.inherit.record, "runtime");
        habits_inherit(&d, rows[i].record == NULL);
        php_rules_choose(app, &(struct context){.root = folder});
        if (php_rules_have(app, APP_SHORT_TAGS) != rows[i].has_short_tags ||
            php_rules_have(app, APP_DENY_HASHES) != rows[i].denies_hashes) {
            fail_msg("%s", rows[i].what);
        }
        json_decref(d.inherit.record);
        app_fini(app);
    }
    scratch_remove(folder);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_php_rules)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
