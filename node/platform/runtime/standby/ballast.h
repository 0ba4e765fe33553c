/*
 * ballast - a file in the agent's state directory that keeps a few blocks for the day on which
 * other software fills the disk. A volume needs them for the small files with which it leaves the
 * host. The file shrinks in slices, because that software may take each free block. Shell.
 */
#ifndef FLY_NODE_RUNTIME_STANDBY_BALLAST_H
#define FLY_NODE_RUNTIME_STANDBY_BALLAST_H

#include <stdbool.h>

#define BALLAST_FILE "ballast"

enum { BALLAST_BYTES = 8 << 20, BALLAST_SLICE_BYTES = 128 << 10 };

/* Creates or refills the file, if the disk has space to spare. */
void ballast_fill(const char *state_dir);
/* Frees a slice. False: none is left. Keeps errno. */
bool ballast_drop(const char *state_dir);
/* Frees a slice if the disk has no room for a few small files. */
void ballast_make_room(const char *state_dir);

#endif
