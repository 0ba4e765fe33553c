#include "client/source/image/registry.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/source_failure.h"
#include "client/lib/scratch.h"
#include "client/lib/session/session.h"
#include "client/source/image/blobs.h"
#include "client/source/image/head.h"
#include "client/source/image/skopeo.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/id.h"

enum { PATH_SIZE = SCRATCH_PATH_SIZE + 80, SOURCE_SIZE = IMAGE_NAME_MAX + 100 };
enum { CONFIG_MAX = 4 << 20 };

/* `digest` is "sha256:…", or "" for whatever the name says. */
static void write_source(const char *name, const char *digest, char out[static SOURCE_SIZE])
{
    const char *at = strchr(name, '@');

    /* Docker ignores a tag beside a digest, and skopeo refuses it. */
    digest = digest[0] == '\0' && at != NULL ? at + 1 : digest;
    (void)snprintf(out, SOURCE_SIZE, SKOPEO_TRANSPORT "%.*s%s%s",
                   digest[0] != '\0' ? reference_repository_length(name) : IMAGE_NAME_MAX, name,
                   digest[0] != '\0' ? "@" : "", digest);
}

static void write_digest(const uint8_t digest[static IMAGE_DIGEST_SIZE],
                         char out[static IMAGE_DIGEST_TEXT_SIZE])
{
    char hex[2 * IMAGE_DIGEST_SIZE + 1];

    fly_hex_encode(digest, IMAGE_DIGEST_SIZE, hex);
    (void)snprintf(out, IMAGE_DIGEST_TEXT_SIZE, "sha256:%s", hex);
}

/* Fetches the manifest or index that image->manifest names, or else the name, and sets that digest.
 * The caller frees the object. NULL: `error` says why. */
static json_t *fetch_manifest(struct skopeo *skopeo, struct image *image, struct fly_error *error)
{
    uint8_t digest[IMAGE_DIGEST_SIZE];
    char source[SOURCE_SIZE];
    size_t size = 0;

    write_source(skopeo->name, image->manifest, source);
    char *text = skopeo_inspect(skopeo, source, false, &size, error);
    if (text == NULL) {
        return NULL;
    }
    FLY_CHECK(EVP_Digest(text, size, digest, NULL, EVP_sha256(), NULL) == 1);
    write_digest(digest, image->manifest);
    /* `skopeo inspect --raw` does not compare, and the manifest vouches for every blob. */
    const char *pin = strstr(source, "@sha256:");
    if (pin != NULL && strcmp(pin + 1, image->manifest) != 0) {
        free(text);
        (void)fly_error_set(
            error, FLY_FAILED_PRECONDITION,
            "cannot be fetched: the registry sent a manifest that does not match the digest %.71s",
            pin + 1);
        return NULL;
    }
    json_t *manifest = json_loadb(text, size, 0, NULL);
    free(text);
    if (manifest == NULL) {
        (void)fly_error_set(error, FLY_FAILED_PRECONDITION, "has damaged metadata");
    }
    return manifest;
}

/* The size is 0 if the manifest has no usable description. */
static struct image_layer describe_config(const json_t *manifest)
{
    const json_t *descriptor = json_object_get(manifest, "config");
    const json_int_t size = json_integer_value(json_object_get(descriptor, "size"));
    struct image_layer blob = {.fd = -1};
    struct fly_error ignored = {0};

    if (size > 0 && size <= CONFIG_MAX &&
        manifest_digest(descriptor, blob.digest, &ignored) == FLY_OK) {
        blob.size = (uint64_t)size;
    }
    return blob;
}

/* Sets the image's digests. Unless the manifest is `known`, also sets its layers and `config`. */
static enum fly_status read_manifest(struct skopeo *skopeo, struct image *image,
                                     struct image_layer *config, const char *known,
                                     const struct manifest_wish *wish, struct fly_error *error)
{
    uint8_t digest[IMAGE_DIGEST_SIZE];
    json_t *manifest = fetch_manifest(skopeo, image, error);

    memcpy(image->tag_digest, image->manifest, sizeof image->tag_digest);
    if (json_object_get(manifest, "manifests") != NULL) {
        const json_t *one = manifest_choose(manifest, wish, error);
        const bool chosen = one != NULL && manifest_variant_runs(one, wish, error) &&
                            manifest_digest(one, digest, error) == FLY_OK;
        json_decref(manifest);
        if (!chosen) {
            return error->status;
        }
        write_digest(digest, image->manifest);
        if (strcmp(image->manifest, known) == 0) {
            return FLY_OK;
        }
        manifest = fetch_manifest(skopeo, image, error);
    }
    const enum fly_status status =
        manifest != NULL ? manifest_take_layers(manifest, image, error) : error->status;
    *config = describe_config(manifest);
    json_decref(manifest);
    return status;
}

static enum fly_status read_config(struct skopeo *skopeo, struct image *image,
                                   struct image_layer blob, const struct manifest_wish *wish,
                                   struct fly_error *error)
{
    char source[SOURCE_SIZE];
    json_t *config = NULL;
    size_t size = 0;

    if (blob.size > 0 && blobs_fetch(skopeo, &blob, 1, false)) {
        config = json_loadfd(blob.fd, 0, NULL);
        (void)close(blob.fd);
    } else {
        write_source(skopeo->name, image->manifest, source);
        char *text = skopeo_inspect(skopeo, source, true, &size, error);
        if (text == NULL) {
            return error->status;
        }
        config = json_loadb(text, size, 0, NULL);
        free(text);
    }
    const enum fly_status status = manifest_take_config(config, wish, image, error);
    json_decref(config);
    return status;
}

