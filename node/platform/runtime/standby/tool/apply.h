/*
 * apply - brings a standby's images from one round to the next.
 *
 * The round's file is verified and synced, and the state names it, before an image changes. After a
 * crash, whoever uses the copy next applies the file again.
 */
#ifndef FLY_NODE_RUNTIME_STANDBY_TOOL_APPLY_H
#define FLY_NODE_RUNTIME_STANDBY_TOOL_APPLY_H

#include "node/platform/runtime/standby/round_file.h"
#include "node/platform/runtime/standby/tool/group.h"

/* The round continues the copy, and its incoming file is complete. */
void apply_round(const struct group *g, Fly__V1__StandbyRound *round);
/* Finishes a round that was interrupted, if there is one. */
void apply_recover(const struct group *g);

/* --- the parts that a stream shares --- */

struct apply_images {
    const Fly__V1__StandbyRound *round;
    int fds[STANDBY_VOLUMES_MAX];
    bool written[STANDBY_VOLUMES_MAX];
    uint64_t thin_bytes; /* that the round writes to images without reserved blocks */
};

/* Opens the images, and extends them to the sizes of `images->round`. */
void apply_open_images(const struct group *g, struct apply_images *images);
/* Fails unless the disk has room for `thin_bytes`. */
void apply_require_space(uint64_t thin_bytes);
/* A round_visit for struct apply_images. */
bool apply_write_extent(void *user, const struct round_extent *e);

#endif
