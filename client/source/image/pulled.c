#include "client/source/image/pulled.h"

#include <string.h>

#include "client/source/image/manifest.h"
#include "proto/base/check.h"
#include "proto/base/id.h"

char *pulled_write_config(const struct image *image)
{
    json_t *run = json_object();

    (void)json_object_update(run, json_object_get(image->config, "config"));
    (void)json_object_del(run, "Labels"); /* they can be long, and do not affect the program */
    (void)json_object_del(run, "OnBuild");
    json_t *config =
        json_pack("{s:s,s:s,s:o}", "architecture", image->arch, "os", "linux", "config", run);
    char *text = json_dumps(config, JSON_COMPACT);
    FLY_CHECK(text != NULL);
    json_decref(config);
    return text;
}

static void take_digest(const char *text, char out[static IMAGE_DIGEST_TEXT_SIZE])
{
    static const char prefix[] = "sha256:";
    uint8_t digest[IMAGE_DIGEST_SIZE];

    if (strlen(text) == IMAGE_DIGEST_TEXT_SIZE - 1 && strncmp(text, prefix, strlen(prefix)) == 0 &&
        fly_hex_decode(text + strlen(prefix), 2 * sizeof digest, digest, sizeof digest)) {
        memcpy(out, text, IMAGE_DIGEST_TEXT_SIZE);
    }
}

void pulled_read_identity(struct image *image, const Fly__V1__Workload *workload)
{
    const Fly__V1__Image *stored = workload->image;

    *image = (struct image){.name = stored->name};
    for (size_t i = 0; i < stored->n_layers && i < WORKLOAD_LAYERS_MAX; i++) {
        const ProtobufCBinaryData digest = stored->layers[i]->digest;
        struct image_layer *layer = &image->layers[image->layer_count++];
        *layer = (struct image_layer){.size = stored->layers[i]->size, .fd = -1};
        if (digest.len == sizeof layer->digest) {
            memcpy(layer->digest, digest.data, digest.len);
        }
    }
    if (strlen(stored->name) > IMAGE_NAME_MAX) {
        return;
    }
    take_digest(stored->manifest, image->manifest); /* all that a service of 0.13 has */
    if (workload->release != NULL) {
        take_digest(workload->release->image_manifest, image->manifest);
        take_digest(workload->release->image_tag_digest, image->tag_digest);
    }
}

bool pulled_read_config(struct image *image, const Fly__V1__Workload *workload)
{
    const struct manifest_wish any = {.arch = ""};
    struct fly_error ignored = {0};

    if (workload->release == NULL || image->manifest[0] == '\0') {
        return false;
    }
    json_t *config = json_loads(workload->release->image_config, 0, NULL);
    const bool read =
        config != NULL && manifest_take_config(config, &any, image, &ignored) == FLY_OK;
    json_decref(config);
    if (!read) {
        json_decref(image->config);
        image->config = NULL;
    }
    return read;
}

bool pulled_same_layers(const struct image *a, const struct image *b)
{
    bool same = a->layer_count == b->layer_count;

    for (size_t i = 0; same && i < a->layer_count; i++) {
        same = memcmp(a->layers[i].digest, b->layers[i].digest, IMAGE_DIGEST_SIZE) == 0;
    }
    return same;
}
