/*
 * etcd: what people write for its servers and files; requests as transactions, and what they put
 * there read back; answers that are none of ours.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdlib.h>

#include "kv.pb-c.h"
#include "node/config/config.h"
#include "node/etcd/etcd.h"
#include "node/etcd/txn.h"

static void test_settings(void **state)
{
    static const struct {
        const char *etcd;
        const char *ca;
        const char *refused; /* NULL: it is fine */
    } rows[] = {
        {"", "", NULL},
        {"http://10.0.0.5:2379", "", NULL},
        {"10.0.0.5, https://etcd-2.lan:2379/,http://[fd00::5]", "", NULL},
        {"http://", "", "etcd 'http://' is not a URL such as http://10.0.0.5:2379"},
        {"fd00::5", "", "etcd 'fd00::5' is not a URL such as http://10.0.0.5:2379"},
        {"http://a:0", "", "etcd 'http://a:0' is not a URL such as http://10.0.0.5:2379"},
        {"http://a:70000", "", "etcd 'http://a:70000' is not a URL such as http://10.0.0.5:2379"},
        {"http://a/b", "", "etcd 'http://a/b' is not a URL such as http://10.0.0.5:2379"},
        {"a,,b", "", "etcd '' is not a URL such as http://10.0.0.5:2379"},
        {"a,b,c,d,e,f,g,h,i", "", "etcd: more than 8 servers"},
        {"https://a", "/nowhere/ca.pem", "/nowhere/ca.pem: No such file or directory"},
        {"", "/a", "etcd-ca, etcd-cert and etcd-key need etcd, such as https://10.0.0.5:2379"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct node_config c = {.lists_by_flag = 0};
        struct etcd_config etcd;
        struct fly_error error = {.text = ""};
        (void)snprintf(c.etcd, sizeof c.etcd, "%s", rows[i].etcd);
        (void)snprintf(c.etcd_ca, sizeof c.etcd_ca, "%s", rows[i].ca);
        enum fly_status status = config_take_etcd(&c, &etcd, &error);
        assert_int_equal(status, rows[i].refused == NULL ? FLY_OK : FLY_INVALID_ARGUMENT);
        assert_string_equal(error.text, rows[i].refused == NULL ? "" : rows[i].refused);
    }
}

/* What a request puts, as the answer to a read of it. */
static struct fly_bytes answer_with(const struct replica_ask *lead, const struct replica_ask *floor,
                                    const struct replica_ask *entry)
{
    const struct replica_ask *asks[] = {lead, floor, entry};
    Etcdserverpb__TxnRequest *requests[3];
    Etcdserverpb__TxnResponse reply = ETCDSERVERPB__TXN_RESPONSE__INIT;
    Etcdserverpb__ResponseOp ops[3];
    Etcdserverpb__ResponseOp *op_pointers[3];
    Etcdserverpb__RangeResponse ranges[3];
    Etcdserverpb__KeyValue kvs[3];
    Etcdserverpb__KeyValue *kv_pointers[3];

    for (size_t i = 0; i < 3; i++) {
        const struct fly_bytes packed = txn_pack("p/", asks[i]);
        requests[i] = etcdserverpb__txn_request__unpack(NULL, packed.size, packed.data);
        free((void *)(uintptr_t)packed.data);
        const Etcdserverpb__PutRequest *put = requests[i]->success[0]->request_put;
        kvs[i] = (Etcdserverpb__KeyValue)ETCDSERVERPB__KEY_VALUE__INIT;
        kvs[i].key = put->key;
        kvs[i].value = put->value;
        kv_pointers[i] = &kvs[i];
        ranges[i] = (Etcdserverpb__RangeResponse)ETCDSERVERPB__RANGE_RESPONSE__INIT;
        ranges[i].n_kvs = 1;
        ranges[i].kvs = &kv_pointers[i];
        ops[i] = (Etcdserverpb__ResponseOp)ETCDSERVERPB__RESPONSE_OP__INIT;
        ops[i].response_case = ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_RANGE;
        ops[i].response_range = &ranges[i];
        op_pointers[i] = &ops[i];
    }
    reply.succeeded = true;
    reply.n_responses = 3;
    reply.responses = op_pointers;
    const size_t size = etcdserverpb__txn_response__get_packed_size(&reply);
    uint8_t *out = malloc(size);
    assert_non_null(out);
    (void)etcdserverpb__txn_response__pack(&reply, out);
    for (size_t i = 0; i < 3; i++) {
        etcdserverpb__txn_request__free_unpacked(requests[i], NULL);
    }
    return (struct fly_bytes){out, size};
}

