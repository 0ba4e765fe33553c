/* shape_line - the JSON of the line, for `--json` and the HTTP API. */
#ifndef FLY_CLIENT_LIB_OUTPUT_SHAPE_LINE_H
#define FLY_CLIENT_LIB_OUTPUT_SHAPE_LINE_H

#include <jansson.h>
#include <stdbool.h>

#include "fly/v1/line.pb-c.h"

json_t *shape_machine_names(char *const *names, size_t count);
/* The waiter must have a demand with a launch. */
json_t *shape_waiter(const Fly__V1__Waiter *waiter);

static inline bool waiter_is_complete(const Fly__V1__Waiter *waiter)
{
    return waiter->demand != NULL && waiter->demand->launch != NULL;
}

#endif
