/*
 * gate - holds callers while a VM's program sleeps, and tells the keeper that they have arrived.
 * Everything that enters the VM for a user passes here. The gate of a VM that never sleeps is
 * always open. Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_BASE_GATE_H
#define FLY_NODE_RUNTIME_KEEPER_BASE_GATE_H

#include <stdbool.h>
#include <stdint.h>

#include "node/platform/runtime/keeper/base/loop.h"

enum { GATE_WAIT_MS = 60000 }; /* the longest time for which a caller is held */

/* Initially all zero. */
struct gate_wait {
    struct fly_list link;
    int64_t until_ms;
    /* Called once, from the loop. `ready` is false if the program did not wake. */
    void (*done)(struct gate_wait *wait, bool ready);
};

struct gate {
    struct loop *loop;
    void (*arrived)(struct gate *gate); /* for each caller */
    uint16_t port; /* on which the program serves; it may differ after the program wakes */

    bool closed;
    bool used;            /* see gate_note_use */
    struct fly_list held; /* the oldest first */
    struct loop_timer timer;
};

/* The members before `closed` are set. The gate is open. */
void gate_prepare(struct gate *gate);

/* A connection, a datagram or a command has arrived, which counts as use. True: it may enter now.
 * False: `wait->done` follows. A `wait` that is held already keeps its place. `gate` may be NULL.
 */
bool gate_enter(struct gate *gate, struct gate_wait *wait);
/* Something other than a health check has reached the program, or has answered it. `gate` may be
 * NULL. */
void gate_note_use(struct gate *gate);
/* The caller has gone, and `done` is not called. A `wait` that is not held is fine. */
void gate_leave(struct gate_wait *wait);

/* For the keeper. Opening releases the held callers in order, a few at a time. */
void gate_close(struct gate *gate);
void gate_open(struct gate *gate);
/* Fails all held callers. */
void gate_refuse(struct gate *gate);
bool gate_holds(const struct gate *gate);

#endif
