/* guard_witness - a process that tells the guard of the signals that it gets. Shell. */
#ifndef FLY_CLIENT_COMMAND_RESERVE_GUARD_WITNESS_H
#define FLY_CLIENT_COMMAND_RESERVE_GUARD_WITNESS_H

#include "client/command/reserve/guard_relay.h"

/* Caller's memory; fields may be read. */
struct witness {
    pid_t pid;
    int socket; /* readable while it has news; -1: it is gone */
    bool is_asked;
    int64_t asked_ms;
    int64_t told_ms; /* it has told of all signals before this time */
};

/* Forks it. The caller must block all signals, and has one more child until witness_dismiss.
 * Unless `twin_of` is 0, its arguments follow those of that process, so `pkill -f` finds both. */
void witness_start(struct witness *witness, pid_t twin_of);
/* It tells of its last signals, and ends. */
void witness_dismiss(struct witness *witness);
/* The caller has reaped this child, so its id may soon be another process's. */
void witness_reaped(struct witness *witness, pid_t pid);
/* Never waits. False: it has no further signal to report. */
bool witness_next(struct witness *witness, struct relay_signal *out);
/* Returns when to ask again, or `now_ms` if it has told of all signals before `due_ms`. A witness
 * that is gone, or stays silent, counts as having told. */
int64_t witness_ask(struct witness *witness, int64_t due_ms, int64_t now_ms);
/* Reads from a signalfd that does not block. False: no signal is pending. */
bool witness_read_signal(int signals, struct relay_signal *out);

#endif
