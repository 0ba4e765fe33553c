/* Which VM a host that is short of memory kills, and how it measures VMs on cgroup v1 and v2. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/platform/runtime/agent/pressure/victim.h"
#include "node/platform/runtime/keeper/oci/cgroup_memory.h"
#include "proto/base/check.h"

#define MB INT64_C(1000000)

struct row_vm {
    uint64_t reserved_mb;
    bool shares;
    uint64_t earlier_mb; /* a second ago, after a long steady time */
    uint64_t used_mb;
};

static struct victim_vm measured(uint64_t id, struct row_vm row)
{
    struct victim_vm vm = {.id = id, .reserved_bytes = row.reserved_mb * MB, .shares = row.shares};

    victim_measure(&vm, row.earlier_mb * MB, 0);
    victim_measure(&vm, row.earlier_mb * MB, 60000);
    victim_measure(&vm, row.used_mb * MB, 1000);
    return vm;
}

static void test_choice(void **state)
{
    static const struct {
        const char *what;
        struct row_vm vms[2];
        uint64_t victim; /* 0: none */
    } rows[] = {
        {"both within their reservations", {{24, true, 1, 24}, {900, false, 1, 900}}, 0},
        {"a stated size is never killed", {{100, false, 0, 101}, {24, true, 25, 25}}, 2},
        {"the larger excess", {{24, true, 300, 300}, {24, true, 200, 200}}, 1},
        {"a leak before a larger steady VM", {{24, true, 400, 400}, {24, true, 30, 200}}, 2},
        {"a small growth does not outweigh", {{24, true, 400, 400}, {24, true, 30, 60}}, 1},
        {"growth within the reservation", {{24, true, 30, 30}, {500, true, 1, 501}}, 1},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        const struct victim_vm vms[] = {measured(1, rows[i].vms[0]), measured(2, rows[i].vms[1])};
        const struct victim_vm *victim = victim_choose(vms, FLY_ARRAY_COUNT(vms));
        if ((victim != NULL ? victim->id : 0) != rows[i].victim) {
            fail_msg("%s", rows[i].what);
        }
    }
}

static void test_headroom(void **state)
{
    static const struct {
        const char *what;
        struct victim_host host;
        int64_t headroom_mb;
    } rows[] = {
        {"what the host offers", {3000 * MB, 4000 * MB, 3000 * MB}, 2000},
        {"beyond the offer", {900 * MB, 4000 * MB, 3000 * MB}, -100},
        {"other programs use the memory", {3000 * MB, 4000 * MB, 100 * MB}, -25},
        {"an unknown offer", {0, 4000 * MB, 1125 * MB}, 1000},
        {"no /proc/meminfo", {3000 * MB, 0, 0}, 2000},
    };
    const struct victim_vm vms[] = {{.used_bytes = 400 * MB}, {.used_bytes = 600 * MB}};

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        if (victim_headroom(&rows[i].host, vms, FLY_ARRAY_COUNT(vms)) != rows[i].headroom_mb * MB) {
            fail_msg("%s", rows[i].what);
        }
    }
}

static void test_page_cache_does_not_count(void **state)
{
    (void)state;
    assert_int_equal(cgroup_memory_parse(CGROUP_V1,
                                         "cache 900\nrss 1\nshmem 20\ntotal_cache 900\n"
                                         "total_rss 1\ntotal_rss_huge 1\ntotal_shmem 20\n"),
                     21);
    assert_int_equal(cgroup_memory_parse(CGROUP_V2,
                                         "anon 1\nfile 900\nkernel_stack 2\npagetables 4\n"
                                         "sec_pagetables 900\nsock 8\nshmem 16\nanon_thp 1\n"
                                         "slab_reclaimable 900\nslab_unreclaimable 32"),
                     63);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_choice),
                                       cmocka_unit_test(test_headroom),
                                       cmocka_unit_test(test_page_cache_does_not_count)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
