/* duplicate: peers with stale catalogs never give out one machine twice, and one of them gets it.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "node/cluster/core/catalog/duplicate.h"
#include "proto/base/check.h"

enum { PEERS = 3, SIZE = 8 };

struct copy {
    bool present;
    bool cordoned;
    uint32_t vms;
};

/* The slices are 1 to PEERS, the oldest first. */
static struct catalog *make(void)
{
    const struct catalog_config config = {.regions_max = 1, .machines_max = PEERS};
    void *memory = calloc(1, catalog_size(&config));

    assert_non_null(memory);
    struct catalog *c = catalog_init(memory, &config);
    for (uint32_t slice = 1; slice <= PEERS; slice++) {
        catalog_set_slice(c, slice, &(struct catalog_slice_state){.founded_ms = slice});
    }
    return c;
}

static void tell(struct catalog *c, uint32_t slice, struct copy copy)
{
    const struct catalog_machine m = {.name = "m",
                                      .region = "SIN",
                                      .cores = SIZE,
                                      .cores_free = SIZE - copy.vms,
                                      .memory_bytes = SIZE,
                                      .memory_free_bytes = SIZE - copy.vms,
                                      .cordoned = copy.cordoned};

    catalog_snapshot_begin(c, slice);
    if (copy.present) {
        assert_int_equal(catalog_snapshot_put(c, slice, &m), FLY_OK);
    }
    catalog_snapshot_end(c, slice, 1);
}

static struct duplicate_machine machine_of(struct copy copy, bool listed)
{
    return (struct duplicate_machine){.name = "m",
                                      .present = copy.present,
                                      .cordoned = copy.cordoned,
                                      .has_vms = copy.vms > 0,
                                      .dropped = !listed,
                                      .wanted_open = listed};
}

static void test_what_earlier_releases_left(void **state)
{
    static const struct {
        struct copy own; /* in slice 2 */
        bool permanent;
        uint32_t slice;
        struct copy other;
        enum duplicate_action action;
    } rows[] = {
        {{true, false, 1}, false, 3, {true, true, 1}, DUPLICATE_CORDON},
        {{true, true, 1}, false, 3, {true, true, 1}, DUPLICATE_WAIT},
        {{true, false, 0}, false, 3, {true, true, 1}, DUPLICATE_REMOVE},
        {{true, false, 0}, true, 3, {true, true, 1}, DUPLICATE_CORDON},
        {{true, false, 1}, false, 1, {true, false, 0}, DUPLICATE_CORDON},
        {{true, false, 1}, false, 1, {true, true, 0}, DUPLICATE_KEEP},
        {{true, true, 0}, false, 1, {true, false, 0}, DUPLICATE_REMOVE},
        {{true, false, 0}, false, 3, {true, false, 0}, DUPLICATE_KEEP},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct catalog *c = make();
        struct duplicate_machine m = machine_of(rows[i].own, true);
        m.permanent = rows[i].permanent;
        tell(c, rows[i].slice, rows[i].other);
        const struct duplicate_verdict verdict =
            duplicate_decide(&(struct duplicate_view){c, 2, true, true}, &m);
        assert_int_equal(verdict.action, rows[i].action);
        assert_int_equal(verdict.rival, rows[i].slice);
        free(c);
    }
}

struct peer {
    struct catalog *catalog;
    struct copy copy;
    bool listed;
    bool holds;                     /* room for a launch, which no other peer can see */
    uint32_t read;                  /* a bit for each slice that was read since the bid */
    enum duplicate_action proposed; /* and not yet committed */
};

static void read_slice(struct peer *all, uint32_t i, uint32_t other)
{
    tell(all[i].catalog, other + 1, all[other].copy);
    all[i].read |= 1U << other;
    if (all[other].copy.present) {
        assert_int_equal(catalog_region_at(all[i].catalog, 0)->machines, 1);
        assert_int_equal(catalog_region_at(all[i].catalog, 0)->cores_total, SIZE);
    }
}

/* Proposes a change, or commits the proposed one. */
static void act(struct peer *p, uint32_t slice)
{
    const struct duplicate_view view = {p->catalog, slice, true, p->read == (1U << PEERS) - 1};
    const struct duplicate_machine m = machine_of(p->copy, p->listed);
    const enum duplicate_action action = p->proposed;

    p->proposed = DUPLICATE_KEEP;
    if (action == DUPLICATE_BID) {
        p->copy = (struct copy){.present = true, .cordoned = true};
        p->read = 0;
    } else if (action == DUPLICATE_REMOVE) {
        p->copy.present = p->holds || p->copy.vms > 0;
    } else if (action == DUPLICATE_OPEN || action == DUPLICATE_CORDON) {
        p->copy.cordoned = action == DUPLICATE_CORDON;
    } else if (p->listed || p->copy.present) {
        p->proposed = duplicate_decide(&view, &m).action;
    }
}

static bool is_open(const struct peer *p)
{
    return p->copy.present && !p->copy.cordoned;
}

static void step(struct peer *all, struct fly_rng *rng)
{
    const uint32_t i = (uint32_t)fly_rng_below(rng, PEERS);
    const uint64_t choice = fly_rng_below(rng, 20);
    struct peer *p = &all[i];

    if (choice == 0) {
        p->listed = !p->listed;
    } else if (choice == 1) {
        p->copy.vms += p->holds;
        p->holds = !p->holds && is_open(p) && p->copy.vms < SIZE;
    } else if (choice == 2) {
        p->copy.vms = 0;
    } else if (choice == 3) {
        p->copy.cordoned = true; /* by an admin, who then takes it back */
    } else if (choice < 12) {
        read_slice(all, i, (uint32_t)fly_rng_below(rng, PEERS));
    } else {
        act(p, i + 1);
    }
}

static void simulate(uint64_t seed)
{
    struct peer all[PEERS];
    struct fly_rng rng;
    uint32_t present = 0;
    uint32_t open = 0;

    fly_rng_seed(&rng, seed);
    for (uint32_t i = 0; i < PEERS; i++) {
        all[i] = (struct peer){.catalog = make(), .listed = true};
    }
    for (uint32_t n = 0; n < 1000; n++) {
        uint32_t users = 0;
        step(all, &rng);
        for (uint32_t i = 0; i < PEERS; i++) {
            users += is_open(&all[i]) || all[i].holds || all[i].copy.vms > 0;
        }
        assert_in_range(users, 0, 1);
    }
    for (uint32_t n = 0; n < 20 * PEERS; n++) {
        const uint32_t i = n % PEERS;
        all[i].listed = true;
        all[i].holds = false;
        for (uint32_t other = 0; other < PEERS; other++) {
            read_slice(all, i, other);
        }
        act(&all[i], i + 1);
    }
    for (uint32_t i = 0; i < PEERS; i++) {
        present += all[i].copy.present;
        open += is_open(&all[i]);
        free(all[i].catalog);
    }
    assert_int_equal(present, 1);
    assert_int_equal(open, 1);
}

static void test_simulation(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 500; seed++) {
        simulate(seed);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_what_earlier_releases_left),
        cmocka_unit_test(test_simulation),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
