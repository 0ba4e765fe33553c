#include "client/deploy/builder/inputs.h"

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/cli/source_failure.h"
#include "client/lib/scratch.h"
#include "client/source/dockerfile/bases.h"
#include "client/source/dockerfile/build_args.h"
#include "client/source/dockerfile/cache_keys.h"
#include "client/source/dockerfile/triggers.h"
#include "client/source/files/tool.h"
#include "client/source/image/head.h"
#include "client/source/image/manifest.h"
#include "client/source/image/reference.h"
#include "client/source/image/skopeo.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/base/json_member.h"
#include "proto/base/shell_word.h"

enum { PATH_SIZE = SCRATCH_PATH_SIZE + 64, KEY_BYTES = 16, KEY_SIZE = 4 * KEY_BYTES + 2 };

struct packing {
    struct builder_inputs *in;
    struct build_args args;
    json_t *names;                /* of dockerfile_list_bases */
    char context[PATH_SIZE + 32]; /* the filtered copy */
};

static enum fly_status refuse_file(const char *path, struct fly_error *error)
{
    return fly_error_set(error, FLY_UNAVAILABLE,
                         "cannot write %.200s: %s; set $TMPDIR to a directory with free space",
                         path, strerror(errno));
}

/* --- base images --- */

/* The cache cannot find an image by the digest of its index, so such an image gets a tag. */
static json_t *describe_base(const char *name)
{
    const char *digest = strchr(name, '@');
    const int length = reference_repository_length(name);
    struct reference full;

    reference_resolve(name, NULL, &full);
    if (digest == NULL) {
        return json_pack("{s:s,s:s+,s:o}", "name", name, "source", "docker://", name, "tag",
                         json_sprintf("%s/%s:%s", full.host, full.repository, full.tag));
    }
    const char *hex = strchr(digest, ':') != NULL ? strchr(digest, ':') + 1 : digest + 1;
    return json_pack("{s:s,s:o,s:o}", "name", name, "source",
                     json_sprintf("docker://%.*s%s", length, name, digest), "tag",
                     json_sprintf("%s/%s:digest-%.64s", full.host, full.repository, hex));
}

/* Appends "-" and the digest that the tag has now, so the cache lacks an image that has moved. */
static enum fly_status add_digest(const json_t *base, char key[static KEY_SIZE],
                                  struct fly_error *error)
{
    static const char prefix[] = "sha256:";
    char digest[IMAGE_DIGEST_TEXT_SIZE] = "";
    uint8_t hash[crypto_hash_sha256_BYTES];
    struct fly_error why = {0};
    struct skopeo skopeo;
    size_t size = 0;

    skopeo_init(&skopeo, fly_json_text(base, "name"));
    if (!head_find_digest(&skopeo.reference, digest)) {
        char *manifest = skopeo_inspect(&skopeo, fly_json_text(base, "source"), false, &size, &why);
        if (manifest == NULL) {
            source_failure_note();
            return fly_error_set(error, FLY_FAILED_PRECONDITION, "%.80s %.235s", skopeo.name,
                                 why.text);
        }
        (void)crypto_hash_sha256(hash, (const uint8_t *)manifest, size);
        fly_hex_encode(hash, sizeof hash, digest + strlen(prefix));
        free(manifest);
    }
    (void)snprintf(key + strlen(key), KEY_SIZE - strlen(key), "-%.32s", digest + strlen(prefix));
    return FLY_OK;
}

static enum fly_status find_bases(struct packing *p, struct fly_error *error)
{
    enum fly_status status = FLY_OK;
    json_t *args = build_args_values(&p->args);
    const char *name = NULL;
    json_t *value = NULL;

    p->names = dockerfile_list_bases(p->in->text, args, p->in->build->target, p->in->arch);
    json_decref(args);
    json_object_foreach(p->names, name, value)
    {
        json_t *base = describe_base(json_string_value(value));
        const char *tag = fly_json_text(base, "tag");
        uint8_t hash[KEY_BYTES];
        char key[KEY_SIZE];
        (void)crypto_generichash(hash, sizeof hash, (const uint8_t *)tag, strlen(tag), NULL, 0);
        fly_hex_encode(hash, sizeof hash, key);
        if (status == FLY_OK && p->in->build->pull &&
            strchr(json_string_value(value), '@') == NULL) {
            status = add_digest(base, key, error);
        }
        (void)json_object_set_new(p->in->bases, key, base);
    }
    return status;
}

/* --- the files --- */

static void put_dockerfile(const struct packing *p, FILE *out)
{
    char *keyed = dockerfile_add_cache_keys(p->in->text, p->context, p->args.given);
    char *aliased = build_args_declare_aliases(&p->args, keyed);

    (void)fputs(aliased, out);
    free(aliased);
    free(keyed);
}

/* The context is already filtered. */
static void put_ignorefile(const struct packing *p, FILE *out)
{
    (void)p;
    (void)fputs("# none\n", out);
}

static void put_settings(const struct packing *p, FILE *out)
{
    const char *key = NULL;
    const json_t *base = NULL;

    (void)fputs("name=", out);
    text_put_shell_word(out, p->in->build->name);
    (void)fputs("\nbases='", out);
    json_object_foreach(p->in->bases, key, base)
    {
        (void)fprintf(out, " %s", key);
    }
    (void)fputs("'\nomitted='", out);
    for (size_t i = 0; p->in->live != NULL && i < p->in->live->n_layers; i++) {
        const Fly__V1__Layer *layer = p->in->live->layers[i];
        char hex[2 * IMAGE_DIGEST_SIZE + 1];
        FLY_CHECK(layer->digest.len == IMAGE_DIGEST_SIZE);
        fly_hex_encode(layer->digest.data, layer->digest.len, hex);
        (void)fprintf(out, " %s:%ju", hex, (uintmax_t)layer->size);
    }
    (void)fputs("'\n", out);
}

