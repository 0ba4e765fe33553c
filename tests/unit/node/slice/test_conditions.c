/* Labels in a slice: what the owner chooses, what the log checks, and what a snapshot keeps. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "node/cluster/core/catalog/catalog.h"
#include "node/slice/core/leader/owner.h"
#include "node/slice/core/state/snapshot.h"
#include "proto/base/check.h"
#include "proto/model/machine_labels.h"

enum { TAG = 7, MACHINES = 6, CORES = 2, STEPS = 1500 };

/* This label needs both strings of a stored condition. */
#define LONG_KEY                                                                                   \
    "example.com/aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaz"

static const char *const label_sets[] = {"", "gpu", "gpu=a100,ssd", "gpu=h100",
                                         ("gpus=2," LONG_KEY)};
static const struct {
    const char *where;
    const char *matches; /* one letter for each label set */
} conditions[] = {
    {"gpu", "nyyyn"},           {"gpu=a100", "nnynn"}, {"gpu!=a100", "yynyy"},
    {"gpu,gpu!=h100", "nyynn"}, {"gpu=a10", "nnnnn"},  {LONG_KEY, "nnnny"},
};

static const struct owner_now now = {.boot_ms = 1000, .wall_ms = INT64_C(1800000000000)};
static struct owner *owner;
static struct catalog *catalog;
static uint64_t term;

static void commit(void)
{
    static uint8_t batch[SLICE_BATCH_BYTES_MAX];
    uint64_t seq = slice_totals(owner_state(owner))->seq;
    struct event event;

    for (size_t size; (size = owner_next_batch(owner, now, batch, sizeof batch)) > 0;) {
        assert_int_equal(owner_apply(owner, batch, size, NULL), FLY_OK);
    }
    while (owner_event(owner, ++seq, &event)) {
        assert_int_equal(catalog_apply(catalog, &event), FLY_OK);
    }
}

/* Another leader continues from a snapshot. */
static void take_over(void)
{
    const struct owner_config config = {.slice = {.machines_max = MACHINES, .records_max = STEPS},
                                        .tag = TAG,
                                        .root_tag = TAG,
                                        .flights_max = 16,
                                        .earmark_life_ms = SLICE_EARMARK_LIFE_MS,
                                        .events_max = 64,
                                        .events_bytes_max = 16384,
                                        .boot = ++term};
    struct owner *next = owner_init(calloc(1, owner_size(&config)), &config);

    if (owner != NULL) {
        const struct slice_view *view = slice_view_take(owner_state(owner));
        uint8_t *bytes = malloc(snapshot_size_max(view));
        const size_t size = snapshot_encode(view, bytes, snapshot_size_max(view));
        assert_int_equal(snapshot_decode(owner_state(next), bytes, size, NULL), FLY_OK);
        assert_int_equal(slice_memory_used(owner_state(next)),
                         slice_memory_used(owner_state(owner)));
        assert_false(slice_totals(owner_state(next))->series);
        free(bytes);
        free(owner);
    }
    owner = next;
    owner_lead(owner, term, 42, now);
    commit();
}

static struct owner_answer ask(struct owner_call call)
{
    struct owner_answer answer;

    owner_call(owner, &call, now);
    commit();
    assert_true(owner_next_answer(owner, &answer));
    return answer;
}

static void change(enum owner_machine_change what, unsigned machine, const char *labels)
{
    struct machine_details details = {.address = {(char)('A' + machine)}};
    const struct owner_call call = {.kind = OWNER_MACHINE,
                                    .machine_change = what,
                                    .name = {(char)('a' + machine)},
                                    .region = "SIN",
                                    .cores = CORES,
                                    .memory_bytes = UINT64_C(1) << 40,
                                    .details = &details};

    (void)fly_copy_string(details.labels, sizeof details.labels, labels);
    assert_int_equal(ask(call).code, OWNER_DONE_OK);
}

static struct owner_call launch_of(unsigned number, const char *where)
{
    struct owner_call call = {.kind = OWNER_OPEN,
                              .subject = "ada",
                              .region = "SIN",
                              .cores = 1,
                              .memory_bytes = 1000000,
                              .not_with = "db",
                              .commit = true};
    char key[16];

