/*
 * manifest - the JSON that describes an image (OCI image-spec: image-index, manifest, config):
 * which one of several is wanted, its layers, and how it is run. Docker's own forms are the same
 * but for their media types.
 */
#ifndef FLY_CLIENT_SOURCE_IMAGE_MANIFEST_H
#define FLY_CLIENT_SOURCE_IMAGE_MANIFEST_H

#include <jansson.h>
#include <stdbool.h>

#include "client/source/image/image.h"

struct manifest_wish {
    const char *tag;              /* NULL: there is only one */
    const char *arch;             /* of its programs */
    bool arch_given;              /* by a person: no other will do */
    image_arch_source *preferred; /* overrides `arch` if there is a choice; may be NULL */
    image_level_source *level;    /* may be NULL */
    image_variant_check *runs;    /* may be NULL */
    void *user;
};

/* The one of an index that is wanted; NULL: `error` says what there is to choose from. */
const json_t *manifest_choose(const json_t *index, const struct manifest_wish *wish,
                              struct fly_error *error);
/* Whether a host may run the variant of an index's entry. False: `error` says why not. */
bool manifest_variant_runs(const json_t *one, const struct manifest_wish *wish,
                           struct fly_error *error);
/* The digest that a descriptor has. */
enum fly_status manifest_digest(const json_t *descriptor, uint8_t out[static IMAGE_DIGEST_SIZE],
                                struct fly_error *error);

/* All layers of a manifest, without a place. */
enum fly_status manifest_take_layers(const json_t *manifest, struct image *image,
                                     struct fly_error *error);
/* One more layer on top. An equal one below goes: this one covers it wholly, and no file system
 * takes the same layer twice. NULL: there are too many. */
struct image_layer *manifest_add_layer(struct image *image,
                                       const uint8_t digest[static IMAGE_DIGEST_SIZE],
                                       uint64_t size, struct fly_error *error);
/* How the image is run. Keeps a reference to `config`. */
enum fly_status manifest_take_config(json_t *config, const struct manifest_wish *wish,
                                     struct image *image, struct fly_error *error);

#endif
