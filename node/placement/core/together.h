/*
 * together - several VMs of one launch, as the edge makes them: parts, each a launch of its own.
 *
 *   LAUNCH ──OK──▶ more keys? LAUNCH · else OK
 *     │ NOT_DONE
 *     ├─ nothing is there yet, or a host lacks the program's folder ▶ NOT_DONE
 *     ├─ the keys' home is unavailable ▶ UNKNOWN, so the client repeats the call
 *     └─ CANCEL of the next key ──▶ `partial`: OK with what is there · else UNDO ▶ NOT_DONE
 *
 * The VMs have the keys that count on from the first, and a key gets its VM only when all before it
 * have theirs. So the first key without one tells how far the launch came, whoever asks; once it is
 * cancelled nobody goes on behind it. Whoever stopped in between is followed by the next try with
 * the same key. In doubt the end is UNKNOWN, as with one VM. Pure.
 */
#ifndef FLY_NODE_PLACEMENT_CORE_TOGETHER_H
#define FLY_NODE_PLACEMENT_CORE_TOGETHER_H

#include "node/placement/core/launch.h"

enum { TOGETHER_MAX = 1000 };

enum together_step {
    TOGETHER_LAUNCH = 1, /* of the key `made` behind the first, and up to `wanted` */
    TOGETHER_CANCEL,     /* of that key */
    TOGETHER_UNDO,       /* every VM that was made is destroyed */
    TOGETHER_END,
};

struct together {
    uint32_t wanted;
    bool partial;
    bool cancel;   /* not a launch: tells what there is, and settles the key behind that for good */
    uint32_t made; /* so many keys have their VM */
    enum together_step step;
    enum launch_end end; /* at END: OK, NOT_DONE or UNKNOWN */
};

/* wanted: 1..TOGETHER_MAX */
void together_init(struct together *t, uint32_t wanted, bool partial);
void together_init_cancel(struct together *t);
/* The launch, or the cancel, of this step has ended. */
void together_launched(struct together *t, const struct launch_result *result);
/* `sure`: all of them are gone. */
void together_undone(struct together *t, bool sure);

#endif
