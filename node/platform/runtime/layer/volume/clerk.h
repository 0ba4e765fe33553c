/*
 * clerk - a process that stays the host's root while a merge runs as the VM's root user. It stores
 * the files that the merge removes in the trash, and the merge's report beside the volume. Shell.
 *
 * The functions do nothing unless clerk_start was called.
 */
#ifndef FLY_NODE_RUNTIME_LAYER_VOLUME_CLERK_H
#define FLY_NODE_RUNTIME_LAYER_VOLUME_CLERK_H

#include "node/platform/runtime/trash/store.h"
#include "proto/base/bytes.h"

/* In an entry of written files: a manifest (manifest.h) with absolute paths. */
#define CLERK_BASE "base"

enum { CLERK_PACKET_BYTES = 32 << 10, CLERK_ENTRIES = 2 };

/* `image` is the volume's image, VOLUMES/OWNER/NAME/disk. Exits on failure. */
void clerk_start(const char *image);
/* The same for a replica's entries, each with an id, a kind, an owner and a name. `volumes` is the
 * directory of all volumes. If the trash cannot take the files, the entry stays as evicted. */
void clerk_start_for(const struct trash_entry entries[static CLERK_ENTRIES], const char *volumes);
/* Begins an archive of about `bytes`. False: the trash cannot take it. */
bool clerk_begin(uint64_t bytes, const char *detail);
/* The same for one of the entries of clerk_start_for, with its file TRASH_CONTENTS. Also false if
 * an earlier run has saved the entry. */
bool clerk_begin_entry(size_t index, uint64_t bytes, const char *detail, struct fly_bytes contents);
/* At most CLERK_PACKET_BYTES. */
void clerk_write(const void *bytes, size_t size);
/* Adds the file CLERK_BASE to the entry. */
void clerk_write_base(const char *bytes, size_t size);
/* Returns when the archive is on the disk. `id` is that of its entry; "": it could not be stored.
 */
void clerk_commit(char id[static TRASH_ID_SIZE]);
/* Stores a packed fly.v1.VolumeMerge of at most CLERK_PACKET_BYTES, and waits for that. Without
 * `replaces`, a report that exists stays. */
void clerk_report(const void *bytes, size_t size, bool replaces);

#endif