static void test_what_is_put_is_read(void **state)
{
    const struct replica_lead mine = {.term = UINT64_MAX, .boot = 0x0123456789abcdef};
    const struct replica_floor floor = {
        .index = 77, .first = 5, .size = 300000, .sum = "\1\2\3\4\5\6\7", .digest = "\377\376"};
    const struct replica_ask lead = {.kind = REPLICA_TAKE, .next = mine};
    const struct replica_ask keeps = {.kind = REPLICA_FLOOR, .lead = mine, .floor = floor};
    const struct replica_ask entry = {.kind = REPLICA_APPEND,
                                      .lead = mine,
                                      .index = UINT64_MAX - 1,
                                      .data = {(uint8_t *)"ab", 2}};
    const struct fly_bytes reply = answer_with(&lead, &keeps, &entry);
    struct txn_answer read;
    struct fly_error error;

    (void)state;
    assert_int_equal(txn_read(REPLICA_READ, 9, reply, &read, &error), FLY_OK);
    assert_int_equal(read.answer.id, 9);
    assert_true(read.answer.lead.term == mine.term && read.answer.lead.boot == mine.boot);
    assert_memory_equal(&read.answer.floor, &floor, sizeof floor);
    assert_int_equal(read.answer.entry_count, 1);
    assert_true(read.answer.entries[0].index == UINT64_MAX - 1);
    assert_int_equal(read.answer.entries[0].data.size, 2);
    txn_answer_fini(&read);
    free((void *)(uintptr_t)reply.data);
}

static void test_strangers_keys(void **state)
{
    static const uint8_t nonsense[] = {0xff, 0xff, 0xff};
    const struct replica_ask page = {
        .kind = REPLICA_PAGE, .index = 1, .data = {(uint8_t *)"not ours", 8}};
    const struct fly_bytes reply = answer_with(&page, &page, &page);
    struct txn_answer read;
    struct fly_error error;

    (void)state;
    assert_int_equal(txn_read(REPLICA_READ, 1, reply, &read, &error), FLY_DATA_LOSS);
    txn_answer_fini(&read);
    assert_int_equal(
        txn_read(REPLICA_READ, 1, (struct fly_bytes){nonsense, sizeof nonsense}, &read, &error),
        FLY_DATA_LOSS);
    txn_answer_fini(&read);
    free((void *)(uintptr_t)reply.data);
}

static unsigned count_one(void *user)
{
    (void)user;
    return 1;
}

static int dial_none(void *user, unsigned at)
{
    (void)user;
    (void)at;
    return -1;
}

static void on_closed(void *user)
{
    *(bool *)user = true;
}

/* A leader's trust in its last confirmation follows the allowance. */
static void test_slow_disks_are_no_distance(void **state)
{
    uv_loop_t loop;
    const struct etcd_config config = {
        .loop = &loop, .servers = "", .dialer = {count_one, dial_none}};
    struct etcd *etcd = NULL;
    struct fly_error error;
    bool closed = false;

    (void)state;
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(etcd_create(&etcd, &config, &error), FLY_OK);
    etcd_be_patient(etcd, 30000, 0);
    assert_int_equal(etcd_allowance_ms(etcd), 0);
    etcd_be_patient(etcd, 30000, 400);
    assert_int_equal(etcd_allowance_ms(etcd), 1600);
    assert_int_equal(etcd_patience_ms(etcd), 31600);
    etcd_close(etcd, on_closed, &closed);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_true(closed);
    assert_int_equal(uv_loop_close(&loop), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_settings), cmocka_unit_test(test_what_is_put_is_read),
        cmocka_unit_test(test_strangers_keys), cmocka_unit_test(test_slow_disks_are_no_distance)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
