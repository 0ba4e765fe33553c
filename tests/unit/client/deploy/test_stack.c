/* stack: what the keys of a Compose file become, and which of them are named or refused. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "client/deploy/compose/attributes.h"
#include "client/deploy/compose/mount_list.h"
#include "client/deploy/compose/sources.h"
#include "client/deploy/compose/translate.h"
#include "client/deploy/compose/values.h"
#include "client/lib/scratch.h"
#include "proto/base/check.h"

static char directory[SCRATCH_PATH_SIZE];

static void write_file(const char *name, const char *text)
{
    FILE *file = fopen(stack_format("%s/%s", directory, name), "we");

    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
}

static void make_directory(const char *name)
{
    assert_int_equal(mkdir(stack_format("%s/%s", directory, name), 0700), 0);
}

static struct stack *translate(const char *yaml)
{
    const struct compose_request request = {.directory = directory, .name = "my_shop"};
    struct stack *stack = deploy_allocate(sizeof *stack);
    struct fly_error error = {0};

    write_file("compose.yaml", yaml);
    if (compose_read(&request, &stack->project, &error) != FLY_OK) {
        fail_msg("%s: %s", yaml, error.text);
    }
    stack->app = "shop";
    stack->directory = directory;
    stack_translate(stack);
    return stack;
}

/* The keys are those of the service web, and begin on line 4. */
static struct stack *translate_web(const char *keys)
{
    return translate(stack_format("services:\n  web:\n    image: x\n    %s\n", keys));
}

static bool contains(const json_t *sentences, const char *text)
{
    for (size_t i = 0; i < json_array_size(sentences); i++) {
        if (strstr(value_text(json_array_get(sentences, i)), text) != NULL) {
            return true;
        }
    }
    return false;
}

static void test_a_copy_stays_apart(void **state)
{
    struct stack *stack = translate("services:\n  web:\n    image: x\n    ports: ['8080:80']\n"
                                    "    networks: [back, default]\n"
                                    "    volumes: ['a:/a', 'b:/b', 'c:/c', '/srv/db:/d']\n"
                                    "networks: {back: {external: true}}\n"
                                    "volumes: {a: {}, b: {external: true}, c: {name: shop_x}}\n");

    (void)state;
    stack->app = "trial";
    stack->originals = json_pack("[s]", "shop");
    stack_translate(stack);
    const Fly__V1__Workload *w = stack_workload(&stack->services[0]);
    assert_int_equal(w->n_volumes, 3);
    assert_string_equal(w->volumes[0]->name, "trial_a");
    assert_string_equal(w->volumes[1]->name, "trial.b");
    assert_string_equal(w->volumes[2]->name, "trial_x");
    assert_string_equal(w->service->networks[0]->name, "trial.back");
    assert_string_equal(w->service->networks[1]->name, "trial_default");
    assert_string_equal(w->service->networks[1]->aliases[0], "shop-web-1");
    assert_true(w->port == 80 && w->n_publish == 0 && w->container->n_host_paths == 0);
    assert_int_equal(stack->services[0].process.external_count, 0);
    assert_true(contains(stack->notes, "without the host path /srv/db"));

    assert_int_equal(json_array_append_new(stack->originals, json_string("trial")), 0);
    stack->app = "again";
    assert_string_equal(stack_resource_name(stack, "volumes", "b"), "again.trial.b");
    json_decref(stack->originals);
}

