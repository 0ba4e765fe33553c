/*
 * Fences: an owner, two nodes that follow its events, and holders that rely on their renewals. The
 * owner's log is lost, or loses its end, at a random moment.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "node/inventory/fences.h"
#include "node/ledger/core/cordons.h"
#include "node/slice/core/state/snapshot.h"

enum { TAG = 7, HEIR = 8, MACHINES = 4, SHARES = 2, STEPS = 60, LEASE_MAX_S = 90, SEEDS = 150 };

struct node {
    struct catalog *catalog;
    struct fences fences;
    struct ledger *ledger;
};

struct holder {
    uint64_t vm;      /* 0: none */
    int64_t until_ms; /* as its last answer has promised */
};

static struct world {
    struct owner_now now;
    struct fly_rng rng;
    struct owner *owner;
    uint64_t term;
    uint64_t told;
    uint32_t launches;
    struct node edge; /* sees every event */
    struct node peer; /* has just started, and asks */
    struct holder holders[MACHINES][SHARES];
} w;

static const char *const names[MACHINES] = {"m0", "m1", "m2", "m3"};

static uint32_t below(uint32_t bound)
{
    return (uint32_t)fly_rng_below(&w.rng, bound);
}

/* --- nodes --- */

static void remember(void *node, uint32_t slice, const struct catalog_machine *m)
{
    fences_remember(&((struct node *)node)->fences, slice, m, w.now.boot_ms);
}

static void node_start(struct node *n)
{
    const struct catalog_config config = {
        .regions_max = 1, .machines_max = MACHINES, .lease_unknown = remember, .user = n};

    *n = (struct node){.catalog = catalog_init(calloc(1, catalog_size(&config)), &config),
                       .ledger = ledger_create()};
}

static void node_stop(struct node *n)
{
    fences_fini(&n->fences);
    ledger_destroy(n->ledger);
    free(n->catalog);
}

static void read_machines(struct node *n)
{
    const struct slice_state *s = owner_state(w.owner);

    catalog_snapshot_begin(n->catalog, TAG);
    for (uint32_t slot = 0; slot < slice_machine_slots(s); slot++) {
        struct catalog_machine m = {.region = "SIN", .lease_s = slice_machine_at(s, slot)->lease_s};
        memcpy(m.name, slice_machine_at(s, slot)->name, sizeof m.name);
        assert_int_equal(catalog_snapshot_put(n->catalog, TAG, &m), FLY_OK);
    }
    catalog_snapshot_end(n->catalog, TAG, slice_totals(s)->seq);
}

static void raise_fence(void *user, const struct seen_lease *lease)
{
    (void)user;
    fences_raise(&w.peer.fences, w.peer.ledger, lease, w.now);
}

static void ask_edge(void)
{
    uint64_t after = 0;

    do {
        after = fences_list(&w.edge.fences, w.edge.catalog, after, 1 + below(3), w.now.boot_ms,
                            raise_fence, NULL);
    } while (after != 0);
}

static bool is_closed(const struct node *n, uint32_t slice, uint32_t machine)
{
    return cordons_cover(n->ledger, slice, (struct ledger_machine){names[machine], "SIN", ""});
}

/* --- the owner --- */

static void commit(void)
{
    static uint8_t batch[SLICE_BATCH_BYTES_MAX];
    struct event event;

    for (size_t size; (size = owner_next_batch(w.owner, w.now, batch, sizeof batch)) > 0;) {
        assert_int_equal(owner_apply(w.owner, batch, size, NULL), FLY_OK);
    }
    for (; owner_event(w.owner, w.told + 1, &event); w.told++) {
        assert_int_equal(catalog_apply(w.edge.catalog, &event), FLY_OK);
    }
}

static struct owner_answer ask(struct owner_call call)
{
    struct owner_answer answer;

    owner_call(w.owner, &call, w.now);
    commit();
    if (!owner_next_answer(w.owner, &answer)) { /* a renewal waits for others */
        assert_int_equal(call.kind, OWNER_RENEW);
        w.now.boot_ms += OWNER_GATHER_MS;
        w.now.wall_ms += OWNER_GATHER_MS;
        commit();
        assert_true(owner_next_answer(w.owner, &answer));
    }
    return answer;
}

/* An owner that does not lead yet, with a snapshot of the present one. */
static struct owner *copy_owner(void)
{
    const struct owner_config config = {.slice = {.machines_max = MACHINES, .records_max = 256},
                                        .tag = TAG,
                                        .root_tag = TAG,
                                        .flights_max = 32,
                                        .earmark_life_ms = SLICE_EARMARK_LIFE_MS,
                                        .events_max = 64,
                                        .events_bytes_max = 16384,
                                        .boot = ++w.term,
                                        .awaits_fences = true};
    struct owner *next = owner_init(calloc(1, owner_size(&config)), &config);

