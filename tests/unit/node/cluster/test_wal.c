/* wal: logs as etcd writes them, their ends, a new member id, and damage by chance. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/cluster/managed_etcd/wal.h"
#include "proto/base/bytes.h"
#include "proto/base/rng.h"

enum { LOG_MAX = 4096, ZEROS = 64, METADATA = 1, ENTRY = 2, STATE = 3, CRC = 4, SNAPSHOT = 5 };

struct log {
    uint8_t bytes[LOG_MAX];
    size_t size;
    uint32_t crc;
    size_t id_offset;
};

static const char *const names[] = {"d/member/wal/0-0.wal", "d/member/wal/1-9.wal"};
static char root[] = "/tmp/test_wal.XXXXXX";
static int dir = -1;

static uint32_t crc32c(uint32_t crc, const uint8_t *data, size_t size)
{
    crc = ~crc;
    for (size_t i = 0; i < 8 * size; i++) {
        crc ^= i % 8 == 0 ? data[i / 8] : 0;
        crc = crc >> 1 ^ ((crc & 1) != 0 ? 0x82f63b78 : 0);
    }
    return ~crc;
}

static size_t put_field(uint8_t *out, uint8_t tag, uint64_t value)
{
    size_t size = 0;

    out[size++] = tag;
    for (; value >= 0x80; value >>= 7) {
        out[size++] = (uint8_t)(value | 0x80);
    }
    out[size++] = (uint8_t)value;
    return size;
}

/* Returns the offset of the data. */
static size_t put_record(struct log *l, unsigned type, const uint8_t *data, size_t data_size)
{
    uint8_t *record = l->bytes + l->size + 8;
    size_t size = put_field(record, 0x08, type);

    l->crc = crc32c(l->crc, data, data_size);
    size += put_field(record + size, 0x10, l->crc);
    size += data_size > 0 ? put_field(record + size, 0x1a, data_size) : 0;
    const size_t offset = l->size + 8 + size;
    memcpy(record + size, data, data_size);
    size += data_size;
    const uint64_t padding = (8 - size % 8) % 8;
    fly_store_u64(record - 8, size | (padding != 0 ? (0x80 | padding) << 56 : 0));
    l->size += 8 + size + padding;
    return offset;
}

static struct log make_log(uint64_t id, uint64_t commit)
{
    struct log l = {.size = 0};
    uint8_t data[300] = {0};

    (void)put_record(&l, CRC, data, 0);
    size_t size = put_field(data, 0x08, id);
    size += put_field(data + size, 0x10, UINT64_MAX / 3);
    l.id_offset = put_record(&l, METADATA, data, size) + 1;
    for (uint64_t i = commit - 2; i <= commit; i++) {
        (void)put_record(&l, ENTRY, data, 20 + 130 * (i % 3));
        size = put_field(data, 0x08, 2);
        size += put_field(data + size, 0x10, id);
        size += put_field(data + size, 0x18, i);
        (void)put_record(&l, STATE, data, size);
    }
    l.size += ZEROS;
    return l;
}

static void store(const char *name, const struct log *l)
{
    const int fd = openat(dir, name, O_WRONLY | O_CREAT | O_TRUNC, 0600);

    assert_int_equal(write(fd, l->bytes, l->size), l->size);
    (void)close(fd);
}

static struct log load(const char *name)
{
    const int fd = openat(dir, name, O_RDONLY);
    struct log l = {.size = 0};

    l.size = (size_t)read(fd, l.bytes, sizeof l.bytes);
    (void)close(fd);
    return l;
}

static void test_the_end_is_that_of_the_last_file(void **state)
{
    const struct log older = make_log(UINT64_MAX, 9);
    const struct log newer = make_log(UINT64_MAX, 70000);

    (void)state;
    store(names[0], &older);
    store(names[1], &newer);
    assert_int_equal(wal_read_end(dir, "d").commit, 70000);
    assert_true(wal_read_end(dir, "d").written_ms > 0);
    assert_int_equal(wal_read_end(dir, "none").commit, 0);
}

