/*
 * app_scale - whether a replica count needs a new release, for `flyrpc scale` and for HTTP. Pure.
 *
 * The coordinator checks and applies every other count itself (APP_CHANGE_SCALE).
 */
#ifndef FLY_CLIENT_APP_SCALE_H
#define FLY_CLIENT_APP_SCALE_H

#include "fly/v1/apps.pb-c.h"

/* What the release must do to the volumes of the image's VOLUME paths. */
enum app_scale_release {
    APP_SCALE_NO_RELEASE,
    APP_SCALE_UNMOUNT, /* replicas cannot share a volume; any other volume prevents the scale */
    APP_SCALE_MOUNT,   /* only the owner and admins may mount; others scale without a release */
};

/* `live` is the process in the live release; NULL: there is none. */
enum app_scale_release app_scale_release(const Fly__V1__AppProcess *live, uint32_t count);

#endif