    if (w.owner != NULL) {
        struct slice_view *view = slice_view_take(owner_state(w.owner));
        uint8_t *bytes = malloc(snapshot_size_max(view));
        const size_t size = snapshot_encode(view, bytes, snapshot_size_max(view));
        assert_int_equal(snapshot_decode(owner_state(next), bytes, size, NULL), FLY_OK);
        slice_view_drop(owner_state(w.owner), view);
        free(bytes);
    }
    return next;
}

static void lead(struct owner *next)
{
    free(w.owner);
    w.owner = next;
    owner_allow_formats(next);
    owner_lead(next, ++w.term, 42, w.now);
    commit();
}

static void change_machine(uint32_t machine, enum owner_machine_change what)
{
    struct owner_call call = {.kind = OWNER_MACHINE,
                              .machine_change = what,
                              .region = "SIN",
                              .cores = SHARES,
                              .memory_bytes = 1 << 30};

    (void)snprintf(call.name, sizeof call.name, "%s", names[machine]);
    assert_int_equal(ask(call).code, OWNER_DONE_OK);
}

static struct owner_answer launch(uint32_t machine, uint32_t lease_s)
{
    struct owner_call call = {.kind = OWNER_OPEN,
                              .subject = "ada",
                              .region = "SIN",
                              .cores = 1,
                              .memory_bytes = 1 << 20,
                              .terms = {.lease_s = lease_s},
                              .commit = true};
    char key[16];

    (void)snprintf(call.machine, sizeof call.machine, "%s", names[machine]);
    (void)snprintf(key, sizeof key, "k%u", w.launches++);
    assert_true(key_from_text(key, &call.key));
    return ask(call);
}

static struct owner_answer renew(uint64_t vm, uint32_t lease_s)
{
    return ask((struct owner_call){.kind = OWNER_RENEW, .vm = vm, .terms = {.lease_s = lease_s}});
}

static void pass(int64_t time_ms)
{
    w.now.boot_ms += time_ms;
    w.now.wall_ms += time_ms;
    owner_tick(w.owner, w.now);
    commit();
    fences_turn(&w.peer.fences, w.peer.ledger, w.now.boot_ms);
}

static void begin(uint64_t seed)
{
    w = (struct world){.now = {.boot_ms = 1000, .wall_ms = INT64_C(1800000000000)}};
    fly_rng_seed(&w.rng, seed);
    node_start(&w.edge);
    node_start(&w.peer);
    lead(copy_owner());
    for (uint32_t i = 0; i < MACHINES; i++) {
        change_machine(i, OWNER_MACHINE_ADD);
    }
}

static void end(void)
{
    node_stop(&w.edge);
    node_stop(&w.peer);
    free(w.owner);
}

/* --- the model --- */

static void move_holder(void)
{
    const uint32_t machine = below(MACHINES);
    const uint32_t lease_s = 1 + below(LEASE_MAX_S);
    struct holder *h = &w.holders[machine][below(SHARES)];

    if (h->until_ms <= w.now.boot_ms) {
        const struct owner_answer a = launch(machine, lease_s);
        *h = (struct holder){a.vm.id, a.code == OWNER_VM ? w.now.boot_ms + lease_s * 1000LL : 0};
    } else if (below(4) == 0) {
        (void)ask((struct owner_call){.kind = OWNER_DESTROY, .vm = h->vm, .releases = true});
        *h = (struct holder){.vm = 0};
    } else {
        h->until_ms = w.now.boot_ms + (int64_t)renew(h->vm, lease_s).left_ms;
    }
}

static void play(uint32_t steps)
{
    for (uint32_t i = 0; i < steps; i++) {
        pass(below(4000));
        move_holder();
        if (below(20) == 0) {
            lead(copy_owner());
        }
        if (below(20) == 0) {
            node_stop(&w.edge);
            node_start(&w.edge);
            read_machines(&w.edge);
        }
    }
}

static bool is_in_use(uint32_t machine)
{
    bool used = false;

    for (uint32_t i = 0; i < SHARES; i++) {
        used |= w.holders[machine][i].until_ms > w.now.boot_ms;
    }
    return used;
}

/* Returns for how many seconds, in all, a holder had a machine that no log knew it to have. */
static uint32_t outlast_holders(uint32_t slice)
{
    uint32_t used = 0;

    for (int second = 0; second <= LEASE_MAX_S; second++) {
        for (uint32_t i = 0; i < MACHINES; i++) {
            assert_true(!is_in_use(i) || is_closed(&w.peer, slice, i));
            used += is_in_use(i);
        }
        pass(1000);
    }
    for (uint32_t i = 0; i < MACHINES; i++) {
        assert_false(is_closed(&w.peer, slice, i));
    }
    return used;
}

