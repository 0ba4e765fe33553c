/* entry: every command through its bytes and back; what is cut, newer or foreign is refused. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "node/slice/core/base/entry.h"
#include "proto/base/rng.h"

static struct fly_key some_key(void)
{
    struct fly_key key;
    const uint8_t random[FLY_KEY_RANDOM_SIZE] = {1, 2, 3, 4, 5, 6};

    key_mint(&key, 0xabcdef, 1700000000, random);
    return key;
}

static struct command some_command(enum command_type type)
{
    struct command c = {.type = type};

    switch (type) {
    case COMMAND_FOUND:
        c.tag = 0xabcdef;
        c.incarnation = 77;
        c.machines_max = 100;
        c.records_max = 1000;
        return c;
    case COMMAND_LEAD:
        c.term = 9;
        return c;
    case COMMAND_MACHINE_ADD:
        memcpy(c.region, "SIN", 4);
        c.cores = 32;
        c.memory_bytes = 2000000000000;
        memcpy(c.name, "sin-01", 7);
        return c;
    case COMMAND_MACHINE_RESIZE:
        c.cores = 64;
        c.memory_bytes = 4;
        memcpy(c.name, "sin-01", 7);
        return c;
    case COMMAND_MACHINE_REMOVE:
    case COMMAND_MACHINE_CORDON:
    case COMMAND_MACHINE_UNCORDON:
        memcpy(c.name, "sin-01", 7);
        return c;
    case COMMAND_LOSS:
        c.incarnation = 77;
        c.seq = 812;
        c.margin = 99;
        return c;
    case COMMAND_MEMORY:
        c.memory_bytes = 512000000;
        c.whole_max = 131072;
        return c;
    case COMMAND_SERIES:
        return c;
    case COMMAND_CLOCK:
        c.skipped = (struct skipped_time){.ms = 864000000, .last_vm = 7, .last_job = 9};
        return c;
    case COMMAND_EXTEND:
    case COMMAND_RENEW:
    case COMMAND_LENGTHEN:
    case COMMAND_KEEP:
        c.vm = 1234567;
        c.ttl_s = 60;
        return c;
    case COMMAND_TERMED:
        c = some_command(COMMAND_CONDITIONAL);
        c.terms = (struct vm_terms){.reserved = true,
                                    .lease_s = 60,
                                    .devices.kinds = {{"fpga", 1, 1, 0}, {"gpu", 2, 3, 0}}};
        memcpy(c.by, "root", 5);
        return c;
    case COMMAND_DATED:
        c = some_command(COMMAND_LAUNCH_FOR);
        c.terms = (struct vm_terms){.whole = true, .starts_s = 1800000000, .until_s = 1800003600};
        return c;
    case COMMAND_CARE:
        memcpy(c.name, "sin-01", 7);
        c.care.action = CARE_FAIL;
        c.care.lease = 0xc1a1;
        memcpy(c.care.output, "disk is busy", 13);
        return c;
    case COMMAND_MACHINE_EQUIP:
        memcpy(c.name, "sin-01", 7);
        c.terms.devices.kinds[0] = (struct device_kind){"gpu", 4, 15, 0};
        return c;
    case COMMAND_MACHINE_CORDON_NOTED:
        memcpy(c.name, "sin-01", 7);
        memcpy(c.note,
               "L\xc3\xbc"
               "fter",
               8);
        return c;
    case COMMAND_EXPLAINED:
        c = some_command(COMMAND_REVOKE);
        memcpy(c.note, "new fans", 9);
        return c;
    case COMMAND_SHORTEN:
        c.vm = 1234567;
        c.ttl_s = 60;
        c.shorten.end_s = 1800000000;
        memcpy(c.shorten.reason, "new fans", 9);
        return c;
    case COMMAND_STAMP:
        c.stamp_ms = 1800000000123;
        return c;
    case COMMAND_UNTIL:
        c = some_command(COMMAND_EXTEND);
        c.end_s = 1800003600;
        return c;
    case COMMAND_ACCESS:
        c.vm = 1234567;
        c.access = ACCESS_OFFERED;
        memcpy(c.name, "ben", 4);
        return c;
    case COMMAND_SUCCEEDING:
        c = some_command(COMMAND_DATED);
        c.terms.predecessor = 1234567;
        return c;
    case COMMAND_PROLONG:
        c.vm = 1234567;
        c.ttl_s = 60;
        c.addition = 0xadd;
        c.most_s = 3600;
        return c;
    case COMMAND_REVOKE:
    case COMMAND_EXPIRE:
    case COMMAND_START:
    case COMMAND_DESTROY:
        c.vm = 1234567;
        return c;
    case COMMAND_WANT:
        c.vm = 1234567;
        c.turn = 3;
        c.want = VM_WANT_RESTART;
        return c;
    case COMMAND_OBSERVE:
        c.vm = 1234567;
        c.turn = 3;
        c.seq = 812;
        c.state = VM_FAILED;
        c.seen = (struct vm_seen){.restarts = 70000,
                                  .port = 20001,
                                  .exit_code = 137,
                                  .signal = 9,
                                  .reason = 1,
                                  .healthy = true};
        return c;
    case COMMAND_RUN:
    case COMMAND_LAUNCH:
    case COMMAND_LAUNCH_FOR:
    case COMMAND_BIND:
    case COMMAND_DONE:
    case COMMAND_CANCEL:
    case COMMAND_RELEASE:
        break;
    case COMMAND_LAUNCH_NEXT: /* behind that of LAUNCH_FOR */
        c = some_command(COMMAND_LAUNCH_FOR);
        c.follows = true;
        c.key = key_next(&c.key, 1);
        c.earmark = c.replaces = (struct earmark_id){.slice = 0};
        c.machine = 13;
        return c;
    case COMMAND_CONDITIONAL:
        c = some_command(COMMAND_LAUNCH_FOR);
        c.conditions = (struct vm_conditions){.where = "gpu,rack!=3", .not_with = "db"};
        return c;
    case COMMAND_MACHINE_DESCRIBE:
    case COMMAND_MACHINE_ADD_DESCRIBED:
        c = some_command(type == COMMAND_MACHINE_DESCRIBE ? COMMAND_MACHINE_CORDON
                                                          : COMMAND_MACHINE_ADD);
        c.type = type;
        c.details = (struct machine_details){.labels = "gpu=a100,ssd", .address = "10.0.0.7:22"};
        return c;
    case COMMAND_LABELLED:
        c = some_command(COMMAND_RUN);
        memcpy(c.labels, "db,prod", 8);
        return c;
    default:
        fail();
    }
    const struct earmark_id earmark = {.slice = 3, .term = 2, .boot = UINT64_MAX, .counter = 5};
    c.key = some_key();
    memcpy(c.subject, "ada", 4);
    if (type == COMMAND_RUN) {
        memset(&c.workload, 0x77, sizeof c.workload);
    }
    c.ttl_s = type == COMMAND_LAUNCH_FOR ? 3600 : 0;
    if (type == COMMAND_LAUNCH || type == COMMAND_LAUNCH_FOR || type == COMMAND_RUN ||
        type == COMMAND_BIND) {
        memset(&c.digest, 0x5a, sizeof c.digest);
        c.earmark = earmark;
        c.replaces = earmark;
        c.replaces.counter = 6;
    }
    if (type == COMMAND_LAUNCH || type == COMMAND_LAUNCH_FOR || type == COMMAND_RUN) {
        c.machine = 12;
        c.cores = 4;
        c.memory_bytes = 6000000000;
        memcpy(c.name, "web-1", 6);
    }
    if (type == COMMAND_DONE) {
        c.earmark = earmark;
    }
    if (type == COMMAND_CANCEL) {
        c.replaces = earmark;
    }
    if (type == COMMAND_DONE || type == COMMAND_RELEASE) {
        c.vm = 1234567;
    }
    return c;
}

