/* ledger, cordons and assign: copies converge, cordons follow machines, and each row has one peer.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "node/inventory/assign.h"
#include "node/ledger/core/cordons.h"
#include "node/ledger/core/row_identity.h"
#include "proto/base/rng.h"

enum { COPIES = 3, MACHINES = 4, SEEDS = 100, STEPS = 200 };

static const struct cordon_note by_ada = {"ada", "bad disk"};

static bool copy_all(struct ledger *to, const struct ledger *from)
{
    bool changed = false;

    for (const struct ledger_entry *e = ledger_after(from, 0); e != NULL;
         e = ledger_next(from, e)) {
        changed |= ledger_merge(to, e);
    }
    return changed;
}

static void hold(struct ledger *l, uint32_t slice, const char *name, const char *address,
                 uint32_t flags)
{
    const struct ledger_entry e = {
        .kind = LEDGER_MACHINE, .slice = slice, .machine = {name, "SIN", address}, .flags = flags};

    ledger_put(l, e, 1);
    cordons_follow(l, slice, name);
}

static bool cordon(struct ledger *l, uint32_t slice, const char *name, struct cordon_note note,
                   int64_t wall_ms)
{
    return cordons_begin(l, slice, ledger_locate(l, slice, name), note, wall_ms);
}

static bool is_cordoned(const struct ledger *l, uint32_t slice, const char *name)
{
    return cordons_cover(l, slice, ledger_locate(l, slice, name));
}

struct machine {
    uint32_t peer;
    char name[16];
    char address[16];
    bool cordoned;
};

/* The clocks are random. A peer reads the former peer before it opens a machine, as in a bid. */
static void change(struct ledger **copies, struct machine *m, struct fly_rng *rng, unsigned step)
{
    const uint32_t other = (uint32_t)fly_rng_below(rng, COPIES);
    const int64_t wall_ms = (int64_t)fly_rng_below(rng, 50);

    switch (fly_rng_below(rng, 6)) {
    case 0:
        m->cordoned = true;
        assert_true(cordon(copies[m->peer], m->peer + 1, m->name, by_ada, wall_ms));
        break;
    case 1:
        m->cordoned = false;
        cordons_end(copies[m->peer], m->peer + 1, m->name, "ana", wall_ms);
        break;
    case 2:
        (void)snprintf(m->name, sizeof m->name, "n%u", step);
        break;
    case 3:
        (void)snprintf(m->address, sizeof m->address, "a%u", step);
        break;
    case 4:
        (void)copy_all(copies[other], copies[m->peer]);
        m->peer = other;
        break;
    default:
        (void)copy_all(copies[other], copies[fly_rng_below(rng, COPIES)]);
    }
}

static void test_cordon_follows_its_machine(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct ledger *copies[COPIES] = {ledger_create(), ledger_create(), ledger_create()};
        struct machine machines[MACHINES] = {
            {0, "p", "w", false}, {1, "q", "x", false}, {2, "r", "y", false}, {0, "s", "z", false}};
        struct fly_rng rng;
        fly_rng_seed(&rng, seed);
        for (unsigned step = 0; step < STEPS; step++) {
            for (const struct machine *m = machines; m < machines + MACHINES; m++) {
                hold(copies[m->peer], m->peer + 1, m->name, m->address, 0);
                if (is_cordoned(copies[m->peer], m->peer + 1, m->name) != m->cordoned) {
                    fail_msg("seed %u, step %u: %s", (unsigned)seed, step, m->name);
                }
                assert_string_equal(cordons_note(copies[m->peer], m->peer + 1, m->name).reason,
                                    m->cordoned ? by_ada.reason : "");
            }
            change(copies, &machines[fly_rng_below(&rng, MACHINES)], &rng, step);
        }
        for (unsigned i = 0; i < 3 * COPIES; i++) {
            assert_true(!copy_all(copies[(i + 1) % COPIES], copies[i % COPIES]) || i < 2 * COPIES);
        }
        for (unsigned i = 0; i < COPIES; i++) {
            ledger_destroy(copies[i]);
        }
    }
}

static void test_cordons_that_stay_behind(void **state)
{
    struct ledger *l = ledger_create();

    (void)state;
    for (uint32_t slice = 1; slice <= 2; slice++) {
        hold(l, slice, "row", "a", 0);
        hold(l, slice, "host", "", LEDGER_HOST);
    }
    assert_true(cordons_begin_with_peer(l, 1, "row", 5));
    assert_true(cordon(l, 1, "host", by_ada, 5));
    assert_true(is_cordoned(l, 1, "row") && is_cordoned(l, 1, "host"));
    assert_false(is_cordoned(l, 2, "row") || is_cordoned(l, 2, "host"));
    cordons_end_peer(l, 1, 0);
    assert_false(is_cordoned(l, 1, "row"));
    ledger_destroy(l);
}

