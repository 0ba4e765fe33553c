/*
 * downtime - a long downtime of a slice, which counts only once the clock is settled (timeline.h).
 *
 * Slice time omits such a downtime. The leader notes where the log stood before it, in the file
 * `downtime` of the slice's directory. When the clock has settled, the leader shortens the
 * lifetimes and delays that were running at that point. The note is void once another node has
 * led, so a downtime counts at most once. Shell; the loop's thread.
 */
#ifndef FLY_NODE_SLICE_DOWNTIME_H
#define FLY_NODE_SLICE_DOWNTIME_H

#include "node/slice/core/leader/owner.h"

struct downtime;

/* "": the node has no directory for this slice, and keeps the note in memory. */
struct downtime *downtime_open(const char *directory);
void downtime_close(struct downtime *d);

/* Before owner_lead. `shared`: another node's clock may have stamped the last entry. */
void downtime_lead(struct downtime *d, const struct slice_state *state, bool shared,
                   struct owner_now now);
/* From now on, the owner may propose COMMAND_CLOCK. */
void downtime_allow_corrections(struct downtime *d);
/* Also has the owner log its time, and correct times that lie ahead. */
void downtime_tick(struct downtime *d, struct owner *owner, struct owner_now now);

#endif