static void test_a_lost_slice_frees_no_held_machine(void **state)
{
    uint32_t used = 0;

    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        begin(seed);
        play(below(STEPS));
        if (below(2) == 0) { /* the edge may learn of the loss after the peer's question */
            catalog_drop_slice(w.edge.catalog, TAG);
            pass(below(4000));
        }
        ask_edge();
        used += outlast_holders(HEIR);
        end();
    }
    assert_true(used > SEEDS);
}

static void lose_end(struct owner *copy)
{
    const uint64_t seen = w.told;

    w.told = UINT64_MAX - 1; /* the edge follows no further event */
    lead(copy);
    const struct owner_call loss = {.kind = OWNER_LOSS, .incarnation = 42, .seq = seen + 100};
    assert_int_equal(ask(loss).code, OWNER_DONE_OK);
}

static void expect_no_launch(void)
{
    fences_review(w.peer.ledger, w.owner);
    assert_int_equal(launch(below(MACHINES), 0).status, FLY_UNAVAILABLE);
}

static void test_a_rescue_frees_no_held_machine(void **state)
{
    uint32_t used = 0;

    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        begin(seed);
        play(below(STEPS));
        struct owner *copy = copy_owner();
        play(below(STEPS));
        lose_end(copy);
        if (below(2) == 0) {
            lead(copy_owner());
        }
        if (below(2) == 0) {
            read_machines(&w.edge);
        }
        assert_true(fences_are_due(w.peer.ledger, w.owner));
        expect_no_launch();
        ask_edge();
        fences_complete(w.peer.ledger, w.owner, w.now.wall_ms);
        if (below(2) == 0) {
            lead(copy_owner());
        }
        assert_false(fences_are_due(w.peer.ledger, w.owner));
        for (uint32_t i = 0; i < MACHINES; i++) {
            if (is_closed(&w.peer, TAG, i)) {
                expect_no_launch();
                change_machine(i, OWNER_MACHINE_CORDON);
            }
        }
        fences_review(w.peer.ledger, w.owner);
        assert_int_not_equal(launch(0, 0).code, OWNER_REFUSED);
        used += outlast_holders(TAG);
        end();
    }
    assert_true(used > SEEDS);
}

/* --- single cases --- */

static void test_only_a_longer_lease_has_an_event(void **state)
{
    struct event event;

    (void)state;
    begin(1);
    const uint64_t vm = launch(0, 60).vm.id;
    const uint64_t started = w.told;
    assert_true(owner_event(w.owner, started, &event));
    assert_int_equal(event.lease_s, 60);
    pass(10000);
    assert_int_equal(renew(vm, 60).left_ms, 60000);
    assert_int_equal(w.told, started);
    assert_int_equal(renew(vm, 80).left_ms, 80000);
    assert_true(owner_event(w.owner, started + 1, &event));
    assert_int_equal(event.type, EVENT_VM_CHANGED);
    assert_int_equal(event.lease_s, 80);
    end();
}

static void test_a_fence_lasts_one_lease_and_spares_other_machines(void **state)
{
    (void)state;
    begin(1);
    (void)launch(0, 60);
    (void)launch(1, 0);
    (void)launch(2, 0);
    const uint64_t vm = launch(2, 60).vm.id;
    (void)ask((struct owner_call){.kind = OWNER_DESTROY, .vm = vm, .releases = true});
    catalog_drop_slice(w.edge.catalog, TAG);
    ask_edge();
    for (uint32_t i = 0; i < MACHINES; i++) {
        assert_int_equal(is_closed(&w.peer, HEIR, i), i == 0);
    }
    pass(59999);
    ask_edge();
    assert_true(is_closed(&w.peer, HEIR, 0));
    pass(1);
    assert_false(is_closed(&w.peer, HEIR, 0));
    ask_edge();
    assert_false(is_closed(&w.peer, HEIR, 0));
    end();
}

static void test_an_admin_ends_a_fence_but_no_fence_ends_a_cordon(void **state)
{
    const struct ledger_machine machine = {"m1", "SIN", ""};

    (void)state;
    begin(1);
    assert_true(cordons_begin(w.peer.ledger, TAG, machine, (struct cordon_note){"ada", ""}, 1));
    (void)launch(0, 60);
    (void)launch(1, 60);
    ask_edge();
    assert_string_equal(cordons_note(w.peer.ledger, HEIR, "m0").author, "flylight");
    cordons_end(w.peer.ledger, HEIR, "m0", "ana", w.now.wall_ms);
    assert_false(is_closed(&w.peer, HEIR, 0));
    pass(60000);
    assert_null(cordons_fence(w.peer.ledger, HEIR, machine));
    assert_true(is_closed(&w.peer, HEIR, 1));
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_lost_slice_frees_no_held_machine),
        cmocka_unit_test(test_a_rescue_frees_no_held_machine),
        cmocka_unit_test(test_only_a_longer_lease_has_an_event),
        cmocka_unit_test(test_a_fence_lasts_one_lease_and_spares_other_machines),
        cmocka_unit_test(test_an_admin_ends_a_fence_but_no_fence_ends_a_cordon),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
