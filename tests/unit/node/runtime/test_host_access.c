/* container, host_access, policy, real_path: what a container may ask for, and what it is granted.
 */
#include <arpa/inet.h>
#include <errno.h>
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

#include "node/platform/runtime/agent/access/policy.h"
#include "node/platform/runtime/agent/access/real_path.h"
#include "proto/base/check.h"
#include "proto/model/container/capability.h"
#include "proto/model/container/container.h"

enum { ROUNDS = 3000 };

static uint32_t draw(uint64_t *seed, size_t below)
{
    *seed = *seed * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
    return (uint32_t)((*seed >> 33) % below);
}

static char *text_of(const char *text)
{
    return (char *)(uintptr_t)text;
}

/* A container with one setting. It is valid until the next call. */
static const Fly__V1__Container *with(const char *key, const char *a, const char *b)
{
    static Fly__V1__Container c;
    static Fly__V1__HostPath path;
    static Fly__V1__Tmpfs tmpfs;
    static Fly__V1__Ulimit ulimit;
    static Fly__V1__HostPath *paths[] = {&path};
    static Fly__V1__Tmpfs *mounts[] = {&tmpfs};
    static Fly__V1__Ulimit *ulimits[] = {&ulimit};
    static char *first;
    static char *second;

    first = text_of(a);
    second = text_of(b);
    fly__v1__container__init(&c);
    path =
        (Fly__V1__HostPath){.source = first, .path = second, .read_only = strcmp(key, "ro") == 0};
    tmpfs = (Fly__V1__Tmpfs){.path = first, .options = second};
    ulimit = (Fly__V1__Ulimit){.name = first, .soft = 5, .hard = strtol(b, NULL, 10)};
    c.host_paths = c.devices = paths;
    c.tmpfs = mounts;
    c.ulimits = ulimits;
    c.sysctls = c.groups = c.extra_hosts = c.cap_add = &first;
    c.cap_drop = &second;
    c.n_host_paths = strcmp(key, "rw") == 0 || path.read_only;
    c.n_devices = strcmp(key, "device") == 0;
    c.n_tmpfs = strcmp(key, "tmpfs") == 0;
    c.n_ulimits = strcmp(key, "ulimit") == 0;
    c.n_sysctls = strcmp(key, "sysctl") == 0;
    c.n_groups = strcmp(key, "group") == 0;
    c.n_extra_hosts = strcmp(key, "host") == 0;
    c.n_cap_add = strcmp(key, "cap") == 0 && a[0] != '\0';
    c.n_cap_drop = strcmp(key, "cap") == 0 && b[0] != '\0';
    c.privileged = strcmp(key, "privileged") == 0;
    c.host_network = strcmp(b, "host_network") == 0;
    return &c;
}

static void test_settings(void **state)
{
    static const struct {
        const char *key, *a, *b;
        const char *says; /* NULL: valid */
    } rows[] = {
        {"ro", "/", "/rootfs", NULL},
        {"ro", "/sys", "/sys", NULL},
        {"rw", "/srv/a..b", "/dev/a", NULL},
        {"ro", "/dev/urandom", "/dev/random", NULL},
        {"device", "/dev/ttyS0", "/dev/tty", "cannot be replaced"},
        {"rw", "/srv/media/../../etc", "/m", "without . or .."},
        {"rw", "/srv/media/..", "/m", "without . or .."},
        {"rw", "srv", "/m", "absolute"},
        {"rw", "/srv:ro", "/m", "mount option"},
        {"rw", "/srv", "/", "nothing can be mounted"},
        {"rw", "/srv", "/proc/sys", "nothing can be mounted"},
        {"rw", "/srv", "/dev/.fly/init", "nothing can be mounted"},
        {"ro", "/var/run/docker.sock", "/s", "no Docker daemon"},
        {"tmpfs", "/run", "size=16M,mode=1750,uid=1000,exec", NULL},
        {"tmpfs", "/run", "size=", "invalid option 'size='"},
        {"tmpfs", "/run", "exec,rbind", "invalid option 'rbind'"},
        {"tmpfs", "/run", "mode=999", "invalid option"},
        {"ulimit", "nofile", "-1", NULL},
        {"ulimit", "nofile", "4", "must not exceed"},
        {"ulimit", "files", "9", "unknown limit"},
        {"sysctl", "net.ipv4.conf.all.src_valid_mark=1", "", NULL},
        {"sysctl", "net.ipv4.ip_forward=1", "host_network", "would change the host"},
        {"sysctl", "vm.max_map_count=1", "", "whole host"},
        {"sysctl", "net./../kernel/panic=1", "", "name=value"},
        {"group", "65535", "", NULL},
        {"group", "65536", "", "up to 65535"},
        {"host", "a.b=host-gateway", "", NULL},
        {"host", "a=1.2.3.4\n1.2.3.5 b", "", "name=address"},
        {"cap", "cap_net_admin", "ALL", NULL},
        {"cap", "NET_ADMINS", "", "cap_add: unknown"},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct fly_error error = {.status = FLY_OK};
        const bool valid =
            container_check(with(rows[i].key, rows[i].a, rows[i].b), &error) == FLY_OK;
        if (valid != (rows[i].says == NULL) ||
            (!valid && strstr(error.text, rows[i].says) == NULL)) {
            fail_msg("%s %s %s: '%s'", rows[i].key, rows[i].a, rows[i].b, error.text);
        }
    }
}

