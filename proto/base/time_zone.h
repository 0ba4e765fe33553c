/*
 * time_zone - looks a zone up in this computer's time zone database: $TZDIR, or
 * /usr/share/zoneinfo. The C library cannot, without changing the zone of all threads. Shell.
 */
#ifndef FLY_PROTO_BASE_TIME_ZONE_H
#define FLY_PROTO_BASE_TIME_ZONE_H

#include "proto/base/zone_data.h"

/* The zone's last change if that was within a day, since an hour may be repeating, or else its
 * next one. False: the database lacks the zone. */
bool time_zone_offsets(const char *name, int64_t wall_ms, struct zone_offsets *out);

#endif
