/* shape_line - the JSON of the line, for `--json` and the HTTP API. */
#ifndef FLY_CLIENT_LIB_OUTPUT_SHAPE_LINE_H
#define FLY_CLIENT_LIB_OUTPUT_SHAPE_LINE_H

#include <jansson.h>
#include <stdbool.h>

#include "fly/v1/line.pb-c.h"
#include "proto/rpc/reply.h"

json_t *shape_machine_names(char *const *names, size_t count);
/* The waiter must have a demand with a launch. */
json_t *shape_waiter(const Fly__V1__Waiter *waiter);

static inline bool waiter_is_complete(const Fly__V1__Waiter *waiter)
{
    return waiter->demand != NULL && waiter->demand->launch != NULL;
}

static inline bool detached_is_complete(const Fly__V1__DetachedWaiter *waiter)
{
    return waiter->demand != NULL && waiter->demand->launch != NULL &&
           waiter->demand->detached != NULL;
}

/* The command and the HTTP API describe a VM with different fields. */
typedef json_t *vm_shaper(const Fly__V1__Vm *vm);

/* The waiter must be complete. */
json_t *shape_detached(const Fly__V1__DetachedWaiter *w, vm_shaper *vm_json);
json_t *shape_detached_list(const Fly__V1__ListDetachedReply *reply, vm_shaper *vm_json);
/* Of a NoticesReply. */
json_t *shape_notices(const ProtobufCMessage *message);
/* What has become of a complete waiter, in words that need cleaning. */
void detached_outcome(const Fly__V1__DetachedWaiter *w, char out[static RPC_TEXT_SIZE]);

#endif