/* The keeper parses the servers with inet_pton(), so the check must accept exactly the same. */
static void test_name_servers(void **state)
{
    static const char *const pieces[] = {"",      ":",       "::",      ".",    "0",
                                         "01",    "255",     "256",     "fFfF", "1:2:3",
                                         "1.2.3", "1.2.3.4", "1:2:3:4:"};
    const size_t count = FLY_ARRAY_COUNT(pieces);
    Fly__V1__Container c = FLY__V1__CONTAINER__INIT;
    struct fly_error error;
    struct in6_addr address;
    char text[64];
    char *server = text;

    (void)state;
    c.dns = &server;
    c.n_dns = 1;
    for (size_t i = 0; i < count * count * count * count * count; i++) {
        size_t size = 0;
        for (size_t rest = i, k = 0; k < 5; k++, rest /= count) {
            size += (size_t)snprintf(text + size, sizeof text - size, "%s", pieces[rest % count]);
        }
        if ((container_check(&c, &error) == FLY_OK) !=
            (inet_pton(AF_INET, text, &address) == 1 || inet_pton(AF_INET6, text, &address) == 1)) {
            fail_msg("'%s'", text);
        }
    }
}

static void test_capabilities(void **state)
{
    const uint64_t docker = 0xa80425fb; /* CapEff in a container of Docker */

    (void)state;
    assert_int_equal(capability_set(NULL), docker);
    assert_int_equal(capability_set(with("cap", "NET_ADMIN", "chown")), (docker | 1 << 12) - 1);
    assert_int_equal(capability_set(with("cap", "KILL", "ALL")), 1 << 5);
    assert_int_equal(capability_set(with("cap", "ALL", "CHOWN")), CAPABILITY_ALL - 1);
}

static void test_matching(void **state)
{
    static const char text[] =
        "{\"paths\": [\"/srv/media/\", \"/photos:ro\", \"/nas:ro:host-ids\"],"
        "\"devices\": [\"/dev/dri\"], \"capabilities\": [\"cap_net_admin\"],"
        "\"privileged\": false}";
    static const struct {
        const char *key, *a, *b;
        const char *missing; /* NULL: allowed */
    } rows[] = {
        {"rw", "/srv/media", "/m", NULL},
        {"ro", "/srv/media/tv", "/m", NULL},
        {"ro", "/nas/a", "/m", NULL},
        {"rw", "/etc/localtime", "/m", NULL},
        {"rw", "/srv/media2", "/m", "{\"paths\": [\"/srv/media2\"]}"},
        {"ro", "/srv", "/m", "{\"paths\": [\"/srv:ro\"]}"},
        {"rw", "/photos/a\"b", "/m", "{\"paths\": [\"/photos/a\\\"b\"]}"},
        {"ro", "/dev/dri", "/m", "{\"paths\": [\"/dev/dri:ro\"]}"},
        {"device", "/dev/dri/card0", "/m", NULL},
        {"device", "/dev/sda", "host_network",
         "{\"devices\": [\"/dev/sda\"], \"host_network\": true}"},
        {"cap", "NET_ADMIN", "", NULL},
        {"cap", "NET_RAW", "ALL", NULL},
        {"cap", "SYS_ADMIN", "", "{\"capabilities\": [\"SYS_ADMIN\"]}"},
        {"cap", "ALL", "", "{\"capabilities\": [\"ALL\"]}"},
        {"ulimit", "rtprio", "99", "{\"capabilities\": [\"SYS_NICE\"]}"},
        {"privileged", "", "", "{\"privileged\": true}"},
    };
    static _Alignas(16) uint8_t memory[HOST_ACCESS_ARENA_SIZE];
    struct host_access policy;
    struct host_access wanted;
    struct fly_error error;

    (void)state;
    assert_int_equal(policy_parse(text, strlen(text), &policy, &error), FLY_OK);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct fly_arena arena = fly_arena_over(memory, sizeof memory);
        char missing[100] = "allowed";
        assert_true(host_access_wanted(with(rows[i].key, rows[i].a, rows[i].b), &arena, &wanted));
        assert_int_equal(host_access_allows(policy, wanted, missing, sizeof missing),
                         rows[i].missing == NULL);
        assert_string_equal(missing, rows[i].missing != NULL ? rows[i].missing : "allowed");
    }
    policy_free(&policy);
}

