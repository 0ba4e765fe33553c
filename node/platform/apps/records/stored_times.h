/*
 * stored_times - the times that this node has measured for its apps, in the file `app-times`, so
 * that a restart of the node does not begin their limits again.
 *
 * The times are those of fly_clock_boot_ms, and a new boot discards them: it starts every replica
 * anew. The file may lag by a second. Shell; the loop's thread.
 */
#ifndef FLY_NODE_APPS_RECORDS_STORED_TIMES_H
#define FLY_NODE_APPS_RECORDS_STORED_TIMES_H

#include <jansson.h>

#include "node/platform/apps/core/timers.h"
#include "node/statedir/folder.h"

struct stored_times;

/* `folder` is borrowed, and may be NULL for a node without a state directory. */
struct stored_times *times_open(const struct folder *folder);
void times_close(struct stored_times *t);
void times_turn(struct stored_times *t, int64_t now_ms);
int64_t times_deadline(const struct stored_times *t);

/* Borrowed until the next put. NULL: nothing is stored. */
json_t *times_get(const struct stored_times *t, const Fly__V1__App *app, const char *part);
/* Takes `value` over. NULL removes the part. */
void times_put(struct stored_times *t, const Fly__V1__App *app, const char *part, json_t *value);

/* The time that the app's rollout has spent in its phase. */
void times_put_rollout(struct stored_times *t, const Fly__V1__App *app,
                       const struct app_timers *timers);
/* Leaves `timers` alone if the record has changed since, as under another coordinator. */
void times_get_rollout(const struct stored_times *t, const Fly__V1__App *app, int64_t now_ms,
                       struct app_timers *timers);

#endif
