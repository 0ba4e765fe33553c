/* Folders that users send to an agent: unpacked as they come, theirs to name, and gone in the end.
 */
#include <errno.h>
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
#include <unistd.h>

#include <cmocka.h>

#include "node/platform/runtime/agent/agent_parts.h"
#include "proto/base/id.h"
#include "proto/model/archive.h"
#include "proto/model/workload.h"
#include "tests/unit/support/state_folder.h"

struct built {
    uint8_t bytes[8192];
    size_t size;
    struct fly_workload digest;
};

static struct agent agent;
static struct folder parent = {.lock_fd = -1};

static void add(struct built *b, enum archive_kind kind, const char *name, const char *bytes)
{
    uint8_t head[ARCHIVE_HEAD_SIZE + ARCHIVE_NAME_MAX];
    size_t size = archive_put(kind, name, strlen(bytes), head);

    memcpy(b->bytes + b->size, head, size);
    memcpy(b->bytes + b->size + size, bytes, strlen(bytes));
    b->size += size + strlen(bytes);
    (void)crypto_generichash(b->digest.bytes, sizeof b->digest, b->bytes, b->size, NULL, 0);
}

static enum fly_status send_part(const struct built *b, const char *subject, size_t offset,
                                 size_t size, uint64_t *have, struct fly_error *error)
{
    struct agent_upload part = {
        .digest = b->digest, .size = b->size, .offset = offset, .bytes = {b->bytes + offset, size}};

    (void)snprintf(part.subject, sizeof part.subject, "%s", subject);
    *error = (struct fly_error){.status = FLY_OK};
    return folders_take(&agent, &part, have, error);
}

static enum fly_status send_all(const struct built *b, const char *subject, struct fly_error *error)
{
    uint64_t have = 0;
    enum fly_status status = FLY_OK;

    while (status == FLY_OK && have < b->size) {
        size_t size = b->size - have < 5 ? b->size - have : 5;
        status = send_part(b, subject, have, size, &have, error);
    }
    return status;
}

/* Packs a description that names the folder; whether the subject may. */
static enum fly_status describe(const struct built *b, const char *subject, struct fly_bytes *out)
{
    static uint8_t packed[256];
    char *words[] = {"true"};
    Fly__V1__Workload w = FLY__V1__WORKLOAD__INIT;
    struct fly_error error;

    w.command = words;
    w.n_command = 1;
    w.folder = (ProtobufCBinaryData){sizeof b->digest, (uint8_t *)(uintptr_t)b->digest.bytes};
    *out = (struct fly_bytes){packed, fly__v1__workload__pack(&w, packed)};
    return folders_check(&agent, subject, *out, &error);
}

static bool may_name(const struct built *b, const char *subject)
{
    struct fly_bytes ignored;
    enum fly_status status = describe(b, subject, &ignored);

    assert_true(status == FLY_OK || status == FLY_NOT_FOUND);
    return status == FLY_OK;
}

/* Where the agent has it. */
static const char *path_of(const struct built *b, const char *name)
{
    static char path[PATH_MAX];
    char hex[2 * FLY_WORKLOAD_SIZE + 1];

    fly_hex_encode(b->digest.bytes, sizeof b->digest, hex);
    (void)snprintf(path, sizeof path, "%s/folders/%s/%s", agent.dir, hex, name);
    return path;
}

static void build_site(struct built *b, const char *words)
{
    *b = (struct built){.size = 0};
    add(b, ARCHIVE_FOLDER, "a", "");
    add(b, ARCHIVE_PROGRAM, "run", "#!/bin/sh\n");
    add(b, ARCHIVE_LINK, "up", "../b");
    add(b, ARCHIVE_UP, "", "");
    add(b, ARCHIVE_FILE, "b", words);
    add(b, ARCHIVE_UP, "", "");
}

