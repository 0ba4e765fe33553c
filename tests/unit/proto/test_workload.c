/* workload: every bound from both sides, and words that say what to change. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "proto/base/check.h"
#include "proto/model/ports/subnet.h"
#include "proto/model/workload.h"

enum { MANY = WORKLOAD_VARIABLES_MAX + 1 };

static uint8_t memory[WORKLOAD_ARENA_SIZE] __attribute__((aligned(16)));
static uint8_t packed[2 * WORKLOAD_BYTES_MAX];

static char *words[MANY];
static char names[MANY][16];
static Fly__V1__Variable variables[MANY];
static Fly__V1__Variable *env[MANY];

/* Good, with room in its lists. */
static Fly__V1__Workload make(void)
{
    Fly__V1__Workload w = FLY__V1__WORKLOAD__INIT;

    for (size_t i = 0; i < MANY; i++) {
        (void)snprintf(names[i], sizeof names[i], "NAME_%zu", i);
        fly__v1__variable__init(&variables[i]);
        variables[i].name = names[i];
        variables[i].value = "value";
        env[i] = &variables[i];
        words[i] = "word";
    }
    w.command = words;
    w.n_command = 2;
    w.env = env;
    w.n_env = 2;
    w.port = 8080;
    return w;
}

static enum fly_status check(const Fly__V1__Workload *w, const Fly__V1__Workload **out,
                             struct fly_workload *digest, struct fly_error *error)
{
    struct fly_arena arena = fly_arena_over(memory, sizeof memory);
    size_t size = fly__v1__workload__get_packed_size(w);

    assert_true(size <= sizeof packed);
    (void)fly__v1__workload__pack(w, packed);
    return workload_check((struct fly_bytes){packed, size}, &arena, out, digest, error);
}

/* `words` must be in the refusal; NULL: it is good. */
static void expect(const char *what, const Fly__V1__Workload *w, const char *part)
{
    const Fly__V1__Workload *out = NULL;
    struct fly_error error = {.status = FLY_OK};
    enum fly_status status = check(w, &out, NULL, &error);

    if ((status == FLY_OK) != (part == NULL) ||
        (part != NULL && strstr(error.text, part) == NULL)) {
        fail_msg("%s: %s '%s'", what, fly_status_name(status), error.text);
    }
}

static void test_demo(void **state)
{
    Fly__V1__Workload w = FLY__V1__WORKLOAD__INIT;

    (void)state;
    w.useless = 1;
    w.remove = 1;
    assert_true(workload_is_demo(&w));
    w.restart = FLY__V1__RESTART__RESTART_ALWAYS;
    assert_false(workload_is_demo(&w));
    w = make();
    w.remove = 1;
    assert_false(workload_is_demo(&w));
    w.useless = 1;
    w.n_command = 0;
    assert_true(w.n_env > 0 && !workload_is_demo(&w));
}

static void test_bounds(void **state)
{
    Fly__V1__Workload w = make();
    uint8_t digest[FLY_WORKLOAD_SIZE + 1] = {1};

    (void)state;
    expect("as it is", &w, NULL);
    w.n_command = WORKLOAD_WORDS_MAX;
    w.n_env = 256; /* only old edges leave variables in a workload */
    expect("all words and variables", &w, NULL);
    w.n_command++;
    expect("a word too many", &w, "into a script");
    w.n_command = 0;
    expect("no command", &w, "specify the program");
    w.useless = 1;
    expect("useless", &w, NULL);
    w.n_command = 1;
    expect("useless with a command", &w, "omit the command");
    w.useless = 0;
    words[0] = "";
    expect("an empty program", &w, "specify the program");
    words[0] = "word";
    w.n_env = WORKLOAD_VARIABLES_MAX + 1;
    expect("a variable too many", &w, "from a configuration file");
    w.n_env = 2;
    w.port = UINT16_MAX + 1;
    expect("port 65536", &w, "1 to 65535");
    w.port = UINT16_MAX;
    w.ttl_s = WORKLOAD_TTL_MAX_S;
    w.folder = (ProtobufCBinaryData){FLY_WORKLOAD_SIZE, digest};
    expect("the greatest port, time and digest", &w, NULL);
    w.folder.len++;
    expect("a long digest", &w, "expected 32");
    w.folder.len--;
    w.n_command = 0;
    expect("a web site", &w, NULL);
    w.port = 0;
    expect("a web site that nobody can see", &w, "needs a port");
    w.port = 80;
    w.useless = 1;
    expect("a useless machine with a folder", &w, "omit the directory");
    w.useless = 0;
    w.n_command = 2;
    w.folder.len = 0;
    w.disk_bytes = WORKLOAD_DISK_MAX;
    expect("the largest disk", &w, NULL);
    w.disk_bytes++;
    expect("a larger disk", &w, "10 MB to 10 TB");
    w.disk_bytes = 1;
    expect("a disk of a byte", &w, "10 MB to 10 TB");
    w.disk_bytes = 0;
    w.ttl_s++;
    expect("a second too long", &w, "366 days");
}

