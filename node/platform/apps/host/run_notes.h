/*
 * run_notes - what a host reports about the scheduled runs in its replicas. A command that stops a
 * replica names the runs that it waits for, and the app's history names those that were cut off.
 * The notes are only in memory, because a run ends with its node.
 */
#ifndef FLY_NODE_APPS_HOST_RUN_NOTES_H
#define FLY_NODE_APPS_HOST_RUN_NOTES_H

#include <stdbool.h>
#include <stdint.h>

#include "fly/v1/app_nodes.pb-c.h"
#include "node/server/pool.h"

struct front;
struct run_note;

enum run_end { RUN_END_OWN, RUN_END_STOPPED, RUN_END_TIMED_OUT };

struct run_note *run_notes_begin(struct front *f, uint64_t vm, const char *schedule);
/* Takes the note back. */
void run_notes_end(struct front *f, struct run_note *note, enum run_end end);
/* Forgets the runs that the app's history has. Returns whether it lacks any. */
bool run_notes_review(struct front *f, const Fly__V1__App *app, int64_t now_ms);
/* The report must have its replicas already. */
void run_notes_report(const struct front *f, struct pool *pool, Fly__V1__AppReport *report);
void run_notes_destroy(struct front *f);

#endif
