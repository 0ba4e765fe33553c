/* vm, bundle, state: what vm.json may say, and what the runtime and the agent are told. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "node/platform/runtime/guest/user.h"
#include "node/platform/runtime/keeper/base/state.h"
#include "node/platform/runtime/keeper/fs/root.h"
#include "node/platform/runtime/keeper/oci/bundle.h"
#include "node/platform/runtime/keeper/oci/exec_process.h"
#include "node/platform/runtime/keeper/private_net/link_names.h"

static const char *const least = "{\"id\":\"a1\",\"cores\":2,\"memory_bytes\":64000000,"
                                 "\"command\":[\"true\"],\"ids\":1879048192%s}";

static enum fly_status parse(const char *more, struct vm *vm, struct fly_error *error)
{
    char text[1024];

    (void)snprintf(text, sizeof text, least, more);
    return vm_parse(text, vm, error);
}

static void test_vm(void **state)
{
    static const struct {
        const char *more;
        const char *says; /* NULL: it is taken */
    } rows[] = {
        {"", NULL},
        {",\"unknown\":{}", NULL},
        {",\"port\":80,\"host_port\":20000,\"bind\":\"::1\",\"health\":\"/up?a=b\"", NULL},
        {",\"id\":\"A\"", "id must be"},
        {",\"id\":\"../x\"", "id must be"},
        {",\"cores\":0", "cores must be"},
        {",\"cores\":-1", "cores must be"},
        {",\"cores\":\"2\"", "Expected integer"},
        {",\"memory_bytes\":999999", "memory_bytes must be"},
        {",\"processes_max\":0", "processes_max must be"},
        {",\"command\":[]", "command must be"},
        {",\"command\":\"true\"", "command must be"},
        {",\"command\":[\"a\",1]", "command must be"},
        {",\"env\":{\"\":\"b\"}", "env must"},
        {",\"env\":{\"a=b\":\"c\"}", "env must"},
        {",\"env\":{\"a\":1}", "env must"},
        {",\"env\":[]", "env must"},
        {",\"port\":65536", "port must be"},
        {",\"host_port\":20000", "host_port needs port"},
        {",\"bind\":\"localhost\"", "bind must be"},
        {",\"port\":80,\"health\":\"up\"", "health must be"},
        {",\"port\":80,\"health\":\"/a b\"", "health must be"},
        {",\"health\":\"tcp\"", "health needs port"},
        {",\"restart\":\"sometimes\"", "restart must be"},
        {",\"folder\":\"app\"", "folder must be"},
        {",\"links\":[{\"name\":\"db\",\"port\":5432}],\"open\":true", NULL},
        {",\"links\":[{\"name\":\"db\",\"port\":-1}]", "links must"},
        {",\"links\":[{\"port\":5432}]", "links must"},
        {",\"disk_bytes\":10000000", NULL},
        {",\"disk_bytes\":9999999", "disk_bytes must be"},
        {",\"image\":{\"layers\":[\"/l/0\"]},\"volumes\":[{\"source\":\"/v\",\"path\":\"/x\"}]",
         NULL},
        {",\"image\":{\"layers\":[]}", "image must have layers"},
        {",\"volumes\":[{\"source\":\"v\",\"path\":\"/x\"}]", "volumes must have"},
        {",\"turn\":4294967296", "turn must be"},
        {",\"ids\":0", "ids must be"},
        {",\"ids\":4294967295", "ids must be"},
    };
    struct fly_error error;
    struct vm vm;

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        enum fly_status status = parse(rows[i].more, &vm, &error);
        if ((status == FLY_OK) != (rows[i].says == NULL) ||
            (rows[i].says != NULL && strstr(error.text, rows[i].says) == NULL)) {
            fail_msg("%s: %s", rows[i].more, status == FLY_OK ? "taken" : error.text);
        }
        if (status == FLY_OK) {
            vm_free(&vm);
        }
    }
    assert_int_equal(vm_parse("{", &vm, &error), FLY_INVALID_ARGUMENT);
    assert_int_equal(vm_parse("{}", &vm, &error), FLY_INVALID_ARGUMENT);
    assert_non_null(strstr(error.text, "id"));
}

/* The value at "a/b/3/c", or NULL. */
static const json_t *at(const json_t *all, const char *path)
{
    char word[64];

    while (all != NULL && *path != '\0') {
        size_t size = strcspn(path, "/");
        (void)snprintf(word, sizeof word, "%.*s", (int)size, path);
        all = json_is_array(all) ? json_array_get(all, strtoul(word, NULL, 10))
                                 : json_object_get(all, word);
        path += size + (path[size] == '/');
    }
    return all;
}

