/*
 * Releases of apps at an agent: the last three of each stay when no VM has them, until they are
 * dropped; all of one is told to who has the key for its variables.
 */
#include <fcntl.h>
#include <setjmp.h>
#include <sodium.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

#include "fly/v1/slice.pb-c.h"
#include "node/platform/runtime/agent/agent_parts.h"
#include "proto/base/id.h"
#include "proto/model/cluster_version.h"
#include "proto/model/ports/subnet.h"
#include "proto/model/workload.h"
#include "tests/unit/support/state_folder.h"

static struct agent agent;
static struct folder parent = {.lock_fd = -1};
static Fly__V1__ReleasesReply *reply; /* the last one */

static void on_told(void *user, uint64_t ticket, const struct agent_told *told)
{
    (void)user;
    (void)ticket;
    assert_int_equal(told->error.status, FLY_OK);
    if (reply != NULL) {
        fly__v1__releases_reply__free_unpacked(reply, NULL);
    }
    reply = fly__v1__releases_reply__unpack(NULL, told->bytes.size, told->bytes.data);
    assert_non_null(reply);
}

static void name_of(const struct fly_workload *digest, char out[static 2 * FLY_WORKLOAD_SIZE + 5])
{
    fly_hex_encode(digest->bytes, sizeof digest->bytes, out);
}

/* Stores a release as a launch does; nobody touched it for an hour. */
static struct fly_workload store_process(const char *owner, const char *app, uint32_t number,
                                         const char *secret, char *process, char *release_digest)
{
    static const char *const words[] = {"true"};
    const struct timespec hour_ago[2] = {{.tv_sec = time(NULL) - 3600},
                                         {.tv_sec = time(NULL) - 3600}};
    uint8_t packed[512];
    uint8_t env[256];
    uint8_t box[256 + ENV_SEAL_SIZE];
    uint8_t commitment[ENV_KEY_SIZE] = {1};
    char name[2 * FLY_WORKLOAD_SIZE + 5];
    Fly__V1__Variable variable = FLY__V1__VARIABLE__INIT;
    Fly__V1__Variable *variables[] = {&variable};
    Fly__V1__Workload alone = FLY__V1__WORKLOAD__INIT;
    Fly__V1__Workload w = FLY__V1__WORKLOAD__INIT;
    Fly__V1__Release release = FLY__V1__RELEASE__INIT;
    struct fly_workload digest;
    struct fly_error error;

    release.app = (char *)(uintptr_t)app;
    release.number = number;
    release.digest = release_digest;
    release.process = process;
    release.time_ms = (int64_t)number * 1000;
    release.source = "of a test";
    w.command = (char **)(uintptr_t)words;
    w.n_command = 1;
    w.owner = (char *)(uintptr_t)owner;
    w.release = &release;
    if (secret != NULL) {
        w.env_commitment = (ProtobufCBinaryData){sizeof commitment, commitment};
        variable.name = "SECRET";
        variable.value = (char *)(uintptr_t)secret;
        variable.secret = true;
        alone.env = variables;
        alone.n_env = 1;
    }
    const struct fly_bytes bytes = {packed, fly__v1__workload__pack(&w, packed)};
    (void)crypto_generichash(digest.bytes, sizeof digest.bytes, bytes.data, bytes.size, NULL, 0);
    if (secret != NULL) {
        struct agent_upload of = {.digest = digest, .bytes = bytes};
        const size_t size = fly__v1__workload__pack(&alone, env);
        assert_int_equal(crypto_box_seal(box, env, size, agent.env_key), 0);
        of.env = (struct fly_bytes){box, size + ENV_SEAL_SIZE};
        assert_int_equal(variables_write(&agent, &of, &error), FLY_OK);
    }
    assert_int_equal(store_write(&agent, &digest, bytes, &error), FLY_OK);
    name_of(&digest, name);
    assert_int_equal(utimensat(agent.workloads.fd, name, hour_ago, 0), 0);
    return digest;
}

static struct fly_workload store(const char *owner, const char *app, uint32_t number,
                                 const char *secret)
{
    return store_process(owner, app, number, secret, "", "0123456789abcdef");
}

static bool is_there(const struct fly_workload *digest, const char *end)
{
    char name[2 * FLY_WORKLOAD_SIZE + 5];

    name_of(digest, name);
    (void)snprintf(name + strlen(name), 5, "%s", end);
    return faccessat(agent.workloads.fd, name, F_OK, 0) == 0;
}

static void ask(const char *subject, const char *app, uint32_t number, const uint8_t *key,
                Fly__V1__DropReleasesRequest *drop)
{
    uint8_t packed[512];
    Fly__V1__SliceReleasesRequest q = FLY__V1__SLICE_RELEASES_REQUEST__INIT;
    Fly__V1__ReleasesRequest which = FLY__V1__RELEASES_REQUEST__INIT;

    which.subject = (char *)(uintptr_t)subject;
    which.app = (char *)(uintptr_t)app;
    which.number = number;
    which.key = (ProtobufCBinaryData){key != NULL ? ENV_KEY_SIZE : 0, (uint8_t *)(uintptr_t)key};
    q.ask = &which;
    q.drop = drop;
    releases_answer(
        &agent, (struct fly_bytes){packed, fly__v1__slice_releases_request__pack(&q, packed)}, 1);
}