/* Whatever room a refusal has, it shows a valid policy. With enough room, that policy suffices. */
static void test_refusals_are_policies(void **state)
{
    static const char *const items[] = {
        "paths=/a",         "paths=/b\\\"c:ro",      "devices=/dev/x",
        "capabilities=BPF", "capabilities=SYS_TIME", "privileged",
        "host_network"};
    uint64_t seed = 1;

    (void)state;
    for (int round = 0; round < ROUNDS; round++) {
        char *list[4];
        const struct host_access wanted = {list, 1 + draw(&seed, FLY_ARRAY_COUNT(list))};
        const size_t size = 3 + draw(&seed, 150);
        char *missing = malloc(size);
        struct host_access policy;
        struct fly_error error;
        const uint32_t first = draw(&seed, FLY_ARRAY_COUNT(items));
        for (size_t i = 0; i < wanted.count; i++) {
            list[i] = text_of(items[(first + 3 * i) % FLY_ARRAY_COUNT(items)]);
        }
        assert_false(host_access_allows((struct host_access){.count = 0}, wanted, missing, size));
        assert_int_equal(policy_parse(missing, strlen(missing), &policy, &error), FLY_OK);
        assert_true(size < 120 || host_access_allows(policy, wanted, NULL, 0));
        policy_free(&policy);
        missing[draw(&seed, strlen(missing))] = (char)draw(&seed, 128);
        if (policy_parse(missing, strlen(missing), &policy, &error) != FLY_OK) {
            assert_int_equal(policy.count, 0);
        }
        policy_free(&policy);
        free(missing);
    }
}

static void test_invalid_policies(void **state)
{
    static const char *const rows[][2] = {
        {"{\"paths\": [\"/a\",]}", "line 1"},
        {"[]", "JSON object"},
        {"{\"paths\": [\"/a\"], \"path\": []}", "unknown setting 'path'"},
        {"{\"paths\": \"/a\"}", "list of strings"},
        {"{\"paths\": [\"a\"]}", "absolute path"},
        {"{\"paths\": [\"\"]}", "absolute path"},
        {"{\"paths\": [\"/a/..\"]}", "absolute path"},
        {"{\"paths\": [\"/a:host-ids:ro\"]}", "followed by :ro"},
        {"{\"capabilities\": [\"FLY\"]}", "unknown capability"},
        {"{\"privileged\": \"false\"}", "true or false"},
    };
    struct host_access policy;
    struct fly_error error;

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        assert_int_equal(policy_parse(rows[i][0], strlen(rows[i][0]), &policy, &error),
                         FLY_PERMISSION_DENIED);
        if (policy.count != 0 || strstr(error.text, rows[i][1]) == NULL) {
            fail_msg("%s: '%s'", rows[i][0], error.text);
        }
    }
}

static bool trust_none(const char *directory, const void *user)
{
    (void)directory;
    (void)user;
    return false;
}

/* The C library is the oracle for the paths that exist. */
static void test_real_path(void **state)
{
    static const char *const links[][2] = {
        {"d/up", ".."}, {"down", "d"}, {"d/down", "../down/./"}, {"loop", "loop"}, {"d/root", "/"}};
    static const char *const names[] = {"d", "up", "down", "loop", "root", "..", ".", "tmp"};
    char top[] = "/tmp/real-path-XXXXXX";
    char path[PATH_MAX];
    char expected[PATH_MAX];
    char real[PATH_MAX];
    uint64_t seed = 1;
    int compared = 0;

    (void)state;
    assert_true(mkdtemp(top) != NULL && chdir(top) == 0 && mkdir("d", 0700) == 0);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(links); i++) {
        assert_int_equal(symlink(links[i][1], links[i][0]), 0);
    }
    for (int round = 0; round < ROUNDS; round++) {
        size_t used = (size_t)snprintf(path, sizeof path, "%s", top);
        for (uint32_t n = draw(&seed, 5); n > 0; n--) {
            used += (size_t)snprintf(path + used, sizeof path - used, "/%s",
                                     names[draw(&seed, FLY_ARRAY_COUNT(names))]);
        }
        if (realpath(path, expected) != NULL) {
            assert_true(real_path(path, NULL, NULL, real));
            assert_string_equal(real, expected);
            compared++;
        } else if (errno == ELOOP) {
            assert_false(real_path(path, NULL, NULL, real));
        }
    }
    assert_true(compared > ROUNDS / 4);
    (void)snprintf(path, sizeof path, "%s/down/root/not/yet", top);
    assert_true(real_path(path, NULL, NULL, real));
    assert_string_equal(real, "/not/yet");
    assert_true(!real_path(path, trust_none, NULL, real) && errno == EPERM);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(links); i++) {
        assert_int_equal(unlink(links[i][0]), 0);
    }
    assert_true(rmdir("d") == 0 && chdir("/") == 0 && rmdir(top) == 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_settings),
        cmocka_unit_test(test_name_servers),
        cmocka_unit_test(test_capabilities),
        cmocka_unit_test(test_matching),
        cmocka_unit_test(test_refusals_are_policies),
        cmocka_unit_test(test_invalid_policies),
        cmocka_unit_test(test_real_path),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
