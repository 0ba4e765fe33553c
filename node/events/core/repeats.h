/*
 * repeats - heartbeats that need not wake the event loop.
 *
 * Every slice sends every node a heartbeat each second. One that repeats its predecessor only shows
 * that the slice is still there, so it waits here with the time of its arrival until the loop turns
 * for another reason. The first heartbeat after events or a silence may reveal a gap or a return,
 * and does not wait. Pure.
 */
#ifndef FLY_NODE_EVENTS_CORE_REPEATS_H
#define FLY_NODE_EVENTS_CORE_REPEATS_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/events/event.h"

enum {
    REPEATS_MAX = 256,           /* further slices wake the loop */
    REPEATS_PAUSE_MAX_MS = 1100, /* a standby takes a longer pause for a silence */
};

struct repeat {
    uint64_t source;
    int64_t heard_ms;
    bool waits;
    uint8_t size;
    uint8_t message[EVENT_HEAD_BYTES_MAX];
};

/* Private; all zero is empty. */
struct repeats {
    uint32_t count;
    uint32_t waiting;
    struct repeat heard[REPEATS_MAX];
};

typedef void repeats_sink(void *user, uint64_t source, struct fly_bytes message, int64_t heard_ms);

bool repeats_is_heartbeat(struct fly_bytes message);
/* True: the message waits for repeats_take. False: the caller must hand it on at once. */
bool repeats_keep(struct repeats *r, uint64_t source, struct fly_bytes message, int64_t now_ms);
/* Hands on the latest of each heartbeat that waits, as heard no later than `now_ms`. */
void repeats_take(struct repeats *r, int64_t now_ms, repeats_sink *sink, void *user);

#endif
