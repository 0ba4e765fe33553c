#include "client/source/image/layout.h"

#include <openssl/evp.h>
#include <string.h>
#include <unistd.h>

#include "client/lib/output/progress.h"
#include "client/source/image/files.h"
#include "proto/base/check.h"
#include "proto/base/id.h"

#define BUILT_CONFIG "built.json"

enum { LEVELS_MAX = 4, BLOB_NAME_SIZE = 80, BLOCK_SIZE = 128 << 10 };

static void name_blob(const uint8_t digest[static IMAGE_DIGEST_SIZE],
                      char out[static BLOB_NAME_SIZE])
{
    char hex[2 * IMAGE_DIGEST_SIZE + 1];

    fly_hex_encode(digest, IMAGE_DIGEST_SIZE, hex);
    (void)snprintf(out, BLOB_NAME_SIZE, "blobs/sha256/%s", hex);
}

/* What a descriptor means; NULL: `error` says why. */
static json_t *follow(const struct files *files, const json_t *descriptor, struct fly_error *error)
{
    uint8_t digest[IMAGE_DIGEST_SIZE];
    char name[BLOB_NAME_SIZE];

    if (manifest_digest(descriptor, digest, error) != FLY_OK) {
        return NULL;
    }
    name_blob(digest, name);
    return files_json(files, name, error);
}

/* Finds where the layers are. */
static enum fly_status place_layers(struct image *image, const struct files *files,
                                    struct fly_error *error)
{
    for (size_t i = 0; i < image->layer_count; i++) {
        struct image_layer *layer = &image->layers[i];
        struct files_part part;
        char name[BLOB_NAME_SIZE];
        name_blob(layer->digest, name);
        bool there = files_find(files, name, &part);
        layer->fd = part.fd;
        layer->offset = part.offset;
        if (!there || part.size != layer->size) {
            return fly_error_set(error, FLY_INVALID_ARGUMENT, "%s %s: save the image again",
                                 there ? "has a damaged" : "lacks", name);
        }
    }
    return FLY_OK;
}

/* An index may lead to another one, which has an image for each architecture. */
static enum fly_status read_oci(struct image *image, const struct files *files,
                                const struct manifest_wish *wish, struct fly_error *error)
{
    struct manifest_wish left = *wish;
    json_t *manifest = files_json(files, "index.json", error);
    enum fly_status status = FLY_INVALID_ARGUMENT;

    for (int i = 0; i < LEVELS_MAX && json_object_get(manifest, "manifests") != NULL; i++) {
        const json_t *one = manifest_choose(manifest, &left, error);
        json_t *next = one != NULL ? follow(files, one, error) : NULL;
        json_decref(manifest);
        manifest = next;
        left.tag = NULL;
    }
    if (manifest != NULL) {
        status = manifest_take_layers(manifest, image, error);
    }
    if (status == FLY_OK) {
        json_t *config = follow(files, json_object_get(manifest, "config"), error);
        status = config != NULL ? manifest_take_config(config, wish, image, error)
                                : FLY_INVALID_ARGUMENT;
        json_decref(config);
    }
    json_decref(manifest);
    return status == FLY_OK ? place_layers(image, files, error) : status;
}

/* False: it cannot be read whole. */
static bool digest_part(const struct files_part *part, uint8_t out[static IMAGE_DIGEST_SIZE])
{
    static uint8_t bytes[BLOCK_SIZE];
    EVP_MD_CTX *hash = EVP_MD_CTX_new();
    uint64_t done = 0;

    FLY_CHECK(hash != NULL && EVP_DigestInit_ex(hash, EVP_sha256(), NULL) == 1);
    while (done < part->size) {
        uint64_t left = part->size - done;
        ssize_t got = pread(part->fd, bytes, left < sizeof bytes ? (size_t)left : sizeof bytes,
                            (off_t)(part->offset + done));
        if (got <= 0) {
            break;
        }
        FLY_CHECK(EVP_DigestUpdate(hash, bytes, (size_t)got) == 1);
        done += (uint64_t)got;
        progress_show("reading the image", done, part->size);
    }
    progress_end();
    FLY_CHECK(EVP_DigestFinal_ex(hash, out, NULL) == 1);
    EVP_MD_CTX_free(hash);
    return done == part->size;
}

/* `docker save` before version 25 names layers by files, not by their bytes. */
static enum fly_status take_saved_layers(struct image *image, const struct files *files,
                                         const json_t *names, struct fly_error *error)
{
    const json_t *one = NULL;
    size_t i = 0;

    json_array_foreach(names, i, one)
    {
        const char *name = json_string_value(one);
        struct files_part part = {.fd = -1};
        uint8_t digest[IMAGE_DIGEST_SIZE];
        bool there = name != NULL && files_find(files, name, &part);
        struct image_layer *layer = NULL;
        if (!there || !digest_part(&part, digest)) {
            (void)fly_error_set(error, FLY_INVALID_ARGUMENT, "%s %.100s: save the image again",
                                there ? "has a damaged" : "lacks", name != NULL ? name : "a layer");
        } else {
            layer = manifest_add_layer(image, digest, part.size, error);
        }
        if (layer == NULL) {
            (void)close(part.fd);
            return FLY_INVALID_ARGUMENT;
        }
        layer->fd = part.fd;
        layer->offset = part.offset;
    }
    return FLY_OK;
}