static void test_kept(void **state)
{
    struct fly_workload shop[6];

    (void)state;
    for (uint32_t i = 1; i < 6; i++) {
        shop[i] = store("ann", "shop", i, i == 1 ? "old" : NULL);
    }
    const struct fly_workload other = store("ann", "blog", 1, NULL);
    const struct fly_workload bobs = store("bob", "shop", 1, NULL);
    struct agent_vm vm = {.id = 7, .turn = 1, .want = VM_WANT_RUN, .workload = shop[1]};
    assert_true(agent_core_want(agent.core, &vm, 0));

    releases_sweep(&agent);
    assert_true(is_there(&shop[1], "")); /* a VM has it */
    assert_true(is_there(&shop[1], ".env"));
    assert_false(is_there(&shop[2], ""));
    for (uint32_t i = 3; i < 6; i++) {
        assert_true(is_there(&shop[i], ""));
    }
    assert_true(is_there(&other, "") && is_there(&bobs, ""));

    ask("ann", "shop", 0, NULL, NULL);
    assert_int_equal(reply->n_releases, 3);
    assert_int_equal(reply->releases[0]->release->number, 5);
    assert_string_equal(reply->releases[0]->release->source, "of a test");
    assert_int_equal(reply->releases[0]->workload.len, 0);
    ask("bob", "", 0, NULL, NULL);
    assert_int_equal(reply->n_releases, 1);
    ask("", "", 0, NULL, NULL); /* an admin */
    assert_int_equal(reply->n_releases, 5);
}

static void test_dropped(void **state)
{
    struct fly_workload shop[6];
    Fly__V1__DropReleasesRequest drop = FLY__V1__DROP_RELEASES_REQUEST__INIT;

    (void)state;
    for (uint32_t i = 3; i < 6; i++) {
        shop[i] = store("ann", "shop", i, NULL);
    }
    drop.app = "shop";
    drop.subject = "ann";
    drop.number = 4;
    ask("ann", "shop", 0, NULL, &drop);
    assert_int_equal(reply->n_releases, 2);
    drop.number = 0;
    drop.below = 5;
    ask("ann", "shop", 0, NULL, &drop);
    assert_int_equal(reply->n_releases, 1);
    releases_sweep(&agent);
    assert_false(is_there(&shop[3], "") || is_there(&shop[4], ""));
    assert_true(is_there(&shop[5], ""));
    shop[4] = store("ann", "shop", 4, NULL); /* somebody launches it again */
    ask("ann", "shop", 0, NULL, NULL);
    assert_int_equal(reply->n_releases, 2);
    drop.below = 0;
    ask("ann", "shop", 0, NULL, &drop);
    assert_int_equal(reply->n_releases, 0);
    ask("bob", "shop", 0, NULL, NULL);
    assert_int_equal(reply->n_releases, 1);
}

static void test_whole(void **state)
{
    uint8_t own[crypto_box_PUBLICKEYBYTES];
    uint8_t secret[crypto_box_SECRETKEYBYTES];
    uint8_t env[256];

    (void)state;
    (void)store("ann", "api", 9, "the word");
    assert_int_equal(crypto_box_keypair(own, secret), 0);
    ask("ann", "api", 9, NULL, NULL); /* without a key */
    assert_int_equal(reply->n_releases, 1);
    assert_int_equal(reply->releases[0]->workload.len, 0);
    ask("ann", "api", 9, own, NULL);
    const ProtobufCBinaryData box = reply->releases[0]->env;
    assert_true(reply->releases[0]->workload.len > 0);
    assert_int_equal(crypto_box_seal_open(env, box.data, box.len, own, secret), 0);
    Fly__V1__Workload *with = fly__v1__workload__unpack(NULL, box.len - ENV_SEAL_SIZE, env);
    assert_int_equal(with->n_env, 1);
    assert_string_equal(with->env[0]->value, "the word");
    assert_true(with->env[0]->secret);
    fly__v1__workload__free_unpacked(with, NULL);
}

static void ask_app(char *app, uint32_t number, char *digest, uint32_t software,
                    Fly__V1__DropReleasesRequest *drop)
{
    uint8_t packed[512];
    Fly__V1__SliceReleasesRequest q = FLY__V1__SLICE_RELEASES_REQUEST__INIT;
    Fly__V1__ReleasesRequest which = FLY__V1__RELEASES_REQUEST__INIT;

    which.app = app;
    which.number = number;
    which.digest = digest;
    which.software = software;
    q.ask = &which;
    q.drop = drop;
    releases_answer(
        &agent, (struct fly_bytes){packed, fly__v1__slice_releases_request__pack(&q, packed)}, 1);
}

