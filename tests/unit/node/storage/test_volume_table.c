/* volume_table: no name becomes new while a host may have its data, and none stays taken in vain.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "node/platform/storage/core/volume_table.h"

enum { A = 1, B = 2, SLICES = 3 };

static const struct volume_key data = {"ada", "data"};
static const struct listed_volume created = {{"ada", "data"}, .created = true};
static const struct listed_volume busy = {{"ada", "data"}, .created = true, .busy = true};
static const struct listed_volume empty_directory = {{"ada", "data"}, .created = false};

/* All nodes share one ledger here. test_ledger shows that copies converge. */
static struct {
    struct ledger *ledger;
    enum volume_presence presence[SLICES];
    uint32_t home;
    int64_t now_ms;
} world;

static enum volume_presence presence_of(const void *user, uint32_t slice)
{
    (void)user;
    return world.presence[slice];
}

static uint32_t home_of(const void *user, const struct volume_key *key)
{
    (void)user;
    (void)key;
    return world.home;
}

static const struct volume_table *at(uint32_t slice)
{
    static struct volume_table table;

    world.now_ms++;
    table = (struct volume_table){.ledger = world.ledger,
                                  .slice = slice,
                                  .machine = "host",
                                  .boot_ms = world.now_ms,
                                  .wall_ms = world.now_ms,
                                  .presence = presence_of,
                                  .home = home_of};
    return &table;
}

/* `volume` NULL: the host has none. */
static bool publish_as_of(uint32_t slice, const struct listed_volume *volume, int64_t begun_ms)
{
    struct listed_volume copy = volume != NULL ? *volume : created;
    const struct volume_listing listing = {&copy, volume != NULL, .begun_ms = begun_ms};

    return volume_table_publish(at(slice), &listing);
}

static bool publish(uint32_t slice, const struct listed_volume *volume)
{
    return publish_as_of(slice, volume, ++world.now_ms);
}

static enum volume_verdict verdict(void)
{
    return volume_table_find(at(0), &data).verdict;
}

static int set_up(void **state)
{
    (void)state;
    memset(&world, 0, sizeof world);
    world.ledger = ledger_create();
    world.now_ms = 10 * (int64_t)VOLUME_PLAN_MS;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    ledger_destroy(world.ledger);
    return 0;
}

static void test_verdict_follows_the_host(void **state)
{
    const struct volume_key others[] = {{"bob", "data"}, {"ada", "data2"}};

    (void)state;
    assert_false(volume_table_covers(world.ledger, A));
    assert_false(publish(A, &created));
    assert_true(volume_table_covers(world.ledger, A));
    assert_int_equal(verdict(), VOLUME_IS_UNLISTED);
    world.presence[A] = VOLUME_HOST_ABSENT;
    volume_table_forget(at(B), &data);
    assert_int_equal(verdict(), VOLUME_IS_AWAY);
    assert_int_equal(volume_table_find(at(0), &others[0]).verdict, VOLUME_IS_NEW);
    assert_int_equal(volume_table_find(at(0), &others[1]).verdict, VOLUME_IS_NEW);
    world.presence[A] = VOLUME_HOST_REMOVED;
    assert_int_equal(verdict(), VOLUME_IS_LOST);
    volume_table_forget(at(B), &data);
    assert_int_equal(verdict(), VOLUME_IS_NEW);
}

static void test_plan_counts_until_it_is_over(void **state)
{
    (void)state;
    assert_non_null(volume_table_plan(at(A), &data));
    assert_true(publish(A, NULL));
    assert_int_equal(verdict(), VOLUME_IS_NEW); /* its host has answered, and lacks it */
    world.presence[A] = VOLUME_HOST_ABSENT;
    assert_int_equal(verdict(), VOLUME_IS_AWAY);
    world.now_ms += VOLUME_PLAN_MS;
    assert_true(publish(A, &empty_directory)); /* a long import */
    assert_int_equal(verdict(), VOLUME_IS_AWAY);
    assert_false(publish(A, NULL));
    assert_int_equal(verdict(), VOLUME_IS_NEW);
}

static void test_plan_outlasts_a_reboot(void **state)
{
    (void)state;
    (void)volume_table_plan(at(A), &data);
    world.now_ms = 2 * (int64_t)VOLUME_PLAN_MS;
    const struct volume_listing first = {.begun_ms = world.now_ms, .started_ms = world.now_ms};
    assert_true(volume_table_publish(at(A), &first));
}

