/* releases: which members count, and when the cluster's version may rise. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/cluster/peers/releases.h"
#include "proto/base/check.h"
#include "proto/model/cluster_version.h"

enum { NEW = SOFTWARE_CURRENT, PREVIOUS = SOFTWARE_PREVIOUS, ANCIENT = SOFTWARE_PREVIOUS - 256 };

static void test_one_other_member(void **state)
{
    static const struct {
        const char *what;
        uint32_t version;
        uint32_t software;
        enum gossip_state state;
        bool ready;
        bool is_excluded;
        bool lags;
        bool rises;
    } rows[] = {
        {"upgraded and ready", PREVIOUS, NEW, GOSSIP_ALIVE, true, false, false, true},
        {"a later patch", PREVIOUS, NEW + 3, GOSSIP_ALIVE, true, false, false, true},
        {"starting, or missing a member", 0, NEW, GOSSIP_ALIVE, false, false, false, false},
        {"may be rolled back", PREVIOUS, NEW, GOSSIP_LEFT, true, false, true, false},
        {"the previous release", PREVIOUS, PREVIOUS + 1, GOSSIP_ALIVE, false, false, true, false},
        {"the same, but off", 0, PREVIOUS, GOSSIP_DEAD, false, false, true, false},
        {"too old", 0, ANCIENT, GOSSIP_ALIVE, false, true, false, true},
        {"too old, and off", 0, ANCIENT, GOSSIP_LEFT, false, false, false, true},
        {"downgraded after the rise", NEW, PREVIOUS, GOSSIP_SUSPECT, false, true, false, true},
    };
    static struct directory d;

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct gossip_member members[] = {
            {.self = true, .state = GOSSIP_ALIVE, .meta = {.software = NEW}},
            {.state = rows[i].state,
             .meta = {
                 .software = rows[i].software, .serving = true, .version_ready = rows[i].ready}}};
        d.members = members;
        d.member_count = FLY_ARRAY_COUNT(members);
        d.version = rows[i].version;
        releases_exclude(members, d.member_count, d.version);
        const bool is_excluded = members[1].state != rows[i].state;
        if (is_excluded != rows[i].is_excluded || members[1].meta.serving == is_excluded ||
            (releases_lagging(&d) != NULL) != rows[i].lags || releases_agree(&d) != rows[i].rises) {
            fail_msg("%s", rows[i].what);
        }
    }
}

static void test_texts(void **state)
{
    static const struct {
        const char *text;
        uint32_t software;
    } rows[] = {{"0.19.0", 19 << 8},
                {"1.2.3+20270101", 0x010203},
                {"0.256.0", 0},
                {"0.19", 0},
                {"", 0},
                {"0.99999999999999999999.0", 0}};
    char text[SOFTWARE_TEXT_SIZE];

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        assert_int_equal(software_parse(rows[i].text), rows[i].software);
    }
    assert_string_equal(software_format(0x010203, text), "1.2.3");
    assert_int_equal(software_parse(FLY_VERSION) & ~UINT32_C(0xff), SOFTWARE_CURRENT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_one_other_member),
                                       cmocka_unit_test(test_texts)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
