/* Ignore patterns, and the Dockerfile syntax that older versions of buildah lack. */
#include <regex.h>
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

#include "client/lib/scratch.h"
#include "client/source/dockerfile/bases.h"
#include "client/source/dockerfile/cache_keys.h"
#include "client/source/dockerfile/features.h"
#include "client/source/dockerfile/late_volumes.h"
#include "client/source/dockerfile/mount_targets.h"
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
        {"RUN --network=none a", 128, "1 RUN --network"},
        {"HEALTHCHECK --retries=1 --start-interval=1s CMD a", 128,
         "1 HEALTHCHECK --start-interval"},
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

static void test_mount_targets(void **state)
{
    static const char *const rows[][2] = {
        {"FROM a\nWORKDIR /srv\n\n# b\nRUN --mount=source=c,target=c \\\n --mount=type=cache,dst=. "
         "d\nCMD e",
         "FROM a\nWORKDIR /srv\n\n\nRUN --mount=source=c,target=/srv/c  "
         "--mount=type=cache,dst=/srv/. d\n\nCMD e"},
        {"FROM --platform=p a AS Base\nWORKDIR \"/a\"\nFROM base\nWORKDIR b\nRUN --mount=target=c "
         "d",
         "FROM --platform=p a AS Base\nWORKDIR \"/a\"\nFROM base\nWORKDIR b\nRUN "
         "--mount=target=/a/b/c d\n"},
        {"FROM scratch\nRUN --mount=target=a b", "FROM scratch\nRUN --mount=target=/a b\n"},
        {"FROM a\nRUN --mount=target=/b --mount=target=$C --mount=target=d,type=secret e "
         "--mount=target=f",
         "FROM a\nRUN --mount=target=/b --mount=target=$C --mount=target=d,type=secret e "
         "--mount=target=f"},
        {"FROM a\nWORKDIR /b\nFROM c\nRUN --mount=target=d e", "line 4"},
        {"FROM a\nWORKDIR b\nRUN --mount=target=d e", "line 3"},
        {"FROM a\nWORKDIR /b\nWORKDIR $C\nRUN --mount=target=d e", "line 4"},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct dockerfile_feature feature;
        char refusal[32];
        char *text = mount_targets_resolve(rows[i][0], &feature);
        (void)snprintf(refusal, sizeof refusal, "line %u", feature.line);
        assert_string_equal(text != NULL ? text : refusal, rows[i][1]);
        free(text);
    }
}

#define MKDIR(paths) "RUN cd / && mkdir -p " paths " 2>/dev/null || true\n"

static void test_late_volumes(void **state)
{
    static const struct {
        const char *text;
        const char *target;
        const char *adapted; /* NULL: unchanged */
    } rows[] = {
        {"FROM a\nRUN b\nVOLUME /d\nCMD c", NULL, NULL},
        {"FROM a\nVOLUME [\"/d\",\"/e\"]\nRUN b", NULL,
         "FROM a\n" MKDIR(" \"/d\" \"/e\" ") "RUN b\nVOLUME [\"/d\",\"/e\"]\n"},
        {"FROM a AS One\nVOLUME /d\nFROM one\nRUN b", NULL,
         "FROM a AS One\nFROM one\n" MKDIR("/d") "RUN b\nVOLUME /d\n"},
        {"FROM a AS One\nVOLUME /d\nFROM one\nRUN b", "one", NULL},
        {"FROM a AS one\nVOLUME /d\nFROM one\nRUN b\nFROM $BASE", NULL, NULL},
        {"FROM a AS one\nVOLUME /d\nFROM other\nRUN b", NULL, NULL},
        {"FROM a\nVOLUME $D\nRUN b\nENV A=1 D=/e", NULL,
         "FROM a\n" MKDIR("$D") "RUN b\nVOLUME $D\nENV A=1 D=/e\n"},
        {"FROM a\nVOLUME /d\nRUN [\"b\"]", NULL, NULL},
        {"FROM a\nVOLUME /d\nRUN b \\\n# c\n", NULL, NULL},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        char *text = late_volumes_adapt(strdup(rows[i].text), 137, rows[i].target);
        assert_string_equal(text, rows[i].text);
        text = late_volumes_adapt(text, 128, rows[i].target);
        assert_string_equal(text, rows[i].adapted != NULL ? rows[i].adapted : rows[i].text);
        free(text);
    }
}