static void test_findings(void **state)
{
    enum { SILENT, NOTED, REFUSED, MISSING, ACCESS };
    static const struct {
        const char *keys;
        size_t list;
        const char *text;
    } rows[] = {
        {"environment: {PORT: 1, a.b: 2}", SILENT, NULL},
        {"volumes: [/etc/localtime:/etc/localtime:ro]", SILENT, NULL},
        {"cap_add: [CHOWN]", SILENT, NULL},
        {"ipc: private", SILENT, NULL},
        {"dns: [192.0.2.1, '::1', '']", SILENT, NULL},
        {"dns_search: .", SILENT, NULL},
        {"dns_opt: [use-vc, 'ndots:2']", SILENT, NULL},
        {"dns: pihole", REFUSED, "services.web.dns: 'pihole' must be an IP address"},
        {"dns: 192.0.2.1:53", REFUSED, "without a port"},
        {"dns: ['::1', '::2', '::3', '::4', '::5', '::6', '::7', '::8', '::9']", REFUSED,
         "limited to 8"},
        {"dns_search: a b", REFUSED, "services.web.dns_search: 'a b' must be a domain"},
        {"dns_opt: [\"a\\nnameserver\"]", REFUSED, "services.web.dns_opt"},
        {"labels: {a: b}", NOTED, "compose.yaml:4: services.web.labels: has no effect"},
        {"deploy:\n      update_config: {order: x}", NOTED,
         ":5: services.web.deploy.update_config"},
        {"security_opt: [label:disable]", NOTED, "label:disable has no effect"},
        {"ports: [443:443]", NOTED, "port 443 belongs to the edges' proxy"},
        {"volumes: [./nothing:/data]", NOTED, "./nothing does not exist"},
        {"imgae: x", REFUSED, "compose.yaml:4: services.web.imgae: unknown key"},
        {"pid: host", REFUSED, "services.web.pid"},
        {"network_mode: container:vpn", REFUSED, "cannot share a network namespace"},
        {"volumes: [/var/run/docker.sock:/s]", REFUSED, "no Docker daemon"},
        {"volumes: [/proc/x]", REFUSED, "services.web.volumes"},
        {"ports: [192.0.2.1:81:80]", REFUSED, "cannot be limited to 192.0.2.1"},
        {"ports: [81:80, 81:82]", REFUSED, "port 81 is already published"},
        {"ports: [2000-9000:2000-9000]", REFUSED, "shorten the ranges"},
        {"sysctls: {vm.max_map_count: 1}", REFUSED, "services.web.sysctls: vm.max_map_count"},
        {"security_opt: [seccomp=own.json]", REFUSED, "cannot be applied"},
        {"restart: sometimes", REFUSED, "services.web.restart"},
        {"stop_signal: SIGNOTHING", REFUSED, "unknown signal"},
        {"secrets: [s]\nsecrets: {s: {file: nothing}}", MISSING, "nothing does not exist"},
        {"volumes: [/srv/media:/media]", ACCESS, "the host's path /srv/media"},
        {"network_mode: host", ACCESS, "the host's network"},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        const struct stack *s = translate_web(rows[i].keys);
        const json_t *lists[] = {NULL, s->notes, s->unsupported, s->missing, s->host_access};
        for (size_t k = NOTED; k < FLY_ARRAY_COUNT(lists); k++) {
            if (k == rows[i].list ? !contains(lists[k], rows[i].text)
                                  : json_array_size(lists[k]) > 0) {
                fail_msg("%s: list %zu is %s", rows[i].keys, k, json_dumps(lists[k], 0));
            }
        }
    }
}

static const Fly__V1__Workload *with_image(struct stack *stack, const char *config)
{
    struct image *image = deploy_allocate(sizeof *image);

    *image = (struct image){.name = "x", .user = "", .folder = ""};
    image->config = json_pack("{s:o}", "config", json_loads(config, 0, NULL));
    stack->services[0].image = image;
    stack_translate(stack);
    return stack_workload(&stack->services[0]);
}

static const char *joined(char *const *words, size_t count)
{
    const char *text = "";

    for (size_t i = 0; i < count; i++) {
        text = stack_format("%s%s%s", text, i > 0 ? " " : "", words[i]);
    }
    return text;
}