    (void)snprintf(key, sizeof key, "key-%u", number);
    assert_true(key_from_text(key, &call.key));
    (void)fly_copy_string(call.where, sizeof call.where, where);
    return call;
}

static int setup(void **state)
{
    const struct catalog_config config = {.regions_max = 1, .machines_max = MACHINES};

    (void)state;
    catalog = catalog_init(calloc(1, catalog_size(&config)), &config);
    take_over();
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    free(catalog);
    free(owner);
    owner = NULL;
    return 0;
}

static void test_syntax(void **state)
{
    static const char *const bad[] = {"",
                                      "gpu=",
                                      "=a",
                                      "gpu!",
                                      "gpu!=",
                                      "!gpu",
                                      "a==b",
                                      "a,",
                                      "a b",
                                      "a>3",
                                      (LONG_KEY "=" LONG_KEY)};
    char labels[FLY_MACHINE_LABELS_SIZE];
    char where[FLY_WHERE_SIZE] = "";

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(bad); i++) {
        assert_int_equal(where_add_conditions(where, bad[i], NULL), FLY_INVALID_ARGUMENT);
    }
    assert_int_equal(where_parse("ssd,rack!=3,gpus,gpu,ssd", where, NULL), FLY_OK);
    assert_string_equal(where, "gpu,gpus,rack!=3,ssd");
    assert_null(machine_labels_parse(" ssd gpu=a100; role=,ssd", labels));
    assert_string_equal(labels, "gpu=a100,role,ssd");
    assert_non_null(machine_labels_parse("ssd = {x} a!=b", labels));
    assert_string_equal(labels, "ssd");
    assert_non_null(machine_labels_parse(LONG_KEY "1 " LONG_KEY "2 " LONG_KEY "3", labels));
    assert_string_equal(labels, LONG_KEY "1," LONG_KEY "2");
}

static bool is_rack(const void *user, const char *key)
{
    (void)user;
    return strcmp(key, "rack") == 0;
}

static void test_name_as_key(void **state)
{
    static const struct {
        const char *where;
        const char *labels; /* of the machine pi-1 */
        bool matches;
        const char *logged;
    } rows[] = {
        {"name=pi-1,rack", "rack=1", true, "rack"},
        {"name=PI-1", "", true, ""},
        {"name=pi", "", false, NULL},
        {"name=pi-10", "", false, NULL},
        {"name!=pi-1", "", false, NULL},
        {"name!=pi-2", "", true, "name!=pi-2"},
        {"name", "", false, NULL},
        {"name=pi-1", "name=left", false, NULL},
        {"name!=pi-1,name=left", "name=left", true, "name!=pi-1,name=left"},
    };
    char text[FLY_WHERE_SIZE];

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        assert_int_equal(where_matches(rows[i].where, rows[i].labels, "pi-1"), rows[i].matches);
        if (rows[i].matches) {
            where_for_log(rows[i].where, rows[i].labels, text);
            assert_string_equal(text, rows[i].logged);
            assert_true(where_matches_labels(text, rows[i].labels));
        }
    }
    /* An entry of an earlier release may have put such a VM on that very machine. */
    assert_true(where_matches_labels("name!=pi-1", ""));
    assert_false(where_matches_labels("name=pi-1", ""));
    assert_string_equal(where_unknown_keys("a!=1,a!=2,b,name!=x,rack=3", is_rack, NULL, text),
                        "a,b");
}

static void test_before_the_node_serves(void **state)
{
    (void)state;
    change(OWNER_MACHINE_ADD, 0, "gpu=a100");
    assert_int_equal(ask(launch_of(1, "gpu!=a100")).status, FLY_UNAVAILABLE);
    const struct owner_answer apart = ask(launch_of(2, ""));
    assert_int_equal(apart.code, OWNER_VM);
    assert_string_equal(apart.vm.conditions.not_with, "");
    take_over();
    assert_false(owner_stores_conditions(owner));

    owner_allow_formats(owner);
    owner_await_labels(owner, true);
    assert_int_equal(ask(launch_of(1, "gpu!=a100")).status, FLY_UNAVAILABLE);
    assert_true(ask(launch_of(2, "")).replayed);
}

