/* ledger_store: how often a large ledger is written, and what its file has. */
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "node/ledger/ledger_store.h"
#include "node/statedir/late_file.h"

enum { OWN = 1, OTHER = 2, ROWS = 5000, STEP_MS = 100 };

static char dir[] = FLY_BINARY "/test-ledger-store-XXXXXX";
static struct folder folder;
static struct ledger_store store;
static int64_t now_ms;

static void put(enum ledger_kind kind, uint32_t slice, uint32_t number, bool ended)
{
    char name[FLY_NAME_SIZE];

    (void)snprintf(name, sizeof name, "m%u", number);
    const struct ledger_entry e = {
        .kind = kind, .slice = slice, .machine = {name}, .ended = ended, .stamp = ++now_ms};
    assert_true(ledger_merge(store.ledger, &e));
}

/* Changes an entry in each step, and returns the number of writes. */
static unsigned count_writes(enum ledger_kind kind, uint32_t slice, unsigned steps)
{
    unsigned writes = 0;

    for (unsigned i = 0; i < steps; i++, now_ms += STEP_MS) {
        put(kind, slice, i, false);
        ledger_store_turn(&store, now_ms);
        writes += store.saved == ledger_version(store.ledger);
        assert_true(ledger_store_deadline(&store) > now_ms);
    }
    return writes;
}

static void test_only_own_facts_are_written_each_second(void **state)
{
    (void)state;
    ledger_store_open(&store, &folder, OWN, now_ms);
    for (uint32_t i = 0; i < ROWS; i++) {
        put(LEDGER_MACHINE, OTHER, i, false);
    }
    assert_int_equal(count_writes(LEDGER_MACHINE, OTHER, 99), 2);
    assert_int_equal(count_writes(LEDGER_MACHINE, OWN, 29), 3);
    assert_int_equal(count_writes(LEDGER_CORDON, OTHER, 3), 3);
    ledger_store_close(&store);
}

static void test_new_host_is_written_within_a_second(void **state)
{
    enum { NEVER_HOSTED = 1 };
    struct ledger_entry peer = {.kind = LEDGER_PEER, .slice = OTHER, .flags = NEVER_HOSTED};

    (void)state;
    ledger_store_open(&store, &folder, OWN, now_ms);
    for (uint32_t i = 0; i < ROWS; i++) {
        put(LEDGER_MACHINE, OTHER, i, false);
    }
    ledger_store_turn(&store, now_ms);
    ledger_put(store.ledger, peer, now_ms);
    ledger_store_turn(&store, now_ms);
    assert_true(ledger_store_deadline(&store) > now_ms + 1000);
    peer.flags = 0;
    ledger_put(store.ledger, peer, now_ms);
    ledger_store_turn(&store, now_ms + 1000);
    assert_int_equal(store.saved, ledger_version(store.ledger));
    ledger_store_close(&store);
}

static bool has_entry(enum ledger_kind kind, uint32_t slice)
{
    const struct ledger *l = store.ledger;
    bool found = false;

    for (const struct ledger_entry *e = ledger_after(l, 0); e != NULL; e = ledger_next(l, e)) {
        found |= e->kind == kind && e->slice == slice;
    }
    return found;
}

static void test_file_omits_the_machines_that_left_other_slices(void **state)
{
    enum { FORMER = 3 };

    (void)state;
    ledger_store_open(&store, &folder, FORMER + 1, now_ms);
    put(LEDGER_MACHINE, FORMER + 1, 0, true);
    put(LEDGER_MACHINE, FORMER, 0, true);
    put(LEDGER_ROW, FORMER, 0, true);
    put(LEDGER_CORDON, FORMER, 0, true);
    ledger_store_close(&store);
    ledger_store_open(&store, &folder, FORMER + 1, now_ms);
    assert_true(has_entry(LEDGER_MACHINE, FORMER + 1));
    assert_false(has_entry(LEDGER_MACHINE, FORMER));
    assert_true(has_entry(LEDGER_ROW, FORMER));
    assert_true(has_entry(LEDGER_CORDON, FORMER));
    ledger_store_close(&store);
}

/* --- the second file --- */

static const char whole[] = "machine-ledger";
static const char recent[] = "machine-ledger-recent";

static bool is_written(const struct late_file *file)
{
    return late_file_durable(file) == store.saved;
}

static void await_disk(void)
{
    const bool relied = store.relies_on_recent;

    now_ms += 60000;
    ledger_store_turn(&store, now_ms);
    while (relied
               ? !is_written(store.file) && !is_written(store.recent_file)
               : !is_written(store.file) || (store.has_split && !is_written(store.recent_file))) {
        (void)sched_yield();
    }
    assert_true(ledger_store_has_cordons(&store));
}

