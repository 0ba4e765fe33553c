/*
 * launch_out - the calls that a launch machine makes, for launch.c alone.
 */
#ifndef FLY_NODE_PLACEMENT_CORE_LAUNCH_OUT_H
#define FLY_NODE_PLACEMENT_CORE_LAUNCH_OUT_H

#include "node/placement/core/launch.h"

/* The call of the step that it is at; its answer is waited for. */
void launch_make_call(struct launch *l, int64_t now_ms);
/* An earmark of ours that will not be used is closed off the path; time would end it too. */
void launch_give_up_earmark(struct launch *l);
/* Home learns, off the path, what the bound earmark became. */
void launch_tell_home(struct launch *l, const struct earmark_id *earmark, uint64_t vm);
/* How long to wait for an answer that the launch can do without: time must remain for the rest. */
int64_t launch_optional_until(const struct launch *l, int64_t now_ms);

#endif
