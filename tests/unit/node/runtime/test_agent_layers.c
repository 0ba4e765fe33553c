/*
 * Layers of images at an agent: they come in parts, go on after a restart, are unpacked once, read
 * by other hosts, and go when nobody needs them.
 */
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <setjmp.h>
#include <sodium.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "fly/v1/edge.pb-c.h"
#include "node/platform/runtime/agent/agent_parts.h"
#include "node/platform/runtime/agent/probe.h"
#include "proto/base/id.h"
#include "proto/model/workload.h"
#include "tests/unit/support/skip.h"
#include "tests/unit/support/state_folder.h"

enum { BLOCK = 512, PART = 700 };

/* A tar archive with one file, as big as its digest wants it. */
struct built {
    uint8_t bytes[4 * BLOCK];
    struct fly_workload digest;
};

static struct agent agent;
static struct folder parent = {.lock_fd = -1};
static bool small_disk;

/* The last answer. */
static struct {
    struct agent_told told;
    uint8_t bytes[4 * BLOCK];
    uint32_t count;
} answer;

static void build(struct built *b, const char *name, const char *words)
{
    unsigned sum = 0;
    char *head = (char *)b->bytes;

    memset(b, 0, sizeof *b);
    (void)snprintf(head, 100, "%s", name);
    (void)snprintf(head + 100, 8, "%07o", 0644);
    (void)snprintf(head + 108, 8, "%07o", 0);
    (void)snprintf(head + 116, 8, "%07o", 0);
    (void)snprintf(head + 124, 12, "%011o", (unsigned)strlen(words));
    (void)snprintf(head + 136, 12, "%011o", 0);
    (void)snprintf(head + 257, 8, "ustar");
    head[263] = head[264] = '0';
    memset(head + 148, ' ', 8);
    for (size_t i = 0; i < BLOCK; i++) {
        sum += b->bytes[i];
    }
    (void)snprintf(head + 148, 8, "%06o", sum);
    (void)snprintf(head + BLOCK, BLOCK, "%s", words);
    (void)crypto_hash_sha256(b->digest.bytes, b->bytes, sizeof b->bytes);
}

static void on_told(void *user, uint64_t ticket, const struct agent_told *told)
{
    (void)user;
    (void)ticket;
    answer.told = *told;
    answer.count++;
    assert_true(told->bytes.size <= sizeof answer.bytes);
    if (told->bytes.size > 0) {
        memcpy(answer.bytes, told->bytes.data, told->bytes.size);
    }
    agent.loop.ended = true;
}

/* Its answer, for which the loop runs if it must. */
static const struct agent_told *ask(const struct built *b, enum agent_question question,
                                    size_t offset, size_t size)
{
    const struct agent_upload about = {.digest = b->digest,
                                       .size = sizeof b->bytes,
                                       .offset = offset,
                                       .bytes = {b->bytes + offset, size}};
    uint32_t before = answer.count;

    layers_answer(&agent, question, &about, 1);
    while (answer.count == before) {
        agent.loop.ended = false;
        loop_run(&agent.loop);
    }
    assert_int_equal(answer.count, before + 1);
    return &answer.told;
}

static const struct agent_told *send_all(const struct built *b)
{
    const struct agent_told *told = ask(b, AGENT_LAYER_PUT, 0, 0);

    while (told->error.status == FLY_OK && told->have < sizeof b->bytes) {
        size_t left = sizeof b->bytes - told->have;
        told = ask(b, AGENT_LAYER_PUT, told->have, left < PART ? left : PART);
    }
    return told;
}

static bool is_there(const struct built *b, const char *folder)
{
    char path[128];

    (void)snprintf(path, sizeof path, "images/%s/", folder);
    fly_hex_encode(b->digest.bytes, sizeof b->digest, path + strlen(path));
    return faccessat(parent.fd, path, F_OK, AT_SYMLINK_NOFOLLOW) == 0;
}

static void begin(void)
{
    struct fly_error error;

    layers_init(&agent);
    assert_int_equal(layers_open(&agent, &parent, &error), FLY_OK);
}

static void test_parts(void **state)
{
    struct built b;

    (void)state;
    build(&b, "words", "of mine");
    assert_int_equal(ask(&b, AGENT_LAYER_PUT, 0, 0)->have, 0);
    assert_int_equal(ask(&b, AGENT_LAYER_PUT, 0, PART)->have, PART);
    assert_int_equal(ask(&b, AGENT_LAYER_PUT, 0, PART)->have, PART);      /* another sends it too */
    assert_int_equal(ask(&b, AGENT_LAYER_PUT, 2 * PART, 10)->have, PART); /* too early */
    assert_int_equal(ask(&b, AGENT_LAYER_GET, 0, 0)->error.status, FLY_NOT_FOUND);
    layers_close(&agent);
    begin();
    assert_int_equal(ask(&b, AGENT_LAYER_PUT, 0, 0)->have, PART);
    assert_int_equal(send_all(&b)->error.status, FLY_OK);
    assert_int_equal(answer.told.have, sizeof b.bytes);
    assert_false(answer.told.comes);
    assert_true(is_there(&b, "layers"));

    const struct agent_told *told = ask(&b, AGENT_LAYER_GET, 100, 0);
    assert_int_equal(told->have, sizeof b.bytes);
    assert_int_equal(told->bytes.size, sizeof b.bytes - 100);
    assert_memory_equal(answer.bytes, b.bytes + 100, told->bytes.size);
    assert_int_equal(ask(&b, AGENT_LAYER_GET, sizeof b.bytes, 0)->error.status, FLY_OK);
    assert_int_equal(answer.told.bytes.size, 0);
}

