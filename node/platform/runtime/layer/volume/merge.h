/*
 * merge - what a deploy does with one path of a seeded volume. Pure.
 *
 * It compares three versions: the base, which the previous deploy brought; the project's; and the
 * volume's. The rule is that nothing a service wrote is ever overwritten or removed.
 */
#ifndef FLY_NODE_RUNTIME_LAYER_VOLUME_MERGE_H
#define FLY_NODE_RUNTIME_LAYER_VOLUME_MERGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { MERGE_HASH_BYTES = 32 };

enum merge_kind {
    MERGE_ABSENT = 0,
    MERGE_DIRECTORY = 'd',
    MERGE_FILE = 'f',
    MERGE_PROGRAM = 'x', /* an executable file */
    MERGE_LINK = 'l',
    MERGE_OTHER = '?',
};

struct merge_version {
    uint8_t kind;
    uint8_t hash[MERGE_HASH_BYTES]; /* of a file's contents or a link's target; else zeros */
};

enum merge_action {
    MERGE_KEEP,
    MERGE_WRITE,     /* the project's version replaces the volume's */
    MERGE_REMOVE,    /* a directory only if it is empty */
    MERGE_CONFLICT,  /* both have changed: the project's version is stored beside the volume's */
    MERGE_PROTECTED, /* the project has changed a database, which stays as it is */
};

/* If not, the action is MERGE_KEEP, and the volume need not be read. */
bool merge_has_changed(const struct merge_version *base, const struct merge_version *project);
/* `in_database`: the path belongs to a database that exists in the volume. */
enum merge_action merge_decide(const struct merge_version *base,
                               const struct merge_version *project,
                               const struct merge_version *volume, bool in_database);

/* What the app has done to a path of a kept directory, beyond its present version. */
struct merge_history {
    bool created;        /* the app had the path before the project did */
    bool deleted_parent; /* a directory of the base above the path */
};

/* Corrects the result of merge_decide for a kept directory, where the app's deletions last, and
 * where each unused change of a file is a conflict. */
enum merge_action merge_correct_for_kept(enum merge_action action, const struct merge_version *base,
                                         const struct merge_version *project,
                                         const struct merge_version *volume,
                                         struct merge_history history);

/* The suffixes of the logs beside a database's main file. NULL ends the list. */
extern const char *const merge_companions[];
/* The length of `path` without a suffix such as "-wal": the path of the database's main file. */
size_t merge_main_file(const char *path);
/* Whether a file is a database, by its path and its first bytes. */
bool merge_is_database_file(const char *path, const uint8_t *start, size_t size);
/* Whether a file in a database's directory is configuration, which users do edit. */
bool merge_is_configuration(const char *path);
/* Names of files that mark a directory as a database. NULL ends the list. */
extern const char *const merge_database_markers[];

#endif
