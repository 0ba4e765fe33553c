/*
 * monitor - observes whether the disk of a directory has failed, or is full.
 *
 * A thread reads a small file there past the page cache. It writes the file only seldom, and while
 * the disk is suspect, so that it does not wear the disk. A disk that hangs blocks only the thread.
 * verdict.h judges the results. Shell; any thread may call the functions.
 */
#ifndef FLY_NODE_RUNTIME_AGENT_DISK_MONITOR_H
#define FLY_NODE_RUNTIME_AGENT_DISK_MONITOR_H

#include <stdbool.h>

#define DISK_MONITOR_FILE "disk-probe"

struct disk_monitor;

struct disk_monitor *disk_monitor_create(const char *directory);
/* NULL is allowed. */
void disk_monitor_destroy(struct disk_monitor *m);
/* The errno with which the disk has failed; 0: it has not. */
int disk_monitor_error(struct disk_monitor *m);
/* Whether a probe has waited for so long that the next seconds decide whether the disk hangs. */
bool disk_monitor_verdict_is_due(struct disk_monitor *m);
/* Whether the disk has no room even for a small file. */
bool disk_monitor_is_full(struct disk_monitor *m);

#endif
