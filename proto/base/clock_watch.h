/*
 * clock_watch - this process's timeline (timeline.h), saved in the file `clock` of its state
 * directory. A thread reads the clocks each second and writes the file. Shell; any thread may ask.
 *
 * Each question reads the clocks first, so no answer misses a jump. A process that has not opened
 * the watch starts an empty timeline at its first question.
 */
#ifndef FLY_BASE_CLOCK_WATCH_H
#define FLY_BASE_CLOCK_WATCH_H

#include "proto/base/steady_clock.h"
#include "proto/base/timeline.h"

/* Calls nest, and the first one chooses the directory. A missing or damaged file gives an empty
 * timeline, which only postpones expiry. */
void clock_watch_open(const char *directory);
void clock_watch_close(void);

/* A copy, for a pure core or for many questions. */
struct timeline clock_watch_timeline(void);
/* A copy. It is not saved, so it begins with the process. */
struct steady_clock clock_watch_steady(void);
/* The functions of timeline.h, for the present moment. */
int64_t clock_watch_age_ms(int64_t stamp_ms);
int64_t clock_watch_passed_ms(void);
bool clock_watch_is_settled(void);
/* How far the wall clock is behind the time that it kept before, or 0. Add it to a stamp that does
 * harm if it is too early, such as that of a revocation. */
int64_t clock_watch_behind_ms(void);

#endif
