/*
 * Volumes: where a launch that names some has to go, who may have them on a host, and what
 * volumes.sh makes of their files.
 */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "node/placement/core/place.h"
#include "node/platform/runtime/agent/agent_parts.h"
#include "proto/base/check.h"
#include "proto/model/mounts.h"
#include "tests/unit/support/state_folder.h"

static Fly__V1__Volume volumes[2];
static Fly__V1__Volume *list[] = {&volumes[0], &volumes[1]};

/* Of ann, with volumes db and logs. */
static Fly__V1__Workload describe(size_t count)
{
    static char *words[] = {"true"};
    Fly__V1__Workload w = FLY__V1__WORKLOAD__INIT;

    for (size_t i = 0; i < FLY_ARRAY_COUNT(volumes); i++) {
        fly__v1__volume__init(&volumes[i]);
        volumes[i].name = i == 0 ? "db" : "logs";
        volumes[i].path = i == 0 ? "/db" : "/logs";
        volumes[i].size_bytes = WORKLOAD_DISK_MIN;
    }
    w.command = words;
    w.n_command = 1;
    w.owner = "ann";
    w.volumes = list;
    w.n_volumes = count;
    return w;
}

/* --- where --- */

struct there {
    char *name;
    char *subject;
    char *region;
    uint32_t slice;
    uint64_t size_bytes;
};

static void test_place(void **state)
{
    static const struct {
        const char *what;
        size_t wanted;
        struct there there[3];
        const char *silent;
        uint32_t slice;
        const char *words; /* of the refusal; NULL: none */
    } rows[] = {
        {"nobody has it", 1, {{0}}, NULL, 0, NULL},
        {"one has", 1, {{"db", "ann", "SIN", 7, 0}}, NULL, 7, NULL},
        {"another user's", 1, {{"db", "bob", "SIN", 7, 0}}, NULL, 0, NULL},
        {"one of two", 2, {{"logs", "ann", "SIN", 7, 0}}, NULL, 7, NULL},
        {"in two regions", 1, {{"db", "ann", "FRA", 3, 0}, {"db", "ann", "SIN", 7, 0}}, NULL, 7, 0},
        {"twice", 1, {{"db", "ann", "SIN", 9, 0}, {"db", "ann", "SIN", 7, 0}}, NULL, 7, NULL},
        {"elsewhere", 1, {{"db", "ann", "FRA", 3, 0}}, NULL, 0, "in region FRA"},
        {"apart",
         2,
         {{"db", "ann", "SIN", 3, 0}, {"logs", "ann", "SIN", 7, 0}},
         NULL,
         0,
         "must be on one host"},
        {"larger", 1, {{"db", "ann", "SIN", 3, 2000000000}}, NULL, 0, "with size 2 GB"},
        {"smaller, so it grows", 1, {{"db", "ann", "SIN", 3, 5000000}}, NULL, 3, NULL},
        {"the records say whether a silent host has it", 1, {{0}}, "pc-2", 0, NULL},
        {"who is silent does not matter", 1, {{"db", "ann", "SIN", 7, 0}}, "pc-2", 7, NULL},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        const Fly__V1__Workload w = describe(rows[i].wanted);
        Fly__V1__HostVolume has[3];
        Fly__V1__HostVolume *pointers[3];
        Fly__V1__VolumesReply told = FLY__V1__VOLUMES_REPLY__INIT;
        char *silent = (char *)(uintptr_t)rows[i].silent;
        struct fly_error error = {.status = FLY_OK};
        uint32_t slice = 0;
        for (size_t k = 0; k < 3 && rows[i].there[k].name != NULL; k++) {
            fly__v1__host_volume__init(&has[k]);
            has[k].name = rows[i].there[k].name;
            has[k].subject = rows[i].there[k].subject;
            has[k].region = rows[i].there[k].region;
            has[k].slice = rows[i].there[k].slice;
            has[k].size_bytes = rows[i].there[k].size_bytes;
            pointers[told.n_volumes++] = &has[k];
        }
        told.volumes = pointers;
        told.unreachable = &silent;
        told.n_unreachable = silent != NULL;
        enum fly_status status = volumes_place(&w, "SIN", &told, &slice, &error);
        if ((status == FLY_OK) != (rows[i].words == NULL) || slice != rows[i].slice ||
            (status != FLY_OK && strstr(error.text, rows[i].words) == NULL)) {
            fail_msg("%s: slice %u, '%s'", rows[i].what, slice, error.text);
        }
    }
}

/* --- who --- */

static struct agent agent;

static enum fly_status check(const char *subject, struct fly_error *error)
{
    const Fly__V1__Workload w = describe(2);
    uint8_t packed[256];

