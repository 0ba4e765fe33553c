/* The versions in a database's images, and its password in the variables of apps. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "client/command/database/password_text.h"
#include "client/command/database/versions.h"
#include "proto/base/check.h"

#define LONG_PASSWORD "0123456789abcdef01234567"

static void test_another_version_keeps_the_variant(void **state)
{
    static const struct {
        const char *image;
        const char *with_18; /* NULL: it has no version */
    } cases[] = {
        {"postgres:17-trixie", "postgres:18-trixie"},
        {"postgres:17.2-alpine3.21@sha256:00", "postgres:18-alpine3.21"},
        {"pgvector/pgvector:pg17", "pgvector/pgvector:pg18"},
        {"pgvector/pgvector:0.8.0-pg17-trixie", "pgvector/pgvector:0.8.0-pg18-trixie"},
        {"host:5000/postgis/postgis:17-3.5", "host:5000/postgis/postgis:18-3.5"},
        {"host:5000/postgres", NULL},
        {"postgres:alpine3.21", NULL},
        {"postgres@sha256:17", NULL},
    };
    char image[VERSION_IMAGE_SIZE];

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        assert_int_equal(version_replace(cases[i].image, "18", image), cases[i].with_18 != NULL);
        assert_int_equal(version_of_image(cases[i].image).parts[0], cases[i].with_18 ? 17 : 0);
        if (cases[i].with_18 != NULL) {
            assert_string_equal(image, cases[i].with_18);
            assert_true(version_same_repository(image, cases[i].image));
            assert_true(version_same_flavour(image, cases[i].image));
        }
    }
    assert_true(version_same_repository("docker.io/library/postgres", "postgres:17"));
    assert_false(version_same_repository("pgvector/pgvector:pg17", "postgres:17"));
    assert_false(version_same_flavour("postgres:17-alpine", "postgres:17-trixie"));
}

static void test_older_versions(void **state)
{
    static const struct {
        const char *a;
        const char *b;
        bool is_older;
    } cases[] = {
        {"11.4", "1:11.8.2+maria", true}, {"11.10", "11.8", false},
        {"11.4", "1:11.4.5", false},      {"17.2-1.pgdg13+1", "17.10-1", true},
        {"8.2.1", "8.2.1", false},        {"latest", "8", false},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        if (version_is_older(version_parse(cases[i].a), version_parse(cases[i].b)) !=
            cases[i].is_older) {
            fail_msg("%s and %s", cases[i].a, cases[i].b);
        }
    }
}

static void test_passwords(void **state)
{
    static const char *const earlier[] = {LONG_PASSWORD, "app"};
    static const char *const others[] = {"copy"};
    static const struct password_change change = {"db", "app", "NEW", earlier, 2, others, 1};
    static const struct {
        const char *name;
        const char *value;
        const char *changed; /* NULL: it stays */
    } cases[] = {
        {"URL", "postgresql://app:x%40@db.internal:5432/app?a=b",
         "postgresql://app:NEW@db.internal:5432/app?a=b"},
        {"URLS", "redis://:x@db redis://:y@db/1", "redis://:NEW@db redis://:NEW@db/1"},
        {"URL", "postgresql://reader:x@db.internal/app", NULL},
        {"URL", "postgresql://app:x@db2.internal/app", NULL},
        {"URL", "postgresql://app:x@db.example.org/app", NULL},
        {"URL", "postgresql://app@db.internal/app", NULL},
        {"DSN", "host=db password=" LONG_PASSWORD " user=app", "host=db password=NEW user=app"},
        {"URL", "postgresql://app:" LONG_PASSWORD "@copy.internal/app", NULL},
        {"URL", "postgresql://app:" LONG_PASSWORD "@pooler/app", "postgresql://app:NEW@pooler/app"},
        {"DB_PASSWORD", "app", "NEW"},
        {"DB_USER", "app", NULL},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        const char *changed = password_replace(&change, cases[i].name, cases[i].value);
        assert_string_equal(changed != NULL ? changed : "-",
                            cases[i].changed != NULL ? cases[i].changed : "-");
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_another_version_keeps_the_variant),
        cmocka_unit_test(test_older_versions),
        cmocka_unit_test(test_passwords),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
