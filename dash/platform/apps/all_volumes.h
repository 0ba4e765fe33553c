/*
 * all_volumes - the routes below /v1/volumes. A volume outlives its app, so these routes list and
 * delete volumes without naming an app.
 */
#ifndef FLY_DASH_APPS_ALL_VOLUMES_H
#define FLY_DASH_APPS_ALL_VOLUMES_H

#include "dash/api/reading.h"

/* What a host reports about a volume; JSON's null for NULL. */
json_t *all_volumes_disk(const Fly__V1__HostVolume *v);

#endif