static void open_large(bool may_split)
{
    (void)unlinkat(folder.fd, whole, 0);
    (void)unlinkat(folder.fd, recent, 0);
    ledger_store_open(&store, &folder, OWN, now_ms);
    store.may_split = may_split;
    for (uint32_t i = 0; i < ROWS; i++) {
        put(LEDGER_MACHINE, OTHER, i, false);
    }
    put(LEDGER_FENCE, OWN, 0, false);
    for (uint32_t i = 0; i < 3; i++) {
        await_disk();
        put(LEDGER_CORDON, OWN, i, false);
    }
}

static void crash(void)
{
    late_file_destroy(store.recent_file);
    late_file_destroy(store.file);
    ledger_destroy(store.ledger);
}

static unsigned count_live(enum ledger_kind kind)
{
    const struct ledger *l = store.ledger;
    unsigned count = 0;

    for (const struct ledger_entry *e = ledger_after(l, 0); e != NULL; e = ledger_next(l, e)) {
        count += e->kind == kind && !e->ended;
    }
    return count;
}

static void test_few_changes_survive_in_the_second_file(void **state)
{
    (void)state;
    open_large(true);
    const uint64_t before = late_file_durable(store.file);
    put(LEDGER_CORDON, OWN, 0, true);
    put(LEDGER_MACHINE, OTHER, 0, true);
    put(LEDGER_FENCE, OWN, 0, true);
    await_disk();
    assert_int_equal(late_file_durable(store.file), before);
    crash();
    now_ms += INT64_C(30) * 86400000; /* an ended fence has expired by then */
    ledger_store_open(&store, &folder, OWN, now_ms);
    assert_int_equal(count_live(LEDGER_CORDON), 2);
    assert_int_equal(count_live(LEDGER_MACHINE), ROWS - 1);
    assert_int_equal(count_live(LEDGER_FENCE), 0);
    ledger_store_close(&store);
}

static void test_outdated_second_file_is_ignored(void **state)
{
    (void)state;
    open_large(true);
    put(LEDGER_MACHINE, OTHER, 0, false);
    await_disk();
    for (uint32_t i = 0; i < ROWS / 2; i++) {
        put(LEDGER_MACHINE, OTHER, i, true);
    }
    await_disk();
    crash();
    for (int start = 0; start < 2; start++) {
        ledger_store_open(&store, &folder, OWN, now_ms);
        assert_int_equal(count_live(LEDGER_MACHINE), ROWS / 2);
        put(LEDGER_CORDON, OWN, 0, false);
        ledger_store_close(&store);
    }
}

static void test_half_a_ledger_counts_as_lost(void **state)
{
    const char *const files[] = {whole, recent};

    (void)state;
    for (size_t i = 0; i < 2; i++) {
        open_large(true);
        await_disk();
        crash();
        assert_int_equal(unlinkat(folder.fd, files[i], 0), 0);
        ledger_store_open(&store, &folder, OWN, now_ms);
        assert_null(ledger_after(store.ledger, 0));
        ledger_store_close(&store);
    }
}

static void test_one_file_serves_after_a_stop_and_before_the_gate(void **state)
{
    (void)state;
    open_large(true);
    await_disk();
    ledger_store_close(&store);
    assert_int_equal(unlinkat(folder.fd, recent, 0), 0);
    ledger_store_open(&store, &folder, OWN, now_ms);
    assert_int_equal(count_live(LEDGER_CORDON), 3);
    ledger_store_close(&store);

    open_large(false);
    await_disk();
    crash();
    assert_false(folder_has(&folder, recent));
}

static void test_one_file_serves_after_a_crash_and_a_stop_without_news(void **state)
{
    (void)state;
    open_large(true);
    await_disk();
    crash();
    ledger_store_open(&store, &folder, OWN, now_ms);
    ledger_store_close(&store);
    assert_int_equal(unlinkat(folder.fd, recent, 0), 0);
    ledger_store_open(&store, &folder, OWN, now_ms);
    assert_int_equal(count_live(LEDGER_CORDON), 3);
    ledger_store_close(&store);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_own_facts_are_written_each_second),
        cmocka_unit_test(test_new_host_is_written_within_a_second),
        cmocka_unit_test(test_file_omits_the_machines_that_left_other_slices),
        cmocka_unit_test(test_few_changes_survive_in_the_second_file),
        cmocka_unit_test(test_outdated_second_file_is_ignored),
        cmocka_unit_test(test_half_a_ledger_counts_as_lost),
        cmocka_unit_test(test_one_file_serves_after_a_stop_and_before_the_gate),
        cmocka_unit_test(test_one_file_serves_after_a_crash_and_a_stop_without_news),
    };

    if (mkdtemp(dir) == NULL) {
        return 1;
    }
    folder = folder_part(dir);
    const int failed = cmocka_run_group_tests(tests, NULL, NULL);
    (void)unlinkat(folder.fd, "machine-ledger", 0);
    folder_close(&folder);
    return failed + (rmdir(dir) != 0);
}
