/* ledger_store: how often a large ledger is written, and what its file has. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "node/ledger/ledger_store.h"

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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_own_facts_are_written_each_second),
        cmocka_unit_test(test_new_host_is_written_within_a_second),
        cmocka_unit_test(test_file_omits_the_machines_that_left_other_slices),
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
