#include "node/platform/runtime/layer/volume/merge.h"

#include <string.h>

const char *const merge_database_markers[] = {
    "PG_VERSION",              /* PostgreSQL */
    "ibdata1",                 /* MySQL and MariaDB */
    "aria_log_control",        /* MariaDB */
    "WiredTiger",              /* MongoDB */
    "appendonly.aof.manifest", /* Redis */
    "CURRENT",                 /* LevelDB and RocksDB */
    "KEYREGISTRY",             /* Badger */
    NULL,
};

const char *const merge_companions[] = {"-wal", "-shm", "-journal", ".wal", NULL};

static bool is_file(uint8_t kind)
{
    return kind == MERGE_FILE || kind == MERGE_PROGRAM;
}

/* A service's chmod is not a change of the contents. */
static bool same_contents(const struct merge_version *a, const struct merge_version *b)
{
    return (a->kind == b->kind || (is_file(a->kind) && is_file(b->kind))) &&
           memcmp(a->hash, b->hash, MERGE_HASH_BYTES) == 0;
}

bool merge_has_changed(const struct merge_version *base, const struct merge_version *project)
{
    return base->kind != project->kind || !same_contents(base, project);
}

enum merge_action merge_decide(const struct merge_version *base,
                               const struct merge_version *project,
                               const struct merge_version *volume, bool in_database)
{
    if (!merge_has_changed(base, project) || !merge_has_changed(volume, project)) {
        return MERGE_KEEP;
    }
    if (in_database) {
        return MERGE_PROTECTED;
    }
    if (volume->kind == MERGE_ABSENT || same_contents(volume, base) ||
        same_contents(volume, project)) {
        return project->kind == MERGE_ABSENT ? MERGE_REMOVE : MERGE_WRITE;
    }
    return project->kind == MERGE_ABSENT ? MERGE_KEEP : MERGE_CONFLICT;
}

enum merge_action merge_correct_for_kept(enum merge_action action, const struct merge_version *base,
                                         const struct merge_version *project,
                                         const struct merge_version *volume,
                                         struct merge_history history)
{
    if (action == MERGE_WRITE && volume->kind == MERGE_ABSENT &&
        (base->kind != MERGE_ABSENT || history.deleted_parent)) {
        return project->kind == MERGE_DIRECTORY ? MERGE_KEEP : MERGE_CONFLICT;
    }
    const bool stays = action == MERGE_KEEP || (action == MERGE_REMOVE && history.created);
    if (stays && base->kind != MERGE_ABSENT && project->kind == MERGE_ABSENT &&
        volume->kind != MERGE_ABSENT) {
        return volume->kind == MERGE_DIRECTORY ? MERGE_KEEP : MERGE_CONFLICT;
    }
    return action;
}

/* The length of the suffix in the list that `path` has, or 0. */
static size_t suffix_of(const char *path, const char *const *suffixes)
{
    const size_t size = strlen(path);

    for (; *suffixes != NULL; suffixes++) {
        const size_t length = strlen(*suffixes);
        if (size > length && strcmp(path + size - length, *suffixes) == 0) {
            return length;
        }
    }
    return 0;
}

size_t merge_main_file(const char *path)
{
    return strlen(path) - suffix_of(path, merge_companions);
}

bool merge_is_database_file(const char *path, const uint8_t *start, size_t size)
{
    static const char *const extensions[] = {".db",  ".sqlite", ".sqlite3", ".duckdb",
                                             ".rdb", ".aof",    ".mdb",     NULL};
    static const char sqlite[] = "SQLite format 3";

    /* DNS zone files are text, and often end in .db */
    const bool text = size > 0 && memchr(start, '\0', size) == NULL;
    const bool zone = text && suffix_of(path, extensions) == strlen(".db");
    return (size >= sizeof sqlite && memcmp(start, sqlite, sizeof sqlite) == 0) ||
           (suffix_of(path, extensions) > 0 && !zone);
}

bool merge_is_configuration(const char *path)
{
    static const char *const extensions[] = {".conf", ".cnf", NULL};

    return suffix_of(path, extensions) > 0;
}