static const json_t *mount_at(const json_t *config, const char *target)
{
    const json_t *mounts = at(config, "mounts");

    for (size_t i = 0; i < json_array_size(mounts); i++) {
        const json_t *mount = json_array_get(mounts, i);
        if (strcmp(json_string_value(at(mount, "destination")), target) == 0) {
            return mount;
        }
    }
    return NULL;
}

static bool has_text(const json_t *list, const char *text)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        if (strcmp(json_string_value(json_array_get(list, i)), text) == 0) {
            return true;
        }
    }
    return false;
}

static json_t *config_of(const char *more, struct cgroup_limits limits)
{
    static const char *const etc[] = {"/etc/ld.so.cache", NULL};
    const struct bundle_host host = {.folder = "/k",
                                     .init = "/lib/flyinit",
                                     .etc = etc,
                                     .limits = limits,
                                     .cgroup = "/fly-a1",
                                     .v2 = true};
    struct fly_error error;
    struct vm vm;

    assert_int_equal(parse(more, &vm, &error), FLY_OK);
    char *text = bundle_config(&vm, &host);
    json_t *config = json_loads(text, 0, NULL);
    assert_non_null(config);
    free(text);
    vm_free(&vm);
    return config;
}

static void test_config(void **state)
{
    const struct cgroup_limits all = {true, true, true, true};
    json_t *config = config_of(",\"port\":80,\"folder\":\"/srv/app\",\"processes_max\":7,"
                               "\"env\":{\"HOME\":\"/app\",\"ä\":\"ö=ü\"}",
                               all);

    (void)state;
    assert_string_equal(json_string_value(at(config, "process/args/0")), "/run/flyinit");
    assert_string_equal(json_string_value(at(config, "process/args/1")), "true");
    assert_string_equal(json_string_value(at(config, "process/cwd")), "/app");
    assert_true(has_text(at(config, "process/env"), "PORT=80"));
    assert_true(has_text(at(config, "process/env"), "HOME=/app"));
    assert_false(has_text(at(config, "process/env"), "HOME=/data"));
    assert_true(has_text(at(config, "process/env"), "ä=ö=ü"));
    assert_true(json_is_true(at(config, "process/noNewPrivileges")));
    assert_int_equal(json_array_size(at(config, "process/capabilities/bounding")), 0);
    assert_true(json_is_true(at(config, "root/readonly")));
    assert_true(has_text(at(mount_at(config, "/usr"), "options"), "ro"));
    assert_true(has_text(at(mount_at(config, "/app"), "options"), "ro"));
    assert_string_equal(json_string_value(at(mount_at(config, "/app"), "source")), "/srv/app");
    assert_true(has_text(at(mount_at(config, "/data"), "options"), "rw"));
    assert_string_equal(json_string_value(at(mount_at(config, "/data"), "source")), "/k/data");
    assert_non_null(mount_at(config, "/etc/ld.so.cache"));
    assert_int_equal(json_integer_value(at(config, "linux/uidMappings/0/hostID")), 1879048192);
    assert_int_equal(json_integer_value(at(config, "linux/resources/cpu/quota")), 200000);
    assert_int_equal(json_integer_value(at(config, "linux/resources/memory/limit")), 64000000);
    assert_int_equal(json_integer_value(at(config, "linux/resources/memory/swap")), 64000000);
    assert_int_equal(json_integer_value(at(config, "linux/resources/pids/limit")), 7);
    assert_string_equal(json_string_value(at(config, "linux/cgroupsPath")), "/fly-a1");
    assert_string_equal(json_string_value(at(config, "linux/seccomp/defaultAction")),
                        "SCMP_ACT_ERRNO");
    assert_true(has_text(at(config, "linux/seccomp/syscalls/0/names"), "read"));
    assert_false(has_text(at(config, "linux/seccomp/syscalls/0/names"), "mount"));
    assert_false(has_text(at(config, "linux/seccomp/syscalls/0/names"), "chroot"));
    json_decref(config);
}

