/*
 * zone_data - reads a file of the time zone database (RFC 8536). Pure.
 */
#ifndef FLY_PROTO_BASE_ZONE_DATA_H
#define FLY_PROTO_BASE_ZONE_DATA_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/bytes.h"

enum { ZONE_NAME_SIZE = 64, ZONE_CHANGE_KEPT_S = 86400 };

/* A zone's offset from UTC, and its next change. All zero is UTC. */
struct zone_offsets {
    int32_t before_s;
    int32_t after_s;  /* without a change, the same as `before_s` */
    int64_t change_s; /* Unix time; 0: none is known */
};

/* Whether a zone may have this name. That excludes "localtime", which differs between computers. */
bool zone_name_ok(const char *name);
/* The offset at `from_s`, and the first change after that. False: the file is not valid. */
bool zone_data_offsets(struct fly_bytes file, int64_t from_s, struct zone_offsets *out);

#endif
