/* slice_time - the range of slice time, which may be decades ahead of the wall clock. */
#ifndef FLY_NODE_SLICE_CORE_BASE_SLICE_TIME_H
#define FLY_NODE_SLICE_CORE_BASE_SLICE_TIME_H

#include <stdint.h>

/* In ms since 1970, in the year 2527. SLICE_TIME_MAX bounds wall-clock times and durations. */
#define SLICE_TIME_END (INT64_C(1) << 44)

#endif
