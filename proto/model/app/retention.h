/*
 * retention - which releases of an app stay stored: the three newest releases, the newest release
 * of each of the last three deploys, and the newest of each of the last three versions of the code.
 * Changes of settings therefore never evict earlier code.
 *
 * Release.made_of identifies a deploy: `secrets` and `scale` leave it unchanged. Its first bytes
 * identify the code. Before 0.13.0 they differed for every deploy.
 */
#ifndef FLY_PROTO_MODEL_APP_RETENTION_H
#define FLY_PROTO_MODEL_APP_RETENTION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { RETENTION_COUNT = 3, RETENTION_CODE_SIZE = 8, RETENTION_MADE_OF_SIZE = 32 };

struct retention_set {
    uint8_t seen[RETENTION_COUNT][RETENTION_MADE_OF_SIZE];
    size_t count;
};

/* Starts as all zero for each app. */
struct retention {
    size_t releases;
    struct retention_set deploys;
    struct retention_set code;
};

/* Call it once for each release, the newest first. */
bool retention_keeps(struct retention *r, const uint8_t made_of[static RETENTION_MADE_OF_SIZE]);

#endif