/* Adds OPTION=FIRST or OPTION=FIRST=SECOND to buildah's arguments. */
static void put_option(FILE *out, const char *option, const char *first, const char *second)
{
    (void)fprintf(out, "set -- \"$@\" %s=", option);
    text_put_shell_word(out, first);
    if (second != NULL) {
        (void)fputc('=', out);
        text_put_shell_word(out, second);
    }
    (void)fputc('\n', out);
}

/* A value may be a token, so it stays out of the host's list of processes. */
static void put_build_args(FILE *out, const struct build_args *args)
{
    json_t *variables = build_args_variables(args);
    json_t *options = build_args_options(args);
    const char *name = NULL;
    const json_t *value = NULL;

    json_object_foreach(variables, name, value)
    {
        (void)fprintf(out, "export %s=", name);
        text_put_shell_word(out, json_string_value(value));
        (void)fputc('\n', out);
    }
    for (size_t i = 0; i < json_array_size(options); i++) {
        put_option(out, "--build-arg", json_string_value(json_array_get(options, i)), NULL);
    }
    json_decref(options);
    json_decref(variables);
}

static void put_arguments(const struct packing *p, FILE *out)
{
    const struct dockerfile_build *build = p->in->build;
    char image[3 * REFERENCE_SIZE];
    const char *name = NULL;
    const json_t *value = NULL;

    if (build->no_cache) {
        put_option(out, "--no-cache", "true", NULL);
    }
    if (build->target != NULL) {
        put_option(out, "--target", build->target, NULL);
    }
    put_build_args(out, &p->args);
    json_object_foreach(p->names, name, value)
    {
        json_t *base = describe_base(json_string_value(value));
        (void)snprintf(image, sizeof image, "docker-image://%s", fly_json_text(base, "tag"));
        if (strchr(json_string_value(value), '@') != NULL && strchr(name, '=') == NULL) {
            /* versions of buildah differ in whether they substitute before they look it up */
            put_option(out, "--build-context", name, image);
            put_option(out, "--build-context", json_string_value(value), image);
        }
        json_decref(base);
    }
}

static enum fly_status write_files(const struct packing *p, const char *directory,
                                   struct fly_error *error)
{
    static const struct {
        const char *name;
        void (*put)(const struct packing *p, FILE *out);
    } files[] = {{"Dockerfile", put_dockerfile},
                 {"Dockerfile.dockerignore", put_ignorefile},
                 {"settings", put_settings},
                 {"arguments", put_arguments}};
    char path[PATH_SIZE + 32];

    for (size_t i = 0; i < FLY_ARRAY_COUNT(files); i++) {
        (void)snprintf(path, sizeof path, "%s/%s", directory, files[i].name);
        FILE *file = fopen(path, "we");
        if (file == NULL) {
            return refuse_file(path, error);
        }
        files[i].put(p, file);
        const bool failed = ferror(file) != 0;
        if (fclose(file) != 0 || failed) {
            return refuse_file(path, error);
        }
    }
    return FLY_OK;
}

static enum fly_status copy_context(const struct builder_inputs *in, const char *path,
                                    struct fly_error *error)
{
    const struct dockerfile_build *build = in->build;
    struct context context = {.root = build->context,
                              .dockerfile = build->file,
                              .ignorefile = build->ignorefile,
                              .untrusted = in->untrusted,
                              .withheld = json_incref(build->withheld)};
    enum fly_status status = build->files != NULL ? FLY_OK : context_load(&context, error);

    if (status == FLY_OK) {
        status = context_copy(build->files != NULL ? build->files : &context, path, error);
    }
    context_fini(&context);
    return status;
}

/* --- the archive --- */

int inputs_pack_directory(const char *directory, struct fly_error *error)
{
    char path[PATH_SIZE + 32];
    const char *const argv[] = {"tar", "-c", "-f", path, "-C", directory, ".", NULL};

    (void)snprintf(path, sizeof path, "%s.tar", directory);
    const int code = tool_run(argv);
    const int archive = code == 0 ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    if (archive < 0) {
        (void)fly_error_set(error, FLY_UNAVAILABLE, "%s",
                            code == TOOL_MISSING ? "a build on a host needs tar on this computer"
                                                 : "tar cannot pack the files for the host");
    }
    (void)unlink(path);
    scratch_remove(directory);
    return archive;
}

int inputs_pack(struct builder_inputs *inputs, const char *directory, struct fly_error *error)
{
    struct packing p = {.in = inputs, .args = {.given = inputs->build->args}};
    char path[PATH_SIZE];

    inputs->bases = json_object();
    p.args.inlined = triggers_find_inlined(inputs->build, inputs->text, &p.args);
    (void)snprintf(path, sizeof path, "%s/inputs", directory);
    (void)snprintf(p.context, sizeof p.context, "%s/context", path);
    enum fly_status status = mkdir(path, 0755) == 0 ? FLY_OK : refuse_file(path, error);
    status = status == FLY_OK ? find_bases(&p, error) : status;
    status = status == FLY_OK ? copy_context(inputs, p.context, error) : status;
    status = status == FLY_OK ? write_files(&p, path, error) : status;
    json_decref(p.names);
    json_decref(p.args.inlined);
    return status == FLY_OK ? inputs_pack_directory(path, error) : -1;
}