    return volumes_check(&agent, subject,
                         (struct fly_bytes){packed, fly__v1__workload__pack(&w, packed)}, error);
}

static void test_holder(void **state)
{
    const Fly__V1__Workload w = describe(2);
    const struct agent_vm first = {
        .id = 11, .name = "first", .seq = 1, .turn = 1, .want = VM_WANT_RUN};
    const struct agent_vm second = {
        .id = 12, .name = "second", .seq = 2, .turn = 1, .want = VM_WANT_RUN};
    struct volume_holder holder;
    struct fly_error error = {.status = FLY_OK};

    (void)state;
    assert_int_equal(check("ann", &error), FLY_OK);
    assert_int_equal(check("bob", &error), FLY_INVALID_ARGUMENT);
    assert_true(agent_core_want(agent.core, &first, 0));
    assert_int_equal(volumes_take(&agent, &first, &w, &error), FLY_OK);
    assert_int_equal(volumes_take(&agent, &first, &w, &error), FLY_OK);
    assert_true(volumes_holder(&agent, "ann", "logs", &holder));
    assert_true(holder.vm == 11 && holder.place == 1);
    assert_int_equal(check("ann", &error), FLY_ALREADY_EXISTS);
    assert_string_equal(error.text, "first");
    assert_int_equal(volumes_take(&agent, &second, &w, &error), FLY_ALREADY_EXISTS);
    assert_non_null(strstr(error.text, "VM first is using volume 'db'"));
    agent_core_gone(agent.core, 11, 0);
    assert_false(volumes_holder(&agent, "ann", "db", &holder));
    assert_int_equal(volumes_take(&agent, &second, &w, &error), FLY_OK);
}

static void test_concurrent(void **state)
{
    static const struct agent_vm vms[] = {
        {.id = 21, .name = "shop", .seq = 3, .turn = 1, .want = VM_WANT_RUN},
        {.id = 22, .name = "shop", .seq = 4, .turn = 1, .want = VM_WANT_RUN},
        {.id = 23, .name = "shop", .seq = 5, .turn = 1, .want = VM_WANT_RUN},
        {.id = 24, .name = "blog", .seq = 6, .turn = 1, .want = VM_WANT_RUN},
    };
    const Fly__V1__Workload w = describe(1);
    char ids[FLY_ARRAY_COUNT(vms)][VMID_TEXT_SIZE];
    char path[64];
    struct fly_error error = {.status = FLY_OK};

    (void)state;
    volumes[0].name = "Shop_site.files";
    volumes[0].concurrent = 1;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(vms); i++) {
        if (i == 2) { /* destroyed, and still stopping */
            agent_core_gone(agent.core, vms[0].id, 0);
        }
        vmid_format(vms[i].id, ids[i]);
        assert_int_equal(mkdirat(agent.vms.fd, ids[i], 0700), 0);
        assert_true(agent_core_want(agent.core, &vms[i], 0));
        assert_int_equal(volumes_take(&agent, &vms[i], &w, &error), FLY_OK);
        (void)snprintf(path, sizeof path, "%.12s/after-%.12s", ids[i], ids[0]);
        assert_int_equal(folder_has(&agent.vms, path), i == 2);
    }
    volumes[0].concurrent = 0;
    assert_int_equal(volumes_take(&agent, &(struct agent_vm){.id = 25, .name = "lone"}, &w, &error),
                     FLY_ALREADY_EXISTS);
}

/* --- names and mounts --- */

static void test_names(void **state)
{
    static const char *const texts[] = {
        "shop_db.data",
        "shop_dir/data",
        "shop_dir-data",
        "shop_dir data",
        "..",
        "",
        "/",
        "_x",
        "a123456789b123456789c123456789d123456789e123456789f123456789g123456789",
        "a123456789b123456789c123456789d123456789e123456789f123456789g12345678X"};
    char names[FLY_ARRAY_COUNT(texts)][VOLUME_NAME_SIZE];

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(texts); i++) {
        volume_name_from(texts[i], names[i]);
        assert_true(volume_name_ok(names[i]));
        assert_int_equal(strcmp(names[i], texts[i]) == 0, i == 0 || i == 2);
        for (size_t k = 0; k < i; k++) {
            assert_string_not_equal(names[i], names[k]);
        }
    }
}

static void test_subpaths(void **state)
{
    static const struct {
        char *subpath;
        bool ok;
    } rows[] = {{"a/b.c", true}, {"...", true},   {"..", false},  {"a/../../b", false},
                {"/a", false},   {"a//b", false}, {"./a", false}, {"a\n", false}};
    const Fly__V1__Workload w = describe(1);
    struct fly_error error;

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        volumes[0].subpath = rows[i].subpath;
        if ((mounts_check(&w, &error) == FLY_OK) != rows[i].ok) {
            fail_msg("the subpath '%s'", rows[i].subpath);
        }
    }
}

