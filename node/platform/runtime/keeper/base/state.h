/*
 * state - what a keeper says of its VM: one line of JSON, in state.json and to those who watch.
 *
 *   {"turn":1,"state":"started","healthy":true,"restarts":0,"reason":"","since_ms":1766493447000,
 *    "boot_id":"…","pid":4711}
 *
 * "exit_code" or "signal" tell how the program ended last, if it ever did. `pid` is the VM's
 * process 1, if there is one. Another boot_id than the host's: this was before its last start.
 * "limit" is the one that "reason" describes, or "none". "release" is the keeper's own: the agent
 * replaces a keeper of another release when its VM restarts.
 * "sleeping":true stands beside "started" and "healthy" while the program sleeps (sleep.h).
 * A keeper that is told to end, as all are when the host is, does not store that its VM ended with
 * it: the next one is to start it again.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_BASE_STATE_H
#define FLY_NODE_RUNTIME_KEEPER_BASE_STATE_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "node/platform/runtime/keeper/base/life.h"

enum { STATE_SIZE = 4096, STATE_REASON_SIZE = LIFE_REASON_SIZE + 128, STATE_BOOT_SIZE = 40 };

/* The state's "keeper". Only the agent of 0.20.0 reads it, after a rollback. */
enum { STATE_KEEPER_REVISION = 3 };

/* These stand in the reason when a VM wanted more than it has. */
#define STATE_OVER_MEMORY "killed: over its "
#define STATE_OVER_PROCESSES "it wants more processes than its "
#define STATE_OVER_DISK "its disk is full: "
#define STATE_VOLUME_READ_ONLY "a volume is read-only: "

struct state {
    const struct life *life;
    bool sleeping;
    bool child_killed; /* for lack of memory, within the last hour */
    uint32_t turn;
    int64_t since_ms; /* wall clock, when the state became what it is */
    const char *boot_id;
    pid_t pid;
    const char *over;      /* what it wants too much of, now; "" */
    enum life_limit limit; /* that `over` describes */
    const char *missing;   /* said when there is nothing worse; "" */
};

/* Pure: why it is so, for people; "": nothing to say. */
void state_reason(const struct state *state, char out[static STATE_REASON_SIZE]);
/* Pure: the value of "limit". */
const char *state_limit_name(enum life_limit limit);
/* Pure: a line without its end. */
void state_encode(const struct state *state, char out[static STATE_SIZE]);
/* Shell: state.json in the current folder is this line now, or what it was. False: errno.
 * `lasting`: a host that loses its power has it too, which takes a disk's time. */
bool state_store(const char *line, bool lasting);
/* Shell: whether the previous keeper left its program sleeping in this turn. Returns `at_first` if
 * there was no previous keeper. */
bool state_was_sleeping(uint32_t turn, bool at_first);
/* Shell: whether a previous keeper had the VM in this turn, so that no user asked for this start.
 */
bool state_has_turn(uint32_t turn);
void state_read_boot_id(char out[static STATE_BOOT_SIZE]);

#endif