static void test_swapped_name_opens_nothing(void **state)
{
    struct ledger *l = ledger_create();

    (void)state;
    hold(l, 1, "one", "a", 0);
    hold(l, 1, "two", "b", 0);
    assert_true(cordon(l, 1, "one", by_ada, 10));
    assert_true(cordon(l, 1, "two", by_ada, 20));
    cordons_end(l, 1, "two", "ana", 30);
    hold(l, 1, "two", "a", 0);
    assert_true(is_cordoned(l, 1, "two"));
    ledger_destroy(l);
}

static void test_open_address_opens_no_name(void **state)
{
    struct ledger *l = ledger_create();

    (void)state;
    hold(l, 1, "one", "a", 0);
    hold(l, 1, "two", "b", 0);
    assert_true(cordon(l, 1, "one", by_ada, 10));
    assert_true(cordon(l, 1, "two", by_ada, 20));
    cordons_end(l, 1, "two", "ana", 30);
    hold(l, 1, "one", "b", 0);
    assert_true(is_cordoned(l, 1, "one"));
    ledger_destroy(l);
}

static void test_identity(void **state)
{
    enum { FILED = LEDGER_OF_CLUSTER, NEW = LEDGER_NEW_ADDRESS, OLD = LEDGER_ESTABLISHED };
    static const struct {
        const char *address;
        uint32_t flags, other_flags, other_slice;
        bool is_one;
    } cases[] = {
        {"10.0.0.1", FILED, FILED, 2, true},
        {"10.0.0.1", OLD, OLD, 2, false},
        {"10.0.0.1", OLD, OLD, 1, true},
        {"10.0.0.1", NEW, OLD, 2, true},
        {"10.0.0.1", LEDGER_UNLISTED, OLD, 2, true},
        {"", FILED, FILED, 2, false},
        {"localhost", FILED, FILED, 2, true},
        {"localhost", NEW, FILED, 2, false},
        {"localhost", NEW, NEW, 1, true},
        {"LocalHost:22", NEW, NEW, 2, false},
        {"lab.localhost", NEW, NEW, 2, false},
        {"127.3.0.1:22", NEW, NEW, 2, false},
        {"::1", NEW, NEW, 2, false},
        {"[::1]:22", NEW, NEW, 2, false},
        {"::10", NEW, NEW, 2, true},
        {"127.example.com", NEW, NEW, 2, true},
        {"localhost.example.com", NEW, NEW, 2, true},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const struct ledger_entry a = {
            .slice = 1, .machine = {"a", "SIN", cases[i].address}, .flags = cases[i].flags};
        struct ledger_entry b = {.slice = cases[i].other_slice,
                                 .machine = {"b", "SIN", cases[i].address},
                                 .flags = cases[i].other_flags};
        const enum row_relation expected = cases[i].is_one ? ROW_RENAMED : ROW_UNRELATED;
        if (row_identify(&a, &b) != expected || row_identify(&b, &a) != expected) {
            fail_msg("case %zu", i);
        }
        b.machine.name = "a";
        assert_int_equal(row_identify(&a, &b), ROW_SAME);
        b.machine.region = "NRT";
        assert_int_equal(row_identify(&a, &b), ROW_NAMESAKE);
    }
}

static void test_twins_have_their_own_cordons(void **state)
{
    struct ledger *l = ledger_create();

    (void)state;
    hold(l, 1, "one", "a", LEDGER_ESTABLISHED);
    hold(l, 2, "two", "a", LEDGER_ESTABLISHED);
    assert_true(cordon(l, 1, "one", by_ada, 10));
    assert_false(is_cordoned(l, 2, "two"));
    assert_true(cordon(l, 2, "two", by_ada, 20));
    cordons_end(l, 2, "two", "ana", 30);
    assert_true(is_cordoned(l, 1, "one"));
    hold(l, 2, "two", "a", LEDGER_UNLISTED);
    hold(l, 1, "renamed", "a", LEDGER_ESTABLISHED);
    assert_true(is_cordoned(l, 1, "renamed"));
    ledger_destroy(l);
}

