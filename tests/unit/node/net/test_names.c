/* names: whose a name is, from events and lists in any order. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "node/platform/net/proxy/names.h"
#include "proto/base/bytes.h"
#include "proto/base/rng.h"
#include "proto/model/vmid.h"

static struct names *make(void)
{
    void *memory = aligned_alloc(16, (names_size() + 15) / 16 * 16);

    assert_non_null(memory);
    memset(memory, 0, names_size());
    return names_init(memory, 7);
}

static struct event event_of(uint32_t slice, uint64_t number, uint64_t seq, enum event_type type)
{
    return (struct event){.slice = slice,
                          .seq = seq,
                          .type = (uint8_t)type,
                          .time_ms = (int64_t)(1000 * seq),
                          .vm = vmid_make(slice, number),
                          .want = VM_WANT_RUN};
}

static void start(struct names *n, uint32_t slice, uint64_t number, uint64_t seq, const char *name,
                  const char *by)
{
    struct event e = event_of(slice, number, seq, EVENT_VM_STARTED);

    e.state = VM_CREATING;
    (void)fly_copy_string(e.name, sizeof e.name, name);
    (void)fly_copy_string(e.by, sizeof e.by, by);
    assert_true(names_event(n, &e));
}

static void change(struct names *n, uint32_t slice, uint64_t number, uint64_t seq,
                   enum vm_state state, uint16_t port)
{
    struct event e = event_of(slice, number, seq, EVENT_VM_CHANGED);

    e.state = (uint8_t)state;
    e.seen = (struct vm_seen){.port = port, .healthy = state == VM_STARTED};
    (void)fly_copy_string(e.name, sizeof e.name, "shop");
    (void)fly_copy_string(e.by, sizeof e.by, "somebody");
    assert_true(names_event(n, &e));
}

static void destroy(struct names *n, uint32_t slice, uint64_t number, uint64_t seq)
{
    struct event e = event_of(slice, number, seq, EVENT_VM_DESTROYED);

    e.state = VM_DESTROYED;
    assert_true(names_event(n, &e));
}

static void put(struct names *n, uint32_t slice, uint64_t number, uint64_t seq, const char *name,
                const char *subject, uint16_t port)
{
    struct vm vm = {.id = vmid_make(slice, number),
                    .seq = seq,
                    .state = VM_STARTED,
                    .want = VM_WANT_RUN,
                    .created_ms = (int64_t)(1000 * number),
                    .seen = {.port = port, .healthy = true}};

    vm.workload.bytes[0] = 1;
    (void)fly_copy_string(vm.name, sizeof vm.name, name);
    (void)fly_copy_string(vm.subject, sizeof vm.subject, subject);
    assert_true(names_list_put(n, &vm));
}

static uint32_t copies(const struct names *n, const char *name)
{
    struct index_cursor cursor = names_find(n, name);
    uint32_t count = 0;

    while (names_next(n, name, &cursor) != NULL) {
        count++;
    }
    return count;
}

static void expect_holder(const struct names *n, const char *name, const char *subject)
{
    const struct named_vm *vm = names_holder(n, name);

    if (subject == NULL) {
        assert_null(vm);
    } else {
        assert_non_null(vm);
        assert_string_equal(vm->subject, subject);
    }
}

static void test_the_oldest_has_the_name(void **state)
{
    struct names *n = make();

    (void)state;
    expect_holder(n, "shop", NULL);
    start(n, 5, 1, 10, "shop", "ana");
    expect_holder(n, "shop", "ana"); /* its port may come */
    start(n, 9, 1, 20, "shop", "ben");
    change(n, 9, 1, 21, VM_STARTED, 20001);
    expect_holder(n, "shop", "ana");
    change(n, 5, 1, 11, VM_STARTED, 0);
    expect_holder(n, "shop", "ben");        /* it has none */
    change(n, 5, 1, 11, VM_STARTED, 20001); /* heard before */
    expect_holder(n, "shop", "ben");
    change(n, 5, 1, 12, VM_STARTED, 20001);
    expect_holder(n, "shop", "ana");
    assert_int_equal(copies(n, "shop"), 2);
    change(n, 5, 1, 13, VM_STOPPING, 0);
    expect_holder(n, "shop", "ana"); /* it keeps its port, and its name */
    change(n, 5, 1, 14, VM_STOPPED, 0);
    expect_holder(n, "shop", "ben");
    change(n, 5, 1, 12, VM_STARTED, 20001); /* an old word */
    expect_holder(n, "shop", "ben");
    destroy(n, 9, 1, 22);
    expect_holder(n, "shop", NULL);
    names_drop(n, 5);
    assert_int_equal(names_count(n), 0);
    free(n);
}

