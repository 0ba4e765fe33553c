/* host_facts: what a node tells of its machine, there and back; nothing of a strange one is
 * believed beyond what fits. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "proto/base/check.h"
#include "proto/model/host/host_facts.h"
#include "proto/wire/validate.h"

static void fill_text(char *out, size_t size)
{
    memset(out, 'x', size - 1);
    out[size - 1] = '\0';
}

static void test_there_and_back(void **state)
{
    struct host_facts facts = {.cores = UINT32_MAX,
                               .load = 0.25,
                               .memory_bytes = UINT64_MAX,
                               .memory_free_bytes = UINT64_MAX,
                               .uptime_s = UINT64_MAX,
                               .disk_bytes = UINT64_MAX,
                               .disk_free_bytes = UINT64_MAX,
                               .runtime_count = HOST_RUNTIMES_MAX};
    struct host_message message;
    struct host_facts back;
    uint8_t sent[HOST_BYTES_MAX];
    uint8_t again[HOST_BYTES_MAX];

    (void)state;
    fill_text(facts.arch, sizeof facts.arch);
    fill_text(facts.model, sizeof facts.model);
    fill_text(facts.network.fault, sizeof facts.network.fault);
    fill_text(facts.network.overlap, sizeof facts.network.overlap);
    fill_text(facts.network.nat_obstacle, sizeof facts.network.nat_obstacle);
    fill_text(facts.network.nat_fix, sizeof facts.network.nat_fix);
    fill_text(facts.variant, sizeof facts.variant);
    fill_text(facts.network.carrier_fault, sizeof facts.network.carrier_fault);
    fill_text(facts.network.proxy_obstacle, sizeof facts.network.proxy_obstacle);
    fill_text(facts.builder, sizeof facts.builder);
    fill_text(facts.buildah, sizeof facts.buildah);
    fill_text(facts.firewall, sizeof facts.firewall);
    facts.network.nat = true;
    for (size_t i = 0; i < HOST_RUNTIMES_MAX; i++) {
        fill_text(facts.runtimes[i].name, sizeof facts.runtimes[i].name);
        fill_text(facts.runtimes[i].version, sizeof facts.runtimes[i].version);
    }
    host_facts_fill(&message, &facts);
    assert_in_range(fly__v1__host__get_packed_size(&message.pb), 1, HOST_BYTES_MAX);
    size_t size = fly__v1__host__pack(&message.pb, sent);
    host_facts_read(&message.pb, &back);
    host_facts_fill(&message, &back);
    assert_int_equal(fly__v1__host__pack(&message.pb, again), size);
    assert_memory_equal(again, sent, size);
    assert_memory_equal(&back.network, &facts.network, sizeof facts.network);
}

static void test_strange(void **state)
{
    static const double loads[] = {-1, 1e300, 0.0 / 0.0};
    char text[500];
    Fly__V1__HostRuntime runtime = FLY__V1__HOST_RUNTIME__INIT;
    Fly__V1__HostRuntime *runtimes[2 * HOST_RUNTIMES_MAX];
    Fly__V1__Host host = FLY__V1__HOST__INIT;
    struct host_facts facts;

    (void)state;
    fill_text(text, sizeof text);
    host.arch = host.model = runtime.name = runtime.version = text;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(runtimes); i++) {
        runtimes[i] = &runtime;
    }
    host.n_runtimes = FLY_ARRAY_COUNT(runtimes);
    host.runtimes = runtimes;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(loads); i++) {
        host.load = loads[i];
        host_facts_read(&host, &facts);
        assert_true(facts.load == 0);
    }
    assert_int_equal(strlen(facts.arch), sizeof facts.arch - 1);
    assert_int_equal(facts.runtime_count, HOST_RUNTIMES_MAX);
    assert_int_equal(strlen(facts.runtimes[0].version), sizeof facts.runtimes[0].version - 1);
}

/* Who reads a list of hosts refuses all of it for one text that is not UTF-8. */
static void test_cut_between_characters(void **state)
{
    char text[200];
    Fly__V1__Host host = FLY__V1__HOST__INIT;
    struct host_facts facts;

    (void)state;
    for (size_t before = 0; before < 3; before++) {
        memset(text, 'x', before);
        for (size_t at = before; at + 3 < sizeof text; at += 3) {
            memcpy(text + at, "€", sizeof "€");
        }
        host.model = text;
        host_facts_read(&host, &facts);
        assert_in_range(strlen(facts.model), sizeof facts.model - 3, sizeof facts.model - 1);
        assert_true(validate_utf8((const uint8_t *)facts.model, strlen(facts.model)));
    }
}

static void test_find(void **state)
{
    static const struct host_facts hosts[] = {
        {.slice = 1, .machine = "a", .runtime_count = 1, .runtimes = {{"node", "20"}}},
        {.slice = 2, .machine = "a"},
        {.slice = 2, .machine = "b"}};

    (void)state;
    assert_ptr_equal(host_facts_find(hosts, 3, 2, "a"), &hosts[1]);
    assert_ptr_equal(host_facts_find(hosts, 3, 2, "b"), &hosts[2]);
    assert_null(host_facts_find(hosts, 3, 1, "b"));
    assert_string_equal(host_facts_runtime(&hosts[0], "node"), "20");
    assert_null(host_facts_runtime(&hosts[0], "nod"));
    assert_null(host_facts_runtime(&hosts[1], "node"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_there_and_back), cmocka_unit_test(test_strange),
        cmocka_unit_test(test_cut_between_characters), cmocka_unit_test(test_find)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
