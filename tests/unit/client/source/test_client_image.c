/* Images as people have them: each form tells the same, and what is no image is refused by name. */
#include "tests/unit/support/image_fixture.h"

#include "client/source/image/image.h"
#include "client/source/image/manifest.h"

static const char first[] = "the lowest layer, which is a tar archive to nobody here";
static const char second[] = "and the one above it";
static const struct layer_bytes layers[] = {{first, sizeof first}, {second, sizeof second}};

static void expect_layer(struct image *image, size_t at, const struct layer_bytes *layer)
{
    uint8_t digest[crypto_hash_sha256_BYTES];
    struct fly_error error;
    char bytes[256];

    assert_int_equal(image->layers[at].size, layer->size);
    (void)crypto_hash_sha256(digest, layer->bytes, layer->size);
    assert_memory_equal(image->layers[at].digest, digest, sizeof digest);
    assert_int_equal(image_read_layer(image, at, 4, bytes, layer->size - 4, &error), FLY_OK);
    assert_memory_equal(bytes, (const char *)layer->bytes + 4, layer->size - 4);
}

static void expect_plain(const char *path)
{
    static struct image image;
    struct fly_error error = {0};

    if (image_read(&image, path, NULL, &error) != FLY_OK) {
        fail_msg("%s %s", path, error.text);
    }
    assert_string_equal(image.name, strrchr(path, '/') + 1);
    assert_string_equal(image.arch, "amd64");
    assert_string_equal(image.user, "1000:50");
    assert_string_equal(image.folder, "/srv");
    assert_string_equal(image.stop_signal, "SIGQUIT");
    assert_int_equal(image.port, 443);
    assert_int_equal(image.others, 1);
    assert_int_equal(image.entrypoint.count, 2);
    assert_string_equal(image.entrypoint.list[1], "-v");
    assert_int_equal(image.arguments.count, 1);
    assert_int_equal(image.variables.count, 4);
    assert_int_equal(image.layer_count, 2);
    expect_layer(&image, 0, &layers[0]);
    expect_layer(&image, 1, &layers[1]);
    image_fini(&image);
}

static void test_layouts(void **state)
{
    static const char *const names[] = {"folder", "plain.tar", "gzip.tgz", "zstd.tar.zst"};

    (void)state;
    for (enum form form = 0; form < FORM_COUNT; form++) {
        struct writing w;
        write_layout(&w, names[form], form, config_plain, layers, 2);
        expect_plain(w.path);
    }
}

/* Older versions of `docker save` call layers by their folders, and equal ones are links. */
static void test_saved(void **state)
{
    struct writing w;

    (void)state;
    write_begin(&w, "saved.tar", FORM_TAR);
    write_file(&w, "a/layer.tar", first, sizeof first);
    write_file(&w, "b/layer.tar", second, sizeof second);
    write_entry(&w, "c/layer.tar", "../b/layer.tar", "", 0);
    write_text(&w, "one.json", config_plain);
    write_text(&w, "manifest.json",
               "[{\"Config\":\"one.json\",\"RepoTags\":[\"app:v1\",\"app:v2\"],"
               "\"Layers\":[\"a/layer.tar\",\"c/layer.tar\"]}]");
    write_end(&w);
    expect_plain(w.path);
    (void)snprintf(w.path + strlen(w.path), 8, ":v2");
    expect_plain(w.path);
}

/* A layer that stands twice is only there where it is on top: no overlay takes it twice. */
static void test_equal_layers(void **state)
{
    const struct layer_bytes three[] = {layers[1], layers[0], layers[1]};
    struct writing w;

    (void)state;
    write_layout(&w, "twice.tar", FORM_TAR, config_plain, three, 3);
    expect_plain(w.path);
}

#define IMAGE(digest, tag, arch)                                                                   \
    "{\"digest\":\"" digest "\",\"annotations\":{\"org.opencontainers.image.ref.name\":\"" tag     \
    "\"},\"platform\":{\"architecture\":\"" arch "\"}}"
#define VARIANT(digest, arch, variant)                                                             \
    "{\"digest\":\"" digest "\",\"platform\":{\"architecture\":\"" arch                            \
    "\",\"variant\":\"" variant "\"}}"

