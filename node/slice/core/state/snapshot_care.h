/* snapshot_care - the part of a snapshot with the cleanings and checks of machines. Pure. */
#ifndef FLY_NODE_SLICE_CORE_STATE_SNAPSHOT_CARE_H
#define FLY_NODE_SLICE_CORE_STATE_SNAPSHOT_CARE_H

#include "node/slice/core/state/state.h"

size_t snapshot_cares_size_max(const struct slice_view *view);
void snapshot_cares_put(struct fly_writer *w, const struct slice_view *view);
/* The state has its machines and VMs. False: no log could have made these bytes. */
bool snapshot_cares_get(struct slice_state *s, struct fly_reader *r);

#endif
