/* A host's trash: its entries, their expiry, and what it gives up when the disk needs space. */
#include <fcntl.h>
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

#include "node/platform/runtime/trash/policy.h"
#include "node/platform/runtime/trash/store.h"
#include "proto/base/check.h"
#include "proto/base/disk_space.h"

#define NOW_MS INT64_C(1800000000000)

static char directory[64];
static int trash;

/* Expires entries by a clock that has shown `now_ms` for a day. */
static size_t expire(int64_t now_ms)
{
    const struct timeline settled = {
        .eras = {{.from_ms = now_ms - TIMELINE_SETTLE_MS, .to_ms = now_ms, .settled = true}},
        .count = 1};

    return trash_expire(trash, &settled);
}

static int set_up(void **state)
{
    (void)state;
    (void)snprintf(directory, sizeof directory, "/tmp/fly-trash-XXXXXX");
    trash = mkdtemp(directory) != NULL ? trash_open(AT_FDCWD, directory) : -1;
    return trash < 0;
}

/* Fails if expiry leaves anything behind. */
static int tear_down(void **state)
{
    (void)state;
    (void)expire(TIMELINE_LATEST_MS);
    trash_delete_gone(trash);
    return close(trash) != 0 || rmdir(directory) != 0;
}

static struct trash_entry begin(const char *kind, int64_t age_ms, uint64_t bytes)
{
    struct trash_entry e = {.owner = "ann",
                            .name = "shop_db.1",
                            .detail = "two\nlines",
                            .bytes = bytes,
                            .deleted_ms = NOW_MS - age_ms};

    (void)snprintf(e.kind, sizeof e.kind, "%s", kind);
    assert_true(trash_begin(trash, &e));
    return e;
}

static struct trash_entry add(const char *kind, int64_t age_ms, uint64_t bytes)
{
    const struct trash_entry e = begin(kind, age_ms, bytes);

    assert_true(trash_write(trash, e.id, TRASH_DATA, "x", 1));
    return e;
}

/* A letter for each entry, the oldest first: Pending, Kept or Evicted. */
static const char *states(void)
{
    static char text[16];
    const struct trash_listing all = trash_list(trash);

    assert_true(all.complete && all.count < sizeof text);
    memset(text, 0, sizeof text);
    for (size_t i = 0; i < all.count; i++) {
        text[i] = "PKE"[all.entries[i].state];
    }
    free(all.entries);
    return text;
}

static void test_an_entry_is_complete_with_its_data(void **state)
{
    const struct trash_entry e = begin(TRASH_FILES, 5, 700);
    struct trash_entry read;

    (void)state;
    assert_string_equal(states(), "P");
    assert_int_equal(trash_bytes(trash), 0);
    assert_true(trash_write(trash, e.id, TRASH_DATA, "x", 1));
    assert_true(trash_read(trash, e.id, &read));
    assert_int_equal(read.state, TRASH_KEPT);
    assert_string_equal(read.kind, TRASH_FILES);
    assert_string_equal(read.owner, "ann");
    assert_string_equal(read.name, "shop_db.1");
    assert_non_null(strstr(read.detail, "lines"));
    assert_int_equal(read.deleted_ms, NOW_MS - 5);
    assert_int_equal(trash_bytes(trash), 700);
    assert_false(trash_read(trash, "..", &read));
}

static void test_expiry(void **state)
{
    (void)state;
    (void)add("newer-kind", TRASH_KEPT_MS, 1);
    (void)add(TRASH_VOLUME, TRASH_KEPT_MS - 1, 1);
    (void)begin(TRASH_VOLUME, 7200000, 1);
    (void)begin(TRASH_VOLUME, 1000, 1);
    (void)add(TRASH_VOLUME, -86400000, 1); /* the clock was set back */
    assert_int_equal(expire(NOW_MS), 2);
    assert_string_equal(states(), "KPK");
}

static void test_a_damaged_entry_hides_no_other(void **state)
{
    const struct trash_entry e = add(TRASH_VOLUME, 2, 1);

    (void)state;
    (void)add(TRASH_VOLUME, 1, 1);
    assert_true(trash_write(trash, e.id, "entry", "volume x\n", 9));
    assert_string_equal(states(), "K");
}

static void test_eviction(void **state)
{
    static const struct {
        const char *what;
        bool for_request;
        uint64_t bytes;
        const char *states;
    } cases[] = {
        {"pressure takes the oldest", false, 100, "EEKK"},
        {"and goes on until it has enough", false, 101, "EEEK"},
        {"or nothing is left", false, 1000, "EEEE"},
        {"a request spares what frees nothing", true, 101, "KEEK"},
        {"and may take all the rest", true, 300, "KEEE"},
        {"one that cannot fit takes nothing", true, 301, "KKKK"},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        (void)add(TRASH_VOLUME, 1, 100);
        (void)add(TRASH_APP, 4, 0);
        (void)add(TRASH_FILES, 2, 100);
        (void)add(TRASH_VOLUME, 3, 100);
        if (cases[i].for_request) {
            assert_int_equal(trash_make_room(trash, cases[i].bytes), cases[i].bytes <= 300);
        } else {
            (void)trash_evict(trash, cases[i].bytes);
        }
        if (strcmp(states(), cases[i].states) != 0) {
            fail_msg("%s: %s", cases[i].what, states());
        }
        assert_int_equal(expire(TIMELINE_LATEST_MS), 4);
    }
}

