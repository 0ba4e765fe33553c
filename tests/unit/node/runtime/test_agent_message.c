/*
 * message: what a node and flyagent say arrives as it was, and nothing else does; a packet carries
 * one descriptor at most.
 */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "node/platform/runtime/agent/message.h"
#include "node/platform/runtime/keeper/base/packet.h"
#include "proto/base/check.h"
#include "proto/model/workload.h"

static const struct agent_vm web = {.id = 77,
                                    .name = "web",
                                    .workload.bytes = {1, 2, 3},
                                    .cores = 2,
                                    .memory_bytes = 1 << 30,
                                    .want = VM_WANT_RUN,
                                    .turn = 3,
                                    .seq = 9,
                                    .state = VM_STARTED,
                                    .seen = {.restarts = 1, .port = 20001, .healthy = true},
                                    .age_ms = 5000};

static bool passes(const struct message *m, struct message *out)
{
    static uint8_t bytes[MESSAGE_SIZE_MAX];
    size_t size = message_encode(m, bytes);

    for (size_t less = 0; less < size; less++) {
        if (m->kind != MESSAGE_STORE && m->kind != MESSAGE_UPLOAD && m->kind != MESSAGE_ASK &&
            m->kind != MESSAGE_TOLD && message_decode((struct fly_bytes){bytes, less}, out)) {
            fail_msg("kind %d: %zu of %zu bytes pass", (int)m->kind, less, size);
        }
    }
    bytes[0]++;
    assert_false(message_decode((struct fly_bytes){bytes, size}, out)); /* another version */
    bytes[0]--;
    return message_decode((struct fly_bytes){bytes, size}, out);
}

static void test_arrives(void **state)
{
    const struct message_place place = {"SIN", "host-1", "10.0.0.1", 20000, 29999};
    const struct agent_step report = {.action = AGENT_REPORT,
                                      .vm = {.id = 77, .turn = 3, .seq = 9},
                                      .state = VM_FAILED,
                                      .seen = {.exit_code = 7, .reason = 1},
                                      .text = "exited with 7"};
    const struct fly_error error = {FLY_NOT_FOUND, "nothing of it runs here"};
    struct message out;

    (void)state;
    assert_true(passes(&(struct message){.kind = MESSAGE_BEGIN, .place = place}, &out));
    assert_memory_equal(&out.place, &place, sizeof place);
    assert_true(passes(&(struct message){.kind = MESSAGE_WANT, .step.vm = web}, &out));
    assert_string_equal(out.step.vm.name, "web");
    assert_memory_equal(&out.step.vm.workload, &web.workload, sizeof web.workload);
    assert_true(out.step.vm.id == 77 && out.step.vm.turn == 3 && out.step.vm.seq == 9);
    assert_true(out.step.vm.memory_bytes == 1 << 30 && out.step.vm.age_ms == 5000);
    assert_true(vm_seen_equal(&out.step.vm.seen, &web.seen));
    assert_true(passes(&(struct message){.kind = MESSAGE_REPORT, .step = report}, &out));
    assert_true(out.step.state == VM_FAILED && vm_seen_equal(&out.step.seen, &report.seen));
    assert_string_equal(out.step.text, report.text);
    assert_true(
        passes(&(struct message){.kind = MESSAGE_OPENED, .ticket = 5, .error = error}, &out));
    assert_true(out.ticket == 5 && out.error.status == FLY_NOT_FOUND);
    assert_string_equal(out.error.text, error.text);
    assert_true(passes(&(struct message){.kind = MESSAGE_SETTLED}, &out));
    const struct agent_upload part = {
        "ann", {{1, 2}}, 100, 7, {(const uint8_t *)"bytes", 5}, .env = {.size = 0}};
    assert_true(passes(&(struct message){.kind = MESSAGE_UPLOAD, .upload = part}, &out));
    assert_string_equal(out.upload.subject, "ann");
    assert_memory_equal(&out.upload.digest, &part.digest, sizeof part.digest);
    assert_true(out.upload.size == 100 && out.upload.offset == 7 && out.upload.bytes.size == 5);
    assert_memory_equal(out.upload.bytes.data, "bytes", 5);
    assert_true(
        passes(&(struct message){.kind = MESSAGE_UPLOADED, .have = 12, .error = error}, &out));
    assert_true(out.have == 12 && out.error.status == FLY_NOT_FOUND);
}

static void test_releases(void **state)
{
    static const uint8_t largest[AGENT_BYTES_MAX];
    struct message m = {.kind = MESSAGE_ASK,
                        .question = AGENT_FOLDER_PUT,
                        .upload = {.subject = "ann", .size = 9, .bytes = {largest, 5}}};
    struct message out;

    (void)state;
    assert_true(passes(&m, &out));
    assert_string_equal(out.upload.subject, "ann");
    assert_true(out.question == AGENT_FOLDER_PUT && out.upload.bytes.size == 5);
    memcpy(m.upload.subject, "../x", sizeof "../x");
    assert_false(passes(&m, &out));
    m.upload.bytes.size = sizeof largest;
    m.question = AGENT_LAYER_PUT;
    assert_false(passes(&m, &out));
    m.question = AGENT_STAGE;
    assert_true(passes(&m, &out) && out.upload.bytes.size == sizeof largest);
    m.kind = MESSAGE_TOLD;
    assert_true(passes(&m, &out) && out.upload.bytes.size == sizeof largest);
}

