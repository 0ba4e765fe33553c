/*
 * registry - images of registries, which skopeo speaks to with its own settings and passwords.
 */
#ifndef FLY_CLIENT_SOURCE_IMAGE_REGISTRY_H
#define FLY_CLIENT_SOURCE_IMAGE_REGISTRY_H

#include "client/source/image/manifest.h"

/* As image_read, without the layers' bytes. */
enum fly_status registry_read(struct image *image, const char *name,
                              const struct manifest_wish *wish, struct fly_error *error);
/* Fetches them all. */
enum fly_status registry_fetch(struct image *image, struct fly_error *error);

#endif
