/* owners: the address of a replica, and which replica keeps an address that two have. */
#include "tests/unit/node/net/network_fixture.h"

enum { NOW_MS = 1000 };

/* Nodes of different versions must agree, so these values never change. */
static void test_addresses_are_wire_format(void **state)
{
    static const struct {
        uint32_t host;
        uint64_t number;
        const char *address;
    } rows[] = {
        {1, 1, "172.23.235.128"},
        {1, 2, "172.23.246.99"},
        {1, 1 + PRIVATE_REPLICAS, "172.23.235.128"},
        {2, 1, "172.23.152.51"},
        {0x7a31c5, 1000, "172.23.196.176"},
        {0xffffff, VMID_NUMBER_MAX, "172.23.165.10"},
    };
    char text[PRIVATE_TEXT_SIZE];

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        const uint64_t vm = vmid_make(rows[i].host, rows[i].number);
        assert_string_equal(private_format(private_address(vm), text), rows[i].address);
    }
}

static void test_a_host_uses_every_address_before_it_repeats_one(void **state)
{
    static const uint32_t hosts[] = {1, 2, 0x7a31c5, 0xffffff};
    static bool used[PRIVATE_REPLICAS];

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(hosts); i++) {
        memset(used, 0, sizeof used);
        for (uint64_t number = 1; number <= PRIVATE_REPLICAS; number++) {
            const uint32_t index = private_address(vmid_make(hosts[i], number)) - PRIVATE_SUBNET -
                                   PRIVATE_REPLICAS_FIRST;
            assert_true(index < PRIVATE_REPLICAS && !used[index]);
            used[index] = true;
        }
    }
}

static const struct address_owner *owner_at(uint64_t vm, int64_t now_ms)
{
    (void)owners_update(&world.owners, &view, 1, now_ms);
    return owners_find(&world.owners, private_address(vm));
}

enum older { ROUTED, RELAYED, UNKNOWN, GONE };

static void test_two_replicas_with_one_address(void **state)
{
    static const struct {
        const char *what;
        enum older older;
        bool younger_loses;
    } rows[] = {
        {"the older replica keeps the address", ROUTED, true},
        {"a relayed replica has no address", RELAYED, false},
        {"nor has it one when its release has left the record", UNKNOWN, false},
        {"a destroyed replica yields", GONE, false},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        reset();
        struct process *first = add_process(add_app("eve", "wiki"), CURRENT, "web");
        const struct process *second = add_process(add_app("ann", "shop"), CURRENT, "db");
        const uint64_t older = run(first, 2);
        first->pb.subnet =
            rows[i].older == RELAYED || rows[i].older == UNKNOWN ? 0 : PRIVATE_SUBNET;
        (void)owner_at(older, NOW_MS);
        if (rows[i].older == UNKNOWN) {
            first->pb.release++;
        } else if (rows[i].older == GONE) {
            names_drop(names, 2);
        }
        (void)owner_at(older, NOW_MS);
        const uint64_t younger = put_vm(second, twin_id(1, older), VM_STARTED, true);
        const bool loses = rows[i].younger_loses;
        if (owners_outrank(&world.owners, names, younger) != loses ||
            owners_update(&world.owners, &view, 1, NOW_MS) != loses ||
            owners_update(&world.owners, &view, 2, NOW_MS) ||
            owner_at(older, NOW_MS)->vm.id != (loses ? older : younger) ||
            owners_outrank(&world.owners, names, younger) != loses ||
            owners_outrank(&world.owners, names, older) || world.owners.count != 1) {
            fail_msg("%s", rows[i].what);
        }
    }
}

static void test_a_replica_outlives_its_release_and_lingers(void **state)
{
    (void)state;
    reset();
    struct process *db = join(add_process(add_app("ann", "shop"), CURRENT, "db"), "back");
    const uint64_t vm = run(db, 1);
    assert_int_equal(owner_at(vm, NOW_MS)->gone_ms, 0);

    db->pb.release++;
    assert_string_equal(owner_at(vm, NOW_MS)->process, "db");
    assert_true(owner_at(vm, NOW_MS)->service);

    names_drop(names, 1);
    assert_int_equal(owner_at(vm, NOW_MS)->gone_ms, NOW_MS);
    assert_int_equal(owner_at(vm, NOW_MS + OWNERS_LINGER_MS - 1)->gone_ms, NOW_MS);
    assert_null(owner_at(vm, NOW_MS + OWNERS_LINGER_MS));
}

static void test_a_destroyed_vm_owns_nothing_while_its_slice_is_listed(void **state)
{
    (void)state;
    reset();
    const struct process *web = add_process(add_app("ann", "shop"), CURRENT, "web");
    assert_null(owner_at(put_vm(web, fresh_id(1), VM_DESTROYED, false), NOW_MS));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_addresses_are_wire_format),
        cmocka_unit_test(test_a_host_uses_every_address_before_it_repeats_one),
        cmocka_unit_test(test_two_replicas_with_one_address),
        cmocka_unit_test(test_a_replica_outlives_its_release_and_lingers),
        cmocka_unit_test(test_a_destroyed_vm_owns_nothing_while_its_slice_is_listed),
    };

    return cmocka_run_group_tests(tests, NULL, free_fixture);
}
