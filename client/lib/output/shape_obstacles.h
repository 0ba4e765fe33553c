/* shape_obstacles - what a refusal says of machines and conditions, as JSON. */
#ifndef FLY_CLIENT_LIB_OUTPUT_SHAPE_OBSTACLES_H
#define FLY_CLIENT_LIB_OUTPUT_SHAPE_OBSTACLES_H

#include <jansson.h>

#include "fly/v1/common.pb-c.h"

json_t *shape_obstacles(Fly__V1__Obstacle *const *obstacles, size_t count);
/* Adds `obstacles`, `obstacle_count` and `unknown_keys`, as far as the refusal has them. `refusal`
 * may be NULL. */
void shape_add_obstacles(json_t *error, const Fly__V1__Refusal *refusal);
/* Adds `unknown_keys`, unless `keys` is empty. Returns `object`. */
json_t *shape_add_unknown_keys(json_t *object, const char *keys);

#endif
