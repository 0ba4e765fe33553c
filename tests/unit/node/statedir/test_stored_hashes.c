/* Hashes that are stored, or that two releases compare. No value here may ever change. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "node/cluster/core/catalog/peers.h"
#include "node/inventory/assign.h"
#include "node/line/core/demand.h"
#include "node/platform/domains/core/route.h"
#include "node/platform/standby/core/copy.h"
#include "node/slice/core/queue/work.h"
#include "proto/base/check.h"
#include "proto/base/fnv.h"
#include "proto/model/ports/process_key.h"

static void fnv_has_its_published_vectors(void **state)
{
    (void)state;
    assert_int_equal(fly_fnv32_text(FLY_FNV32_BASIS, ""), 0x811c9dc5);
    assert_int_equal(fly_fnv32_text(FLY_FNV32_BASIS, "foobar"), 0xbf9cf968);
    assert_int_equal(fly_fnv64_text(FLY_FNV64_BASIS, "a"), 0xaf63dc4c8601ec8c);
    assert_int_equal(fly_fnv64(FLY_FNV64_BASIS, "foobar", 6), 0x85944171f73967e8);
}

static void a_byte_above_127_is_unsigned(void **state)
{
    (void)state;
    assert_int_equal(fly_fnv32_text(FLY_FNV32_BASIS, "\xc3\xa9"), 0x1e9de8c1);
    assert_int_equal(line_user_id("zo\xc3\xab"), 0xedf0b66119ba3f9c);
}

static void a_queue_keeps_its_slice(void **state)
{
    (void)state;
    assert_int_equal(work_weight("mail", 0x0a1b2c), 0xc39e020d9b928530);
}

static void a_row_keeps_its_peer(void **state)
{
    static const struct assign_peers peers = {.slices = {1, 2, 3}, .count = 3};
    static const uint32_t slices[] = {1, 3, 3, 1, 2, 3, 1, 3};
    char name[FLY_NAME_SIZE];

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(slices); i++) {
        (void)snprintf(name, sizeof name, "gpu-%02zu", i + 1);
        assert_int_equal(assign_slice(&peers, name), slices[i]);
    }
}

static void a_long_address_keeps_its_name(void **state)
{
    char name[FLY_NAME_SIZE];

    (void)state;
    inventory_name_address(
        "lab", "rack-17.row-4.hall-b.campus-north.machines.example.internal:2222", name);
    assert_string_equal(name, "lab-rack-17-row-4-hall-b-campus-north-machines-example-b74335fa");
}

static void the_peers_file_keeps_its_sum(void **state)
{
    static const char text[] = "flylight-peers 1\nsum 90348c658c08479d\n";
    void *peers = calloc(1, peers_size());
    void *seen = calloc(1, seen_size());
    char out[sizeof text + 64];

    (void)state;
    assert_int_equal(peers_encode(peers_init(peers, 1), seen_init(seen, 1), out, sizeof out),
                     sizeof text - 1);
    assert_memory_equal(out, text, sizeof text - 1);
    free(seen);
    free(peers);
}

static void a_process_keeps_its_key(void **state)
{
    (void)state;
    assert_int_equal(process_key_of(7, "9f86d081884c7d65"), 0xcddd5b87);
}

static void volumes_keep_their_roster(void **state)
{
    char *volumes[] = {"data", "uploads"};

    (void)state;
    assert_int_equal(copy_roster(volumes, FLY_ARRAY_COUNT(volumes)), 0x7fbb64071534d479);
}

static void passwords_keep_their_digest(void **state)
{
    uint8_t salt[] = {0x01, 0x80, 0xff};
    char *exempt[] = {"/health"};
    Fly__V1__StoredRoute route = FLY__V1__STORED_ROUTE__INIT;
    Fly__V1__StoredRoute *routes[] = {&route};
    Fly__V1__DomainRecord record = FLY__V1__DOMAIN_RECORD__INIT;

    (void)state;
    route.salt = (ProtobufCBinaryData){sizeof salt, salt};
    route.exempt_paths = exempt;
    route.n_exempt_paths = 1;
    record.routes = routes;
    record.n_routes = 1;
    assert_int_equal(routes_password_digest(&record), 0xe19930f82d7d3c5b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(fnv_has_its_published_vectors),
        cmocka_unit_test(a_byte_above_127_is_unsigned),
        cmocka_unit_test(a_queue_keeps_its_slice),
        cmocka_unit_test(a_row_keeps_its_peer),
        cmocka_unit_test(a_long_address_keeps_its_name),
        cmocka_unit_test(the_peers_file_keeps_its_sum),
        cmocka_unit_test(a_process_keeps_its_key),
        cmocka_unit_test(volumes_keep_their_roster),
        cmocka_unit_test(passwords_keep_their_digest),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
