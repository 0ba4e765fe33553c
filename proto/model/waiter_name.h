/* waiter_name - how a removal and an edge name a detached waiter to each other. Pure. */
#ifndef FLY_PROTO_MODEL_WAITER_NAME_H
#define FLY_PROTO_MODEL_WAITER_NAME_H

#include <stdio.h>

#include "fly/v1/line.pb-c.h"
#include "proto/model/key.h"
#include "proto/model/placement.h"

enum { WAITER_NAME_SIZE = FLY_SUBJECT_SIZE + FLY_KEY_TEXT_SIZE };

/* "ada/" and a hash of the key, whose text may have any character. */
static inline void waiter_name(const char *subject, const Fly__V1__Demand *demand,
                               char out[static WAITER_NAME_SIZE])
{
    struct fly_key key = {{0}};
    char hex[FLY_KEY_TEXT_SIZE];

    (void)key_from_text(demand->detached->key, &key);
    key_format(&key, hex);
    (void)snprintf(out, WAITER_NAME_SIZE, "%.63s/%s", subject, hex);
}

#endif