static void test_command_and_check(void **state)
{
    static const char image[] = "{\"Entrypoint\":[\"init\"],\"Cmd\":[\"serve\"],\"Healthcheck\":"
                                "{\"Test\":[\"CMD\",\"probe\"],\"Interval\":7000000000}}";
    static const struct {
        const char *keys;
        const char *command;
        const char *check;
        uint32_t interval_ms;
    } rows[] = {
        {"init: true", "init serve", "probe", 7000},
        {"command: work hard", "init work hard", "probe", 7000},
        {"entrypoint: own", "own", "probe", 7000},
        {"entrypoint: []\n    command: [work]", "work", "probe", 7000},
        {"entrypoint: ['']\n    command: [work]", "work", "probe", 7000},
        {"healthcheck: {interval: 1m30s}", "init serve", "probe", 90000},
        {"healthcheck: {test: a || b}", "init serve", "/bin/sh -c a || b", 7000},
        {"healthcheck: {disable: true}", "init serve", NULL, 0},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        const Fly__V1__Workload *w = with_image(translate_web(rows[i].keys), image);
        assert_string_equal(joined(w->command, w->n_command), rows[i].command);
        assert_int_equal(w->check != NULL, rows[i].check != NULL);
        if (w->check != NULL) {
            assert_string_equal(joined(w->check->command, w->check->n_command), rows[i].check);
            assert_int_equal(w->check->interval_ms, rows[i].interval_ms);
        }
    }
}

static void test_image_settings(void **state)
{
    struct stack *stack = translate_web("environment: {A: own, NOT_SET_ANYWHERE: }\n    user: ada\n"
                                        "    volumes: [db:/db/]\n    cpus: 0.5\n    mem_limit: 1g\n"
                                        "volumes: {db: }");
    const Fly__V1__Workload *w = with_image(
        stack,
        "{\"Cmd\":[\"x\"],\"Env\":[\"A=image\",\"PORT=9\",\"NOT_SET_ANYWHERE=1\"],"
        "\"User\":\"root\",\"WorkingDir\":\"/srv/\",\"Volumes\":{\"/db\":{},\"/cache\":{}}}");
    const struct variables *variables = &stack->services[0].process.program->variables;

    (void)state;
    assert_int_equal(variables->count, 2);
    assert_string_equal(variables_get(variables, "A")->value, "own");
    assert_string_equal(variables_get(variables, "PORT")->value, "9");
    assert_string_equal(w->image->user, "ada");
    assert_string_equal(w->image->folder, "/srv");
    assert_int_equal(w->n_volumes, 2);
    assert_string_equal(w->volumes[0]->name, "shop_db");
    assert_string_equal(w->volumes[1]->path, "/cache");
    assert_int_equal(w->container->limit_millicores, 500);
    assert_int_equal(stack->services[0].process.memory_bytes, 1 << 30);
}

static void test_address(void **state)
{
    static const struct {
        const char *a;
        const char *b;
        const char *first;
        uint32_t port;
    } rows[] = {
        {"ports: [5432:5432]", "ports: [9000]", "b", 9000},
        {"ports: [3000:3000]", "ports: [80:8081]", "b", 8081},
        {"ports: [127.0.0.1:80:80]", "expose: [80]", "a", 0},
        {"ports: [8080:80]", "ports: [9000:9000], depends_on: [a]", "a", 80},
        {"ports: [8080:80]", "ports: [3000:3000], depends_on: [a]", "b", 3000},
        {"ports: [53:53/udp]", "depends_on: [a]", "b", 0},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        const struct stack *stack = translate(stack_format(
            "services:\n  a: {image: x, %s}\n  b: {image: x, %s}\n", rows[i].a, rows[i].b));
        assert_string_equal(stack->services[0].name, rows[i].first);
        assert_int_equal(stack_workload(&stack->services[0])->port, rows[i].port);
        assert_int_equal(stack_workload(&stack->services[1])->port, 0);
    }
}

static void test_address_stays(void **state)
{
    static const char *const rows[][2] = {{"8080:8080", "b"},
                                          {"{target: 8080, app_protocol: http}", "a"}};

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct stack *stack = translate(stack_format(
            "services:\n  a: {image: x, ports: [%s]}\n  b: {image: x, ports: [7233:7233]}\n",
            rows[i][0]));
        assert_string_equal(stack->services[0].name, "a");
        memcpy(stack->web_service, "b", 2);
        stack->web_port = 7233;
        stack_translate(stack);
        assert_string_equal(stack->services[0].name, rows[i][1]);
        assert_int_equal(contains(stack->notes, "address stays at b:7233"), i == 0);
    }
}

