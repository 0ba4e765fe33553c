/* slice_uses - what users have in one slice, as its owner reads it and tells it to the edges. */
#ifndef FLY_NODE_ADMIN_SLICE_USES_H
#define FLY_NODE_ADMIN_SLICE_USES_H

#include "fly/v1/slice.pb-c.h"
#include "node/admin/timetable.h"
#include "node/server/handler.h"
#include "node/server/pool.h"

enum { SLICE_SPANS_MAX = 8192 }; /* of one answer. A VM without a span counts at all times */

/* Adds what the subject has, with at most `spans_max` spans. Running VMs get spans only
 * `with_ends`, or beside bookings. */
void slice_uses_add(const struct slice_state *state, const char *subject, bool with_ends,
                    size_t spans_max, struct timetable *sum);

/* Slice.Uses */
front_handler slice_uses_serve;
/* Fills a timetable for each of the reply's uses, which the caller frees. False: the reply is
 * invalid, and nothing is left to free. */
bool slice_uses_read(const Fly__V1__UsesReply *told, struct timetable *out);

/* Without the text of its devices. */
Fly__V1__Use *use_message(const struct quota_use *use, struct pool *pool);
Fly__V1__DeviceKinds *use_kinds_message(const struct device_counts *counts, struct pool *pool);

#endif