static void test_choose(void **state)
{
    static const char two[] = IMAGE("1", "app:v1", "amd64") "," IMAGE("2", "app:v2", "amd64");
    static const char platforms[] = IMAGE("1", "", "amd64") "," IMAGE("2", "", "arm64") "," IMAGE(
        "3", "", "unknown") "," IMAGE("4", "", "arm64");
    static const struct {
        const char *what;
        const char *manifests;
        const char *tag;
        const char *arch;
        const char *digest; /* or words of the refusal */
    } cases[] = {
        {"the only one, whatever it is", IMAGE("1", "app", "s390x"), NULL, "amd64", "1"},
        {"none", "", NULL, "amd64", "has no image"},
        {"none but a note", IMAGE("1", "", "unknown"), NULL, "amd64", "has no image"},
        {"one with two names", IMAGE("1", "a", "") "," IMAGE("1", "b", ""), NULL, "amd64", "1"},
        {"the wanted architecture", platforms, NULL, "amd64", "1"},
        {"the first of its variants", platforms, NULL, "arm64", "2"},
        {"the plain variant", VARIANT("1", "amd64", "v4") "," IMAGE("2", "", "amd64"), NULL,
         "amd64", "2"},
        {"the lowest variant", VARIANT("1", "arm64", "v9") "," VARIANT("2", "arm64", "v8.2"), NULL,
         "arm64", "2"},
        {"equal variants", VARIANT("1", "arm64", "v8") "," IMAGE("2", "", "arm64"), NULL, "arm64",
         "1"},
        {"no such architecture", platforms, NULL, "riscv64",
         "not for riscv64, but for amd64, arm64: choose"},
        {"several, and no tag", two, NULL, "amd64", "one of these names: app:v1, app:v2"},
        {"a tag", two, "v2", "amd64", "2"},
        {"a whole name", two, "app:v1", "amd64", "1"},
        {"the end of a tag", two, "2", "amd64", "has no image '2'; it contains app:v1, app:v2"},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        const struct manifest_wish wish = {.tag = cases[i].tag, .arch = cases[i].arch};
        struct fly_error error = {0};
        char text[1024];
        (void)snprintf(text, sizeof text, "{\"manifests\":[%s]}", cases[i].manifests);
        json_t *index = json_loads(text, 0, NULL);
        assert_non_null(index);
        const json_t *chosen = manifest_choose(index, &wish, &error);
        const char *got =
            chosen != NULL ? json_string_value(json_object_get(chosen, "digest")) : error.text;
        if (strstr(got, cases[i].digest) == NULL) {
            fail_msg("%s: %s", cases[i].what, got);
        }
        json_decref(index);
    }
}

static const char *given_level(void *level, const char *arch)
{
    (void)arch;
    return level;
}

static void test_variant_follows_the_hosts(void **state)
{
    static const char amd64[] = VARIANT("v2", "amd64", "v2") "," IMAGE(
        "plain", "", "amd64") "," VARIANT("v4", "amd64", "v4") "," VARIANT("arm", "arm64", "v3");
    static const char arm64[] =
        IMAGE("plain", "", "arm64") "," VARIANT("v8.2", "arm64", "v8.2") "," VARIANT(
            "v8.7", "arm64", "v8.7") "," VARIANT("v9", "arm64", "v9") "," VARIANT("v9.2", "arm64",
                                                                                  "v9.2");
    static const struct {
        const char *manifests;
        const char *arch;
        const char *level;
        const char *digest;
    } cases[] = {
        {amd64, "amd64", NULL, "plain"},  {amd64, "amd64", "v1", "plain"},
        {amd64, "amd64", "v2", "v2"},     {amd64, "amd64", "v3", "v2"},
        {amd64, "amd64", "v4", "v4"},     {arm64, "arm64", "v8.0", "plain"},
        {arm64, "arm64", "v8.4", "v8.2"}, {arm64, "arm64", "v8.9", "v8.2"},
        {arm64, "arm64", "v9.9", "v9"},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        const struct manifest_wish wish = {
            .arch = cases[i].arch, .level = given_level, .user = (void *)(uintptr_t)cases[i].level};
        struct fly_error error = {0};
        char text[1024];
        (void)snprintf(text, sizeof text, "{\"manifests\":[%s]}", cases[i].manifests);
        json_t *index = json_loads(text, 0, NULL);
        const json_t *chosen = manifest_choose(index, &wish, &error);
        assert_non_null(chosen);
        assert_string_equal(json_string_value(json_object_get(chosen, "digest")), cases[i].digest);
        json_decref(index);
    }
}

