/* What the agent reads and writes: keepers' states, vm.json, and workloads in the state folder. */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>
#include <sodium.h>

#include "node/platform/runtime/agent/agent_parts.h"
#include "node/platform/runtime/keeper/base/state.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/model/workload.h"

#define BOOT "\",\"since_ms\":1,\"boot_id\":\"here\""

static void test_states(void **state)
{
    static const struct {
        const char *line;
        struct agent_folder is;
    } rows[] = {
        {"{\"turn\":2,\"state\":\"started\",\"healthy\":true,\"restarts\":1,\"reason\":\"" BOOT "}",
         {.turn = 2, .state = VM_STARTED, .seen = {.restarts = 4, .port = 20001, .healthy = true}}},
        {"{\"turn\":3,\"state\":\"creating\",\"healthy\":false,\"restarts\":1,\"reason\":\"" BOOT
         ",\"exit_code\":7}",
         {.turn = 3, .state = VM_CREATING, .seen = {.restarts = 1, .port = 20001, .exit_code = 7}}},
        {"{\"turn\":2,\"state\":\"failed\",\"healthy\":false,\"restarts\":0,\"reason\":\"" BOOT "}",
         {.turn = 2,
          .state = VM_FAILED,
          .seen = {.restarts = 3, .port = 20001, .reason = FLY__V1__VM_REASON__VM_REASON_RUNTIME}}},
        {"{\"turn\":2,\"state\":\"failed\",\"healthy\":false,\"restarts\":0,\"reason\":"
         "\"killed: over its 1 GB of memory" BOOT ",\"signal\":9}",
         {.turn = 2,
          .state = VM_FAILED,
          .seen = {.restarts = 3,
                   .port = 20001,
                   .signal = 9,
                   .reason = FLY__V1__VM_REASON__VM_REASON_MEMORY}}},
        {"{\"turn\":2,\"state\":\"started\",\"healthy\":true,\"restarts\":0,\"reason\":\"its disk "
         "is full: 1 GB" BOOT "}",
         {.turn = 2,
          .state = VM_STARTED,
          .seen = {.restarts = 3,
                   .port = 20001,
                   .healthy = true,
                   .reason = FLY__V1__VM_REASON__VM_REASON_DISK}}},
        {"{\"turn\":2,\"state\":\"failed\",\"healthy\":false,\"restarts\":0,\"reason\":\"ended "
         "with 2: it wants more processes than its 9" BOOT ",\"exit_code\":2}",
         {.turn = 2,
          .state = VM_FAILED,
          .seen = {.restarts = 3,
                   .port = 20001,
                   .exit_code = 2,
                   .reason = FLY__V1__VM_REASON__VM_REASON_PROCESSES}}},
        {"{\"turn\":2,\"state\":\"started\",\"healthy\":false,\"restarts\":0,\"reason\":\"no "
         "answer" BOOT "}",
         {.turn = 2,
          .state = VM_STARTED,
          .seen = {.restarts = 3,
                   .port = 20001,
                   .reason = FLY__V1__VM_REASON__VM_REASON_UNHEALTHY}}},
    };
    const struct vm_file file = {.turn = 2, .restarts = 3, .host_port = 20001};

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct agent_folder got = {.there = true};
        if (!vm_state_decode(rows[i].line, &file, "here", &got)) {
            fail_msg("row %zu is not read", i);
        }
        assert_int_equal(got.turn, rows[i].is.turn);
        assert_int_equal(got.state, rows[i].is.state);
        if (!vm_seen_equal(&got.seen, &rows[i].is.seen)) {
            fail_msg("row %zu: port %u, restarts %u, exit %u, signal %u, reason %u", i,
                     got.seen.port, got.seen.restarts, got.seen.exit_code, got.seen.signal,
                     got.seen.reason);
        }
        assert_true(got.there && !got.past);
        assert_true(vm_state_decode(rows[i].line, &file, "there", &got));
        assert_true(got.past);
    }
    struct agent_folder got = {.turn = 9};
    assert_false(vm_state_decode("{\"ok\":true}", &file, "here", &got)); /* a command's answer */
    assert_false(vm_state_decode("{\"turn\":", &file, "here", &got));
    assert_int_equal(got.turn, 9);
}

