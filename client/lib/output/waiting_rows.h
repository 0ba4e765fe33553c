/* waiting_rows - the words of `doctor` and `apply` for a row that has no machine of its name. */
#ifndef FLY_CLIENT_LIB_OUTPUT_WAITING_ROWS_H
#define FLY_CLIENT_LIB_OUTPUT_WAITING_ROWS_H

#include <jansson.h>

#include "fly/v1/admin.pb-c.h"

enum { WAITING_ROWS_SHOWN_MAX = 8, WAITING_ROW_TEXT_SIZE = 640 };

/* Says what the row waits for, and what an admin can do. Returns `out`. */
const char *waiting_row_text(const Fly__V1__WaitingRow *row,
                             char out[static WAITING_ROW_TEXT_SIZE]);
json_t *waiting_row_json(const Fly__V1__WaitingRow *row);

#endif
