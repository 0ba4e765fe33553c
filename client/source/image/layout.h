/*
 * layout - an image on this machine: an OCI layout, or what `docker save` wrote, as a folder or as
 * a tar archive. A builder on a host writes a layout that lacks the layers of the live release, and
 * adds the image's configuration in Docker's form, which has the health check.
 */
#ifndef FLY_CLIENT_SOURCE_IMAGE_LAYOUT_H
#define FLY_CLIENT_SOURCE_IMAGE_LAYOUT_H

#include "client/source/image/manifest.h"

/* As image_read. */
enum fly_status image_layout_read(struct image *image, const char *path,
                                  const struct manifest_wish *wish, struct fly_error *error);

#endif
