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

/* Opens the archives, as the host's root. `image` is VOLUMES/OWNER/NAME/disk. Exits on failure. */
void awaited_open(const char *image);
/* Applies the archives to a directory of our own. Does nothing unless awaited_open was called.
 * Exits on failure, and if the archives have none of the files. */
void awaited_apply(const char *directory);

#endif