/* --- what volumes.sh does --- */

static int script(const char *verb, const char *a, const char *b, const char *c)
{
    pid_t pid = fork();
    int status = 0;

    if (pid == 0) {
        (void)execlp("sh", "sh", "-c", volumes_script(), FLY_BINARY "/bin/flylayer", verb, a, b, c,
                     NULL);
        _exit(127);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

static void write_at(const char *folder, const char *name, char byte)
{
    char path[PATH_MAX];

    (void)snprintf(path, sizeof path, "%s/%s", folder, name);
    int fd = open(path, O_WRONLY | O_CREAT, 0600);
    assert_true(fd >= 0);
    assert_int_equal(pwrite(fd, &byte, 1, 5000000), 1);
    (void)close(fd);
}

static char read_at(const char *folder, const char *name)
{
    char path[PATH_MAX];
    char byte = '?';

    (void)snprintf(path, sizeof path, "%s/%s", folder, name);
    int fd = open(path, O_RDONLY);
    if (fd >= 0) {
        (void)pread(fd, &byte, 1, 5000000);
        (void)close(fd);
    }
    return byte;
}

static void test_script(void **state)
{
    char all[PATH_MAX];
    char folder[PATH_MAX + 32];
    char id[VMID_TEXT_SIZE];
    char path[PATH_MAX + 48];
    struct stat info;

    (void)state;
    vmid_format(12, id);
    (void)snprintf(all, sizeof all, "%s/volumes", agent.dir);
    (void)snprintf(folder, sizeof folder, "%s/ann/db", all);
    (void)snprintf(path, sizeof path, "%s/disk", folder);
    assert_int_equal(script("ready", id, all, "true"), 0);
    assert_int_equal(stat(path, &info), 0);
    assert_true((uint64_t)info.st_size == WORKLOAD_DISK_MIN);
    assert_int_equal(script("ready", id, all, "false"), 1); /* the program's own end */

    write_at(folder, "disk", 'a');
    assert_int_equal(script("snapshot", folder, "1", ""), 0);
    write_at(folder, "disk", 'b');
    write_at(folder, "new", 'c'); /* of one that was killed */
    assert_int_equal(read_at(folder, "snapshot-1"), 'a');
    assert_int_equal(script("restore", folder, "2", NULL), 1);
    assert_int_equal(read_at(folder, "disk"), 'b');
    assert_int_equal(script("restore", folder, "1", NULL), 0);
    assert_int_equal(read_at(folder, "disk"), 'a');
    write_at(folder, "new", 'c');
    assert_int_equal(script("clean", all, NULL, NULL), 0);
    assert_int_equal(read_at(folder, "new"), '?');
    assert_int_equal(script("remove", folder, "1", NULL), 0);
    assert_int_equal(read_at(folder, "snapshot-1"), '?');
    assert_int_equal(read_at(folder, "disk"), 'a');
    assert_int_equal(script("remove", folder, NULL, NULL), 0);
    assert_int_equal(access(folder, F_OK), -1);
}

static int set_up(void **state)
{
    struct folder parent = {.lock_fd = -1};
    struct fly_error error;

    assert_int_equal(place_make(state), 0);
    const struct place *place = *state;
    (void)snprintf(agent.dir, sizeof agent.dir, "%s", place->parent);
    parent.fd = open(agent.dir, O_RDONLY | O_DIRECTORY);
    agent.core = agent_core_init(calloc(1, agent_core_size()));
    agent.settled = true;
    assert_int_equal(pthread_mutex_init(&agent.lock, NULL), 0);
    volumes_init(&agent);
    assert_int_equal(store_open(&agent.vms, &parent, "vms", &error), FLY_OK);
    assert_int_equal(store_open(&agent.folders.dir, &parent, "folders", &error), FLY_OK);
    assert_int_equal(store_open(&agent.volumes.dir, &parent, "volumes", &error), FLY_OK);
    folder_close(&parent);
    return 0;
}

static int tear_down(void **state)
{
    volumes_close(&agent);
    folder_close(&agent.folders.dir);
    folder_close(&agent.vms);
    free(agent.core);
    return place_remove(state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_place),      cmocka_unit_test(test_holder),
        cmocka_unit_test(test_concurrent), cmocka_unit_test(test_names),
        cmocka_unit_test(test_subpaths),   cmocka_unit_test(test_script),
    };

    return cmocka_run_group_tests(tests, set_up, tear_down);
}
