/*
 * awaited - brings the files of a removed replica from the trash (written.c) into a new volume.
 * Shell.
 *
 * The file `awaited` beside the volume's image says which. Its lines are the replica's VM, the ids
 * of its two entries, the directory with a trailing slash, and optionally the names of single
 * files.
 */
#ifndef FLY_NODE_RUNTIME_LAYER_VOLUME_AWAITED_H
#define FLY_NODE_RUNTIME_LAYER_VOLUME_AWAITED_H

#include <stdbool.h>

/* Opens the archives, as the host's root. `image` is VOLUMES/OWNER/NAME/disk. `origin` is for
 * KEPT_VOLUME_ORIGIN, or NULL. Exits on failure. */
void awaited_open(const char *image, const char *origin);
/* Whether the archives also have the release's files. */
bool awaited_is_whole(void);
/* Applies the archives to a directory of our own, and records the base for later merges. Does
 * nothing unless awaited_open was called. Exits on failure, and if the archives have none of the
 * files. `target`, to which the files move later, gets the extended attributes of their root. */
void awaited_apply(const char *directory, int target);

#endif
