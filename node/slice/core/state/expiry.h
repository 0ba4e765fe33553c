/* expiry - when a slice can forget its next key. Pure. */
#ifndef FLY_NODE_SLICE_CORE_STATE_EXPIRY_H
#define FLY_NODE_SLICE_CORE_STATE_EXPIRY_H

#include "node/slice/core/state/state.h"

/* The slice time from which on any entry drops a key; INT64_MAX: no key is in its last life. */
int64_t slice_next_expiry_ms(const struct slice_state *s);

#endif