static const Fly__V1__Volume *volume_at(const struct stack *stack, const char *service,
                                        const char *path)
{
    const Fly__V1__Workload *w = stack_workload(stack_find(stack, service));

    for (size_t i = 0; i < w->n_volumes; i++) {
        if (strcmp(w->volumes[i]->path, path) == 0) {
            return w->volumes[i];
        }
    }
    fail_msg("%s has no volume at %s", service, path);
    return NULL;
}

static void pretend_volume(struct stack *stack, const char *name)
{
    stack->volumes = json_pack("{s:b}", name, true);
    stack_translate(stack);
}

/* Data stays in view when a mount of a parent or of a child comes or goes. */
static void test_nested_mounts(void **state)
{
    static const char both[] = "services:\n  web: {image: x, volumes: [./d/up:/up]}\n"
                               "  all: {image: x, volumes: [./d:/d]}\n";
    const char *child = volume_at(translate_web("volumes: [./d/up:/up]"), "web", "/up")->name;
    struct stack *stack = translate(both);
    const char *parent = volume_at(stack, "all", "/d")->name;

    (void)state;
    assert_string_not_equal(parent, child);
    assert_string_equal(volume_at(stack, "web", "/up")->name, parent);
    assert_string_equal(volume_at(stack, "web", "/up")->subpath, "up");
    pretend_volume(stack, child);
    assert_string_equal(volume_at(stack, "web", "/up")->name, child);
    assert_string_equal(volume_at(stack, "all", "/d/up")->name, child);
    stack = translate_web("volumes: [./d/up:/up:ro]");
    assert_int_equal(stack_workload(&stack->services[0])->n_files, 1);
    pretend_volume(stack, parent);
    assert_string_equal(volume_at(stack, "web", "/up")->name, parent);
    stack = translate_web(stack_format("volumes: ['%s/d/up/:/up']", directory));
    assert_string_equal(volume_at(stack, "web", "/up")->name, child);
}

static void test_joined_mounts(void **state)
{
    static const struct {
        const char *before;
        const char *after;
        const char *target; /* NULL: the volume is not below the new mount */
    } rows[] = {
        {"./d/db", "./d", "/srv/db"},
        {"./d/my-db/rows", "./d", "/srv/my-db/rows"},
        {"./d/db", ".", "/srv/d/db"},
        {"./d-db", "./d", NULL},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct stack *stack = translate_web(stack_format("volumes: [%s:/x]", rows[i].before));
        const char *name = volume_at(stack, "web", "/x")->name;
        stack = translate_web(stack_format("volumes: [%s:/srv]", rows[i].after));
        pretend_volume(stack, name);
        assert_int_equal(stack_workload(&stack->services[0])->n_volumes,
                         1 + (rows[i].target != NULL));
        if (rows[i].target != NULL) {
            assert_string_equal(volume_at(stack, "web", rows[i].target)->name, name);
        }
        (void)json_object_set_new(stack->volumes, name, json_false());
        stack_translate(stack);
        assert_int_equal(stack_workload(&stack->services[0])->n_volumes, 1);
        assert_int_equal(contains(stack->notes, "has earlier data"), rows[i].target != NULL);
    }
}

/* Whether a deploy seeds the volume of ./NAME, which the app already uses if `deployed` is set. */
static bool seeds(const char *name, bool deployed)
{
    struct stack *stack = translate_web(stack_format("volumes: [./%s:/data]", name));
    char *volumes[] = {volume_at(stack, "web", "/data")->name};
    Fly__V1__AppProcess process = {.volumes = volumes, .n_volumes = 1};
    Fly__V1__AppProcess *processes[] = {&process};
    const Fly__V1__AppRelease live = {.processes = processes, .n_processes = 1};

    if (deployed) {
        pretend_volume(stack, volumes[0]);
    }
    sources_pack(&stack->services[0], deployed ? &live : NULL);
    assert_int_equal(json_array_size(stack->missing), 0);
    return volume_at(stack, "web", "/data")->seed[0] != '\0';
}