static void test_images(void **state)
{
    struct message ask = {.kind = MESSAGE_ASK,
                          .ticket = 5,
                          .question = AGENT_LAYER_PUT,
                          .upload = {.digest = {{1, 2}},
                                     .size = WORKLOAD_LAYER_MAX,
                                     .offset = 7,
                                     .bytes = {(const uint8_t *)"bytes", 5}}};
    const struct message told = {.kind = MESSAGE_TOLD,
                                 .have = 12,
                                 .comes = true,
                                 .upload.bytes = {(const uint8_t *)"more", 4}};
    struct message out;

    (void)state;
    assert_true(passes(&ask, &out));
    assert_true(out.ticket == 5 && out.question == AGENT_LAYER_PUT && out.upload.offset == 7);
    assert_true(out.upload.size == WORKLOAD_LAYER_MAX && out.upload.bytes.size == 5);
    assert_memory_equal(&out.upload.digest, &ask.upload.digest, sizeof ask.upload.digest);
    assert_memory_equal(out.upload.bytes.data, "bytes", 5);
    assert_true(passes(&told, &out));
    assert_true(out.have == 12 && out.comes && out.error.status == FLY_OK);
    assert_memory_equal(out.upload.bytes.data, "more", 4);
    ask.upload.offset = UINT64_MAX; /* a user's word: the agent only says that it does not fit */
    assert_true(passes(&ask, &out));
    ask.upload.size++;
    assert_false(passes(&ask, &out));
    ask.upload.size = 0;
    ask.question = 0;
    assert_false(passes(&ask, &out));
}

static void test_variables(void **state)
{
    static const uint8_t most[MESSAGE_STORE_MAX] = {10};
    struct message store = {.kind = MESSAGE_STORE,
                            .upload = {.subject = "ann",
                                       .size = WORKLOAD_BYTES_MAX,
                                       .bytes = {most, WORKLOAD_BYTES_MAX},
                                       .env = {most, ENV_SEALED_MAX}}};
    struct message out;

    (void)state;
    assert_true(passes(&store, &out));
    assert_int_equal(out.upload.bytes.size, WORKLOAD_BYTES_MAX);
    assert_int_equal(out.upload.env.size, ENV_SEALED_MAX);
    store.upload.size = MESSAGE_STORE_MAX + 1;
    assert_false(passes(&store, &out));
    store.upload.size = 0;
    assert_false(passes(&store, &out));
}

static void test_refused(void **state)
{
    static const uint8_t most[WORKLOAD_BYTES_MAX + 1] = {10};
    struct message bad[11];
    struct message out;

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(bad); i++) {
        bad[i] = (struct message){.kind = MESSAGE_WANT, .step.vm = web};
    }
    (void)fly_copy_string(bad[0].step.vm.name, FLY_NAME_SIZE, "../x");
    bad[1].step.vm.turn = 0;
    bad[2].step.vm.want = VM_WANT_RESTART;
    bad[3].step.vm.cores = 1025;
    bad[4].step.vm.workload = (struct fly_workload){{0}};
    bad[5].step.vm.id = UINT64_MAX;
    bad[6].step.vm.age_ms = -1;
    bad[7] =
        (struct message){.kind = MESSAGE_BEGIN, .place = {"SIN", "host-1", "/etc", 20000, 29999}};
    bad[8] = (struct message){.kind = MESSAGE_BEGIN, .place = {"SIN", "host-1", "", 22, 29999}};
    bad[9] = (struct message){.kind = MESSAGE_STORE,
                              .upload = {"ann", .size = sizeof most, .bytes = {most, sizeof most}}};
    bad[10] = (struct message){.kind = MESSAGE_UPLOAD, .upload = {"../x"}};
    for (size_t i = 0; i < FLY_ARRAY_COUNT(bad); i++) {
        if (passes(&bad[i], &out)) {
            fail_msg("%zu passes", i);
        }
    }
    bad[9].upload.size = --bad[9].upload.bytes.size;
    assert_true(passes(&bad[9], &out));
}

static void test_descriptor(void **state)
{
    static uint8_t bytes[MESSAGE_SIZE_MAX];
    int line[2];
    int pipes[2];
    int fd = -1;
    char byte = 0;

    (void)state;
    assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET, 0, line), 0);
    assert_int_equal(pipe(pipes), 0);
    assert_true(packet_send(line[0], (struct fly_bytes){(const uint8_t *)"ab", 2}, pipes[1]));
    assert_true(packet_send(line[0], (struct fly_bytes){(const uint8_t *)"c", 1}, -1));
    assert_int_equal(packet_receive(line[1], bytes, sizeof bytes, &fd), 2);
    assert_int_equal(fcntl(fd, F_GETFD), FD_CLOEXEC);
    assert_int_equal(write(fd, "x", 1), 1);
    assert_int_equal(read(pipes[0], &byte, 1), 1);
    (void)close(fd);
    assert_int_equal(packet_receive(line[1], bytes, sizeof bytes, &fd), 1);
    assert_int_equal(fd, -1);
    (void)close(line[0]);
    assert_int_equal(packet_receive(line[1], bytes, sizeof bytes, &fd), 0);
    (void)close(line[1]);
    (void)close(pipes[0]);
    (void)close(pipes[1]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_arrives),    cmocka_unit_test(test_images),
        cmocka_unit_test(test_variables),  cmocka_unit_test(test_refused),
        cmocka_unit_test(test_descriptor), cmocka_unit_test(test_releases),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
