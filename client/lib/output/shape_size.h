/* shape_size - a partial reservation in JSON. */
#ifndef FLY_CLIENT_SHAPE_SIZE_H
#define FLY_CLIENT_SHAPE_SIZE_H

#include <jansson.h>

#include "proto/base/reservation.h"

/* Adds reserved_millicores and reserved_memory_bytes, unless the whole size is reserved. False:
 * `object` is NULL, or memory is exhausted. */
bool shape_reservation(json_t *object, struct reservation reservation);
/* Reads those two members back. */
struct reservation shape_reservation_of(const json_t *object);

#endif
