/* Pages of a slice's VMs against a naive look at all of them: whoever has them, and many are gone.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "node/server/handler.h"
#include "node/slice/core/leader/owner.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"

enum { TAG = 0x111111, VMS = 3000, MACHINES = 5, QUERIES = 300 };

static const char *const regions[] = {"SIN", "NRT"};
static const char *const subjects[] = {"alice", "bob", "carol"};
static const struct owner_now now = {.boot_ms = 1000, .wall_ms = INT64_C(1800000000000)};

/* Everything that waits is in the log. The answers' VM, if there is one. */
static uint64_t settle(struct owner *owner)
{
    static uint8_t batch[SLICE_BATCH_BYTES_MAX];
    struct owner_answer a;
    uint64_t vm = 0;

    for (size_t size = 0; (size = owner_next_batch(owner, now, batch, sizeof batch)) > 0;) {
        assert_int_equal(owner_apply(owner, batch, size, NULL), FLY_OK);
    }
    while (owner_next_answer(owner, &a)) {
        assert_true(a.code == OWNER_VM || a.code == OWNER_DONE_OK);
        vm = a.code == OWNER_VM ? a.vm_id : vm;
    }
    return vm;
}

static struct owner *make(struct fly_rng *rng)
{
    const struct owner_config config = {
        .slice = {.machines_max = MACHINES, .records_max = 2 * VMS, .hash_seed = 3},
        .tag = TAG,
        .root_tag = TAG,
        .flights_max = 64,
        .earmark_life_ms = 3000,
        .events_max = 64,
        .events_bytes_max = 1 << 16,
        .boot = 7,
        .seed = 5};
    struct owner *owner = owner_init(calloc(1, owner_size(&config)), &config);

    owner_lead(owner, 1, 42, now);
    (void)settle(owner);
    for (unsigned i = 0; i < MACHINES; i++) {
        struct owner_call c = {.kind = OWNER_MACHINE,
                               .machine_change = OWNER_MACHINE_ADD,
                               .cores = 65536,
                               .memory_bytes = UINT64_C(1) << 50};
        (void)snprintf(c.name, sizeof c.name, "m%u", i);
        (void)fly_copy_string(c.region, sizeof c.region, regions[i % 2]);
        owner_call(owner, &c, now);
        (void)settle(owner);
    }
    for (unsigned i = 0; i < VMS; i++) {
        struct owner_call c = {
            .kind = OWNER_OPEN, .commit = true, .cores = 1, .memory_bytes = 1000000};
        char text[32];
        (void)snprintf(text, sizeof text, "key %u", i);
        (void)snprintf(c.name, sizeof c.name, "web-%u", i % 17);
        assert_true(key_from_text(text, &c.key));
        (void)fly_copy_string(c.region, sizeof c.region, regions[fly_rng_below(rng, 2)]);
        (void)fly_copy_string(c.subject, sizeof c.subject, subjects[fly_rng_below(rng, 3)]);
        owner_call(owner, &c, now);
        struct owner_call destroy = {.kind = OWNER_DESTROY, .vm = settle(owner)};
        (void)fly_copy_string(destroy.subject, sizeof destroy.subject, c.subject);
        if (fly_rng_below(rng, 10) < (i < VMS / 2 ? 8 : 1)) { /* first hardly any are left */
            owner_call(owner, &destroy, now);
            (void)settle(owner);
        }
    }
    return owner;
}

static bool wanted(const struct vm_query *q, const struct vm *vm)
{
    return vm->number > q->after && (q->any_state || vm->state != VM_DESTROYED) &&
           (q->region == NULL || strcmp(vm->region, q->region) == 0) &&
           (q->machine == NULL || strcmp(vm->machine, q->machine) == 0) &&
           (q->name_prefix == NULL ||
            strncmp(vm->name, q->name_prefix, strlen(q->name_prefix)) == 0) &&
           (q->subject == NULL || strcmp(vm->subject, q->subject) == 0);
}

/* The next one behind `after`, looked for among all; 0: none. */
static uint64_t next_of(const struct owner *owner, uint32_t slots, const struct vm_query *q,
                        uint64_t after)
{
    uint64_t best = 0;

    for (uint32_t slot = 0; slot < slots; slot++) {
        struct vm vm;
        if (owner_vm_at(owner, slot, &vm) && vm.number > after && wanted(q, &vm) &&
            (best == 0 || vm.number < best)) {
            best = vm.number;
        }
    }
    return best;
}

static void test_pages(void **state)
{
    struct fly_rng rng;
    fly_rng_seed(&rng, 11);
    struct owner *owner = make(&rng);
    const struct slice_state *s = owner_state(owner);
    size_t found_count = 0;

    (void)state;
    for (unsigned i = 0; i < QUERIES; i++) {
        static const char *const machines[] = {"m0", "m3", "m9"};
        static const char *const names[] = {"web-1", "web-16", "x"};
        const struct vm_query q = {
            .any_state = fly_rng_below(&rng, 4) == 0,
            .region = fly_rng_below(&rng, 3) == 0 ? regions[fly_rng_below(&rng, 2)] : NULL,
            .machine = fly_rng_below(&rng, 4) == 0 ? machines[fly_rng_below(&rng, 3)] : NULL,
            .name_prefix = fly_rng_below(&rng, 4) == 0 ? names[fly_rng_below(&rng, 3)] : NULL,
            .subject = fly_rng_below(&rng, 4) == 0 ? subjects[fly_rng_below(&rng, 3)] : NULL,
            .after = fly_rng_below(&rng, 2) == 0 ? 0 : fly_rng_below(&rng, VMS + 10)};
        size_t max = 1 + fly_rng_below(&rng, 40);
        struct found_vm *found = NULL;
        size_t count = front_find_vms(s, &q, max, &found);
        uint64_t after = q.after;
        for (size_t k = 0; k < count; k++) {
            uint64_t expected = next_of(owner, slice_record_slots(s), &q, after);
            if (found[k].number != expected) {
                fail_msg("query %u: VM %zu is %llu, not %llu", i, k,
                         (unsigned long long)found[k].number, (unsigned long long)expected);
            }
            after = expected;
        }
        assert_true(count == max ||
                    (count < max && next_of(owner, slice_record_slots(s), &q, after) == 0));
        found_count += count;
        free(found);
    }
    assert_true(found_count > QUERIES);
    free(owner);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_pages)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