static void test_seeds(void **state)
{
    (void)state;
    make_directory("settings");
    write_file("settings/a.conf", "a");
    make_directory("database");
    write_file("database/PG_VERSION", "15");
    make_directory("checkout");
    write_file("checkout/.gitkeep", "");
    assert_true(seeds("settings", false) && seeds("settings", true));
    assert_true(seeds("database", false) && !seeds("database", true));
    assert_true(seeds("checkout", false) && !seeds("checkout", true));
    assert_true(seeds("absent", false) && !seeds("absent", true));
}

/* The user went back to Docker after a failed first deploy. */
static void test_left_over_database(void **state)
{
    static const char *const names[] = {"server", "nested", "sqlite"};

    (void)state;
    make_directory("server");
    write_file("server/PG_VERSION", "15");
    make_directory("nested");
    make_directory("nested/mysql");
    write_file("nested/mysql/ibdata1", "");
    make_directory("sqlite");
    write_file("sqlite/db.sqlite3", "");
    for (size_t i = 0; i < 2 * FLY_ARRAY_COUNT(names); i++) {
        const bool changed = i % 2 == 0;
        struct stack *stack = translate_web(stack_format("volumes: [./%s:/data]", names[i / 2]));
        pretend_volume(stack, volume_at(stack, "web", "/data")->name);
        stack->last_event_ms = changed ? 1 : INT64_MAX;
        sources_pack(&stack->services[0], NULL);
        assert_int_equal(contains(stack->missing, "flyrpc volume remove"), changed);
        assert_int_equal(contains(stack->notes, "flyrpc volume remove"), !changed);
        assert_false(contains(stack->notes, "is copied"));
    }
}

static void test_dockers_volume_name(void **state)
{
    struct stack *stack = translate_web("volumes: [db:/db]\nvolumes: {db: }");

    (void)state;
    pretend_volume(stack, "my_shop_db");
    assert_string_equal(volume_at(stack, "web", "/db")->name, "shop_db");
    stack->app = "my-shop";
    stack_translate(stack);
    assert_string_equal(volume_at(stack, "web", "/db")->name, "my_shop_db");
    (void)json_object_set_new(stack->volumes, "my-shop_db", json_true());
    stack_translate(stack);
    assert_string_equal(volume_at(stack, "web", "/db")->name, "my-shop_db");
}

static uint32_t mode_of_key(mode_t mode, const char *user)
{
    write_file("key", "secret");
    assert_int_equal(chmod(stack_format("%s/key", directory), mode), 0);
    const struct stack *stack =
        translate_web(stack_format("volumes: [./key:/key:ro]\n    user: '%s'", user));
    return stack_workload(&stack->services[0])->files[0]->mode;
}

static void test_private_files(void **state)
{
    (void)state;
    assert_int_equal(mode_of_key(0644, "root"), 0);
    assert_int_equal(mode_of_key(0600, "root"), 0600);
    assert_int_equal(mode_of_key(0640, stack_format("%u:5", geteuid())), 0640);
    assert_int_equal(mode_of_key(0600, "other"), 0);
}

