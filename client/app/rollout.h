/*
 * rollout - which copies of an app a deploy starts, and which it ends.
 *
 * What an app is stands in its copies alone: each has its release as a label. A deploy compares
 * them with what is wanted, so it needs no lock and no memory of its own. Whatever it leaves when
 * it is interrupted, the next one puts right. Releases have an order, in which all that deploy at
 * the same time agree: a copy is ended only when enough copies of a later release are well, or of
 * its own beside it. Pure.
 */
#ifndef FLY_CLIENT_ROLLOUT_H
#define FLY_CLIENT_ROLLOUT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/model/vmid.h"

enum { RELEASE_DIGEST_SIZE = 17, RELEASE_LABEL_SIZE = 40 };

struct release {
    uint32_t number;                  /* counted from 1 */
    char digest[RELEASE_DIGEST_SIZE]; /* of all that it runs with, in hexadecimal */
};

/* How a label begins that says the release: "release=7-3f9a…". */
#define RELEASE_LABEL "release="
void release_label(const struct release *release, char out[static RELEASE_LABEL_SIZE]);
/* From among all labels of a copy; false: deploy did not make it. */
bool release_of(const char *labels, struct release *out);

/* Their order: below 0 when `a` is the earlier one. */
int release_compare(const struct release *a, const struct release *b);

enum rollout_state {
    ROLLOUT_WELL,
    ROLLOUT_STARTING,  /* it may become well */
    ROLLOUT_UNHEALTHY, /* it runs, and now fails its health check */
    ROLLOUT_DEAD,      /* it ended, or gives up again and again */
};

struct rollout_copy {
    char id[VMID_TEXT_SIZE];
    struct release release;
    enum rollout_state state;
    bool ends; /* rollout_end's answer */
};

/* The release of what has this digest: the latest one if that is the same, so that a deploy goes on
 * where another stopped; else the next one, behind `used` too: an older release may be kept. */
struct release rollout_release(const struct rollout_copy *copies, size_t count, const char *digest,
                               uint32_t used);
/* Copies of the release to start. */
size_t rollout_missing(const struct rollout_copy *copies, size_t count,
                       const struct release *release, size_t wanted);
/* Marks what is to end: nothing before `wanted` copies of the release are well. All who ask must
 * have the copies in the same order. Returns how many are marked. */
size_t rollout_end(struct rollout_copy *copies, size_t count, const struct release *release,
                   size_t wanted);

#endif
