/*
 * sleep_time - the values of Workload.sleep_ms, and the label of a replica that begins asleep.
 * Pure.
 */
#ifndef FLY_PROTO_BASE_SLEEP_TIME_H
#define FLY_PROTO_BASE_SLEEP_TIME_H

#include <stdbool.h>
#include <stdint.h>

enum { SLEEP_TIME_MIN_MS = 1000, SLEEP_TIME_MAX_MS = 7 * 86400 * 1000 };

#define SLEEP_TIME_RULE "1s to 7d, such as 5m, or off"
/* The last label of a VM whose program first starts for its first caller. */
#define SLEEP_LABEL ",on-demand"

/* Parses "5m". "off" and "0" give 0. False: the text is invalid or out of range. */
bool sleep_time_parse(const char *text, uint32_t *out_ms);
bool sleep_label_has(const char *labels);

#endif