static void test_secret_directories(void **state)
{
    static const char definition[] = "\nsecrets: {s: {file: certs}}";

    (void)state;
    assert_int_equal(mkdir(stack_format("%s/certs", directory), 0700), 0);
    assert_int_equal(mkdir(stack_format("%s/certs/old", directory), 0700), 0);
    write_file("certs/key", "secret");
    write_file("certs/old/key", "secret");
    const struct stack *stack = translate_web(stack_format("secrets: [s]%s", definition));
    const Fly__V1__Workload *w = stack_workload(&stack->services[0]);
    assert_int_equal(json_array_size(stack->notes), 0);
    assert_int_equal(w->n_files, 2);
    assert_string_equal(w->files[1]->path, "/run/secrets/s/old/key");
    assert_int_equal(w->files[1]->mode, 0444);
    assert_true(stack->services[0].sources[1].is_secret);

    stack = translate_web(stack_format("secrets: [{source: s, target: /etc/ssl}]%s", definition));
    assert_true(contains(stack->unsupported, "s cannot be encrypted"));
    stack = translate_web("secrets: [{source: s, mode: 0}]\nsecrets: {s: {file: certs/key}}");
    assert_true(contains(stack->unsupported, "s cannot be encrypted with the mode 0"));
    for (int count = 3; count <= 65; count++) {
        write_file(stack_format("certs/%d", count), "secret");
        stack = translate_web(stack_format("secrets: [s]%s", definition));
        assert_int_equal(contains(stack->unsupported, "s cannot be encrypted"), count == 65);
    }
    assert_int_equal(unlink(stack_format("%s/certs/64", directory)), 0);
    assert_int_equal(unlink(stack_format("%s/certs/65", directory)), 0);
    assert_int_equal(symlink("key", stack_format("%s/certs/link", directory)), 0);
    stack = translate_web(stack_format("secrets: [s]%s", definition));
    assert_true(contains(stack->unsupported, "s cannot be encrypted"));
    assert_int_equal(stack->services[0].source_count, 0);
}

static void test_confinement(void **state)
{
    (void)state;
    assert_int_equal(symlink("/etc", stack_format("%s/link", directory)), 0);
    struct stack *stack = translate_web("volumes: [./link:/a:ro, ..:/b, '~:/c']\n    secrets: [s]\n"
                                        "secrets: {s: {file: /etc/passwd}}");
    assert_non_null(stack->services[0].sources[0].part.path);
    stack->root = directory;
    stack_translate(stack);
    assert_true(stack->services[0].source_count >= 4);
    for (size_t i = 0; i < stack->services[0].source_count; i++) {
        assert_null(stack->services[0].sources[i].part.path);
    }
}

/* A clean path is a fixed point, and a path lies below its own clean prefix. */
static void test_clean_paths(void **state)
{
    static const char *const pieces[] = {"/", "/", ".", "..", "a", "bc"};
    unsigned seed = 1;

    (void)state;
    assert_string_equal(value_clean_path("./a//b/../c/"), "a/c");
    assert_string_equal(value_clean_path("a/../../b"), "../b");
    assert_string_equal(value_clean_path("/../a/.."), "/");
    assert_null(mount_path_below("../../a", ".."));
    for (int round = 0; round < 5000; round++) {
        const char *path = "";
        for (int i = rand_r(&seed) % 10; i > 0; i--) {
            path =
                stack_format("%s%s", path, pieces[(size_t)rand_r(&seed) % FLY_ARRAY_COUNT(pieces)]);
        }
        const char *clean = value_clean_path(path);
        assert_string_equal(value_clean_path(clean), clean);
        assert_null(strstr(clean, "//"));
        if (strcmp(clean, "/") != 0) {
            assert_string_equal(
                mount_path_below(value_clean_path(stack_format("%s/x", clean)), clean), "x");
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_findings),
        cmocka_unit_test(test_a_copy_stays_apart),
        cmocka_unit_test(test_command_and_check),
        cmocka_unit_test(test_image_settings),
        cmocka_unit_test(test_address),
        cmocka_unit_test(test_address_stays),
        cmocka_unit_test(test_nested_mounts),
        cmocka_unit_test(test_joined_mounts),
        cmocka_unit_test(test_seeds),
        cmocka_unit_test(test_left_over_database),
        cmocka_unit_test(test_dockers_volume_name),
        cmocka_unit_test(test_private_files),
        cmocka_unit_test(test_secret_directories),
        cmocka_unit_test(test_confinement),
        cmocka_unit_test(test_clean_paths),
    };

    FLY_CHECK(scratch_folder(directory));
    const int failed = cmocka_run_group_tests(tests, NULL, NULL);
    scratch_remove(directory);
    return failed;
}