/* A follower tries the commit again, unless the name or the image is at fault. */
static enum fly_status finish(enum fly_status status)
{
    if (status != FLY_OK && status != FLY_INVALID_ARGUMENT) {
        source_failure_note();
    }
    return status;
}

enum fly_status registry_read(struct image *image, const char *name,
                              const struct manifest_wish *wish, struct fly_error *error)
{
    struct image_layer config = {.fd = -1};
    struct skopeo skopeo;

    if (strlen(name) > IMAGE_NAME_MAX) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "is too long for an image name");
    }
    skopeo_init(&skopeo, name);
    const enum fly_status status = read_manifest(&skopeo, image, &config, "", wish, error);
    return finish(status == FLY_OK ? read_config(&skopeo, image, config, wish, error) : status);
}

static enum fly_status look_up(struct skopeo *skopeo, const struct image *image,
                               const struct manifest_wish *wish, struct image *latest,
                               struct image_layer *config, struct fly_error *error)
{
    char digest[IMAGE_DIGEST_TEXT_SIZE] = "";
    const bool answered =
        image->manifest[0] != '\0' && head_find_digest(&skopeo->reference, digest);

    *latest = (struct image){.name = image->name};
    if (answered &&
        (strcmp(digest, image->tag_digest) == 0 || strcmp(digest, image->manifest) == 0)) {
        memcpy(latest->manifest, image->manifest, sizeof latest->manifest);
        memcpy(latest->tag_digest, digest, sizeof latest->tag_digest);
        return FLY_OK;
    }
    return read_manifest(skopeo, latest, config, image->manifest, wish, error);
}

enum fly_status registry_check(const struct image *image, const struct manifest_wish *wish,
                               struct image *latest, struct fly_error *error)
{
    struct skopeo skopeo;
    struct image_layer config = {.fd = -1};

    skopeo_init(&skopeo, image->name);
    return look_up(&skopeo, image, wish, latest, &config, error);
}

enum fly_status registry_refresh(struct image *image, const struct manifest_wish *wish,
                                 struct fly_error *error)
{
    struct image *latest = malloc(sizeof *latest);
    struct skopeo skopeo;
    struct image_layer config = {.fd = -1};

    FLY_CHECK(latest != NULL);
    skopeo_init(&skopeo, image->name);
    enum fly_status status = look_up(&skopeo, image, wish, latest, &config, error);
    if (status == FLY_OK && strcmp(latest->manifest, image->manifest) == 0) {
        memcpy(image->tag_digest, latest->tag_digest, sizeof image->tag_digest);
    } else if (status == FLY_OK) {
        json_decref(image->config);
        *image = *latest;
        status = read_config(&skopeo, image, config, wish, error);
    }
    free(latest);
    return finish(status);
}

/* --- layers --- */

static void write_blob_path(const char *layout, const struct image_layer *layer,
                            char out[static PATH_SIZE])
{
    char hex[2 * IMAGE_DIGEST_SIZE + 1];

    fly_hex_encode(layer->digest, IMAGE_DIGEST_SIZE, hex);
    (void)snprintf(out, PATH_SIZE, "%s/blobs/sha256/%s", layout, hex);
}

static bool prepare_layout(const struct image *image, const char *layout, uint64_t *wanted_bytes)
{
    char hex[2 * IMAGE_DIGEST_SIZE + 1];
    bool prepared = skopeo_prepare_layout(layout);

    for (size_t i = 0; prepared && i < image->layer_count; i++) {
        if (blob_is_wanted(&image->layers[i])) {
            *wanted_bytes += image->layers[i].size;
            continue;
        }
        fly_hex_encode(image->layers[i].digest, IMAGE_DIGEST_SIZE, hex);
        prepared = skopeo_omit_blob(layout, hex);
    }
    return prepared;
}

static enum fly_status open_layers(struct image *image, const char *layout, struct fly_error *error)
{
    char path[PATH_SIZE];

    for (size_t i = 0; i < image->layer_count; i++) {
        struct image_layer *layer = &image->layers[i];
        if (!blob_is_wanted(layer)) {
            continue;
        }
        write_blob_path(layout, layer, path);
        layer->fd = open(path, O_RDONLY | O_CLOEXEC);
        if (layer->fd < 0) {
            return fly_error_set(error, FLY_UNAVAILABLE, "is missing layer %.64s: %s",
                                 strrchr(path, '/') + 1, strerror(errno));
        }
    }
    return FLY_OK;
}

enum fly_status registry_fetch(struct image *image, size_t layer, struct fly_error *error)
{
    char layout[SCRATCH_PATH_SIZE];
    char source[SOURCE_SIZE];
    struct skopeo skopeo;
    uint64_t bytes = 0;

    image->layers[layer].on_host = false;
    skopeo_init(&skopeo, image->name);
    if (blobs_fetch(&skopeo, image->layers, image->layer_count, true)) {
        return FLY_OK;
    }
    if (!scratch_folder(layout)) {
        return finish(skopeo_no_room(error));
    }
    write_source(image->name, image->manifest, source);
    enum fly_status status = prepare_layout(image, layout, &bytes)
                                 ? skopeo_copy(&skopeo, source, layout, bytes, error)
                                 : skopeo_no_room(error);
    status = status == FLY_OK ? open_layers(image, layout, error) : status;
    scratch_remove(layout); /* what is open stays until it is closed */
    return finish(status);
}