static void test_sent(void **state)
{
    struct built b;
    struct fly_error error;
    struct stat info;
    uint64_t have = 7;
    char text[16] = "";
    mode_t before = umask(077);

    (void)state;
    build_site(&b, "words");
    assert_int_equal(send_part(&b, "ann", 0, 0, &have, &error), FLY_OK); /* only asks */
    assert_int_equal(have, 0);
    assert_int_equal(send_part(&b, "ann", 0, 20, &have, &error), FLY_OK);
    assert_int_equal(send_part(&b, "ann", 0, 20, &have, &error), FLY_OK); /* again */
    assert_int_equal(have, 20);
    assert_int_equal(send_part(&b, "ann", 30, 5, &have, &error), FLY_OK); /* too early */
    assert_int_equal(have, 20);
    assert_false(may_name(&b, "ann"));
    assert_int_equal(send_part(&b, "ann", 20, b.size - 20, &have, &error), FLY_OK);
    assert_int_equal(have, b.size);
    (void)umask(before);

    assert_int_equal(stat(path_of(&b, "a/run"), &info), 0);
    assert_int_equal(info.st_mode & 07777, 0755);
    assert_int_equal(stat(path_of(&b, ""), &info), 0);
    assert_int_equal(info.st_mode & 07777, 0755);
    int fd = open(path_of(&b, "a/up"), O_RDONLY); /* a link */
    assert_int_equal(read(fd, text, sizeof text), 5);
    assert_string_equal(text, "words");
    assert_int_equal(close(fd), 0);

    assert_true(may_name(&b, "ann"));
    assert_false(may_name(&b, "eve"));
    assert_int_equal(send_all(&b, "eve", &error), FLY_OK); /* she has the same */
    assert_true(may_name(&b, "eve"));
    assert_int_equal(agent.folders.upload_count, 0);
}

static void test_refused(void **state)
{
    struct built b = {.size = 0};
    struct fly_error error;

    (void)state;
    add(&b, ARCHIVE_LINK, "l", "a"); /* a folder in the place of a link */
    add(&b, ARCHIVE_FOLDER, "l", "");
    add(&b, ARCHIVE_FILE, "x", "");
    assert_int_equal(send_all(&b, "ann", &error), FLY_INVALID_ARGUMENT);
    assert_non_null(strstr(error.text, "duplicate entry 'l'"));

    b.size = 0;
    add(&b, ARCHIVE_FILE, "f", "one");
    add(&b, ARCHIVE_FILE, "f", "two");
    assert_int_equal(send_all(&b, "ann", &error), FLY_INVALID_ARGUMENT);
    assert_non_null(strstr(error.text, "duplicate entry 'f'"));

    b.size = 0;
    add(&b, ARCHIVE_FILE, "cut", "off");
    assert_int_equal(send_all(&b, "ann", &error), FLY_INVALID_ARGUMENT);
    assert_non_null(strstr(error.text, "does not match its digest"));

    build_site(&b, "other");
    b.digest.bytes[0] ^= 1;
    assert_int_equal(send_all(&b, "ann", &error), FLY_INVALID_ARGUMENT);
    assert_non_null(strstr(error.text, "does not match its digest"));
    assert_false(may_name(&b, "ann"));
    assert_int_equal(access(path_of(&b, ""), F_OK), -1);
    assert_int_equal(agent.folders.upload_count, 0);
}

static void make_old(const struct built *b, const char *subject)
{
    const struct timespec old[2] = {{.tv_sec = 1}, {.tv_sec = 1}};
    char name[256];

    fly_hex_encode(b->digest.bytes, sizeof b->digest, name);
    assert_int_equal(utimensat(agent.folders.dir.fd, name, old, 0), 0);
    (void)snprintf(name + strlen(name), 70, "-%s", subject);
    assert_int_equal(utimensat(agent.folders.dir.fd, name, old, 0), 0);
}

static void on_sweep(struct loop_timer *timer)
{
    folders_sweep(&agent);
    agent.loop.ended = agent.folders.removes.watch.fd < 0; /* nothing is being removed */
    (void)timer;
}

