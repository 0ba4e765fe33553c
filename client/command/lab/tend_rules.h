/* tend_rules - the decisions of `flyrpc machines tend`. Pure. Times are of the boot clock. */
#ifndef FLY_CLIENT_COMMAND_LAB_TEND_RULES_H
#define FLY_CLIENT_COMMAND_LAB_TEND_RULES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "client/command/reserve/hold_timer.h"
#include "proto/model/placement.h"

/* --- A round of checks --- */

enum tend_result { TEND_UNCHECKED, TEND_PASSED, TEND_FAILED };

struct tend_check {
    bool was_down;
    enum tend_result result;
};

/* Whether the round's failures count only if some other machine still passes after them. That is so
 * if several machines have newly failed, or if tend `suspects` its network already. */
bool tend_needs_witness(const struct tend_check *checks, size_t count, bool suspects);
/* Whether the cluster must hear of this result. */
bool tend_reports(struct tend_check check, bool suspects);

/* --- Which cleanings start --- */

enum {
    TEND_JOBS_MAX = 256,
    TEND_SLOTS = 2 * TEND_JOBS_MAX,
    TEND_REST_STALE_MS = 300, /* the edge's cache named a machine that needs nothing */
    TEND_REST_ERROR_MS = 5000,
};

enum tend_attempt { TEND_CLAIMED, TEND_NOTHING_TO_CLAIM, TEND_CANNOT_CLAIM };

/* Start with `= {0}`. */
struct tend_slots {
    struct tend_slot {
        char machine[FLY_NAME_SIZE];
        int process;           /* 0: none runs */
        int64_t rest_until_ms; /* the machine leaves its turn to others until then */
    } all[TEND_SLOTS];
    size_t running;
};

/* The slot in which this machine's cleaning may start now, or NULL. */
struct tend_slot *tend_slots_admit(struct tend_slots *slots, size_t jobs, const char *machine,
                                   int64_t now_ms);
void tend_slots_started(struct tend_slots *slots, struct tend_slot *slot, int process);
void tend_slots_ended(struct tend_slots *slots, int process, enum tend_attempt attempt,
                      int64_t now_ms);

/* --- One cleaning --- */

/* The command gets SIGTERM at `limit_at_ms`, or earlier if the lease demands it. */
struct hold_grant tend_grant(int64_t sent_ms, int64_t left_ms, int64_t lease_ms,
                             int64_t limit_at_ms);

/* The end of a command's output. Start with `= {0}`. */
struct tend_tail {
    char text[2 * FLY_NOTE_SIZE];
    size_t size;
};

void tend_tail_add(struct tend_tail *tail, const char *bytes, size_t size);
/* "exit code 1: first line | last line", with as much of the end as a note holds. */
void tend_tail_note(const struct tend_tail *tail, const char *why, char out[static FLY_NOTE_SIZE]);

#endif