static void test_notes(void **state)
{
    struct ledger *l = ledger_create();

    (void)state;
    hold(l, 1, "broken", "a", 0);
    hold(l, 1, "sound", "b", 0);
    assert_true(cordon(l, 1, "broken", by_ada, 10));
    struct ledger_entry stripped = *ledger_after(l, ledger_version(l) - 1);
    stripped.note = (struct cordon_note){NULL, NULL};
    assert_false(ledger_merge(l, &stripped));
    assert_true(cordon(l, 1, "broken", (struct cordon_note){"bob", ""}, 20));
    cordons_begin_peer(l, 1, (struct cordon_note){"bob", "reboot"}, 30);
    assert_string_equal(cordons_note(l, 1, "broken").author, "ada");
    assert_string_equal(cordons_note(l, 1, "sound").reason, "reboot");
    assert_true(cordon(l, 1, "broken", (struct cordon_note){"bob", "fan"}, 40));
    assert_string_equal(cordons_note(l, 1, "broken").author, "bob");
    cordons_end_peer(l, 1, 50);
    assert_string_equal(cordons_note(l, 1, "sound").author, "");
    assert_false(cordon(l, 1, "sound", (struct cordon_note){"bob", "a\033[2J"}, 60));
    ledger_destroy(l);
}

static void test_open_peer_ends_only_its_cordon(void **state)
{
    static const char *const names[] = {"named", "old", "old-and-named", "plain"};
    const struct cordon_note none = {"", ""};
    struct ledger *l = ledger_create();

    (void)state;
    cordons_inherit(l, 1, "old", 5);
    cordons_inherit(l, 1, "old-and-named", 5);
    for (size_t i = 0; i < 4; i++) {
        hold(l, 1, names[i], names[i], 0);
        assert_true(i % 2 != 0 || cordon(l, 1, names[i], none, 10));
        assert_true(cordons_begin_with_peer(l, 1, names[i], 20));
    }
    for (size_t i = 0; i < 4; i++) {
        cordons_end_with_peer(l, 1, names[i], "ana", 30);
        assert_int_equal(is_cordoned(l, 1, names[i]), i % 2 == 0);
    }
    ledger_destroy(l);
}

static void test_changes_in_order(void **state)
{
    struct ledger *l = ledger_create();
    const struct ledger_entry bad = {.kind = LEDGER_KIND_LAST + 1, .slice = 1};

    (void)state;
    hold(l, 1, "kept", "a", 0);
    hold(l, 1, "gone", "b", 0);
    hold(l, 1, "spared", "c", LEDGER_OF_CLUSTER);
    ledger_sweep(l, LEDGER_MACHINE, 1, 0, 1);
    const uint64_t version = ledger_version(l);
    hold(l, 1, "kept", "a", 0);
    assert_false(ledger_merge(l, &bad));
    assert_null(ledger_after(l, version));
    ledger_sweep(l, LEDGER_MACHINE, 1, LEDGER_OF_CLUSTER, 1);
    assert_string_equal(ledger_after(l, version)->machine.name, "gone");
    assert_null(ledger_next(l, ledger_after(l, version)));
    assert_null(ledger_find(l, LEDGER_MACHINE, 1, "gone"));
    ledger_destroy(l);
}

static void test_division_is_even_and_stable(void **state)
{
    const struct assign_peers two = {.slices = {2, 1}, .count = 2};
    const struct assign_peers three = {.slices = {1, 2, 3}, .count = 3};
    const struct assign_peers cordoned = {.slices = {1, 2, 3}, .cordoned[2] = true, .count = 3};
    unsigned counts[4] = {0};
    char name[16];

    (void)state;
    for (unsigned i = 0; i < 3000; i++) {
        (void)snprintf(name, sizeof name, "web-%u", i);
        const uint32_t slice = assign_slice(&three, name);
        counts[slice]++;
        assert_true(slice == 3 || slice == assign_slice(&two, name));
        assert_int_equal(assign_slice(&cordoned, name), assign_slice(&two, name));
    }
    for (unsigned slice = 1; slice <= 3; slice++) {
        assert_in_range(counts[slice], 900, 1100);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_cordon_follows_its_machine),
        cmocka_unit_test(test_cordons_that_stay_behind),
        cmocka_unit_test(test_swapped_name_opens_nothing),
        cmocka_unit_test(test_open_address_opens_no_name),
        cmocka_unit_test(test_identity),
        cmocka_unit_test(test_twins_have_their_own_cordons),
        cmocka_unit_test(test_notes),
        cmocka_unit_test(test_open_peer_ends_only_its_cordon),
        cmocka_unit_test(test_changes_in_order),
        cmocka_unit_test(test_division_is_even_and_stable),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