static void sweep(void)
{
    agent.loop.ended = false;
    loop_set(&agent.loop, &agent.sweep, 0);
    loop_run(&agent.loop);
}

static void test_swept(void **state)
{
    struct built named;
    struct built unnamed;
    struct built young;
    struct fly_error error;
    struct fly_workload digest;
    struct fly_bytes description;
    char hex[2 * FLY_WORKLOAD_SIZE + 1];

    (void)state;
    build_site(&named, "named");
    build_site(&unnamed, "unnamed");
    build_site(&young, "young");
    assert_false(may_name(&named, "ann"));
    assert_int_equal(send_all(&named, "ann", &error), FLY_OK);
    assert_int_equal(send_all(&unnamed, "ann", &error), FLY_OK);
    assert_int_equal(send_all(&young, "ann", &error), FLY_OK);
    assert_int_equal(describe(&named, "ann", &description), FLY_OK);
    (void)crypto_generichash(digest.bytes, sizeof digest, description.data, description.size, NULL,
                             0);
    assert_int_equal(store_write(&agent, &digest, description, &error), FLY_OK);
    make_old(&named, "ann");
    make_old(&unnamed, "ann");
    assert_int_equal(mkdirat(agent.folders.dir.fd, "new-999", 0700), 0); /* of a killed agent */
    sweep();
    assert_int_equal(access(path_of(&named, "b"), F_OK), 0);
    assert_int_equal(access(path_of(&unnamed, "b"), F_OK), -1);
    assert_int_equal(access(path_of(&young, "b"), F_OK), 0);
    assert_int_equal(faccessat(agent.folders.dir.fd, "new-999", F_OK, 0), -1);
    assert_false(may_name(&unnamed, "ann"));

    fly_hex_encode(digest.bytes, sizeof digest, hex);
    assert_int_equal(unlinkat(agent.workloads.fd, hex, 0), 0);
    make_old(&named, "ann");
    sweep();
    assert_int_equal(access(path_of(&named, "b"), F_OK), -1);
}

static void test_many(void **state)
{
    struct built b;
    struct fly_error error;
    char words[16];

    (void)state;
    for (int i = 0; i < 3300; i++) { /* three releases of 1,100 apps, as far as a count can tell */
        (void)snprintf(words, sizeof words, "%d", i);
        build_site(&b, words);
        char name[2 * FLY_WORKLOAD_SIZE + sizeof "-ann"];
        fly_hex_encode(b.digest.bytes, sizeof b.digest, name);
        memcpy(name + strlen(name), "-ann", sizeof "-ann");
        assert_int_equal(mknodat(agent.folders.dir.fd, name, S_IFREG | 0600, 0), 0);
    }
    build_site(&b, "one more");
    assert_int_equal(send_all(&b, "ann", &error), FLY_OK);
}

static int set_up(void **state)
{
    struct fly_error error;

    assert_int_equal(place_make(state), 0);
    const struct place *place = *state;
    (void)snprintf(agent.dir, sizeof agent.dir, "%s", place->parent);
    parent.fd = open(agent.dir, O_RDONLY | O_DIRECTORY);
    agent.volumes.dir.fd = -1;
    folders_init(&agent);
    assert_true(loop_init(&agent.loop));
    agent.sweep.due = on_sweep;
    assert_int_equal(store_open(&agent.workloads, &parent, "workloads", &error), FLY_OK);
    return store_open(&agent.folders.dir, &parent, "folders", &error) == FLY_OK ? 0 : -1;
}

static int tear_down(void **state)
{
    folders_close(&agent);
    folder_close(&agent.workloads);
    folder_close(&parent);
    (void)close(agent.loop.epoll);
    return place_remove(state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_sent),
        cmocka_unit_test(test_refused),
        cmocka_unit_test(test_swept),
        cmocka_unit_test(test_many),
    };

    return cmocka_run_group_tests(tests, set_up, tear_down);
}
