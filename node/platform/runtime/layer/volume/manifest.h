/*
 * manifest - a list of paths with their versions (merge.h), in memory and in a file. Shell.
 *
 * The functions exit on failure. In a file, each entry is its action, kind and hash, and then its
 * path with a NUL.
 */
#ifndef FLY_NODE_RUNTIME_LAYER_VOLUME_MANIFEST_H
#define FLY_NODE_RUNTIME_LAYER_VOLUME_MANIFEST_H

#include <stdio.h>

#include "node/platform/runtime/layer/volume/merge.h"

struct manifest_entry {
    char *path;
    struct merge_version version;
    uint8_t action; /* enum merge_action; only in a plan */
};

/* All zero when empty. */
struct manifest {
    struct manifest_entry *entries;
    size_t count;
    size_t capacity;
};

void manifest_add(struct manifest *m, const char *path, const struct merge_version *version,
                  enum merge_action action);
void manifest_sort(struct manifest *m);
/* All below the directory `root` except its attributes file. The entries are sorted by path, so a
 * directory precedes its contents. */
void manifest_scan(struct manifest *m, int root);
/* The same, but `root` may be no directory, which then has no files. Applies manifest_omit. */
void manifest_scan_release(struct manifest *m, int root, char *const *omitted);
/* Removes special files, and all that is within one of the paths. NULL ends their list. */
void manifest_omit(struct manifest *m, char *const *omitted);
/* Adds the entries whose paths begin with `prefix`, without that prefix. Closes the file. */
void manifest_read(struct manifest *m, const char *prefix, FILE *in);
/* Puts `prefix` before each path. False: errno. */
bool manifest_write(const struct manifest *m, const char *prefix, FILE *out);
/* False: the file does not exist. */
bool manifest_load(struct manifest *m, const char *file);
void manifest_save(const struct manifest *m, const char *file);
/* In a sorted manifest. A missing path has the kind MERGE_ABSENT. */
const struct merge_version *manifest_find(const struct manifest *m, const char *path);
void manifest_fini(struct manifest *m);

/* The version of `path` below `root`. Without `hashed`, the hash of a file stays zero. */
struct merge_version manifest_read_version(int root, const char *path, bool hashed);

#endif