static void test_image(void **state)
{
    static uint8_t digests[WORKLOAD_LAYERS_MAX + 1][FLY_WORKLOAD_SIZE];
    static Fly__V1__Layer all[WORKLOAD_LAYERS_MAX + 1];
    Fly__V1__Workload w = make();
    Fly__V1__Image image = FLY__V1__IMAGE__INIT;
    Fly__V1__Layer *layers[WORKLOAD_LAYERS_MAX + 1];

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(layers); i++) {
        fly__v1__layer__init(&all[i]);
        digests[i][0] = (uint8_t)i;
        all[i].digest = (ProtobufCBinaryData){sizeof digests[i], digests[i]};
        all[i].size = 1;
        layers[i] = &all[i];
    }
    image.layers = layers;
    image.n_layers = WORKLOAD_LAYERS_MAX;
    w.image = &image;
    expect("an image", &w, NULL);
    image.user = "1000:1000";
    image.folder = "/srv/app";
    expect("with a user and a folder", &w, NULL);
    image.user = "a b";
    expect("a user of two words", &w, "user 'a b'");
    image.user = "";
    image.folder = "/srv/../etc";
    expect("a folder that leads elsewhere", &w, "'/srv/../etc'");
    image.folder = "";
    all[0].size = WORKLOAD_LAYER_MAX + 1;
    expect("a layer too large", &w, "layer 1");
    all[0].size = 1;
    all[0].digest.len--;
    expect("a digest too short", &w, "layer 1");
    all[0].digest.len++;
    layers[4] = layers[1];
    expect("a layer that stands twice", &w, "layers 2 and 5");
    layers[4] = &all[4];
    image.n_layers++;
    expect("a layer too many", &w, "1 to 127");
    image.n_layers = 0;
    expect("no layer", &w, "1 to 127");
    image.n_layers = 1;
    w.n_command = 0;
    expect("without a command", &w, "specify the program");
    w.useless = 1;
    expect("a useless one", &w, "cannot have an image");
}

static void test_volumes_and_links(void **state)
{
    static const char *const taken[] = {"",      "/",     "data",  "/proc/x", "/dev",
                                        "/a/..", "/a//b", "/a\nb", "/run/a",  "/sys"};
    Fly__V1__Workload w = make();
    Fly__V1__Volume first = FLY__V1__VOLUME__INIT;
    Fly__V1__Volume second = FLY__V1__VOLUME__INIT;
    Fly__V1__Volume *volumes[] = {&first, &second};
    Fly__V1__Link link = FLY__V1__LINK__INIT;
    Fly__V1__Link *links[] = {&link, &link};

    (void)state;
    first.name = "data";
    first.path = "/runner";
    second.name = "logs";
    second.path = "/var/log";
    w.volumes = volumes;
    w.n_volumes = 2;
    expect("two volumes", &w, NULL);
    second.path = first.path;
    expect("at one place", &w, "another volume");
    w.n_volumes = 1;
    first.size_bytes = WORKLOAD_DISK_MIN - 1;
    expect("a small one", &w, "10 MB to 10 TB");
    first.size_bytes = 0;
    w.owner = "../ann";
    expect("of nobody", &w, "invalid volume owner");
    w.owner = "ann";
    for (size_t i = 0; i < FLY_ARRAY_COUNT(taken); i++) {
        first.path = (char *)taken[i];
        expect(taken[i], &w, "absolute path");
    }
    w.n_volumes = 0;
    link.name = "db";
    link.port = 5432;
    w.links = links;
    w.n_links = 1;
    expect("a link", &w, NULL);
    w.n_links = 2;
    expect("twice", &w, "is given twice");
    w.n_links = 1;
    link.port = 0;
    expect("without a port", &w, NULL);
    link.port = 65536;
    expect("with an invalid port", &w, "invalid link");
    link.port = 1;
    link.name = "localhost";
    expect("the VM's own localhost", &w, "invalid link");
}

static void test_env(void **state)
{
    Fly__V1__Workload w = make();

    (void)state;
    env[1]->name = names[0];
    expect("twice", &w, "'NAME_0' is set twice");
    env[1]->name = "A=B";
    expect("with =", &w, "'A=B'");
    env[1]->name = "";
    expect("without a name", &w, "must not be empty");
}

static void test_health(void **state)
{
    static const struct {
        const char *text;
        uint32_t port;
        const char *means; /* NULL: refused */
    } rows[] = {
        {"", 0, "none"},
        {"", 80, "tcp"},
        {"none", 80, "none"},
        {"tcp", 80, "tcp"},
        {"/health", 80, "/health"},
        {"tcp", 0, NULL},
        {"/health", 0, NULL},
        {"http", 80, NULL},
        {"/a b", 80, NULL},
        {"/a\r\n", 80, NULL},
        {"/\xc3\xa4", 80, NULL},
        {"/", 80, "/"},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        Fly__V1__Workload w = make();
        w.health = (char *)rows[i].text;
        w.port = rows[i].port;
        expect(rows[i].text, &w, rows[i].means != NULL ? NULL : "health check '");
        if (rows[i].means != NULL) {
            assert_string_equal(workload_health(&w), rows[i].means);
        }
    }
}