static void test_bases(void **state)
{
    static const struct {
        const char *what;
        const char *text;
        const char *target;
        const char *bases;
    } rows[] = {
        {"nothing", "", NULL, "{}"},
        {"scratch, and a local image", "FROM oci:dir AS a\nFROM scratch\nCOPY --from=a x y", NULL,
         "{}"},
        {"an unused stage", "FROM a AS one\nFROM b AS two\nFROM c\nCOPY --from=ONE x y", NULL,
         "{'a':'a','c':'c'}"},
        {"a target", "FROM a AS one\nFROM one AS two\nFROM c", "two", "{'a':'a'}"},
        {"an unknown target", "FROM a", "two", "{}"},
        {"a stage with its image's name", "FROM node AS node\nFROM node", NULL, "{'node':'node'}"},
        {"a number, an image and a mount",
         "FROM a\nFROM b\nCOPY --from=0 x y\nCOPY --chown=1 --from=\"c:1\" x y\n"
         "RUN --mount=type=bind,from=d,target=/d true",
         NULL, "{'a':'a','b':'b','c:1':'c:1','d':'d'}"},
        {"arguments", "ARG GIVEN=1 OWN=\"x$GIVEN\"\nFROM a:${OWN}-${NONE:-slim}${NONE:+no}", NULL,
         "{'a:${OWN}-${NONE:-slim}${NONE:+no}':'a:x7-slim'}"},
        {"an argument that is not declared", "FROM a:$GIVEN", NULL, "{}"},
        {"a form that only a builder knows", "ARG A=${B%x}\nFROM a:1$A", NULL, "{}"},
        {"platforms",
         "FROM --platform=$BUILDPLATFORM a\nFROM --platform=linux/arm64 b\nCOPY --from=0 x y", NULL,
         "{'a':'a'}"},
        {"a heredoc", "FROM a\nRUN python <<-'END'\nfrom os import path\n\tEND\nCOPY --from=b x y",
         NULL, "{'a':'a','b':'b'}"},
        {"a shift is no heredoc", "FROM a\nRUN echo $((1 <<n))\nFROM b", NULL, "{'b':'b'}"},
    };
    json_t *args = json_pack("{s:s}", "GIVEN", "7");

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        json_t *bases = dockerfile_list_bases(rows[i].text, args, rows[i].target, "amd64");
        char *text = json_dumps(bases, JSON_COMPACT | JSON_SORT_KEYS);
        for (char *quote = strchr(text, '"'); quote != NULL; quote = strchr(quote, '"')) {
            *quote = '\'';
        }
        if (strcmp(text, rows[i].bases) != 0) {
            fail_msg("%s: %s", rows[i].what, text);
        }
        free(text);
        json_decref(bases);
    }
    json_decref(args);
}

static void put_file(const char *path, const char *text)
{
    FILE *file = fopen(path, "we");

    assert_true(file != NULL && fputs(text, file) >= 0 && fclose(file) == 0);
}

static void test_cache_keys(void **state)
{
    static const struct {
        const char *what;
        const char *text;
        const char *after; /* for each change below, x if the text changes; NULL: it has no key */
    } rows[] = {
        {"no mount", "RUN cat src/a --mount=type=bind", NULL},
        {"other mounts", "RUN --mount=type=cache,target=/c --mount=id=a,type=secret true", NULL},
        {"a line of a heredoc", "COPY <<END /x\nRUN --mount=target=/m true\nEND", NULL},
        {"a file", "RUN --mount=type=bind,source=src/a,target=/m true", "-xx--"},
        {"a directory", "run --mount=\"target=/m,src=./src/\" true", "-xxx-"},
        {"the context", "RUN --network=none \\\n  --mount=target=. true", "-xxxx"},
        {"a second mount", "RUN --mount=type=cache,dst=/c --mount=source=/b,dst=/m true", "----x"},
        {"a link", "RUN --mount=source=link,target=/m true", "-xx--"},
        {"a variable", "RUN --mount=source=$FILE,target=/m true", "-xxxx"},
        {"a path outside", "RUN --mount=source=..,target=/m true", "-xxxx"},
        {"a stage", "RUN --mount=type=bind,from=build,target=/m true", "xxxxx"},
        {"a digest", "RUN --mount=from=a@sha256:00,target=/m true", "-----"},
    };
    char directory[SCRATCH_PATH_SIZE];

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        assert_true(scratch_folder(directory) && chdir(directory) == 0 && mkdir("src", 0755) == 0 &&
                    symlink("src/a", "link") == 0);
        put_file("src/a", "one");
        put_file("b", "one");
        char *before = dockerfile_add_cache_keys(rows[i].text, ".", NULL);
        if (strcmp(before + (rows[i].after != NULL ? strcspn(before, "\n") + 1 : 0),
                   rows[i].text) != 0) {
            fail_msg("%s: %s", rows[i].what, before);
        }
        for (size_t change = 0; rows[i].after != NULL && rows[i].after[change] != '\0'; change++) {
            put_file("src/a", change == 0 ? "one" : "two");
            assert_true(change != 2 || chmod("src/a", 0700) == 0);
            assert_true(change != 3 || symlink("a", "src/new") == 0);
            put_file("b", change == 4 ? "two" : "one");
            char *after = dockerfile_add_cache_keys(rows[i].text, ".", NULL);
            if ((strcmp(before, after) != 0) != (rows[i].after[change] == 'x')) {
                fail_msg("%s: change %zu", rows[i].what, change);
            }
            free(before);
            before = after;
        }
        free(before);
        assert_int_equal(chdir("/"), 0);
        scratch_remove(directory);
    }
}

