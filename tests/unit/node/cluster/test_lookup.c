/* lookup: the catalog's tree gives the answers of a plain scan, while the machines change. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "node/cluster/core/catalog/lookup.h"
#include "proto/base/check.h"
#include "proto/model/devices.h"
#include "proto/model/machine_labels.h"
#include "proto/model/placing_wire.h"
#include "proto/model/teams.h"

enum { MACHINES = 300, SLICES = 2, ROWS = 30, STEPS = 4000 };

static struct fly_rng rng;

static uint32_t below(size_t limit)
{
    return (uint32_t)fly_rng_below(&rng, limit);
}

struct answer {
    const char *region; /* NULL: all */
    size_t count;
    struct row {
        char name[EVENT_NAME_SIZE];
        uint64_t rank;
        uint64_t fits;
    } rows[MACHINES];
};

static bool enters(void *user, const char *region)
{
    const struct answer *a = user;

    return a->region == NULL || strcmp(a->region, region) == 0;
}

static void offer(void *user, const struct catalog_machine *m, uint64_t rank, uint64_t fits)
{
    struct answer *a = user;

    a->rows[a->count] = (struct row){.rank = rank, .fits = fits};
    memcpy(a->rows[a->count++].name, m->name, sizeof m->name);
}

static int best_first(const void *left, const void *right)
{
    const struct row *a = left;
    const struct row *b = right;

    return a->rank != b->rank ? (a->rank > b->rank ? -1 : 1) : strcmp(a->name, b->name);
}

static void change(struct catalog *c, uint64_t seq)
{
    static const enum event_type types[] = {EVENT_MACHINE_ADDED,    EVENT_MACHINE_ADDED,
                                            EVENT_MACHINE_CHANGED,  EVENT_MACHINE_REMOVED,
                                            EVENT_MACHINE_CORDONED, EVENT_MACHINE_UNCORDONED,
                                            EVENT_VM_STARTED};
    static const char *const teams[] = {"", "", "", "", "@fw,", "@fw,@ml,", "@fwx,", "@ml,"};
    const uint32_t number = below(MACHINES);
    /* Half of the machines keep their room, so that only their labels change. */
    struct event e = {.slice = 1 + number % SLICES,
                      .seq = seq,
                      .type = types[below(FLY_ARRAY_COUNT(types))],
                      .cores = 8,
                      .memory_bytes = 1000,
                      .machine_cores_free = number % 8,
                      .machine_memory_free_bytes = 500};

    if (number < MACHINES / 2) {
        e.machine_cores_free = below(8);
        e.machine_extra_millicores_free = below(4) == 0 ? 500 : 0;
        e.machine_memory_free_bytes = below(10) == 0 ? 0 : below(1000);
    }
    if (below(4) == 0) { /* it is empty */
        e.machine_cores_free = e.cores;
        e.machine_extra_millicores_free = 0;
        e.machine_memory_free_bytes = e.memory_bytes;
    }
    if (number % 3 != 0) {
        assert_int_equal(
            devices_parse(number % 3 == 1 ? "gpu=4" : "gpu=4 tpu", &e.machine_devices, NULL),
            FLY_OK);
        e.machine_devices.kinds[0].numbers >>= below(5);
    }
    (void)snprintf(e.machine, sizeof e.machine, "m%u", number);
    (void)snprintf(e.region, sizeof e.region, "%s", below(5) == 0 ? "AMS" : "SIN");
    (void)snprintf(e.details.labels, sizeof e.details.labels, "%s%srack=%u,row=%u%s",
                   teams[below(FLY_ARRAY_COUNT(teams))], below(3) == 0 ? "gpu," : "", below(6),
                   below(ROWS), below(100) == 0 ? ",name=m7,spare" : "");
    assert_int_equal(catalog_apply(c, &e), FLY_OK);
    catalog_withhold(c, e.slice, e.machine, below(10) == 0);
}

static uint64_t scan(const struct catalog *c, uint32_t slice, const struct catalog_host *host,
                     const struct catalog_lookup *lookup, struct answer *out)
{
    struct catalog_machine m;
    uint64_t sum = 0;

    for (uint64_t at = 0; catalog_machine_next(c, slice, &at, &m);) {
        Fly__V1__Machine machine = FLY__V1__MACHINE__INIT;
        struct device_texts texts;
        char teams[FLY_TEAMS_SIZE];
        machine.teams = teams_of_labels(m.labels, teams);
        DEVICE_TEXTS_SET(&machine, &texts, &m.devices);
        machine.cores = m.cores;
        machine.cores_free = m.cores_free;
        machine.extra_millicores_free = m.extra_millicores_free;
        machine.memory_bytes = m.memory_bytes;
        machine.memory_free_bytes = m.memory_free_bytes;
        machine.cordoned = m.cordoned;
        machine.host = strcmp(m.name, host->name) == 0 ? host->facts : NULL;
        machine.programs = machine.host != NULL && host->runs;
        assert_true(!where_matches(lookup->where, m.labels, m.name) ||
                    catalog_may_match(c, slice, lookup->where));
        const uint64_t fits = placing_judge_message(&machine, &lookup->spec).fits;
        if (fits > 0 && !m.withheld && enters(out, m.region) &&
            where_matches(lookup->where, m.labels, m.name)) {
            const struct placing_machine ranked =
                catalog_machine_describe(&m, machine.host != NULL ? host : NULL);
            offer(out, &m, placing_rank(&ranked, &lookup->spec), fits);
            sum += fits;
        }
    }
    return sum;
}