static void test_a_new_id_changes_no_checksum(void **state)
{
    struct fly_rng rng;
    struct fly_error error;

    (void)state;
    fly_rng_seed(&rng, 1);
    for (int run = 0; run < 20; run++) {
        const struct log before = make_log(fly_rng_next(&rng) >> run | UINT64_C(1) << 43, 9);
        const size_t at = before.id_offset;
        store(names[0], &before);
        store(names[1], &before);
        assert_int_equal(wal_change_member_id(dir, "d", &error), FLY_OK);
        store(names[1], &before); /* as after an interruption */
        assert_int_equal(wal_change_member_id(dir, "d", &error), FLY_OK);

        const struct log after = load(names[0]);
        assert_memory_equal(after.bytes, load(names[1]).bytes, before.size);
        assert_memory_not_equal(after.bytes + at, before.bytes + at, 7);
        assert_memory_equal(after.bytes, before.bytes, at);
        assert_memory_equal(after.bytes + at + 7, before.bytes + at + 7, before.size - at - 7);
        assert_int_equal(crc32c(0, after.bytes, after.size), crc32c(0, before.bytes, before.size));
        for (size_t i = at; i < at + 7; i++) {
            assert_int_equal(after.bytes[i] & 0x80, before.bytes[i] & 0x80);
        }
    }
    struct log leading_zeros = make_log(UINT64_C(1) << 43, 9);
    leading_zeros.bytes[leading_zeros.id_offset + 6] = 0;
    store(names[0], &leading_zeros);
    store(names[1], &leading_zeros);
    assert_int_equal(wal_change_member_id(dir, "d", &error), FLY_OK);

    const struct log short_id = make_log(5, 9);
    store(names[0], &short_id);
    assert_int_equal(wal_change_member_id(dir, "d", &error), FLY_FAILED_PRECONDITION);
    assert_memory_equal(load(names[0]).bytes, short_id.bytes, short_id.size);
    assert_int_equal(wal_change_member_id(dir, "none", &error), FLY_FAILED_PRECONDITION);
}

static void test_a_damaged_log_keeps_its_size_and_ends_no_later(void **state)
{
    struct fly_rng rng;
    struct fly_error error;

    (void)state;
    fly_rng_seed(&rng, 2);
    (void)unlinkat(dir, names[1], 0);
    for (int run = 0; run < 300; run++) {
        struct log l = make_log(UINT64_MAX, 500);
        l.size = fly_rng_below(&rng, l.size);
        store(names[0], &l);
        const uint64_t commit = wal_read_end(dir, "d").commit;
        assert_true(commit == 0 || (commit >= 498 && commit <= 500));

        l.bytes[fly_rng_below(&rng, 64)] = (uint8_t)fly_rng_next(&rng);
        store(names[0], &l);
        (void)wal_read_end(dir, "d");
        (void)wal_change_member_id(dir, "d", &error);
        assert_int_equal(load(names[0]).size, l.size);
        (void)wal_commit_all(dir, "d", &error);
    }
}

/* --- the commit index --- */

enum { MEMBER = 77, VOTE = 5 };

static void put_state(struct log *l, uint64_t term, uint64_t vote, uint64_t commit)
{
    uint8_t data[40];
    size_t size = put_field(data, 0x08, term);

    size += put_field(data + size, 0x10, vote);
    size += put_field(data + size, 0x18, commit);
    (void)put_record(l, STATE, data, size);
}

/* `removed`: the member that the entry removes; 0: it is an ordinary entry. */
static void put_entry(struct log *l, uint64_t term, uint64_t index, uint64_t removed)
{
    uint8_t data[700];
    size_t size = put_field(data, 0x08, removed != 0);

    memset(data + size, 'x', sizeof data - size);
    size += put_field(data + size, 0x10, term);
    size += put_field(data + size, 0x18, index);
    size += put_field(data + size, 0x22, 600);
    size_t at = size + put_field(data + size, 0x08, UINT64_MAX);
    at += put_field(data + at, 0x10, 1);
    (void)put_field(data + at, 0x18, removed != 0 ? removed : MEMBER);
    (void)put_record(l, ENTRY, data, size + 600);
}

/* A file in term 2 that has committed index 10. */
static struct log begin_log(uint32_t crc)
{
    struct log l = {.crc = crc};
    uint8_t data[10] = {0};

    (void)put_record(&l, CRC, data, 0);
    (void)put_record(&l, METADATA, data, put_field(data, 0x08, MEMBER));
    put_state(&l, 2, VOTE, 10);
    return l;
}

static void store_with_zeros(const char *name, struct log l)
{
    l.size = LOG_MAX;
    store(name, &l);
}