static bool is_not_in(const void *dead_slice, uint64_t vm)
{
    return vmid_tag(vm) != *(const uint32_t *)dead_slice;
}

static void test_another_copy_serves(void **state)
{
    struct names *n = make();
    const uint64_t own = vmid_make(1, 1);
    const uint32_t none = 0;
    const uint32_t second = 2;

    (void)state;
    start(n, 1, 1, 1, "shop", "ada");
    change(n, 1, 1, 2, VM_STARTED, 20001);
    start(n, 1, 2, 3, "shop", "bob");
    change(n, 1, 2, 4, VM_STARTED, 20002);
    start(n, 2, 1, 1, "shop", "ada");
    assert_false(names_other_serves(n, own, is_not_in, &none));
    change(n, 2, 1, 2, VM_STARTED, 20001);
    assert_true(names_other_serves(n, own, is_not_in, &none));
    assert_false(names_other_serves(n, own, is_not_in, &second));
    change(n, 2, 1, 3, VM_CREATING, 0);
    assert_false(names_other_serves(n, own, is_not_in, &none));
    free(n);
}

static void test_as_old(void **state)
{
    const uint64_t a = vmid_make(5, 1);
    const uint64_t b = vmid_make(9, 1);
    struct names *n = make();

    (void)state;
    start(n, 5, 1, 10, "shop", "ana");
    start(n, 9, 1, 10, "shop", "ben");
    change(n, 5, 1, 11, VM_STARTED, 1);
    change(n, 9, 1, 11, VM_STARTED, 1);
    expect_holder(n, "shop", a < b ? "ana" : "ben");
    free(n);
}

static void test_allocations(void **state)
{
    struct names *n = make();
    struct event e = event_of(5, 1, 1, EVENT_VM_STARTED);
    struct vm vm = {.id = vmid_make(5, 2), .seq = 1, .state = VM_STARTED, .name = "shop"};

    (void)state;
    e.want = 0;
    assert_true(names_event(n, &e));
    names_list_begin(n, 5);
    assert_true(names_list_put(n, &vm));
    names_list_end(n);
    assert_int_equal(names_count(n), 0);
    free(n);
}

static void test_a_list_amid_events(void **state)
{
    struct names *n = make();

    (void)state;
    start(n, 5, 1, 2, "gone", "ana");
    start(n, 9, 1, 2, "other", "ben");
    names_list_begin(n, 5);
    change(n, 5, 2, 30, VM_STOPPED, 20002); /* newer than the page that has it */
    expect_holder(n, "shop", NULL);
    destroy(n, 5, 3, 31); /* likewise */
    destroy(n, 5, 9, 33);
    put(n, 5, 2, 20, "shop", "ana", 20001);
    put(n, 5, 3, 20, "late", "ana", 20003);
    put(n, 5, 4, 20, "blog", "ana", 20004);
    start(n, 5, 5, 32, "fresh", "ana");
    names_list_end(n);
    assert_int_equal(copies(n, "gone"), 0);
    assert_int_equal(copies(n, "late"), 0);
    assert_int_equal(copies(n, "other"), 1);
    assert_int_equal(copies(n, "fresh"), 1);
    assert_int_equal(names_holder(n, "blog")->port, 20004);
    assert_int_equal(names_count(n), 4);
    free(n);
}

/* A change names the VM, as all events do; without its start nobody knows whose it is. */
static void test_half_known(void **state)
{
    struct names *n = make();
    struct event e = event_of(5, 1, 7, EVENT_VM_CHANGED);

    (void)state;
    e.state = VM_STARTED;
    e.seen = (struct vm_seen){.port = 20007, .healthy = true};
    (void)fly_copy_string(e.name, sizeof e.name, "shop");
    (void)fly_copy_string(e.by, sizeof e.by, "mallory");
    names_list_begin(n, 5);
    assert_true(names_event(n, &e));
    expect_holder(n, "shop", NULL);
    put(n, 5, 1, 6, "shop", "ana", 20001);
    names_list_end(n);
    expect_holder(n, "shop", "ana");
    assert_int_equal(names_holder(n, "shop")->port, 20007);
    free(n);
}