/* Few machines have these labels. A condition often stays, so that its summaries see changes. */
static void add_rare_condition(char where[static FLY_WHERE_SIZE])
{
    static const char *const starts[] = {"row=", "row!=", "name=M", "name!=m", "spare,row!="};
    static char last[FLY_WHERE_SIZE];
    char condition[FLY_WHERE_SIZE];

    if (last[0] != '\0' && below(4) != 0) {
        memcpy(where, last, sizeof last);
        return;
    }
    for (uint32_t left = 1 + below(2); left > 0; left--) {
        (void)snprintf(condition, sizeof condition, "%s%u", starts[below(FLY_ARRAY_COUNT(starts))],
                       below(ROWS));
        assert_int_equal(where_add_conditions(where, condition, NULL), FLY_OK);
    }
    memcpy(last, where, sizeof last);
}

/* Returns whether the lookup left machines out. */
static bool compare(const struct catalog *c)
{
    static const char *const regions[] = {"SIN", "AMS", NULL};
    /* More conditions than the tree keeps summaries for. */
    static const char *const conditions[] = {
        "",       "",       "",       "gpu",     "gpu",     "ssd",        "rack=0",
        "rack=1", "rack=2", "rack=3", "rack!=0", "rack!=1", "gpu,rack=4", "gpu,rack!=5"};
    static const char *const devices[] = {"gpu", "gpu=2", "gpu=3 tpu", "fpga"};
    static const char *const teams[] = {NULL, "", "fw", "f", "fw,ml", "ml,qa", TEAMS_ALL};
    static struct answer got, want;
    Fly__V1__Host facts = FLY__V1__HOST__INIT;
    char name[16];
    const struct catalog_host host = {name, &facts, below(8) != 0};
    struct catalog_lookup lookup = {.user = &got, .enters = enters, .offer = offer};
    const uint32_t number = below(MACHINES);

    (void)snprintf(name, sizeof name, "m%u", number);
    (void)snprintf(lookup.where, sizeof lookup.where, "%s",
                   conditions[below(FLY_ARRAY_COUNT(conditions))]);
    if (below(2) == 0) {
        add_rare_condition(lookup.where);
    }
    facts.memory_free_bytes = below(1000);
    lookup.limit = below(10) == 0 ? CANDIDATES_MAX : 1 + below(10);
    lookup.spec.cores = 1 + below(4);
    lookup.spec.memory_bytes = 1 + below(600);
    lookup.spec.packing = below(2) == 0 ? PACKING_BINPACK : PACKING_NONE;
    lookup.spec.runs = below(10) == 0;
    if (below(3) == 0) {
        lookup.spec.reservation = (struct reservation){.millicores = 250 * below(4),
                                                       .memory_bytes = lookup.spec.memory_bytes};
    }
    if (!lookup.spec.runs && below(6) == 0) {
        lookup.spec = (struct placing_spec){.whole = true};
    }
    if (!lookup.spec.runs && below(4) == 0) {
        assert_int_equal(
            devices_parse(devices[below(FLY_ARRAY_COUNT(devices))], &lookup.spec.devices, NULL),
            FLY_OK);
    }
    lookup.spec.teams = teams[below(FLY_ARRAY_COUNT(teams))];
    got.region = want.region = regions[below(FLY_ARRAY_COUNT(regions))];
    got.count = want.count = 0;
    catalog_look_up(c, 1 + number % SLICES, &host, &lookup);
    assert_int_equal(lookup.fits, scan(c, 1 + number % SLICES, &host, &lookup, &want));
    assert_int_equal(lookup.machines, want.count);
    assert_true(got.count <= want.count);
    qsort(got.rows, got.count, sizeof got.rows[0], best_first);
    qsort(want.rows, want.count, sizeof want.rows[0], best_first);
    for (size_t i = 0; i < want.count && i < lookup.limit; i++) {
        assert_true(i < got.count);
        assert_string_equal(got.rows[i].name, want.rows[i].name);
        assert_int_equal(got.rows[i].fits, want.rows[i].fits);
    }
    return got.count < want.count;
}

static void a_lookup_equals_a_scan(void **state)
{
    const struct catalog_config config = {.regions_max = 2, .machines_max = MACHINES};
    struct catalog *c = catalog_init(calloc(1, catalog_size(&config)), &config);
    unsigned shortened = 0;

    (void)state;
    fly_rng_seed(&rng, 1);
    for (uint64_t step = 1; step <= STEPS; step++) {
        for (uint32_t left = below(20) == 0 ? 100 : below(4); left > 0; left--) {
            change(c, step);
        }
        if (step % 1000 == 0) {
            catalog_drop_slice(c, 1);
        }
        shortened += compare(c);
    }
    assert_true(shortened > STEPS / 10);
    free(c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_lookup_equals_a_scan)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