static size_t encode_all(uint8_t *out, size_t max)
{
    const struct batch_head head = {
        .wall_ms = 1700000000456, .slice_ms = 1700000000123, .boot = 0xb007, .batch = 3};
    struct fly_writer w;

    entry_begin(&w, out, max, &head);
    for (int type = COMMAND_FOUND; type <= COMMAND_LAST; type++) {
        struct command c = some_command((enum command_type)type);
        assert_true(entry_put(&w, &c));
    }
    return entry_end(&w);
}

static enum fly_status decode_all(const uint8_t *data, size_t size, bool compare)
{
    struct fly_reader r = fly_reader_over(data, size);
    struct batch_head head;
    struct command c = {.type = 0};
    enum fly_status status = entry_head_decode(&r, &head, NULL);

    for (unsigned i = 0; status == FLY_OK && i < head.count; i++) {
        status = entry_command_decode(&r, &c, NULL);
        if (status == FLY_OK && compare) {
            struct command same = some_command((enum command_type)(i + 1));
            assert_memory_equal(&c, &same, sizeof c);
        }
    }
    return status == FLY_OK && !fly_reader_done(&r) ? FLY_DATA_LOSS : status;
}

static void test_round_trip(void **state)
{
    uint8_t data[4096];
    size_t size = encode_all(data, sizeof data);

    (void)state;
    assert_int_equal(decode_all(data, size, true), FLY_OK);
    for (size_t cut = 0; cut < size; cut++) {
        uint8_t *exact = malloc(cut > 0 ? cut : 1); /* a read past the end is seen by ASan */
        assert_non_null(exact);
        memcpy(exact, data, cut);
        assert_int_equal(decode_all(exact, cut, false), FLY_DATA_LOSS);
        free(exact);
    }
}

