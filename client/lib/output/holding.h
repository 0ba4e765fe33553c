/* holding - who has a VM, and until when, in words. Pure. */
#ifndef FLY_CLIENT_LIB_OUTPUT_HOLDING_H
#define FLY_CLIENT_LIB_OUTPUT_HOLDING_H

#include "fly/v1/common.pb-c.h"
#include "proto/base/time.h"
#include "proto/model/holding_end.h"

/* For a table's column of times: that time, or else "held" or nothing. Returns `out`. */
const char *holding_end(const Fly__V1__Vm *vm, char out[static FLY_TIME_TEXT_SIZE]);
/* "bob's reservation training (krvnwd50h8q9) on gpu-01, until 2030-01-02 16:05 UTC" */
const char *holding_text(const Fly__V1__Vm *vm, char out[static HOLDING_TEXT_SIZE]);

#endif
