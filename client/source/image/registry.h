/*
 * registry - images of registries, which skopeo speaks to with its own settings and passwords.
 */
#ifndef FLY_CLIENT_SOURCE_IMAGE_REGISTRY_H
#define FLY_CLIENT_SOURCE_IMAGE_REGISTRY_H

#include "client/source/image/manifest.h"

/* As image_read, without the layers' bytes. */
enum fly_status registry_read(struct image *image, const char *name,
                              const struct manifest_wish *wish, struct fly_error *error);
/* Replaces an image that a release has recorded if its tag has moved. */
enum fly_status registry_refresh(struct image *image, const struct manifest_wish *wish,
                                 struct fly_error *error);
/* Finds the manifest that the image's tag names now. The image needs only `name` and its digests,
 * which may be empty. `latest` receives the digests, and the layers unless the manifest is the
 * image's own. Finish it in every case. */
enum fly_status registry_check(const struct image *image, const struct manifest_wish *wish,
                               struct image *latest, struct fly_error *error);
/* Fetches this layer, and all others that are neither here nor `on_host`. */
enum fly_status registry_fetch(struct image *image, size_t layer, struct fly_error *error);

#endif
