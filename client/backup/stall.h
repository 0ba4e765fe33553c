/*
 * stall - notices a child process that has stopped working.
 *
 * restic 0.14 deadlocks if one of its last uploads fails, and a hung restic would block all later
 * backups.
 */
#ifndef FLY_CLIENT_BACKUP_STALL_H
#define FLY_CLIENT_BACKUP_STALL_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* `idle_ms` is the time since the child last transferred data or computed. */
typedef bool stall_judge(void *user, int64_t idle_ms);

/* Waits until the child exits, and does not reap it. Calls `is_stalled` every `step_ms`; if that
 * returns true, interrupts the child, kills it if necessary, and returns false. */
bool stall_watch(pid_t child, int step_ms, stall_judge *is_stalled, void *user);

#endif