/* The last file is `sound` with one more state, also after a second call. */
static void expect_commit(struct log sound, uint64_t term, uint64_t vote, uint64_t commit)
{
    struct fly_error error;

    put_state(&sound, term, vote, commit);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(wal_commit_all(dir, "d", &error), FLY_OK);
        assert_memory_equal(load(names[1]).bytes, sound.bytes, LOG_MAX);
    }
}

static void test_the_last_entry_is_committed(void **state)
{
    struct log l = begin_log(0);

    (void)state;
    (void)unlinkat(dir, names[0], 0);
    put_entry(&l, 2, 11, 0);
    put_entry(&l, 2, 12, MEMBER + 1);
    store_with_zeros(names[1], l);
    expect_commit(l, 2, VOTE, 12);

    put_entry(&l, 2, 13, MEMBER); /* etcd would exit */
    put_entry(&l, 2, 14, 0);
    store_with_zeros(names[1], l);
    expect_commit(l, 2, VOTE, 12);

    put_entry(&l, 3, 13, 0); /* a later leader's entry replaces both */
    store_with_zeros(names[1], l);
    expect_commit(l, 3, 0, 13);

    const struct log next = begin_log(l.crc);
    store(names[0], &l);
    store_with_zeros(names[1], next);
    expect_commit(next, 3, 0, 13);

    uint8_t snapshot[4] = {0x08, 12, 0x10, 4}; /* from a later leader, so entry 13 is stale */
    struct fly_error error;
    (void)unlinkat(dir, names[0], 0);
    (void)put_record(&l, SNAPSHOT, snapshot, sizeof snapshot);
    store(names[1], &l);
    assert_int_equal(wal_commit_all(dir, "d", &error), FLY_OK);
    assert_int_equal(load(names[1]).size, l.size);
}

static void test_a_torn_entry_is_dropped_and_damage_is_refused(void **state)
{
    struct log sound = begin_log(0);
    struct fly_error error;

    (void)state;
    (void)unlinkat(dir, names[0], 0);
    put_entry(&sound, 2, 11, 0);
    char broken[64];
    (void)snprintf(broken, sizeof broken, "%s.%zu.broken", names[1], sound.size);
    struct log whole = sound;
    put_entry(&whole, 2, 12, 0);
    put_entry(&whole, 2, 13, 0);
    for (size_t size = sound.size; size < sound.size + 600; size += 37) {
        struct log cut = whole;
        cut.size = size;
        store(names[1], &cut);
        expect_commit(sound, 2, VOTE, 11);
    }
    struct log torn = whole;
    memset(torn.bytes + 1024, 0, 512);
    store_with_zeros(names[1], torn);
    assert_int_equal(unlinkat(dir, broken, 0), 0);
    expect_commit(sound, 2, VOTE, 11);
    assert_memory_equal(load(broken).bytes, torn.bytes, LOG_MAX);
    assert_int_equal(unlinkat(dir, broken, 0), 0);

    whole.bytes[sound.size + 300] ^= 1;
    store(names[1], &whole);
    assert_int_equal(wal_commit_all(dir, "d", &error), FLY_FAILED_PRECONDITION);
    assert_int_equal(load(names[1]).size, whole.size);
    assert_memory_equal(load(names[1]).bytes, whole.bytes, whole.size);
    assert_int_equal(wal_commit_all(dir, "none", &error), FLY_FAILED_PRECONDITION);
}

int main(void)
{
    static const char *const directories[] = {"d", "d/member", "d/member/wal"};
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_end_is_that_of_the_last_file),
        cmocka_unit_test(test_a_new_id_changes_no_checksum),
        cmocka_unit_test(test_the_last_entry_is_committed),
        cmocka_unit_test(test_a_torn_entry_is_dropped_and_damage_is_refused),
        cmocka_unit_test(test_a_damaged_log_keeps_its_size_and_ends_no_later)};

    dir = mkdtemp(root) != NULL ? open(root, O_RDONLY | O_DIRECTORY) : -1;
    for (size_t i = 0; i < 3; i++) {
        (void)mkdirat(dir, directories[i], 0700);
    }
    const int failed = cmocka_run_group_tests(tests, NULL, NULL);
    (void)unlinkat(dir, names[0], 0);
    for (size_t i = 3; i-- > 0;) {
        (void)unlinkat(dir, directories[i], AT_REMOVEDIR);
    }
    (void)rmdir(root);
    return failed;
}
