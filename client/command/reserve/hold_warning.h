/*
 * hold_warning - when a held command gets the SIGUSR1 of `--warn`. Pure.
 *
 * Each end has one warning, so an extension brings another. All times are of the boot clock.
 */
#ifndef FLY_CLIENT_COMMAND_RESERVE_HOLD_WARNING_H
#define FLY_CLIENT_COMMAND_RESERVE_HOLD_WARNING_H

#include "client/command/reserve/hold_timer.h"

enum { HOLD_SAME_END_MS = 2000 }; /* two answers about one end differ by a moment */

/* Start with `lead_ms`, which may be 0 for no warning, and the rest zero. */
struct hold_warning {
    int64_t lead_ms;
    int64_t end_ms; /* 0: there is none */
    int64_t due_ms;
    bool is_pending;
    bool has_missed; /* no process had a handler when it was due */
};

/* After each answer of the cluster. `pace_ms` is that of the grant. */
void hold_warning_follow(struct hold_warning *w, int64_t end_ms, int64_t pace_ms);
/* INT64_MAX: none is pending. */
int64_t hold_warning_due_ms(const struct hold_warning *w);
/* The signal was due. A command that has just started may get its handler later. */
void hold_warning_tried(struct hold_warning *w, bool was_handled, int64_t now_ms);

#endif
