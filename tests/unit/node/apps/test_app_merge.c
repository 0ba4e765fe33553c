/* app_merge: which version prevails, what is reported as superseded, and that nodes converge. */
#include "node/platform/apps/core/decide/host.h"
#include "node/platform/apps/core/merge.h"
#include "node/platform/apps/core/tombstone.h"
#include "tests/unit/node/apps/fixture.h"

enum { BASE, STOPPED, SCALED_TWICE, STARTED, DESTROYED, SHARED, VERSIONS };

static Fly__V1__App *versions[VERSIONS];

static Fly__V1__App *branch(Fly__V1__AppChange change, int times)
{
    fly__v1__app__free_unpacked(x.app, NULL);
    x.app = copy_record(versions[BASE]);
    x.view.replica_count = 0;
    for (int i = 0; i < times; i++) {
        prepare(change);
        x.count.count = 2 + (uint32_t)i;
        assert_true(submit());
    }
    return copy_record(x.app);
}

/* Later requests have higher ids. */
static int make_versions(void **state)
{
    (void)state;
    reset();
    deploy();
    versions[BASE] = copy_record(x.app);
    versions[STOPPED] = branch(CHANGE(STOP), 1);
    versions[SCALED_TWICE] = branch(CHANGE(SCALE), 2);
    versions[STARTED] = branch(CHANGE(START), 1);
    versions[DESTROYED] = branch(CHANGE(DESTROY), 1);
    versions[SHARED] = branch(CHANGE(COLLABORATORS), 1);
    return 0;
}

static int free_versions(void **state)
{
    for (size_t i = 0; i < VERSIONS; i++) {
        fly__v1__app__free_unpacked(versions[i], NULL);
    }
    return free_fixture(state);
}

static bool are_equal(const Fly__V1__App *a, const Fly__V1__App *b)
{
    static uint8_t bytes[2][1 << 16];
    const size_t size = fly__v1__app__pack(a, bytes[0]);

    return size == fly__v1__app__pack(b, bytes[1]) && memcmp(bytes[0], bytes[1], size) == 0;
}

/* Replaces *stored as a node does, and returns whether it changed. */
static bool receive(Fly__V1__App **stored, const Fly__V1__App *incoming)
{
    const bool changed = app_merge(&x.draft, *stored, incoming);
    Fly__V1__App *merged = copy_record(&x.draft.app);

    assert_int_equal(changed, !are_equal(merged, *stored));
    fly__v1__app__free_unpacked(*stored, NULL);
    *stored = merged;
    return changed;
}

static void test_winner_and_losses(void **state)
{
    static const struct {
        const char *what;
        int winner;
        int loser;
        size_t losses;
        const char *newest;
    } cases[] = {
        {"an ancestor", STOPPED, BASE, 0, NULL},
        {"the same version", STOPPED, STOPPED, 0, NULL},
        {"more changes", SCALED_TWICE, STARTED, 1, "\"started the app\" was superseded"},
        {"as many changes", STARTED, STOPPED, 1, "\"stopped the app\" was superseded"},
        {"a tombstone", DESTROYED, SCALED_TWICE, 2, "\"scaled to web=3\" was superseded"},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        Fly__V1__App *a = copy_record(versions[cases[i].winner]);
        Fly__V1__App *b = copy_record(versions[cases[i].loser]);
        (void)receive(&a, versions[cases[i].loser]);
        (void)receive(&b, versions[cases[i].winner]);
        if (!are_equal(a, b) || a->step_id != versions[cases[i].winner]->step_id ||
            a->n_superseded != cases[i].losses ||
            (cases[i].losses > 0 && (strstr(a->superseded[0]->text, cases[i].newest) == NULL ||
                                     a->superseded[0]->revision != a->revision))) {
            fail_msg("%s", cases[i].what);
        }
        assert_false(receive(&a, b));
        assert_false(receive(&a, versions[cases[i].loser]));
        fly__v1__app__free_unpacked(a, NULL);
        fly__v1__app__free_unpacked(b, NULL);
    }
}