static void test_label_changes_during_a_hold(void **state)
{
    struct owner_call call = launch_of(1, "gpu");

    (void)state;
    owner_allow_formats(owner);
    change(OWNER_MACHINE_ADD, 0, "gpu");
    call.commit = false;
    call.earmark = ask(call).earmark;
    change(OWNER_MACHINE_DESCRIBE, 0, "ssd");
    call.kind = OWNER_COMMIT;
    assert_int_equal(ask(call).status, FLY_ABORTED);
    assert_int_equal(slice_totals(owner_state(owner))->vms_started, 0);
}

struct model {
    uint64_t set[MACHINES];
    unsigned used[MACHINES];
    struct vm vms[MACHINES * CORES];
    unsigned count;
};

static void check_launch(struct model *m, unsigned step, uint64_t condition)
{
    const struct catalog_wish wish = {.where = conditions[condition].where, .cores = 1};
    unsigned matching = 0;
    bool room = false;

    for (unsigned i = 0; i < MACHINES; i++) {
        const bool matches = conditions[condition].matches[m->set[i]] == 'y';
        matching += matches;
        room = room || (matches && m->used[i] < CORES);
    }
    assert_int_equal(catalog_region_match(catalog, "SIN", &wish), room ? CATALOG_MATCH_FITS
                                                                  : matching > 0
                                                                      ? CATALOG_MATCH_FULL
                                                                      : CATALOG_NO_MATCH);
    const struct owner_answer a = ask(launch_of(step, wish.where));
    assert_int_equal(a.code, room ? OWNER_VM : OWNER_ELSEWHERE);
    if (!room) {
        assert_int_equal(a.room.machines, matching);
        return;
    }
    const int machine = a.vm.machine[0] - 'a';
    assert_int_equal(conditions[condition].matches[m->set[machine]], 'y');
    assert_int_equal(a.vm.machine_address[0], 'A' + machine);
    assert_string_equal(a.vm.conditions.where, wish.where);
    m->used[machine]++;
    m->vms[m->count++] = a.vm;
}

static void check_destroy(struct model *m, struct vm *vm)
{
    struct vm stored;

    assert_true(owner_vm_at(owner, slice_vm_find(owner_state(owner), vm->id), &stored));
    assert_string_equal(stored.conditions.where, vm->conditions.where);
    assert_string_equal(stored.conditions.not_with, "db");
    assert_int_equal(ask((struct owner_call){.kind = OWNER_DESTROY, .vm = vm->id}).code, OWNER_VM);
    m->used[vm->machine[0] - 'a']--;
    *vm = m->vms[--m->count];
}

static void test_against_model(void **state)
{
    struct model m = {.count = 0};
    struct fly_rng rng;

    (void)state;
    fly_rng_seed(&rng, 1);
    owner_allow_formats(owner);
    for (unsigned i = 0; i < MACHINES; i++) {
        change(OWNER_MACHINE_ADD, i, "");
    }
    for (unsigned step = 0; step < STEPS; step++) {
        const uint64_t choice = fly_rng_below(&rng, 30);
        const unsigned machine = (unsigned)fly_rng_below(&rng, MACHINES);
        if (choice == 0) {
            take_over();
        } else if (choice < 8) {
            const bool replaces = choice < 4 && m.used[machine] == 0;
            m.set[machine] = fly_rng_below(&rng, FLY_ARRAY_COUNT(label_sets));
            if (replaces) {
                change(OWNER_MACHINE_REMOVE, machine, "");
            }
            change(replaces ? OWNER_MACHINE_ADD : OWNER_MACHINE_DESCRIBE, machine,
                   label_sets[m.set[machine]]);
        } else if (choice < 16 && m.count > 0) {
            check_destroy(&m, &m.vms[fly_rng_below(&rng, m.count)]);
        } else {
            check_launch(&m, step, fly_rng_below(&rng, FLY_ARRAY_COUNT(conditions)));
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_syntax),
        cmocka_unit_test(test_name_as_key),
        cmocka_unit_test_setup_teardown(test_before_the_node_serves, setup, teardown),
        cmocka_unit_test_setup_teardown(test_label_changes_during_a_hold, setup, teardown),
        cmocka_unit_test_setup_teardown(test_against_model, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