static uint8_t reason_after(struct life_end end, const char *words)
{
    struct life life = {.state = LIFE_STARTED, .restart = LIFE_NEVER};
    struct agent_folder got = {.there = true};
    char line[STATE_SIZE];

    end.known = true;
    end.code = 1;
    (void)life_ended(&life, end, words, 0);
    state_encode(&(struct state){.life = &life, .boot_id = "here", .over = "", .missing = ""},
                 line);
    assert_true(vm_state_decode(line, &(struct vm_file){0}, "here", &got));
    return got.seen.reason;
}

static void test_limit_ignores_words(void **state)
{
    (void)state;
    assert_int_equal(reason_after((struct life_end){.over_processes = true}, "xyzzy"),
                     FLY__V1__VM_REASON__VM_REASON_PROCESSES);
    assert_int_equal(reason_after((struct life_end){0}, "its disk is full: 1 GB"),
                     FLY__V1__VM_REASON__VM_REASON_NONE);
}

static void test_vm_file(void **state)
{
    const struct agent_config config = {
        .useless = "/usr/libexec/useless", .region = "SIN", .machine = "pc-1"};
    const struct agent_vm vm = {.id = 1, .name = "a", .cores = 1, .memory_bytes = 1, .turn = 5};
    const struct vm_file file = {.restarts = 2,
                                 .host_port = 20001,
                                 .ids = 1879048192,
                                 .ids_shared_by = "ann/shop",
                                 .remove = true,
                                 .ttl_s = 60,
                                 .env_file = "/run/flylight/b-1"};
    Fly__V1__Workload w = FLY__V1__WORKLOAD__INIT;
    Fly__V1__Volume volume = FLY__V1__VOLUME__INIT;
    Fly__V1__Volume *disk = &volume;
    Fly__V1__Variable variable = FLY__V1__VARIABLE__INIT;
    Fly__V1__Variable *one = &variable;
    uint8_t digest[FLY_WORKLOAD_SIZE] = {0xab};
    struct vm_file got;

    (void)state;
    variable.name = "OLD";
    variable.value = "x";
    volume.name = "db";
    volume.path = "/srv";
    w.useless = 1;
    w.port = 80;
    w.restart = FLY__V1__RESTART__RESTART_NO;
    w.folder = (ProtobufCBinaryData){sizeof digest, digest};
    char *text = vm_file_encode(&config, "/state", &vm, &w, &file);
    assert_non_null(strstr(text, "\"/app/useless\""));
    assert_non_null(strstr(text, "\"folder\": \"/usr/libexec\""));
    assert_non_null(strstr(text, "\"disk_bytes\": 10000000"));
    free(text);
    w.useless = 0;
    w.env = &one; /* as an edge of release 0.3 left them there */
    w.n_env = 1;
    text = vm_file_encode(&config, "/state", &vm, &w, &file);
    assert_non_null(strstr(text, "\"/state/folders/ab00"));
    assert_non_null(strstr(text, "\"PORT\": \"80\""));
    assert_non_null(strstr(text, "\"FLY_REGION\": \"SIN\""));
    assert_non_null(strstr(text, "\"FLY_MACHINE\": \"pc-1\""));
    assert_non_null(strstr(text, "\"FLY_NAME\": \"a\""));
    assert_non_null(strstr(text, "\"OLD\": \"x\""));
    assert_non_null(strstr(text, "\"env_file\": \"/run/flylight/b-1\""));
    vm_file_decode(text, &got);
    free(text);
    w.owner = "ann";
    w.volumes = &disk;
    w.n_volumes = 1;
    text = vm_file_encode(&config, "/state", &vm, &w, &file);
    assert_non_null(strstr(text, "\"/state/volumes/ann/db/disk\""));
    free(text);
    assert_true(got.turn == 5 && got.restarts == 2 && got.host_port == 20001 && got.once &&
                got.ids == 1879048192 && got.remove && got.ttl_s == 60);
    assert_string_equal(got.ids_shared_by, "ann/shop");
    vm_file_decode("{\"turn\":5}", &got);
    assert_int_equal(got.ids, 0);
}

