/*
 * kept_metadata - carries hard links and user attributes from a replica's disk to a volume. Shell.
 *
 * Both are private extended attributes of the archive's members, which other readers ignore. Each
 * name of a file has the whole contents, because a volume may take any part of the archive.
 */
#ifndef FLY_NODE_RUNTIME_LAYER_VOLUME_KEPT_METADATA_H
#define FLY_NODE_RUNTIME_LAYER_VOLUME_KEPT_METADATA_H

#include <sys/types.h>

struct archive_entry;

void kept_metadata_add_attributes(struct archive_entry *entry, const char *path);
void kept_metadata_add_inode(struct archive_entry *entry, ino_t inode);

/* Names on stdout what the volume cannot store. */
void kept_metadata_set_attributes(struct archive_entry *entry, int fd);
/* Makes the entry a hard link to an earlier one with the same inode. */
void kept_metadata_link(struct archive_entry *entry);

#endif
