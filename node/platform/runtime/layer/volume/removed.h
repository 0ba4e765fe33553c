/* removed - saves files that are about to be removed in the host's trash. Shell. */
#ifndef FLY_NODE_RUNTIME_LAYER_VOLUME_REMOVED_H
#define FLY_NODE_RUNTIME_LAYER_VOLUME_REMOVED_H

#include <sys/stat.h>

#include "node/platform/runtime/layer/volume/manifest.h"
#include "node/platform/runtime/layer/volume/report.h"

/* `data` is the volume's directory, to which `plan` has not been applied yet. Adds the files and
 * their entry in the trash to `report`. Exits if a file cannot be read. */
void removed_save(int data, const struct manifest *plan, struct report *report);

/* An archive that goes to the clerk, between clerk_begin and clerk_commit. All exit on failure. */
struct archive;
struct archive_entry;
struct archive *removed_archive_open(void);
/* Adds `path` below the directory `data`, as `name` and with the attributes in `info`. Frees
 * `entry`, which may have extended attributes. */
void removed_archive_add(struct archive *out, struct archive_entry *entry, int data,
                         const char *path, const char *name, const struct stat *info);
void removed_archive_close(struct archive *out);

#endif
