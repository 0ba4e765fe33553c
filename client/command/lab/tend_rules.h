/* tend_rules - the decisions of `flyrpc machines tend`. Pure. Times are of the boot clock. */
#ifndef FLY_CLIENT_COMMAND_LAB_TEND_RULES_H
#define FLY_CLIENT_COMMAND_LAB_TEND_RULES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "client/command/reserve/hold_timer.h"
#include "proto/model/placement.h"

/* --- A round of checks --- */

enum tend_result {
    TEND_UNCHECKED,
    TEND_PASSED,
    TEND_FAILED,
    TEND_UNRUNNABLE, /* the command is at fault, and says nothing about the machine */
    TEND_RESULTS,
};

/* Of a check command's status, as of waitpid. */
enum tend_result tend_result_of(int status);
/* Whether the cluster must hear of this result. */
bool tend_reports(bool was_down, enum tend_result result);
/* Whether a round with so many of each result suggests a fault of tend's own network or check.
 * `machines` includes those in use, so one dead board in a busy lab does not. */
bool tend_all_fail(const size_t results[static TEND_RESULTS], size_t machines);

/* --- Which cleanings start --- */

enum {
    TEND_JOBS_MAX = 256,
    TEND_SLOTS = 2 * TEND_JOBS_MAX,
    TEND_REST_STALE_MS = 300, /* the edge's cache named a machine that needs nothing */
    TEND_REST_ERROR_MS = 5000,
    TEND_YIELD_MS =
        1000, /* in which another tend may lease a machine, or the edge's cache follow */
};

enum tend_attempt { TEND_LEASED, TEND_NOTHING_TO_LEASE, TEND_CANNOT_LEASE };

/* Start with `= {0}`. */
struct tend_slots {
    struct tend_slot {
        char machine[FLY_NAME_SIZE];
        int process;           /* 0: none runs */
        int64_t rest_until_ms; /* other machines go first until then */
        bool is_retry;
        bool yields; /* its cleaning has to stop, for another machine's first one */
    } all[TEND_SLOTS];
    size_t running;
    int64_t crowded_since_ms; /* every offer since then had a first cleaning without room */
    int64_t crowded_until_ms; /* a later offer does not continue that series */
};

/* The slot in which this machine's cleaning may start now, or NULL. */
struct tend_slot *tend_slots_admit(struct tend_slots *slots, size_t jobs, const char *machine,
                                   int64_t now_ms);
void tend_slots_started(struct tend_slots *slots, struct tend_slot *slot, int process,
                        bool is_retry);
/* After each offer, whose first cleanings are `firsts`. Marks a retry that `yields` for each of
 * them that lacks room. */
void tend_slots_make_room(struct tend_slots *slots, size_t jobs,
                          const char (*firsts)[FLY_NAME_SIZE], size_t count, int64_t now_ms);
void tend_slots_ended(struct tend_slots *slots, int process, enum tend_attempt attempt,
                      int64_t now_ms);

/* --- One cleaning --- */

/* The command gets SIGTERM at `limit_at_ms`, or earlier if the lease demands it. */
struct hold_grant tend_grant(int64_t sent_ms, int64_t left_ms, int64_t lease_ms,
                             int64_t limit_at_ms);

/* The end of a command's output, or of its reason. Start with `= {0}`. */
struct tend_tail {
    char text[2 * FLY_NOTE_SIZE];
    size_t size;
};

void tend_tail_add(struct tend_tail *tail, const char *bytes, size_t size);
/* "exit code 1: first line | last line", with as much of the end as a note holds. */
void tend_tail_note(const struct tend_tail *tail, const char *why, char out[static FLY_NOTE_SIZE]);

#endif