static void test_a_held_entry_outlasts_a_lack_of_space_for_a_day(void **state)
{
    struct trash_entry held = {.kind = TRASH_VOLUME,
                               .owner = "ann",
                               .name = "db",
                               .bytes = 500,
                               .deleted_ms = NOW_MS - 10,
                               .held = true};
    const struct timeline jumped = {
        .eras = {{.from_ms = NOW_MS - TIMELINE_SETTLE_MS, .to_ms = NOW_MS, .settled = true},
                 {.from_ms = NOW_MS + 3 * TRASH_HELD_MS, .to_ms = NOW_MS + 3 * TRASH_HELD_MS}},
        .count = 2};

    (void)state;
    assert_true(trash_begin(trash, &held));
    assert_true(trash_write(trash, held.id, TRASH_DATA, "x", 1));
    (void)add(TRASH_VOLUME, 1, 100);
    assert_int_equal(trash_bytes(trash), 100);
    assert_false(trash_make_room(trash, 101));
    assert_int_equal(trash_evict(trash, 1000), 1);
    assert_string_equal(states(), "KE");

    assert_int_equal(trash_expire(trash, &jumped), 0);
    assert_int_equal(expire(held.deleted_ms + TRASH_HELD_MS - 1), 0);
    assert_int_equal(trash_evict(trash, 1000), 0);

    assert_int_equal(expire(held.deleted_ms + TRASH_HELD_MS), 0);
    assert_string_equal(states(), "KE");
    assert_true(trash_make_room(trash, 500));
    assert_string_equal(states(), "EE");
}

static void test_eviction_deletes_a_directory(void **state)
{
    const struct trash_entry e = begin(TRASH_VOLUME, 1, 100);
    char path[TRASH_PATH_SIZE];

    (void)state;
    assert_int_equal(mkdirat(trash, trash_path(e.id, TRASH_DATA, path), 0700), 0);
    assert_int_equal(mkdirat(trash, trash_path(e.id, TRASH_DATA "/mount", path), 0700), 0);
    assert_true(trash_write(trash, e.id, TRASH_DATA "/disk", "x", 1));
    assert_int_equal(trash_evict(trash, 1), 1);
    assert_int_not_equal(faccessat(trash, trash_path(e.id, TRASH_DATA, path), F_OK, 0), 0);
    assert_int_not_equal(faccessat(trash, trash_path(e.id, "gone", path), F_OK, 0), 0);
    assert_int_equal(trash_bytes(trash), 0);
}

/* When the trash begins to give way, even a disk that fills the host may still grow. */
static void test_the_trash_yields_before_a_thin_disk_stops(void **state)
{
    (void)state;
    for (uint64_t total = 600000000; total < UINT64_C(20000000000000); total += total / 3) {
        const uint64_t margin = (uint64_t)trash_shortfall(total, 0);
        const struct disk_demand demand = {.spare_bytes = margin, .disks = 1, .used_bytes = total};
        assert_int_equal(trash_shortfall(total, margin), 0);
        assert_true(margin <= UINT64_C(2) << 30);
        assert_true(disk_space_allowance(&demand).bytes >= 32 << 20);
    }
    assert_int_equal(trash_interval_ms(5), DISK_SPACE_INTERVAL_MIN_MS);
    assert_int_equal(trash_interval_ms(-INT64_C(1000) * DISK_SPACE_BYTES_PER_MS), 1000);
    assert_int_equal(trash_interval_ms(-INT64_MAX), DISK_SPACE_INTERVAL_MAX_MS);
}

static void test_written_files_are_evicted_first_and_displace_nothing(void **state)
{
    (void)state;
    (void)add(TRASH_VOLUME, 40, 100);
    (void)add(TRASH_DATABASE, 30, 100);
    (void)add(TRASH_WRITTEN, 20, 100);
    (void)add(TRASH_WRITTEN, 10, 100);
    assert_false(trash_make_room_among_expendable(trash, 201));
    assert_string_equal(states(), "KKKK");
    assert_true(trash_make_room_among_expendable(trash, 100));
    assert_string_equal(states(), "KKEK");
    assert_int_equal(trash_evict(trash, 101), 2);
    assert_string_equal(states(), "EKEE");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_an_entry_is_complete_with_its_data, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_expiry, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_damaged_entry_hides_no_other, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_eviction, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_held_entry_outlasts_a_lack_of_space_for_a_day,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_written_files_are_evicted_first_and_displace_nothing,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_eviction_deletes_a_directory, set_up, tear_down),
        cmocka_unit_test(test_the_trash_yields_before_a_thin_disk_stops),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