static void test_heredoc_keys(void **state)
{
    char *one = dockerfile_add_cache_keys("RUN <<-'END' sh\n\techo one\n\tEND\n", "", NULL);
    char *two =
        dockerfile_add_cache_keys("RUN <<-'END' sh\n\techo two\n\tEND\nRUN <<A\nA\n", "", NULL);

    (void)state;
    assert_memory_not_equal(one, two, strcspn(one, "\n"));
    assert_non_null(strstr(two, "\tEND\nARG FLYLIGHT_INPUTS_"));
    free(one);
    free(two);
}

/* The keys of the text in which ? is `digit`, for the argument GIVEN with that value. */
static void list_keys(const char *pattern, char digit, char out[static 256])
{
    json_t *args = json_pack("{s:s#}", "GIVEN", &digit, 1);
    char text[256];

    (void)snprintf(text, sizeof text, "%s", pattern);
    if (strchr(text, '?') != NULL) {
        *strchr(text, '?') = digit;
    }
    char *keyed = dockerfile_add_cache_keys(text, "", args);
    out[0] = '\0';
    for (const char *at = keyed; (at = strstr(at, "FLYLIGHT_INPUTS_")) != NULL; at++) {
        (void)snprintf(out + strlen(out), 256 - strlen(out), "%.*s", (int)strcspn(at, "\n"), at);
    }
    free(keyed);
    json_decref(args);
}

static void test_variable_keys(void **state)
{
    static const struct {
        const char *what;
        const char *text;
        bool changes;
    } rows[] = {
        {"a given value", "FROM a\nARG GIVEN\nUSER $GIVEN", true},
        {"a default", "FROM a\nARG A=1 PORT=?\nexpose ${PORT}/tcp", true},
        {"a global default", "ARG A=?\nFROM a\nARG A\nENV B=${A:-x}", true},
        {"a default from a variable", "FROM a\nARG GIVEN\nARG B=/$GIVEN\nWORKDIR $B", true},
        {"another argument", "FROM a\nARG GIVEN\nARG GIVE=1\nENV A=$GIVE PATH=$PATH", false},
        {"an argument that is declared later", "FROM a\nENV A=$GIVEN\nARG GIVEN", false},
        {"steps that buildah compares", "FROM a\nARG GIVEN\nRUN $GIVEN\nCOPY a $GIVEN", false},
    };
    char one[256];
    char two[256];

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        list_keys(rows[i].text, '1', one);
        list_keys(rows[i].text, '2', two);
        if ((strcmp(one, two) != 0) != rows[i].changes) {
            fail_msg("%s: %s", rows[i].what, one);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_patterns),         cmocka_unit_test(test_against_regex),
        cmocka_unit_test(test_invalid_patterns), cmocka_unit_test(test_features),
        cmocka_unit_test(test_local_images),     cmocka_unit_test(test_mount_targets),
        cmocka_unit_test(test_late_volumes),     cmocka_unit_test(test_bases),
        cmocka_unit_test(test_cache_keys),       cmocka_unit_test(test_heredoc_keys),
        cmocka_unit_test(test_variable_keys)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