static void test_newer_forms_stop(void **state)
{
    uint8_t data[4096];
    size_t size = encode_all(data, sizeof data);

    (void)state;
    data[1] = ENTRY_VERSION_RESERVATIONS + 1;
    assert_int_equal(decode_all(data, size, false), FLY_UNIMPLEMENTED);
    data[1] = ENTRY_VERSION;
    data[ENTRY_HEAD_SIZE] = COMMAND_LAST + 1;
    assert_int_equal(decode_all(data, size, false), FLY_UNIMPLEMENTED);
    data[ENTRY_HEAD_SIZE] = COMMAND_FOUND;
    data[0] = 0;
    assert_int_equal(decode_all(data, size, false), FLY_DATA_LOSS);
}

static void test_a_full_batch_takes_no_more(void **state)
{
    static uint8_t data[SLICE_BATCH_BYTES_MAX];
    const struct batch_head head = {.boot = 1};
    const struct command c = some_command(COMMAND_LAUNCH);
    struct fly_writer w;
    unsigned count = 0;

    (void)state;
    entry_begin(&w, data, sizeof data, &head);
    while (entry_put(&w, &c)) {
        count++;
    }
    assert_int_equal(count, SLICE_BATCH_COMMANDS_MAX);
    struct fly_reader r = fly_reader_over(data, entry_end(&w));
    struct batch_head back;
    assert_int_equal(entry_head_decode(&r, &back, NULL), FLY_OK);
    assert_int_equal(back.count, count);
    entry_begin(&w, data, ENTRY_HEAD_SIZE + 20, &head);
    assert_false(entry_put(&w, &c)); /* does not fit: nothing is written */
    assert_int_equal(w.size, ENTRY_HEAD_SIZE);
}

static void expect_command(struct fly_reader *r, enum command_type type, const char *subject)
{
    struct command c = {.type = 0};

    assert_int_equal(entry_command_decode(r, &c, NULL), FLY_OK);
    assert_int_equal(c.type, type);
    assert_int_equal(entry_asker(&c), type == COMMAND_RELEASE);
    assert_string_equal(c.subject, subject);
}

/* Who asks stands once before all that is asked for in a row, in a command of the first release;
 * both, or neither. */
static void test_asker(void **state)
{
    static uint8_t data[SLICE_BATCH_BYTES_MAX];
    const struct batch_head head = {.boot = 1};
    const struct command filler = some_command(COMMAND_LAUNCH);
    struct command c = some_command(COMMAND_DESTROY);
    char asker[FLY_SUBJECT_SIZE] = "";
    struct batch_head read;
    struct fly_writer w;

    (void)state;
    entry_begin(&w, data, sizeof data, &head);
    for (const char *const *by = (const char *const[]){"", "bob", "bob", "", NULL}; *by; by++) {
        (void)fly_copy_string(c.subject, sizeof c.subject, *by);
        assert_true(entry_put_asked(&w, asker, &c));
    }
    struct fly_reader r = fly_reader_over(data, entry_end(&w));
    assert_int_equal(entry_head_decode(&r, &read, NULL), FLY_OK);
    assert_int_equal(read.count, 6);
    expect_command(&r, COMMAND_DESTROY, "");
    expect_command(&r, COMMAND_RELEASE, "bob");
    expect_command(&r, COMMAND_DESTROY, "");
    expect_command(&r, COMMAND_DESTROY, "");
    expect_command(&r, COMMAND_RELEASE, "");
    expect_command(&r, COMMAND_DESTROY, "");

    entry_begin(&w, data, sizeof data, &head);
    for (unsigned i = 1; i < SLICE_BATCH_COMMANDS_MAX; i++) {
        assert_true(entry_put(&w, &filler));
    }
    size_t size = w.size;
    (void)fly_copy_string(c.subject, sizeof c.subject, "bob");
    assert_false(entry_put_asked(&w, asker, &c)); /* there is room for one */
    assert_int_equal(w.size, size);
    assert_string_equal(asker, "");
    assert_true(entry_put(&w, &c));
}

/* The release of a user's key of zeros reads as that user asking for what follows. */
static void test_asker_after_key_of_zeros(void **state)
{
    static uint8_t data[SLICE_BATCH_BYTES_MAX];
    const struct command release = {.type = COMMAND_RELEASE, .subject = "ada", .vm = 1};
    const struct command destroy = {.type = COMMAND_DESTROY, .vm = 2};
    struct batch_head head = {.boot = 1};
    char asker[FLY_SUBJECT_SIZE] = "";
    struct fly_writer w;

    (void)state;
    entry_begin(&w, data, sizeof data, &head);
    assert_true(entry_put_asked(&w, asker, &release));
    assert_true(entry_put_asked(&w, asker, &destroy));
    struct fly_reader r = fly_reader_over(data, entry_end(&w));
    assert_int_equal(entry_head_decode(&r, &head, NULL), FLY_OK);
    expect_command(&r, COMMAND_RELEASE, "ada");
    expect_command(&r, COMMAND_RELEASE, "");
    expect_command(&r, COMMAND_DESTROY, "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_asker),
        cmocka_unit_test(test_asker_after_key_of_zeros),
        cmocka_unit_test(test_round_trip),
        cmocka_unit_test(test_newer_forms_stop),
        cmocka_unit_test(test_a_full_batch_takes_no_more),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
