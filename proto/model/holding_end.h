/* holding_end - until when somebody has a VM. Clients and edges say it alike. Pure. */
#ifndef FLY_PROTO_MODEL_HOLDING_END_H
#define FLY_PROTO_MODEL_HOLDING_END_H

#include <stdbool.h>

#include "fly/v1/common.pb-c.h"

enum { HOLDING_TEXT_SIZE = 400, HOLDING_TIME_SIZE = 40 };

enum holding_time {
    HOLDING_START, /* of a period, whose end follows */
    HOLDING_END,
    HOLDING_EXACT, /* its reader may type it back */
};
/* Writes a time for a sentence, and returns `out`. */
typedef const char *holding_clock(int64_t ms, enum holding_time kind,
                                  char out[static HOLDING_TIME_SIZE]);
/* "2030-01-02 16:05 UTC" */
holding_clock holding_utc;

/* When the VM ends at the latest, unless somebody extends it; 0: it has no end. The lease of a held
 * VM counts only once the VM is revoked, because its holder renews the lease until then. */
int64_t holding_end_ms(const Fly__V1__Vm *vm);
/* "until 2030-01-02 16:05 UTC", "held by a running command" or "without an end", and of a booking
 * its holding_period. Returns `out`. */
const char *holding_until(const Fly__V1__Vm *vm, char out[static HOLDING_TEXT_SIZE]);
/* The same of a VM with this holding_end_ms. */
const char *holding_until_time(holding_clock *clock, bool held, int64_t end_ms,
                               char out[static HOLDING_TEXT_SIZE]);
/* "from 2030-01-02 14:00 until 2030-01-02 18:00 UTC" */
const char *holding_period(int64_t starts_ms, int64_t end_ms, char out[static HOLDING_TEXT_SIZE]);
/* holding_until and holding_period with another clock. */
const char *holding_until_by(holding_clock *clock, const Fly__V1__Vm *vm,
                             char out[static HOLDING_TEXT_SIZE]);
const char *holding_period_by(holding_clock *clock, int64_t starts_ms, int64_t end_ms,
                              char out[static HOLDING_TEXT_SIZE]);

#endif
