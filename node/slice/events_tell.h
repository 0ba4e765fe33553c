/* events_tell - hands on the slice's events that nobody was told of. */
#ifndef FLY_NODE_SLICE_EVENTS_TELL_H
#define FLY_NODE_SLICE_EVENTS_TELL_H

#include "node/slice/host.h"

/* `told`: the seq of the last one that was. Returns the same of now. */
uint64_t events_tell(struct owner *owner, uint64_t told, const struct host_config *config);

#endif
