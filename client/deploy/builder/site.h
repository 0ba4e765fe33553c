/* site - takes a static site from the image that its Dockerfile has built. */
#ifndef FLY_CLIENT_DEPLOY_BUILDER_SITE_H
#define FLY_CLIENT_DEPLOY_BUILDER_SITE_H

#include "proto/base/status.h"

/* Unpacks the layers of the image archive into `folder`, which exists. */
enum fly_status site_image_unpack(const char *archive, const char *folder, struct fly_error *error);

#endif
