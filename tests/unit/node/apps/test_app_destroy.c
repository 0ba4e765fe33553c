/* A destroy needs `purge` if the hosts' trash would drop what the app leaves. */
#include "tests/unit/node/apps/fixture.h"

static void test_a_full_trash(void **state)
{
    static const struct {
        const char *what;
        uint32_t count;
        bool first_full, others_full; /* the first host has the replica, and stores the release */
        bool others_away, purge, refused;
    } cases[] = {
        {"all have room", .count = 1},
        {"the replica's host is full", .count = 1, .first_full = true, .refused = true},
        {"only the others are full", .count = 1, .others_full = true},
        {"another host keeps an app without replicas", .first_full = true},
        {"all are full", .first_full = true, .others_full = true, .refused = true},
        {"the others may never return", .first_full = true, .others_away = true, .refused = true},
        {"a purge", .count = 1, .first_full = true, .others_full = true, .purge = true},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        reset();
        prepare(CHANGE(DEPLOY));
        x.release.n_processes = 1;
        x.web.count = cases[i].count;
        deploy();
        assert_int_equal(x.app->n_keepers, 2);
        const uint32_t first = x.app->n_slots > 0 ? x.app->slots[0]->slice : x.app->keepers[0];
        for (uint32_t slice = 1; slice <= HOSTS; slice++) {
            x.up[slice - 1].trash_is_full =
                slice == first ? cases[i].first_full : cases[i].others_full;
            if (slice != first && cases[i].others_away) {
                lose_host(slice, 1000);
            }
        }
        prepare(CHANGE(DESTROY));
        x.request.purge = cases[i].purge;
        if (submit() == cases[i].refused || (x.app->current != NULL) != cases[i].refused ||
            (cases[i].refused && x.refusal.cause != FLY__V1__CAUSE__CAUSE_NO_SPACE)) {
            fail_msg("%s: %s", cases[i].what, x.refusal.text);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_a_full_trash)};

    return cmocka_run_group_tests(tests, NULL, free_fixture);
}