/* The image is all that the program finds, but for what the keeper must bring. */
static void test_image(void **state)
{
    const struct cgroup_limits all = {true, true, true, true};
    static const char *const absent[] = {"/usr", "/data", "/tmp", "/run", "/etc/ld.so.cache"};
    json_t *config = config_of(",\"image\":{\"layers\":[\"/l/0\"],\"user\":\"www:80\","
                               "\"folder\":\"/srv\"},\"env\":{\"A\":\"b\"}",
                               all);

    (void)state;
    assert_string_equal(json_string_value(at(config, "root/path")), ROOT_FOLDER);
    assert_true(json_is_false(at(config, "root/readonly")));
    for (size_t i = 0; i < sizeof absent / sizeof absent[0]; i++) {
        assert_null(mount_at(config, absent[i]));
    }
    assert_non_null(mount_at(config, "/dev/shm"));
    assert_non_null(mount_at(config, "/dev/.fly/init"));
    assert_null(mount_at(config, "/run/flyinit"));
    assert_string_equal(json_string_value(at(config, "process/args/1")), "--user=www:80");
    assert_string_equal(json_string_value(at(config, "process/args/2")), "true");
    assert_string_equal(json_string_value(at(config, "process/cwd")), "/srv");
    assert_true(has_text(at(config, "process/env"), "HOME=" USER_HOME));
    assert_false(has_text(at(config, "process/env"), "LANG=C.UTF-8"));
    assert_true(has_text(at(config, "process/capabilities/effective"), "CAP_SETUID"));
    assert_false(has_text(at(config, "process/capabilities/bounding"), "CAP_SYS_ADMIN"));
    assert_int_equal(json_array_size(at(config, "process/capabilities/ambient")), 0);
    assert_true(json_is_true(at(config, "process/noNewPrivileges")));
    json_decref(config);
    config = config_of(",\"image\":{\"layers\":[\"/l/0\"]},\"folder\":\"/f\","
                       "\"env\":{\"HOME\":\"/x\"}",
                       all);
    assert_string_equal(json_string_value(at(config, "process/args/1")), "--user=");
    assert_string_equal(json_string_value(at(config, "process/cwd")), "/app");
    assert_true(has_text(at(config, "process/env"), "HOME=/x"));
    json_decref(config);
}

static void test_volumes(void **state)
{
    const struct cgroup_limits all = {true, true, true, true};
    json_t *config = config_of(",\"volumes\":[{\"source\":\"/v/0\",\"path\":\"/data/db/log\"},"
                               "{\"source\":\"/v/1\",\"path\":\"/data/db\"},"
                               "{\"source\":\"/v/2\",\"path\":\"/srv/pages\"}]",
                               all);
    const json_t *mounts = at(config, "mounts");
    size_t count = json_array_size(mounts);
    static const struct {
        const char *path;
        const char *source;
    } rows[] = {{"/data/db", "/k/bundle/mounts/volume-1"},
                {"/srv/pages", "/k/bundle/mounts/volume-2"},
                {"/data/db/log", "/k/bundle/mounts/volume-0"}};

    (void)state;
    for (size_t i = 0; i < 3; i++) {
        const json_t *mount = json_array_get(mounts, count - 3 + i);
        assert_string_equal(json_string_value(at(mount, "destination")), rows[i].path);
        assert_string_equal(json_string_value(at(mount, "source")), rows[i].source);
        assert_true(has_text(at(mount, "options"), "rw"));
    }
    json_decref(config);
}

static void test_process(void **state)
{
    json_t *command = json_pack("[s, s]", "ls", "-l");
    struct vm vm;
    struct fly_error error;

    (void)state;
    assert_int_equal(parse(",\"env\":{\"A\":\"b\"}", &vm, &error), FLY_OK);
    for (int terminal = 0; terminal < 2; terminal++) {
        json_t *request = json_pack("{s:O, s:s*}", "command", command, "terminal",
                                    terminal != 0 ? "vt100" : NULL);
        char *text = exec_process_describe(&vm, request);
        json_decref(request);
        json_t *process = json_loads(text, 0, NULL);
        free(text);
        assert_string_equal(json_string_value(at(process, "args/0")), "/run/flyinit");
        assert_string_equal(json_string_value(at(process, "args/2")), "-l");
        assert_true(has_text(at(process, "env"), "A=b"));
        assert_int_equal(has_text(at(process, "env"), "TERM=vt100"), terminal != 0);
        assert_true(json_is_false(at(process, "terminal")));
        json_decref(process);
    }
    vm_free(&vm);
    json_decref(command);
}

/* A kernel that cannot do it must not be asked: the runtime would refuse the whole VM. */
static void test_missing_limits(void **state)
{
    json_t *config = config_of("", (struct cgroup_limits){.cores = true});
    char words[CGROUP_MISSING_SIZE];

    (void)state;
    assert_int_equal(json_object_size(at(config, "linux/resources")), 1);
    assert_string_equal(json_string_value(at(config, "process/cwd")), "/data");
    assert_null(mount_at(config, "/app"));
    assert_true(has_text(at(mount_at(config, "/tmp"), "options"), "size=64000000"));
    json_decref(config);
    cgroup_missing(&(struct cgroup_limits){.cores = true}, words);
    assert_non_null(strstr(words, "not limited: memory, processes"));
    assert_non_null(strstr(words, "cgroup_enable=memory cgroup_memory=1"));
    cgroup_missing(&(struct cgroup_limits){true, true, true, true}, words);
    assert_string_equal(words, "");
}