/* --- workloads --- */

static struct fly_workload put(struct agent *a, uint8_t port)
{
    const uint8_t packed[] = {0x0a, 1, 'a', 0x18, port};
    struct fly_bytes bytes = {packed, sizeof packed};
    static uint8_t memory[WORKLOAD_ARENA_SIZE] __attribute__((aligned(16)));
    struct fly_arena arena = fly_arena_over(memory, sizeof memory);
    const Fly__V1__Workload *out = NULL;
    struct fly_workload digest;
    struct fly_error error;

    assert_int_equal(workload_check(bytes, &arena, &out, &digest, &error), FLY_OK);
    assert_int_equal(store_write(a, &digest, bytes, &error), FLY_OK);
    return digest;
}

static enum fly_status get(struct agent *a, const struct fly_workload *digest)
{
    static uint8_t memory[WORKLOAD_ARENA_SIZE] __attribute__((aligned(16)));
    struct fly_arena arena = fly_arena_over(memory, sizeof memory);
    const Fly__V1__Workload *out = NULL;
    struct fly_error error;

    return store_read(a, digest, &arena, &out, &error);
}

static void make_old(struct agent *a, const struct fly_workload *digest)
{
    const struct timespec old[2] = {{.tv_sec = 1}, {.tv_sec = 1}};
    char name[2 * FLY_WORKLOAD_SIZE + 1];

    fly_hex_encode(digest->bytes, sizeof digest->bytes, name);
    assert_int_equal(utimensat(a->workloads.fd, name, old, 0), 0);
}

static void test_store(void **state)
{
    static struct agent a;
    char dir[512];
    char name[2 * FLY_WORKLOAD_SIZE + 1];
    struct folder parent = {.lock_fd = -1};
    struct fly_error error;

    (void)state;
    (void)snprintf(dir, sizeof dir, "%s/test-store-XXXXXX", FLY_BINARY);
    assert_non_null(mkdtemp(dir));
    parent.fd = open(dir, O_RDONLY | O_DIRECTORY);
    assert_int_equal(store_open(&a.workloads, &parent, "workloads", &error), FLY_OK);
    a.core = agent_core_init(calloc(1, agent_core_size()));
    a.volumes.dir.fd = -1;
    assert_int_equal(pthread_mutex_init(&a.lock, NULL), 0);

    const struct fly_workload used = put(&a, 1);
    const struct fly_workload unused = put(&a, 2);
    const struct fly_workload young = put(&a, 3);
    const struct fly_workload again = put(&a, 4);
    const struct agent_vm vm = {
        .id = 7, .workload = used, .want = VM_WANT_RUN, .turn = 1, .state = VM_CREATING};
    assert_true(agent_core_want(a.core, &vm, 0));
    make_old(&a, &used);
    make_old(&a, &unused);
    make_old(&a, &again);
    (void)put(&a, 4);
    releases_sweep(&a);
    assert_int_equal(get(&a, &used), FLY_OK);
    assert_int_equal(get(&a, &unused), FLY_NOT_FOUND);
    assert_int_equal(get(&a, &young), FLY_OK);
    assert_int_equal(get(&a, &again), FLY_OK);

    fly_hex_encode(used.bytes, sizeof used.bytes, name); /* another good one in its place */
    int fd = openat(a.workloads.fd, name, O_WRONLY | O_TRUNC);
    assert_int_equal(write(fd,
                           "\x0a\x01"
                           "b",
                           3),
                     3);
    (void)close(fd);
    assert_int_equal(get(&a, &used), FLY_DATA_LOSS);
    agent_core_gone(a.core, 7, 0);
    for (int i = 0; i < 3; i++) {
        const struct fly_workload *each = i == 0 ? &used : i == 1 ? &young : &again;
        make_old(&a, each);
    }
    releases_sweep(&a);
    assert_int_equal(unlinkat(parent.fd, "workloads", AT_REMOVEDIR), 0); /* all are gone */
    assert_int_equal(rmdir(dir), 0);
    folder_close(&a.workloads);
    folder_close(&parent);
    free(a.core);
}

