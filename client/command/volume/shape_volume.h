/* shape_volume - a volume in the JSON of `flyrpc volume`. */
#ifndef FLY_CLIENT_COMMAND_VOLUME_SHAPE_VOLUME_H
#define FLY_CLIENT_COMMAND_VOLUME_SHAPE_VOLUME_H

#include <jansson.h>

#include "fly/v1/edge.pb-c.h"

json_t *shape_volume(const Fly__V1__HostVolume *v);

#endif
