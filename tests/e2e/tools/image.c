/*
 * image IMAGE [ARCH] - what flyrpc reads of an image, as JSON, after a look whether the bytes of
 * each layer are those that its digest names. For runtime/image_read.sh.
 */
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "client/source/image/image.h"
#include "proto/base/check.h"
#include "proto/base/id.h"

static json_t *words(const struct image_words *from)
{
    json_t *list = json_array();

    for (size_t i = 0; i < from->count; i++) {
        FLY_CHECK(json_array_append_new(list, json_string(from->list[i])) == 0);
    }
    return list;
}

static void digest_layer(struct image *image, size_t at, uint8_t out[static IMAGE_DIGEST_SIZE])
{
    const uint64_t size = image->layers[at].size;
    crypto_hash_sha256_state hash;
    struct fly_error error;
    uint8_t bytes[4096];

    (void)crypto_hash_sha256_init(&hash);
    for (uint64_t done = 0; done < size; done += sizeof bytes) {
        size_t part = size - done < sizeof bytes ? (size_t)(size - done) : sizeof bytes;
        if (image_read_layer(image, at, done, bytes, part, &error) != FLY_OK) {
            (void)fprintf(stderr, "%s\n", error.text);
            FLY_CHECK(false);
        }
        (void)crypto_hash_sha256_update(&hash, bytes, part);
    }
    (void)crypto_hash_sha256_final(&hash, out);
}

int main(int argc, char **argv)
{
    static struct image image;
    struct fly_error error;

    FLY_CHECK(argc == 2 || argc == 3);
    if (image_read(&image, argv[1], argc == 3 ? argv[2] : NULL, &error) != FLY_OK) {
        (void)fprintf(stderr, "%s %s\n", argv[1], error.text);
        image_fini(&image);
        return 1;
    }
    json_t *layers = json_array();
    for (size_t i = 0; i < image.layer_count; i++) {
        uint8_t digest[IMAGE_DIGEST_SIZE];
        char hex[2 * IMAGE_DIGEST_SIZE + 1];
        digest_layer(&image, i, digest);
        FLY_CHECK(memcmp(digest, image.layers[i].digest, sizeof digest) == 0);
        fly_hex_encode(digest, sizeof digest, hex);
        FLY_CHECK(json_array_append_new(layers, json_string(hex)) == 0);
    }
    json_t *all =
        json_pack("{s:s, s:s, s:s, s:i, s:o, s:o, s:o, s:o}", "arch", image.arch, "user",
                  image.user, "folder", image.folder, "port", (int)image.port, "entrypoint",
                  words(&image.entrypoint), "arguments", words(&image.arguments), "variables",
                  words(&image.variables), "layers", layers);
    FLY_CHECK(json_dumpf(all, stdout, JSON_COMPACT) == 0);
    json_decref(all);
    image_fini(&image);
    return 0;
}