/* Variables come once, sealed for this agent and no other, and go with their description. */
static void test_variables(void **state)
{
    static const uint8_t clear[] = {0x12, 6, 0x0a, 1, 'A', 0x12, 1, 'b'};
    static const struct timespec long_ago[2];
    uint8_t description[5 + ENV_KEY_SIZE] = {0x0a, 1, 'a', 0x52, ENV_KEY_SIZE};
    uint8_t box[sizeof clear + ENV_SEAL_SIZE];
    uint8_t key[ENV_KEY_SIZE];
    static struct agent a;
    struct folder parent = {.lock_fd = -1};
    struct agent_upload of = {.bytes = {description, sizeof description}};
    struct fly_error error;
    char dir[512];
    char name[2 * FLY_WORKLOAD_SIZE + sizeof ".env"];

    (void)state;
    (void)snprintf(dir, sizeof dir, "%s/test-variables-XXXXXX", FLY_BINARY);
    assert_non_null(mkdtemp(dir));
    parent.fd = open(dir, O_RDONLY | O_DIRECTORY);
    assert_int_equal(store_open(&a.workloads, &parent, "workloads", &error), FLY_OK);
    a.core = agent_core_init(calloc(1, agent_core_size()));
    a.volumes.dir.fd = -1;
    assert_int_equal(pthread_mutex_init(&a.lock, NULL), 0);
    assert_int_equal(variables_open(&a, &parent, &error), FLY_OK);
    memcpy(key, a.env_key, sizeof key);
    assert_int_equal(variables_open(&a, &parent, &error), FLY_OK);
    assert_memory_equal(key, a.env_key, sizeof key);

    assert_int_equal(variables_write(&a, &of, &error), FLY_UNAVAILABLE);
    of.env = (struct fly_bytes){box, sizeof box};
    key[0] ^= 1;
    assert_int_equal(crypto_box_seal(box, clear, sizeof clear, key), 0);
    assert_int_equal(variables_write(&a, &of, &error), FLY_UNAVAILABLE);
    assert_int_equal(crypto_box_seal(box, clear, sizeof clear, a.env_key), 0);
    assert_int_equal(variables_write(&a, &of, &error), FLY_OK);
    of.env.size = 0;
    assert_int_equal(variables_write(&a, &of, &error), FLY_OK); /* they are here */

    assert_int_equal(unlinkat(parent.fd, "env.key", 0), 0);
    assert_int_equal(variables_open(&a, &parent, &error), FLY_OK);
    assert_int_equal(variables_write(&a, &of, &error), FLY_UNAVAILABLE); /* for the lost key */
    of.env.size = sizeof box;
    assert_int_equal(crypto_box_seal(box, clear, sizeof clear, a.env_key), 0);
    assert_int_equal(variables_write(&a, &of, &error), FLY_OK);
    of.env.size = 0;
    assert_int_equal(variables_write(&a, &of, &error), FLY_OK);

    fly_hex_encode(of.digest.bytes, sizeof of.digest.bytes, name);
    memcpy(name + 2 * FLY_WORKLOAD_SIZE, ".env", sizeof ".env");
    assert_int_equal(utimensat(a.workloads.fd, name, long_ago, 0), 0);
    releases_sweep(&a);
    assert_int_equal(unlinkat(parent.fd, "workloads", AT_REMOVEDIR), 0);
    assert_int_equal(unlinkat(parent.fd, "env.key", 0), 0);
    assert_int_equal(rmdir(dir), 0);
    folder_close(&a.workloads);
    folder_close(&parent);
    free(a.core);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_states),    cmocka_unit_test(test_limit_ignores_words),
        cmocka_unit_test(test_vm_file),   cmocka_unit_test(test_store),
        cmocka_unit_test(test_variables),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
