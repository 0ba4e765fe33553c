/*
 * stall - ends a child process that has stopped working while its parent waits for it.
 *
 * restic 0.14 deadlocks if one of its last uploads fails, and waits without a limit for a server
 * that has stopped answering. A hung restic would block all later backups.
 */
#ifndef FLY_CLIENT_BACKUP_STALL_H
#define FLY_CLIENT_BACKUP_STALL_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* `idle_ms` is the time that was waited since the child last transferred data or computed. */
typedef bool stall_judge(void *user, int64_t idle_ms);

struct stall {
    /* The caller sets these, and zeroes the rest. */
    pid_t child;
    int step_ms;
    stall_judge *is_stalled;
    void *user;

    bool stalled; /* the child was interrupted, and is killed if it does not exit */
    int64_t bytes_seen;
    int64_t cpu_seen_ms;
    int64_t idle_ms;
    int steps_stalled;
};

/* Call it whenever a wait of `step_ms` for the child has timed out. */
void stall_step(struct stall *s);
/* Waits until the child's pipe has one of the poll `events`, or is closed. */
void stall_await_pipe(struct stall *s, int fd, short events);
/* Does not reap the child. */
void stall_await_exit(struct stall *s);

#endif
