/* holding - who has a VM, and until when, in words. */
#ifndef FLY_CLIENT_LIB_OUTPUT_HOLDING_H
#define FLY_CLIENT_LIB_OUTPUT_HOLDING_H

#include "fly/v1/common.pb-c.h"
#include "proto/base/time.h"
#include "proto/model/holding_end.h"

/* For a table's column of times: that time, or else "held" or nothing. Returns `out`. */
const char *holding_end(const Fly__V1__Vm *vm, char out[static FLY_TIME_TEXT_SIZE]);
/* From now on, the times of the next two functions are those of moment_text instead of UTC. A
 * command calls this unless it prints JSON. A node never does, because its zone is not its user's.
 */
void holding_use_local_times(void);
/* Writes local times after that call, and UTC otherwise. */
holding_clock *holding_user_clock(void);
/* "bob's reservation training (krvnwd50h8q9) on gpu-01, until Thu 16:05" */
const char *holding_text(const Fly__V1__Vm *vm, char out[static HOLDING_TEXT_SIZE]);
/* The last part of that text. */
const char *holding_terms(const Fly__V1__Vm *vm, char out[static HOLDING_TEXT_SIZE]);
/* Always in UTC, for a text that is stored. */
const char *holding_text_utc(const Fly__V1__Vm *vm, char out[static HOLDING_TEXT_SIZE]);
/* "from Thu 14:00 until Thu 18:00" */
const char *holding_local_period(int64_t starts_ms, int64_t end_ms,
                                 char out[static HOLDING_TEXT_SIZE]);

#endif
