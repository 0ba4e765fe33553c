/*
 * pulled - the record of a registry's image that a release carries, so that a later deploy from any
 * computer can keep the image without asking the registry. The workload already lists the layers.
 */
#ifndef FLY_CLIENT_SOURCE_IMAGE_PULLED_H
#define FLY_CLIENT_SOURCE_IMAGE_PULLED_H

#include "client/source/image/image.h"

/* The value for Release.image_config. The caller frees the text. */
char *pulled_write_config(const struct image *image);
/* Sets the name, the layers, and the digests that are recorded. The workload has an image, whose
 * name is borrowed. */
void pulled_read_identity(struct image *image, const Fly__V1__Workload *workload);
/* Adds the configuration. False: the workload records none. */
bool pulled_read_config(struct image *image, const Fly__V1__Workload *workload);
bool pulled_same_layers(const struct image *a, const struct image *b);

#endif