/* Its list as an index, with a descriptor for each name of each image. */
static json_t *index_saved(const json_t *list)
{
    json_t *found = json_array();
    json_t *image = NULL;
    size_t i = 0;

    json_array_foreach(list, i, image)
    {
        const json_t *tags = json_object_get(image, "RepoTags");
        size_t k = 0;
        do { /* an image may have no name */
            const char *tag = json_string_value(json_array_get(tags, k));
            json_t *one = json_pack("{s:O*, s:O, s:{s:s}}", "digest",
                                    json_object_get(image, "Config"), "saved", image, "annotations",
                                    "org.opencontainers.image.ref.name", tag != NULL ? tag : "");
            FLY_CHECK(json_array_append_new(found, one) == 0);
        } while (++k < json_array_size(tags));
    }
    return json_pack("{s:o}", "manifests", found);
}

static enum fly_status read_saved(struct image *image, const struct files *files,
                                  const struct manifest_wish *wish, struct fly_error *error)
{
    json_t *list = files_json(files, "manifest.json", error);
    json_t *index = list != NULL ? index_saved(list) : NULL;
    const json_t *chosen = index != NULL ? manifest_choose(index, wish, error) : NULL;
    const json_t *saved = json_object_get(chosen, "saved");
    const char *name = json_string_value(json_object_get(saved, "Config"));
    json_t *config = NULL;
    enum fly_status status = FLY_INVALID_ARGUMENT;

    if (chosen != NULL && name == NULL) {
        (void)fly_error_set(error, status, "has a damaged manifest.json: save the image again");
    } else if (chosen != NULL) {
        config = files_json(files, name, error);
    }
    if (config != NULL) {
        status = manifest_take_config(config, wish, image, error);
    }
    if (status == FLY_OK) {
        status = take_saved_layers(image, files, json_object_get(saved, "Layers"), error);
    }
    json_decref(config);
    json_decref(index);
    json_decref(list);
    return status;
}

/* A layer is known by its uncompressed bytes, so that the next build can tell what hosts have. The
 * builder has compressed each layer that it did not leave out. */
static enum fly_status take_built_layer(struct image *image, const struct files *files, json_t *id,
                                        const json_t *descriptor, struct fly_error *error)
{
    json_t *plain = json_pack("{s:O}", "digest", id);
    struct files_part part = {
        .fd = -1, .size = (uint64_t)json_integer_value(json_object_get(descriptor, "size"))};
    uint8_t digest[IMAGE_DIGEST_SIZE];
    uint8_t sent[IMAGE_DIGEST_SIZE];
    char name[BLOB_NAME_SIZE];
    enum fly_status status = manifest_digest(plain, digest, error);

    json_decref(plain);
    status = status == FLY_OK ? manifest_digest(descriptor, sent, error) : status;
    if (status != FLY_OK) {
        return status;
    }
    name_blob(sent, name);
    struct files_part found;
    if (files_find(files, name, &found)) {
        part = found;
    }
    if (memcmp(digest, sent, sizeof sent) != 0) {
        status = part.fd >= 0 && !files->is_folder
                     ? files_decompress(&part, error)
                     : fly_error_set(error, FLY_INVALID_ARGUMENT, "lacks %s", name);
    }
    struct image_layer *layer =
        status == FLY_OK ? manifest_add_layer(image, digest, part.size, error) : NULL;
    if (layer == NULL) {
        (void)close(part.fd);
        return error->status;
    }
    layer->fd = part.fd;
    layer->offset = part.offset;
    return FLY_OK;
}

static enum fly_status read_built(struct image *image, const struct files *files,
                                  const struct manifest_wish *wish, struct fly_error *error)
{
    json_t *config = files_json(files, BUILT_CONFIG, error);
    json_t *index = config != NULL ? files_json(files, "index.json", error) : NULL;
    const json_t *first = json_array_get(json_object_get(index, "manifests"), 0);
    json_t *manifest = index != NULL ? follow(files, first, error) : NULL;
    const json_t *ids = json_object_get(json_object_get(config, "rootfs"), "diff_ids");
    enum fly_status status =
        manifest != NULL ? manifest_take_config(config, wish, image, error) : FLY_INVALID_ARGUMENT;

    image->built = true;
    for (size_t i = 0; status == FLY_OK && i < json_array_size(ids); i++) {
        status = take_built_layer(image, files, json_array_get(ids, i),
                                  json_array_get(json_object_get(manifest, "layers"), i), error);
    }
    json_decref(manifest);
    json_decref(index);
    json_decref(config);
    return status;
}

static bool has(const struct files *files, const char *name)
{
    struct files_part part;
    bool there = files_find(files, name, &part);

    if (there) {
        (void)close(part.fd);
    }
    return there;
}

enum fly_status image_layout_read(struct image *image, const char *path,
                                  const struct manifest_wish *wish, struct fly_error *error)
{
    struct files files;
    enum fly_status status = files_open(&files, path, error);

    if (status == FLY_OK && has(&files, BUILT_CONFIG)) {
        status = read_built(image, &files, wish, error);
    } else if (status == FLY_OK && has(&files, "index.json")) {
        status = read_oci(image, &files, wish, error);
    } else if (status == FLY_OK && has(&files, "manifest.json")) {
        files.inside = true; /* it may name any file, and no digest says that it is meant */
        status = read_saved(image, &files, wish, error);
    } else if (status == FLY_OK) {
        status = fly_error_set(
            error, FLY_INVALID_ARGUMENT, "%s",
            files.is_folder ? "is a directory without an image: to run its files, use 'flyrpc "
                              "launch --dir'; for a registry image, add a tag, as in nginx:latest"
                            : "contains files but no image: use 'docker save NAME -o FILE', not "
                              "'docker export'");
    }
    files_close(&files);
    return status;
}