static void test_left(void **state)
{
    struct built b;

    (void)state;
    assert_int_equal(mkdirat(parent.fd, "images/new-7", 0700), 0);
    assert_int_equal(mkdirat(parent.fd, "images/new-7/etc", 0700), 0);
    assert_int_equal(mkdirat(parent.fd, "images/gone-0", 0700), 0);
    build(&b, "words", "of a sweep");
    b.digest.bytes[0] ^= 1;
    const struct agent_upload all = {
        .digest = b.digest, .size = sizeof b.bytes, .bytes = {b.bytes, sizeof b.bytes}};
    layers_answer(&agent, AGENT_LAYER_PUT, &all, 1); /* its words must outlive the sweep */
    layers_sweep(&agent);
    while (answer.told.error.status == FLY_OK) {
        agent.loop.ended = false;
        loop_run(&agent.loop);
    }
    assert_non_null(strstr(answer.told.error.text, "do not match its digest"));
    agent.loop.ended = false;
    loop_run(&agent.loop); /* until on_sweep */
    assert_int_equal(faccessat(parent.fd, "images/new-7", F_OK, 0), -1);
    assert_int_equal(faccessat(parent.fd, "images/gone-0", F_OK, 0), -1);
    assert_int_equal(faccessat(parent.fd, "images/gone-1", F_OK, 0), -1);
}

static void test_wrong(void **state)
{
    struct built b;

    (void)state;
    build(&b, "words", "of others");
    b.digest.bytes[0] ^= 1;
    assert_int_equal(send_all(&b)->error.status, FLY_INVALID_ARGUMENT);
    assert_non_null(strstr(answer.told.error.text, "do not match its digest"));
    assert_false(is_there(&b, "layers"));
    assert_false(is_there(&b, "blobs"));
    assert_int_equal(ask(&b, AGENT_LAYER_PUT, 0, 0)->have, 0);
}

/* A description of a program with this image. */
static struct fly_bytes describe(const struct built *b)
{
    static uint8_t packed[256];
    char *words[] = {"true"};
    Fly__V1__Layer layer = FLY__V1__LAYER__INIT;
    Fly__V1__Layer *layers[] = {&layer};
    Fly__V1__Image image = FLY__V1__IMAGE__INIT;
    Fly__V1__Workload w = FLY__V1__WORKLOAD__INIT;

    layer.digest = (ProtobufCBinaryData){sizeof b->digest, (uint8_t *)(uintptr_t)b->digest.bytes};
    layer.size = sizeof b->bytes;
    image.name = "web:1";
    image.layers = layers;
    image.n_layers = 1;
    w.command = words;
    w.n_command = 1;
    w.image = &image;
    return (struct fly_bytes){packed, fly__v1__workload__pack(&w, packed)};
}

/* Nobody touched it for so long. */
static void age(const struct built *b, time_t seconds)
{
    const struct timespec times[2] = {{.tv_sec = time(NULL) - seconds},
                                      {.tv_sec = time(NULL) - seconds}};
    char hex[2 * FLY_WORKLOAD_SIZE + 1];

    fly_hex_encode(b->digest.bytes, sizeof b->digest, hex);
    assert_int_equal(utimensat(agent.layers.blobs.fd, hex, times, 0), 0);
}

/* What images_answer says: the caller frees it. */
static Fly__V1__ImagesReply *images(bool prune)
{
    images_answer(&agent, prune, 1);
    assert_int_equal(answer.told.error.status, FLY_OK);
    Fly__V1__ImagesReply *reply =
        fly__v1__images_reply__unpack(NULL, answer.told.bytes.size, answer.bytes);
    assert_non_null(reply);
    return reply;
}