static void expect_workload(const char *digest, const char *process)
{
    assert_int_equal(reply->n_releases, 1);
    const ProtobufCBinaryData packed = reply->releases[0]->workload;
    Fly__V1__Workload *w = fly__v1__workload__unpack(NULL, packed.len, packed.data);
    assert_non_null(w->release);
    assert_string_equal(w->release->digest, digest);
    assert_string_equal(w->release->process, process);
    fly__v1__workload__free_unpacked(w, NULL);
}

static void test_processes(void **state)
{
    struct fly_workload web[6];
    struct fly_workload worker[6];

    (void)state;
    for (uint32_t i = 1; i < 6; i++) {
        worker[i] = store_process("ann", "mail", i, NULL, "worker", "bb");
        web[i] = store_process("ann", "mail", i, NULL, "", "aa");
    }
    struct agent_vm vm = {.id = 8, .turn = 1, .want = VM_WANT_RUN, .workload = worker[1]};
    assert_true(agent_core_want(agent.core, &vm, 0));

    ask_app("mail", 0, "", 0, NULL);
    assert_int_equal(reply->n_releases, 3);
    assert_string_equal(reply->releases[2]->release->digest, "aa");
    ask_app("mail", 0, "", SOFTWARE_CURRENT, NULL);
    assert_int_equal(reply->n_releases, 6);
    assert_string_equal(reply->releases[0]->release->process, "");
    assert_string_equal(reply->releases[1]->release->process, "worker");
    ask_app("mail", 4, "", SOFTWARE_CURRENT, NULL);
    expect_workload("aa", "");
    ask_app("mail", 4, "bb", SOFTWARE_CURRENT, NULL);
    expect_workload("bb", "worker");
    ask_app("mail", 4, "bb", 0, NULL);
    expect_workload("bb", "worker");
    ask_app("mail", 2, "aa", SOFTWARE_CURRENT, NULL); /* stored, but beyond retention */
    expect_workload("aa", "");
    ask_app("mail", 4, "cc", SOFTWARE_CURRENT, NULL);
    assert_int_equal(reply->n_releases, 0);

    releases_sweep(&agent);
    for (uint32_t i = 1; i < 6; i++) {
        assert_int_equal(is_there(&web[i], ""), i != 2);
        assert_int_equal(is_there(&worker[i], ""), i != 2);
    }
}

static void test_drop_selection(void **state)
{
    Fly__V1__DropReleasesRequest drop = FLY__V1__DROP_RELEASES_REQUEST__INIT;
    char *stay[] = {"aa", "bb"};

    (void)state;
    for (uint32_t i = 1; i < 3; i++) {
        (void)store_process("ann", "wiki", i, NULL, "", "aa");
        (void)store_process("ann", "wiki", i, NULL, "worker", "bb");
        (void)store_process("ann", "wiki", i, NULL, "", "cc");
    }
    drop.app = "wiki";
    drop.number = 2;
    drop.except = stay;
    drop.n_except = 2;
    ask_app("wiki", 2, "cc", SOFTWARE_CURRENT, &drop);
    assert_int_equal(reply->n_releases, 0);
    ask_app("wiki", 0, "", SOFTWARE_CURRENT, NULL);
    assert_int_equal(reply->n_releases, 5);

    drop.number = 0;
    drop.n_except = 0;
    drop.digest = "aa";
    ask_app("wiki", 0, "", SOFTWARE_CURRENT, &drop);
    assert_int_equal(reply->n_releases, 3);
    ask_app("wiki", 2, "", 0, NULL); /* a worker is not returned as the main process */
    assert_int_equal(reply->releases[0]->workload.len, 0);

    drop.digest = "";
    drop.until_ms = 1000;
    ask_app("wiki", 0, "", SOFTWARE_CURRENT, &drop);
    assert_int_equal(reply->n_releases, 1);
    assert_int_equal(reply->releases[0]->release->number, 2);
}

static int set_up(void **state)
{
    struct fly_error error;

    assert_int_equal(place_make(state), 0);
    const struct place *place = *state;
    parent.fd = open(place->parent, O_RDONLY | O_DIRECTORY);
    (void)snprintf(parent.dir, sizeof parent.dir, "%s", place->parent);
    agent.core = agent_core_init(calloc(1, agent_core_size()));
    agent.volumes.dir.fd = -1;
    agent.hooks.told = on_told;
    assert_int_equal(pthread_mutex_init(&agent.lock, NULL), 0);
    assert_int_equal(store_open(&agent.workloads, &parent, "workloads", &error), FLY_OK);
    assert_int_equal(variables_open(&agent, &parent, &error), FLY_OK);
    return 0;
}

static int tear_down(void **state)
{
    fly__v1__releases_reply__free_unpacked(reply, NULL);
    store_fini(&agent);
    folder_close(&parent);
    free(agent.core);
    return place_remove(state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_kept),           cmocka_unit_test(test_dropped),
        cmocka_unit_test(test_whole),          cmocka_unit_test(test_processes),
        cmocka_unit_test(test_drop_selection),
    };

    return cmocka_run_group_tests(tests, set_up, tear_down);
}
