/*
 * start_state - the file in a VM's directory in which start_watch.h publishes what it sees. Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_BASE_START_STATE_H
#define FLY_NODE_RUNTIME_KEEPER_BASE_START_STATE_H

#include <stdbool.h>
#include <stdint.h>

enum { START_RUNNING = 1, START_FINISHED = 2, START_WROTE = 4 }; /* as in fly.v1.AppStart */
enum { START_DATABASE = 8 };                                     /* AppReplica.runs_database */

/* Times are those of fly_clock_boot_ms. */
struct start_state {
    int64_t began_ms;
    int64_t written_ms; /* or `began_ms`, before the first write */
    uint64_t flags;
};

/* These two act on the current directory. */
void start_state_store(const struct start_state *state);
void start_state_drop(void);
/* Reads the file of VM `id` in the directory `vms_dir`. False: there is none. */
bool start_state_read(int vms_dir, const char *id, struct start_state *out);

#endif