/* What /etc/hosts says of a link leads back to it, and to no other. */
static void test_links(void **state)
{
    struct fly_error error;
    struct vm vm;

    (void)state;
    assert_int_equal(parse(",\"links\":[{\"name\":\"db\",\"port\":5432},{\"name\":\"api\","
                           "\"port\":80},{\"name\":\"db\",\"port\":80}]",
                           &vm, &error),
                     FLY_OK);
    char *hosts = link_hosts(&vm);
    assert_string_equal(hosts, "127.0.0.1 localhost\n::1 ip6-localhost\n127.0.0.1 a1\n"
                               "127.0.2.1 db\n127.0.2.2 api\n");
    free(hosts);
    struct link_names names;
    link_names_init(&names, &vm);
    assert_int_equal(link_names_at(&names, 0x7f000201), link_names_find(&names, "db"));
    assert_int_equal(link_names_at(&names, 0x7f000202), link_names_find(&names, "api"));
    assert_int_equal(link_names_at(&names, 0x7f000203), -1);
    assert_int_equal(link_names_at(&names, 0x7f000200), -1);
    link_names_fini(&names);
    vm_free(&vm);

    assert_int_equal(parse(",\"links\":[{\"name\":\"a1\",\"port\":1}]", &vm, &error), FLY_OK);
    hosts = link_hosts(&vm);
    assert_string_equal(hosts, "127.0.0.1 localhost\n::1 ip6-localhost\n127.0.2.1 a1\n");
    free(hosts);
    vm_free(&vm);
}

/* The longest names fit, and one link too many is refused. */
static void test_most_links(void **state)
{
    struct fly_error error;
    struct vm vm;

    (void)state;
    for (size_t count = VM_LINKS_MAX; count <= VM_LINKS_MAX + 1; count++) {
        json_t *all =
            json_pack("{s:s, s:i, s:i, s:[s], s:I}", "id", "a1", "cores", 1, "memory_bytes",
                      64000000, "command", "true", "ids", (json_int_t)1879048192);
        json_t *links = json_array();
        for (size_t i = 0; i < count; i++) {
            (void)json_array_append_new(
                links, json_pack("{s:o, s:i}", "name", json_sprintf("%063zu", i), "port", 1));
        }
        (void)json_object_set_new(all, "links", links);
        char *text = json_dumps(all, 0);
        enum fly_status status = vm_parse(text, &vm, &error);
        assert_int_equal(status, count > VM_LINKS_MAX ? FLY_INVALID_ARGUMENT : FLY_OK);
        if (status == FLY_OK) {
            char *hosts = link_hosts(&vm);
            assert_non_null(strstr(hosts, "127.0.6.0 0"));
            free(hosts);
            vm_free(&vm);
        }
        free(text);
        json_decref(all);
    }
}

static void test_state(void **state)
{
    struct life life;
    struct state what = {.life = &life,
                         .turn = 3,
                         .since_ms = 5,
                         .boot_id = "b",
                         .pid = 9,
                         .over = "",
                         .missing = "no limits"};
    char line[STATE_SIZE];

    (void)state;
    (void)life_init(&life, LIFE_ON_FAILURE, false);
    (void)life_running(&life, 0);
    state_encode(&what, line);
    assert_string_equal(line, "{\"turn\":3,\"state\":\"started\",\"healthy\":true,\"restarts\":0,"
                              "\"reason\":\"no limits\",\"since_ms\":5,\"boot_id\":\"b\","
                              "\"keeper\":3,\"release\":\"" FLY_VERSION
                              "\",\"limit\":\"none\",\"pid\":9}");
    (void)life_ended(&life, (struct life_end){.known = true, .signal = 9}, "killed \xff\x01", 5);
    state_encode(&what, line);
    assert_non_null(strstr(line, "\"reason\":\"killed ?\\u0001; starts again in 1 s\""));
    assert_non_null(strstr(line, "\"signal\":9"));
    what.over = "too much";
    state_encode(&what, line);
    assert_non_null(strstr(line, "\"reason\":\"too much; killed ?"));

    /* the worst of words fits */
    memset(life.reason, '\x01', sizeof life.reason - 1);
    state_encode(&what, line);
    assert_non_null(strstr(line, "\"signal\":9"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_vm),         cmocka_unit_test(test_config),
        cmocka_unit_test(test_image),      cmocka_unit_test(test_volumes),
        cmocka_unit_test(test_process),    cmocka_unit_test(test_missing_limits),
        cmocka_unit_test(test_state),      cmocka_unit_test(test_links),
        cmocka_unit_test(test_most_links),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
