/*
 * written_rules - what the path of a file says about it. All paths are absolute, as the VM sees
 * them, and have no trailing slash. Pure.
 */
#ifndef FLY_NODE_RUNTIME_LAYER_VOLUME_WRITTEN_RULES_H
#define FLY_NODE_RUNTIME_LAYER_VOLUME_WRITTEN_RULES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum written_class {
    WRITTEN_DATA,
    /* Logs, temporary files and generated configuration. They are no reason to report a directory,
     * but are saved with one, because a database's journal may have such a name. */
    WRITTEN_INCIDENTAL,
    WRITTEN_CACHE, /* the same, and they do not count toward a directory's reported size */
};

/* For a regular file. */
enum written_class written_classify(const char *path);
/* Whether the directory as a whole is a cache. */
bool written_is_cache_directory(const char *path);
/* Whether several programs keep their files in the directory, so that no volume should cover it. */
bool written_is_shared_directory(const char *path);
/* Whether a file of a release is part of the program. */
bool written_is_code(const char *name, uint64_t size, bool executable);
/* Whether an index.php only keeps visitors out of its directory, however long its licence is. */
bool written_is_placeholder(const char *script);
/* Whether a symbolic link joins two parts of an app, as one that an installer makes to publish the
 * uploads. */
bool written_is_link_within_app(const char *path, const char *target);
/* Whether the presence of this file may tell an app to install or upgrade itself. */
bool written_is_installer_marker(const char *path);
/* Whether a regular file means something by its mere presence: it is empty, or a lock file. */
bool written_is_marker(const char *path, uint64_t size);
/* Whether such a file seems to lock an installer, so that its loss deserves a warning. */
bool written_is_installer_lock(const char *path);
/* The length of the topmost directory of caches, logs or the like above the path. 0: none. */
size_t written_filtered_directory(const char *path);
/* Whether `path` is `directory` or lies below it. `directory` may have a trailing slash. */
bool written_is_within(const char *path, const char *directory);

#endif