static void test_another_log(void **state)
{
    struct names *n = make();

    (void)state;
    start(n, 5, 1, 1000, "shop", "ana");
    names_list_begin(n, 5); /* founded anew: its events are counted from 1 */
    put(n, 5, 1, 3, "shop", "ana", 20001);
    names_list_end(n);
    assert_int_equal(names_holder(n, "shop")->seq, 3);
    free(n);
}

static void test_full(void **state)
{
    struct names *n = make();
    struct event e = event_of(5, 1, 1, EVENT_VM_STARTED);

    (void)state;
    for (uint64_t i = 1; i <= NAMES_VMS_MAX; i++) {
        e.vm = vmid_make(5, i);
        (void)snprintf(e.name, sizeof e.name, "n-%u", (unsigned)i);
        assert_true(names_event(n, &e));
    }
    e.vm = vmid_make(5, NAMES_VMS_MAX + 1);
    assert_false(names_event(n, &e));
    destroy(n, 5, 77, 2);
    assert_true(names_event(n, &e));
    assert_int_equal(names_count(n), NAMES_VMS_MAX);
    free(n);
}

static void test_a_restart_before_the_first_run(void **state)
{
    struct names *n = make();
    struct event again = event_of(5, 1, 12, EVENT_VM_CHANGED);

    (void)state;
    again.state = VM_CREATING;
    again.turn = 2;
    start(n, 5, 1, 10, "shop", "ana");
    change(n, 5, 1, 11, VM_STOPPING, 0);
    assert_true(names_event(n, &again));
    expect_holder(n, "shop", "ana");
    change(n, 5, 1, 13, VM_STARTED, 0);
    again.seq = 14;
    assert_true(names_event(n, &again));
    expect_holder(n, "shop", NULL); /* it has run without a port */
    free(n);
}

/* Against a plain array, with few names, so that they meet. */
static void test_against_an_array(void **state)
{
    enum { VMS = 64, STEPS = 20000 };
    struct naive {
        bool lives;
        bool new;
        unsigned name;
        unsigned user;
        uint64_t seq;
        bool port;
    } naive[VMS] = {0};
    struct names *n = make();
    struct fly_rng rng;

    (void)state;
    fly_rng_seed(&rng, 3);
    for (uint64_t seq = 1; seq <= STEPS; seq++) {
        uint64_t i = fly_rng_next(&rng) % VMS;
        struct naive *v = &naive[i];
        char name[8];
        char user[8];
        if (!v->lives) {
            *v = (struct naive){.lives = true,
                                .new = true,
                                .name = (unsigned)(fly_rng_next(&rng) % 6),
                                .user = (unsigned)(fly_rng_next(&rng) % 3),
                                .seq = seq};
            (void)snprintf(name, sizeof name, "n%u", v->name);
            (void)snprintf(user, sizeof user, "u%u", v->user);
            start(n, 5, i + 1, seq, name, user);
        } else if (fly_rng_next(&rng) % 2 == 0) {
            v->port = !v->port;
            v->new = false;
            change(n, 5, i + 1, seq, VM_STARTED, v->port);
        } else {
            v->lives = false;
            destroy(n, 5, i + 1, seq);
        }
        for (unsigned k = 0; k < 6; k++) {
            const struct naive *oldest = NULL;
            for (size_t j = 0; j < VMS; j++) {
                const struct naive *x = &naive[j];
                if (x->lives && (x->port || x->new) && x->name == k &&
                    (oldest == NULL || x->seq < oldest->seq)) {
                    oldest = x;
                }
            }
            (void)snprintf(name, sizeof name, "n%u", k);
            (void)snprintf(user, sizeof user, "u%u", oldest != NULL ? oldest->user : 0);
            expect_holder(n, name, oldest != NULL ? user : NULL);
        }
    }
    free(n);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_oldest_has_the_name),
        cmocka_unit_test(test_as_old),
        cmocka_unit_test(test_another_copy_serves),
        cmocka_unit_test(test_allocations),
        cmocka_unit_test(test_a_list_amid_events),
        cmocka_unit_test(test_half_known),
        cmocka_unit_test(test_another_log),
        cmocka_unit_test(test_full),
        cmocka_unit_test(test_a_restart_before_the_first_run),
        cmocka_unit_test(test_against_an_array),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
