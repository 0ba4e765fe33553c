/* expected_start - when a waiter's turn will come, or why the line cannot say. */
#ifndef FLY_CLIENT_LIB_OUTPUT_EXPECTED_START_H
#define FLY_CLIENT_LIB_OUTPUT_EXPECTED_START_H

#include <jansson.h>

#include "fly/v1/line.pb-c.h"

enum { EXPECTED_START_SIZE = 128 };

/* "expected start: Thu 14:00", or "no expected start: ...". Empty if the line has said neither.
 * Returns `out`. */
const char *expected_start_text(int64_t start_ms, Fly__V1__NoStart no_start, int64_t now_ms,
                                char out[static EXPECTED_START_SIZE]);
/* "no_end", for programs and tables. Empty if no reason is known. */
const char *no_start_code(Fly__V1__NoStart no_start);
/* Adds `expected_start_at` and `no_start` to the object, and returns it. */
json_t *shape_expected_start(json_t *object, int64_t start_ms, Fly__V1__NoStart no_start);

#endif
