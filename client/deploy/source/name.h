/* name - the default name of an app, which is derived from its source. Pure. */
#ifndef FLY_CLIENT_DEPLOY_SOURCE_NAME_H
#define FLY_CLIENT_DEPLOY_SOURCE_NAME_H

#include "proto/model/placement.h"

/* "shop" for /srv/shop/ and https://host/me/shop.git; "app" if no valid name remains. */
void deploy_name_of_path(const char *word, char out[static FLY_NAME_SIZE]);
/* "shop" for ghcr.io/me/shop:3@sha256:… */
void deploy_name_of_image(const char *word, char out[static FLY_NAME_SIZE]);

#endif