/* The order of merges may affect the wording of a loss, but one exchange settles that too. */
static void test_any_order_converges(void **state)
{
    (void)state;
    for (int i = 0; i < VERSIONS * VERSIONS * VERSIONS; i++) {
        const Fly__V1__App *three[] = {versions[i % VERSIONS], versions[i / VERSIONS % VERSIONS],
                                       versions[i / VERSIONS / VERSIONS]};
        Fly__V1__App *a = copy_record(three[0]);
        Fly__V1__App *b = copy_record(three[2]);
        (void)receive(&a, three[1]);
        (void)receive(&a, three[2]);
        (void)receive(&b, three[1]);
        (void)receive(&b, three[0]);
        assert_int_equal(a->step_id, b->step_id);
        assert_int_equal(a->n_superseded, b->n_superseded);
        (void)receive(&a, b);
        (void)receive(&b, a);
        assert_true(are_equal(a, b));
        fly__v1__app__free_unpacked(a, NULL);
        fly__v1__app__free_unpacked(b, NULL);
    }
}

static void test_forgotten_ancestor_is_no_loss(void **state)
{
    Fly__V1__App *latest = branch(CHANGE(START), APP_CHANGES_MAX + 5);

    (void)state;
    assert_false(app_has_change(latest, versions[BASE]->changes[0]));
    assert_false(receive(&latest, versions[BASE]));
    fly__v1__app__free_unpacked(latest, NULL);
}

static void test_superseded_stop_revives(void **state)
{
    (void)state;
    assert_true(app_record_compare(versions[SHARED], versions[STOPPED]) > 0);
    assert_true(app_host_revives(versions[STOPPED], versions[SHARED], 1));
    assert_false(app_host_revives(versions[BASE], versions[SHARED], 1));
}

static void test_old_tombstone_shrinks_and_still_prevails(void **state)
{
    const int64_t due_ms = TOMBSTONE_DETAIL_DAYS * INT64_C(86400000);
    const int64_t destroyed_ms = versions[DESTROYED]->destroyed_ms;
    struct timeline young = {.count = 0};

    (void)state;
    timeline_start(&young, "boot", (struct timeline_reading){0, destroyed_ms});
    struct timeline jumped = young;
    struct timeline old = young;
    (void)timeline_advance(&young,
                           (struct timeline_reading){due_ms - 1, destroyed_ms + due_ms - 1});
    (void)timeline_advance(&jumped, (struct timeline_reading){1, destroyed_ms + due_ms});
    (void)timeline_advance(&old, (struct timeline_reading){due_ms, destroyed_ms + due_ms});
    draft_begin(&x.draft, versions[STOPPED]);
    assert_false(tombstone_trim(&x.draft, &old, 7));
    draft_begin(&x.draft, versions[DESTROYED]);
    assert_false(tombstone_trim(&x.draft, &young, 7));
    assert_false(tombstone_trim(&x.draft, &jumped, 7));
    assert_true(tombstone_trim(&x.draft, &old, 7));
    assert_false(tombstone_trim(&x.draft, &old, 8));
    Fly__V1__App *trimmed = copy_record(&x.draft.app);
    Fly__V1__App *stored = copy_record(versions[DESTROYED]);
    assert_true(fly__v1__app__get_packed_size(trimmed) < 100);
    assert_true(receive(&stored, trimmed));
    assert_false(receive(&stored, versions[DESTROYED]));
    assert_false(receive(&stored, versions[BASE]));
    assert_true(are_equal(stored, trimmed));
    fly__v1__app__free_unpacked(stored, NULL);
    fly__v1__app__free_unpacked(trimmed, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_winner_and_losses),
        cmocka_unit_test(test_any_order_converges),
        cmocka_unit_test(test_forgotten_ancestor_is_no_loss),
        cmocka_unit_test(test_superseded_stop_revives),
        cmocka_unit_test(test_old_tombstone_shrinks_and_still_prevails),
    };
    return cmocka_run_group_tests(tests, make_versions, free_versions);
}
