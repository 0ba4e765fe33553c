/*
 * sync_note - a file that outlives the last sync of a volume unless that sync succeeds. Shell.
 *
 * The note exists before the sync begins, so it also shows a sync that hangs, or whose process is
 * killed. The agent reports such notes as fly.v1.FailedSync.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_FS_SYNC_NOTE_H
#define FLY_NODE_RUNTIME_KEEPER_FS_SYNC_NOTE_H

#include <limits.h>
#include <stdbool.h>

/* In the state directory. A note is the empty file "OWNER VOLUME NUMBER", which is locked during
 * the sync. Its modification time is the start of the sync. */
#define SYNC_NOTES "syncs"

enum { SYNC_LIMIT_MS = 30000 }; /* a sync that takes longer counts as failed */

struct sync_note {
    int directory; /* -1: the note could not be written */
    int lock;
    char name[NAME_MAX + 1];
};

/* `image` is STATE/volumes/OWNER/VOLUME/disk; any other image gets no note. */
void sync_note_begin(struct sync_note *note, const char *image);
void sync_note_end(struct sync_note *note, bool synced);

#endif
