/*
 * source - a volume that `flylayer volume moment` copies: its lock, its file system and its stamp.
 * node/platform/runtime/agent/volume/volume.h describes its files. An error ends the program.
 */
#ifndef FLY_NODE_RUNTIME_LAYER_VOLUME_SOURCE_H
#define FLY_NODE_RUNTIME_LAYER_VOLUME_SOURCE_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/model/image_stream.h"

enum { SOURCE_GROUP_SIZE = 64 };

struct source {
    const char *name;
    int directory;
    int lock;
    char group[SOURCE_GROUP_SIZE]; /* of its standby; "": it has none */
    int hold;                      /* the frozen file system, or the locked image; -1: none */
    bool frozen;
};

struct stamp {
    uint8_t bytes[IMAGE_STAMP_SIZE]; /* all zero: nothing is known */
};

/* Locks the volume `name` of the working directory, and borrows the name. */
void source_open(struct source *s, const char *name);
void source_close(struct source *s);

/* Flushes the volume's file system, and returns a value that a later call returns again only if
 * nothing has written to the volume in between. Neither writes to the volume nor pauses it. */
struct stamp source_stamp(const struct source *s);
/* False for a stamp of zeros. */
bool stamp_matches(struct stamp a, struct stamp b);

/* Keeps everybody from writing to the volume. A freeze itself changes the stamp. */
void source_hold(struct source *s);
void source_release(struct source *s);

#endif