static void test_size(void **state)
{
    Fly__V1__Workload w = make();
    char *text = calloc(1, WORKLOAD_BYTES_MAX + 1);

    (void)state;
    assert_non_null(text);
    w.n_command = 1;
    w.command = &text;
    w.n_env = 0;
    w.port = 0;
    memset(text, 'a', WORKLOAD_BYTES_MAX - 4); /* its tag and its length take four bytes */
    expect("as many bytes as may be", &w, NULL);
    memset(text, 'a', WORKLOAD_BYTES_MAX - 3);
    expect("a byte too many", &w, "into a script");
    free(text);
}

/* What no program of ours packs. */
static void test_bytes(void **state)
{
    static const struct {
        const char *what;
        const char *bytes;
        size_t size;
        enum fly_status status;
    } rows[] = {
        {"a program",
         "\x0a\x01"
         "a",
         3, FLY_OK},
        {"a field of a newer version",
         "\x0a\x01"
         "a\xf8\x0f\x01",
         6, FLY_UNIMPLEMENTED},
        {"another rule for restarts",
         "\x0a\x01"
         "a\x28\x03",
         5, FLY_UNIMPLEMENTED},
        {"cut",
         "\x0a\x02"
         "a",
         3, FLY_INVALID_ARGUMENT},
        {"nothing", "", 0, FLY_INVALID_ARGUMENT},
    };
    struct fly_arena arena = fly_arena_over(memory, sizeof memory);
    const Fly__V1__Workload *out = NULL;
    struct fly_error error;

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct fly_bytes bytes = {(const uint8_t *)rows[i].bytes, rows[i].size};
        if (workload_check(bytes, &arena, &out, NULL, &error) != rows[i].status) {
            fail_msg("%s", rows[i].what);
        }
    }
    memset(packed, 0, WORKLOAD_BYTES_MAX);
    for (size_t i = 0; i < WORKLOAD_BYTES_MAX; i += 2) {
        packed[i] = 0x0a; /* an empty word */
    }
    assert_int_equal(
        workload_check((struct fly_bytes){packed, WORKLOAD_BYTES_MAX}, &arena, &out, NULL, &error),
        FLY_INVALID_ARGUMENT);
    assert_non_null(strstr(error.text, "too many arguments"));
}

static void test_digest(void **state)
{
    Fly__V1__Workload w = make();
    const Fly__V1__Workload *out = NULL;
    struct fly_workload first;
    struct fly_workload second;
    struct fly_error error;

    (void)state;
    assert_int_equal(check(&w, &out, &first, &error), FLY_OK);
    assert_string_equal(out->env[1]->name, "NAME_1");
    assert_int_equal(check(out, &out, &second, &error), FLY_OK);
    assert_memory_equal(&first, &second, sizeof first);
    w.port++;
    assert_int_equal(check(&w, &out, &second, &error), FLY_OK);
    assert_memory_not_equal(&first, &second, sizeof first);
}

static void test_subnet(void **state)
{
    Fly__V1__Container container = FLY__V1__CONTAINER__INIT;
    Fly__V1__Release release = FLY__V1__RELEASE__INIT;
    Fly__V1__Image image = FLY__V1__IMAGE__INIT;
    Fly__V1__Layer layer = FLY__V1__LAYER__INIT;
    Fly__V1__Layer *layers[] = {&layer};
    uint8_t digest[FLY_WORKLOAD_SIZE] = {1};
    Fly__V1__Workload w = make();

    (void)state;
    w.subnet = PRIVATE_SUBNET;
    expect("without a release", &w, "only the replicas of an app");
    release.app = "shop";
    release.number = 1;
    release.digest = "aa";
    w.release = &release;
    expect("routed", &w, NULL);
    w.subnet++;
    expect("another subnet", &w, "must be 172.23.0.0/16");
    layer.digest = (ProtobufCBinaryData){sizeof digest, digest};
    layer.size = image.n_layers = 1;
    image.layers = layers;
    container.host_network = true;
    w.image = &image;
    w.container = &container;
    w.subnet = PRIVATE_SUBNET;
    expect("on the host's network", &w, "cannot have a subnet");
}

static void test_builder(void **state)
{
    uint8_t digest[FLY_WORKLOAD_SIZE] = {1};
    Fly__V1__Workload w = make();

    (void)state;
    w.builder = true;
    w.ttl_s = 60;
    expect("with a port", &w, "a builder");
    w.port = 0;
    expect("alone", &w, NULL);
    w.folder = (ProtobufCBinaryData){sizeof digest, digest};
    expect("with a directory", &w, "a builder");
    w.folder.len = 0;
    w.ttl_s = 0;
    expect("without an end", &w, "a builder");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_bounds),
        cmocka_unit_test(test_image),
        cmocka_unit_test(test_volumes_and_links),
        cmocka_unit_test(test_demo),
        cmocka_unit_test(test_env),
        cmocka_unit_test(test_health),
        cmocka_unit_test(test_size),
        cmocka_unit_test(test_bytes),
        cmocka_unit_test(test_digest),
        cmocka_unit_test(test_subnet),
        cmocka_unit_test(test_builder),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
