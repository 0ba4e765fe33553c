/* facts: what runtimes answer is read as versions, and this machine tells its own. */
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "node/slice/facts.h"
#include "proto/base/check.h"

static const struct {
    const char *what;
    const char *text;
    const char *name;
    const char *version; /* NULL: there is none */
} lines[] = {
    {"node", "node v20.11.1\n", "node", "20.11.1"},
    {"a name with a digit", "python3 Python 3.11.2\n", "python3", "3.11.2"},
    {"a patch level", "ruby ruby 3.1.2p20 (2022-04-12) [x]\n", "ruby", "3.1.2"},
    {"quotes", "java JAVA_VERSION=\"17.0.15\"\n", "java", "17.0.15"},
    {"within a word", "go go version go1.19.8 linux/amd64\n", "go", "1.19.8"},
    {"no answer", "php \nnode v1\n", "php", ""},
    {"the line behind it", "php \nnode v1\n", "node", "1"},
    {"no end", "node v2", "node", "2"},
    {"nothing", "", "node", NULL},
    {"empty lines", "\n\nnode v3\n", "node", "3"},
    {"a name that is too long", "averyveryverylongname 1\nnode v4\n", "node", "4"},
    {"buildah runs no app", "buildah buildah version 1.28.2 (image-spec 1.1.0)\n", "buildah", NULL},
    {"a version that is too long", "node 1.2.3.4.5.6.7.8.9.10.11.12.13\n", "node", NULL},
};

static void test_versions(void **state)
{
    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(lines); i++) {
        struct host_facts facts = {.slice = 0};
        facts_take_versions(lines[i].text, &facts);
        const char *version = host_facts_runtime(&facts, lines[i].name);
        if (lines[i].version == NULL ? version != NULL
                                     : version == NULL || strcmp(version, lines[i].version) != 0) {
            fail_msg("%s: %s", lines[i].what, version != NULL ? version : "(none)");
        }
    }
}

static void test_this_machine(void **state)
{
    struct facts facts;
    struct host_facts told;

    (void)state;
    facts_open(&facts);
    facts_read(&facts, &told); /* waits for nobody */
    while (facts.child != 0) {
        struct pollfd end = {.fd = facts.output, .events = POLLIN};
        assert_int_equal(poll(&end, 1, -1), 1);
        facts_read(&facts, &told);
    }
    facts_close(&facts);
    assert_true(told.arch[0] != '\0' && told.cores > 0 && told.uptime_s > 0);
    assert_in_range(told.memory_free_bytes, 1, told.memory_bytes);
    assert_non_null(host_facts_runtime(&told, "python3")); /* which the tests need */
}

static void test_closed_early(void **state)
{
    struct facts facts;

    (void)state;
    facts_open(&facts);
    facts_close(&facts);
    assert_int_equal(facts.child, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_versions),
                                       cmocka_unit_test(test_this_machine),
                                       cmocka_unit_test(test_closed_early)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
