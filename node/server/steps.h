/*
 * steps - the calls that ended at this node lately, by the trace that they belong to.
 *
 * The latest STEPS_MAX stay; nothing is kept of calls without a trace. Any thread. Shell.
 */
#ifndef FLY_NODE_SERVER_STEPS_H
#define FLY_NODE_SERVER_STEPS_H

#include <stddef.h>
#include <stdint.h>

#include "proto/base/status.h"
#include "proto/wire/frame.h"

enum { STEPS_MAX = 8192, STEPS_FOUND_MAX = 128, STEPS_TRACES_MAX = 16 };

struct step_taken {
    struct frame_trace trace;
    const char *method; /* "fly.v1.Edge/Launch": static */
    enum fly_status status;
    int64_t begun_us; /* wall */
    int64_t taken_us;
};

struct steps;

struct steps *steps_create(void);
void steps_destroy(struct steps *s);
void steps_put(struct steps *s, const struct step_taken *step);
/* Those of a trace, in the order in which they ended, into out[STEPS_FOUND_MAX]; how many. */
size_t steps_find(struct steps *s, const uint8_t trace_id[static 16], struct step_taken *out);

/* These two on one thread only. A request of this trace launched the VM, or changed it. */
void steps_put_vm(struct steps *s, const struct frame_trace *trace, uint64_t vm);
/* Their ids, the latest first, into out[STEPS_TRACES_MAX]; how many. */
size_t steps_find_vm(const struct steps *s, uint64_t vm, uint8_t (*out)[16]);

#endif