/* A refusal lists what fits into it. */
static void test_many_names(void **state)
{
    const struct manifest_wish wish = {.arch = "amd64"};
    json_t *list = json_array();
    struct fly_error error;

    (void)state;
    for (int i = 0; i < 1000; i++) {
        char name[16];
        (void)snprintf(name, sizeof name, "app:%d", i);
        assert_int_equal(
            json_array_append_new(list, json_pack("{s:s,s:{s:s}}", "digest", name, "annotations",
                                                  "io.containerd.image.name", name)),
            0);
    }
    json_t *index = json_pack("{s:o}", "manifests", list);
    assert_null(manifest_choose(index, &wish, &error));
    assert_non_null(strstr(error.text, "app:0, app:1"));
    assert_string_equal(error.text + strlen(error.text) - 5, ", ...");
    json_decref(index);
}

static void test_bad_configs(void **state)
{
    static const struct {
        const char *config;
        const char *arch;
        const char *words;
    } bads[] = {
        {"{}", NULL, "not a container image"},
        {"[]", NULL, "not a container image"},
        {"{\"architecture\":\"amd64\",\"os\":\"windows\"}", NULL, "is for windows"},
        {"{\"architecture\":\"arm64\",\"os\":\"linux\"}", "amd64",
         "is for arm64, but --arch is amd64"},
        {"{\"architecture\":\"arm64\",\"os\":\"linux\",\"config\":{\"Cmd\":[1]}}", NULL, "Cmd"},
        {"{\"architecture\":", NULL, "has a damaged blobs/sha256/"},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(bads); i++) {
        static struct image image;
        struct fly_error error = {0};
        struct writing w;
        char name[16];
        (void)snprintf(name, sizeof name, "bad%zu.tar", i);
        write_layout(&w, name, FORM_TAR, bads[i].config, layers, 1);
        assert_int_equal(image_read(&image, w.path, bads[i].arch, &error), FLY_INVALID_ARGUMENT);
        if (strstr(error.text, bads[i].words) == NULL) {
            fail_msg("%s: %s", bads[i].config, error.text);
        }
        image_fini(&image);
    }
}

static void expect_refused(const char *name, const char *words)
{
    static struct image image;
    struct fly_error error = {0};
    char path[IMAGE_PATH_SIZE];

    (void)snprintf(path, sizeof path, "%s/%s", image_folder, name);
    assert_int_equal(image_read(&image, path, NULL, &error), FLY_INVALID_ARGUMENT);
    if (strstr(error.text, words) == NULL) {
        fail_msg("%s %s", name, error.text);
    }
    image_fini(&image);
}

static void test_no_images(void **state)
{
    struct writing w = {.archive = NULL};

    (void)state;
    (void)snprintf(w.path, sizeof w.path, "%s", image_folder);
    write_text(&w, "sheet.xlsx", "PK\003\004 and more");
    write_text(&w, "Dockerfile", "# mine\nFROM debian:12\n");
    write_text(&w, "empty", "");
    write_text(&w, "nginx/nginx.conf", "");
    expect_refused("sheet.xlsx", "is a zip archive or an office document");
    expect_refused("Dockerfile", "is a Dockerfile");
    expect_refused("empty", "is not an image");
    expect_refused("nginx", "flyrpc launch --dir");
    expect_refused("none", "No such file");
    expect_refused("sheet.xlsx:v1", "office document");

    write_begin(&w, "files.tar", FORM_TAR);
    write_text(&w, "etc/passwd", "");
    write_end(&w);
    expect_refused("files.tar", "not 'docker export'");

    write_layout(&w, "cut.tar", FORM_TAR, config_plain, layers, 2);
    assert_int_equal(truncate(w.path, 2000), 0);
    expect_refused("cut.tar", "is truncated or damaged");
    write_layout(&w, "cut.tgz", FORM_GZIP, config_plain, layers, 2);
    assert_int_equal(truncate(w.path, 500), 0);
    expect_refused("cut.tgz", "is truncated or damaged");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_layouts),
        cmocka_unit_test(test_saved),
        cmocka_unit_test(test_equal_layers),
        cmocka_unit_test(test_choose),
        cmocka_unit_test(test_variant_follows_the_hosts),
        cmocka_unit_test(test_many_names),
        cmocka_unit_test(test_bad_configs),
        cmocka_unit_test(test_no_images),
    };

    return cmocka_run_group_tests(tests, images_begin, images_end);
}
