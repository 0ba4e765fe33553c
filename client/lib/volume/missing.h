/* missing - what a list of volumes says about a name that no host has listed. Pure. */
#ifndef FLY_CLIENT_LIB_VOLUME_MISSING_H
#define FLY_CLIENT_LIB_VOLUME_MISSING_H

#include <stdbool.h>

#include "fly/v1/edge.pb-c.h"

enum { MISSING_VOLUME_TEXT_SIZE = 400 };

/* NULL: the cluster has no record of that name. The list must be of one owner. */
const Fly__V1__MissingVolume *volume_find_missing(const Fly__V1__VolumesReply *list,
                                                  const char *name);
bool volume_is_away(const Fly__V1__MissingVolume *missing);
/* An absent host that has the volume, or may have it; NULL: there is none. */
const char *volume_absent_host(const Fly__V1__VolumesReply *list, const char *name);
/* Where the volume is, and what the user can do. Returns `out`. */
const char *volume_missing_text(const Fly__V1__MissingVolume *missing,
                                char out[static MISSING_VOLUME_TEXT_SIZE]);

#endif
