/* Ignore patterns, and the Dockerfile syntax that older versions of buildah lack. */
#include <regex.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "client/source/dockerfile/features.h"
#include "client/source/files/ignore.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"

static bool excludes(const char *text, const char *path)
{
    struct ignore ignore = {0};
    struct fly_error error = {0};

    assert_int_equal(ignore_add(&ignore, text, &error), FLY_OK);
    const bool excluded = ignore_excludes(&ignore, path);
    ignore_fini(&ignore);
    return excluded;
}

static void test_patterns(void **state)
{
    static const struct {
        const char *what;
        const char *text;
        const char *excluded;
        const char *included;
    } rows[] = {
        {"a name is anchored", ".env", ".env", "api/.env"},
        {"a directory covers its files", "tmp/", "tmp/a/b", "tmpfile"},
        {"a leading slash", "/a", "a", "b/a"},
        {"one level", "*/temp*", "dir/temporary.txt", "dir/sub/temp"},
        {"any level", "**/*.go", "a/b/c.go", "a/b/c.got"},
        {"no level", "**/.env", ".env", "a.env"},
        {"levels in the middle", "a/**/b", "a/b", "ab"},
        {"contents only", "a/**", "a/b/c", "a"},
        {"a suffix", "**.log", "a/b.log", "a/blog"},
        {"one character", "temp?", "tempé", "temp"},
        {"a class", "[a-cé]x", "éx", "dx"},
        {"a negated class", "[^a]", "b", "a"},
        {"! does not negate a class", "[!a]", "a", "b"},
        {"an escape", "a\\*", "a*", "ab"},
        {"regular expressions are literal", "a+(b)|c", "a+(b)|c", "aab"},
        {"an exception", "*.md\n!README*.md\nREADME-s.md", "README-s.md", "README.md"},
        {"an exception in a directory", "*\n! src/main.c", "src/other.c", "src/main.c"},
        {"comments start in column 1", "#a\n #b", "#b", "#a"},
        {"BOM, CRLF and blanks", "\xef\xbb\xbf a \r\n\r\n", "a", "b"},
        {"dots are resolved", "./a/../b//c/.\n.\n../a", "b/c", "a"},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        if (!excludes(rows[i].text, rows[i].excluded) || excludes(rows[i].text, rows[i].included)) {
            fail_msg("%s", rows[i].what);
        }
    }
}

/* Every pattern of three elements and every short path, against a regular expression. */
static void test_against_regex(void **state)
{
    static const char *const elements[][2] = {
        {"a", "a"},       {"b/a", "b/a"},          {"?", "[^/]"},
        {"a*", "a[^/]*"}, {"b/**/a", "b/(.*/)?a"}, {"[^a]", "[^a]"}};
    enum { KINDS = FLY_ARRAY_COUNT(elements), PATH_SIZE = 6, PATHS = 729 };

    (void)state;
    for (size_t n = 0; n < (size_t)KINDS * KINDS * KINDS; n++) {
        char pattern[64] = "";
        char expression[128] = "^";
        regex_t regex;
        for (size_t i = 0, rest = n; i < 3; i++, rest /= KINDS) {
            assert_true(fly_append_string(pattern, sizeof pattern, elements[rest % KINDS][0]));
            assert_true(
                fly_append_string(expression, sizeof expression, elements[rest % KINDS][1]));
        }
        assert_true(fly_append_string(expression, sizeof expression, "(/.*)?$"));
        assert_int_equal(regcomp(&regex, expression, REG_EXTENDED | REG_NOSUB), 0);
        for (size_t p = 0; p < PATHS; p++) {
            char path[PATH_SIZE + 1] = "";
            for (size_t i = 0, rest = p; i < PATH_SIZE; i++, rest /= 3) {
                path[i] = "ab/"[rest % 3];
            }
            if (excludes(pattern, path) != (regexec(&regex, path, 0, NULL, 0) == 0)) {
                fail_msg("'%s' on '%s'", pattern, path);
            }
        }
        regfree(&regex);
    }
}

static void test_invalid_patterns(void **state)
{
    static const char *const rows[] = {"a\n!", "a\n[", "a\n[]", "a\n[a-]", "a\nb\\"};

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct ignore ignore = {0};
        struct fly_error error = {0};
        assert_int_equal(ignore_add(&ignore, rows[i], &error), FLY_INVALID_ARGUMENT);
        assert_memory_equal(error.text, "2: invalid pattern", 18);
        ignore_fini(&ignore);
    }
}

static void test_features(void **state)
{
    static const struct {
        const char *text;
        unsigned version;
        const char *found;
    } rows[] = {
        {"FROM a\n\ncopy --from=b \\\n# c\n  --link a b", 128, "3 COPY --link"},
        {"FROM a\nCOPY --link a b", 141, ""},
        {"FROM a\r\nRUN <<EOF\r\nx\r\nEOF\r\n", 128, "2 heredocs (<<)"},
        {"RUN cat >f <<-'EOF'", 128, "1 heredocs (<<)"},
        {"RUN <<EOF", 133, ""},
        {"RUN echo ' <<EOF' \" <<A\" $((1<<2)) <<<word", 128, ""},
        {"# COPY --link a b\nRUN npm i --link\nCOPY a --link", 128, ""},
        {"RUN --mount=type=cache,target=/c --security=insecure x", 141, "1 RUN --security"},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct dockerfile_feature feature;
        char found[64] = "";
        if (dockerfile_find_unsupported(rows[i].text, rows[i].version, &feature)) {
            (void)snprintf(found, sizeof found, "%u %s", feature.line, feature.name);
        }
        assert_string_equal(found, rows[i].found);
    }
}

static void test_local_images(void **state)
{
    static const char *const rows[][2] = {
        {"FROM oci:/srv/image", "1 oci:"},
        {"# a\nfrom --platform=linux/amd64 \\\n  \"dir:a\" AS b", "2 dir:"},
        {"FROM a\nCOPY --chown=1 --from=docker-archive:/a.tar / /", "2 docker-archive:"},
        {"FROM a\nRUN --mount=type=bind,from=containers-storage:b,target=/b c",
         "2 containers-storage:"},
        {"FROM docker:27 AS dir\nCOPY --from=dir / /\nRUN skopeo copy oci:a --from=dir:b", ""},
        {"FROM ocinet:1", ""},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct dockerfile_feature feature;
        char found[64] = "";
        if (dockerfile_find_local_image(rows[i][0], &feature)) {
            (void)snprintf(found, sizeof found, "%u %s", feature.line, feature.name);
        }
        assert_string_equal(found, rows[i][1]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_patterns), cmocka_unit_test(test_against_regex),
        cmocka_unit_test(test_invalid_patterns), cmocka_unit_test(test_features),
        cmocka_unit_test(test_local_images)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
