/*
 * time - text forms of times, durations and sizes. Reads no clock: see clock.h for that. Pure.
 *
 * Times are int64 milliseconds since the Unix epoch, UTC; RFC 3339 with milliseconds outside.
 */
#ifndef FLY_BASE_TIME_H
#define FLY_BASE_TIME_H

#include <stdbool.h>
#include <stdint.h>

enum { FLY_TIME_TEXT_SIZE = 32 };

/* "2026-11-21T09:30:00.123Z" for years 1970..9999; others are clamped to those ends. */
void fly_time_format(int64_t unix_ms, char out[static FLY_TIME_TEXT_SIZE]);
/* "50ms", "5s", "2 min", "1.5h", "7d", "1h30m", "1h30": numbers with units, more than 0 together.
 * False on anything else, and on a text with two readings, such as "3M" and "3,600s". */
bool fly_duration_parse(const char *text, int64_t *out_ms);
/* For stored texts and for fly.toml, in which "3M" is three minutes and "3,600s" is 3.6 s. */
bool fly_duration_parse_stored(const char *text, int64_t *out_ms);
/* "90s" becomes "1m30s": exact, and as fly_duration_parse reads it. */
void fly_duration_format(uint32_t seconds, char out[static FLY_TIME_TEXT_SIZE]);
/* "6" means 6 GB (10^9); MB GB TB, MiB GiB TiB and Mi Gi Ti are taken in any case, "1.5GB" and
 * "1,5GB" too. False on anything else, such as "1,000MB", on zero, on negatives and on more than
 * 2^62 bytes. A fraction of a byte is rounded down. */
bool fly_size_parse(const char *text, uint64_t *out_bytes);
/* "6 GB", "512 MB", "1.5 GB", "2 TB": decimal units, at most two decimals. */
void fly_size_format(uint64_t bytes, char out[static FLY_TIME_TEXT_SIZE]);

#endif