static void test_vanished_volume_keeps_its_name(void **state)
{
    (void)state;
    (void)publish(A, &created);
    (void)publish(A, NULL);
    assert_int_equal(verdict(), VOLUME_HAS_VANISHED);
    assert_null(volume_table_plan(at(A), &data));
    world.now_ms += VOLUME_PLAN_MS;
    (void)publish(A, NULL);
    assert_int_equal(verdict(), VOLUME_HAS_VANISHED);
    (void)publish(A, &created);
    assert_int_equal(verdict(), VOLUME_IS_UNLISTED);
}

static void test_directory_is_no_volume(void **state)
{
    (void)state;
    (void)publish(A, &created);
    (void)publish(A, &empty_directory);
    assert_int_equal(verdict(), VOLUME_HAS_VANISHED);
    assert_true(volume_table_has_had(at(A), &data));
    volume_table_note_removal(at(A), &data);
    assert_false(volume_table_has_had(at(A), &data));
}

static void test_volume_vanishes_before_the_first_listing(void **state)
{
    (void)state;
    (void)volume_table_plan(at(A), &data);
    assert_false(volume_table_has_had(at(A), &data));
    volume_table_note_vanished(at(A), &data);
    world.now_ms += VOLUME_PLAN_MS;
    (void)publish(A, NULL);
    assert_int_equal(verdict(), VOLUME_HAS_VANISHED);
}

static void test_removal(void **state)
{
    (void)state;
    (void)publish(A, &created);
    const int64_t before_ms = world.now_ms;
    volume_table_note_removal(at(A), &data);
    assert_true(publish_as_of(A, &created, before_ms));
    assert_true(publish(A, &busy));
    assert_false(publish(A, NULL));
    world.presence[A] = VOLUME_HOST_REMOVED;
    assert_int_equal(verdict(), VOLUME_IS_NEW);
}

static void test_refused_removal(void **state)
{
    (void)state;
    (void)publish(A, &created);
    volume_table_note_removal(at(A), &data);
    assert_false(publish(A, &created));
    (void)publish(A, NULL);
    assert_int_equal(verdict(), VOLUME_HAS_VANISHED);
}

static void test_move_has_no_gap(void **state)
{
    (void)state;
    world.home = A;
    (void)publish(A, &created);
    world.home = B;
    (void)publish(A, NULL);
    assert_int_not_equal(verdict(), VOLUME_IS_NEW);
    (void)publish(B, &created);
    (void)publish(A, NULL);
    assert_null(ledger_find(world.ledger, LEDGER_VOLUME, A, "ada/data"));
    assert_int_equal(volume_table_find(at(0), &data).record->slice, B);
}

static void test_failover_waits_for_nobody(void **state)
{
    (void)state;
    (void)publish(A, &created);
    world.presence[A] = VOLUME_HOST_ABSENT;
    world.home = B;
    assert_null(volume_table_plan(at(B), &data));
    (void)publish(B, &created);
    volume_table_note_removal(at(B), &data);
    (void)publish(B, NULL);
    assert_int_equal(verdict(), VOLUME_IS_NEW);
}

static void test_removal_spares_an_absent_twin(void **state)
{
    (void)state;
    (void)publish(A, &created);
    world.presence[A] = VOLUME_HOST_ABSENT;
    (void)publish(B, &created);
    volume_table_note_removal(at(B), &data);
    (void)publish(B, NULL);
    assert_int_equal(verdict(), VOLUME_IS_AWAY);
}

static void test_adoption_overrules_nothing(void **state)
{
    (void)state;
    world.presence[A] = VOLUME_HOST_REMOVED;
    volume_table_adopt(world.ledger, A, &data);
    assert_int_equal(verdict(), VOLUME_IS_LOST);
    volume_table_forget(at(B), &data);
    volume_table_adopt(world.ledger, A, &data);
    assert_int_equal(verdict(), VOLUME_IS_NEW);

    (void)publish(B, NULL);
    world.presence[B] = VOLUME_HOST_REMOVED;
    volume_table_adopt(world.ledger, B, &data);
    assert_int_equal(verdict(), VOLUME_IS_NEW);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_verdict_follows_the_host),
        TEST(test_plan_counts_until_it_is_over),
        TEST(test_plan_outlasts_a_reboot),
        TEST(test_vanished_volume_keeps_its_name),
        TEST(test_directory_is_no_volume),
        TEST(test_volume_vanishes_before_the_first_listing),
        TEST(test_removal),
        TEST(test_refused_removal),
        TEST(test_move_has_no_gap),
        TEST(test_failover_waits_for_nobody),
        TEST(test_removal_spares_an_absent_twin),
        TEST(test_adoption_overrules_nothing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
