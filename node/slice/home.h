/*
 * home - a slice's log comes back into its folder: it begins anew there with all that it came to
 * elsewhere, as a snapshot of libraft's (segment.h has the files).
 *
 * What the folder had before is removed first, so the folder must not count now. Shell; it waits
 * for the disk.
 */
#ifndef FLY_NODE_SLICE_HOME_H
#define FLY_NODE_SLICE_HOME_H

#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/status.h"

/* `term`: the last one elsewhere. */
enum fly_status home_write(const char *dir, uint64_t term, struct fly_bytes state,
                           struct fly_error *error);

#endif