static void test_kept(void **state)
{
    struct built used;
    struct built spare;
    struct fly_error error;
    struct fly_workload digest;
    struct agent_vm vm = {.id = 7, .turn = 1, .want = VM_WANT_RUN, .state = VM_STARTED};

    (void)state;
    build(&used, "a", "used");
    build(&spare, "a", "spare");
    assert_int_equal(layers_check(&agent, describe(&used), &error), FLY_NOT_FOUND);
    assert_int_equal(send_all(&used)->error.status, FLY_OK);
    assert_int_equal(send_all(&spare)->error.status, FLY_OK);
    const struct fly_bytes description = describe(&used);
    assert_int_equal(layers_check(&agent, description, &error), FLY_OK);
    (void)crypto_generichash(digest.bytes, sizeof digest, description.data, description.size, NULL,
                             0);
    assert_int_equal(store_write(&agent, &digest, description, &error), FLY_OK);
    vm.workload = digest;
    assert_true(agent_core_want(agent.core, &vm, 0));

    Fly__V1__ImagesReply *reply = images(false);
    assert_int_equal(reply->n_images, 2);
    assert_string_equal(reply->images[0]->name, "web:1");
    assert_int_equal(reply->images[0]->vms, 1);
    assert_int_equal(reply->images[0]->bytes, sizeof used.bytes);
    assert_string_equal(reply->images[1]->name, "");
    fly__v1__images_reply__free_unpacked(reply, NULL);

    age(&used, 1000);
    reply = images(true); /* a launch may need the other one */
    assert_int_equal(reply->freed_bytes, 0);
    fly__v1__images_reply__free_unpacked(reply, NULL);
    age(&spare, 1000);
    reply = images(true);
    assert_int_equal(reply->freed_bytes, sizeof spare.bytes);
    fly__v1__images_reply__free_unpacked(reply, NULL);
    assert_true(is_there(&used, "layers"));
    assert_false(is_there(&spare, "layers"));
    assert_false(is_there(&spare, "blobs"));

    /* it was destroyed, and its program has not ended yet */
    const struct agent_folder running = {
        .there = true, .held = true, .turn = 1, .state = VM_STARTED};
    const struct timespec long_ago[2] = {{.tv_sec = 1}, {.tv_sec = 1}};
    char name[2 * FLY_WORKLOAD_SIZE + 1];
    fly_hex_encode(digest.bytes, sizeof digest, name);
    assert_int_equal(utimensat(agent.workloads.fd, name, long_ago, 0), 0);
    age(&used, 1000);
    assert_true(agent_core_found(agent.core, vm.id, &running, 0));
    agent_core_gone(agent.core, vm.id, 0);
    reply = images(true);
    assert_int_equal(reply->freed_bytes, 0);
    fly__v1__images_reply__free_unpacked(reply, NULL);
    assert_true(is_there(&used, "layers"));

    assert_int_equal(send_all(&spare)->error.status, FLY_OK);
    age(&spare, 8 * 86400);
    age(&used, 8 * 86400);
    images_sweep(&agent);
    assert_true(is_there(&used, "layers"));
    assert_false(is_there(&spare, "layers"));
}

/* The disk of this test is a small one. */
static void test_full(void **state)
{
    struct built old;
    struct built older;
    struct built young;

    (void)state;
    if (!small_disk) {
        skip_because("needs a file system that it can mount");
    }
    build(&old, "a", "old");
    build(&older, "a", "older");
    build(&young, "a", "young");
    assert_int_equal(send_all(&old)->error.status, FLY_OK);
    assert_int_equal(send_all(&older)->error.status, FLY_OK);
    assert_int_equal(send_all(&young)->error.status, FLY_OK);
    age(&old, 2 * AGENT_UNUSED_S);
    age(&older, 3 * AGENT_UNUSED_S);
    images_sweep(&agent);
    assert_false(is_there(&older, "layers"));
    assert_true(is_there(&old, "layers"));
    images_sweep(&agent);
    images_sweep(&agent);
    assert_false(is_there(&old, "layers"));
    assert_true(is_there(&young, "layers"));
}

static void on_sweep(struct loop_timer *timer)
{
    (void)timer;
    agent.loop.ended = !agent.layers.gone;
}

static int set_up(void **state)
{
    struct fly_error error;

    assert_int_equal(place_make(state), 0);
    const struct place *place = *state;
    (void)snprintf(agent.dir, sizeof agent.dir, "%s", place->parent);
    small_disk = unshare(CLONE_NEWNS) == 0 &&
                 mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0 &&
                 mount("none", agent.dir, "tmpfs", 0, "size=1g") == 0;
    parent.fd = open(agent.dir, O_RDONLY | O_DIRECTORY);
    agent.core = agent_core_init(calloc(1, agent_core_size()));
    agent.settled = true;
    agent.volumes.dir.fd = -1;
    agent.hooks.told = on_told;
    agent.sweep.due = on_sweep;
    assert_int_equal(pthread_mutex_init(&agent.lock, NULL), 0);
    assert_true(loop_init(&agent.loop));
    assert_int_equal(store_open(&agent.workloads, &parent, "workloads", &error), FLY_OK);
    assert_int_equal(store_open(&agent.folders.dir, &parent, "folders", &error), FLY_OK);
    begin();
    return 0;
}

static int tear_down(void **state)
{
    layers_close(&agent);
    folder_close(&agent.folders.dir);
    folder_close(&agent.workloads);
    folder_close(&parent);
    (void)close(agent.loop.epoll);
    free(agent.core);
    (void)umount2(agent.dir, MNT_DETACH);
    return place_remove(state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_parts), cmocka_unit_test(test_left), cmocka_unit_test(test_wrong),
        cmocka_unit_test(test_kept),  cmocka_unit_test(test_full),
    };

    if (geteuid() != 0 || probe_kernel() != RUNTIME_NO_OBSTACLE) {
        (void)puts("skipped: flylayer needs root on a machine that can run containers");
        return 77;
    }
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
