#include "node/platform/runtime/keeper/fs/tree.h"

#include <errno.h>
#include <fts.h>
#include <limits.h>
#include <stdio.h>

bool tree_remove(const char *path, bool keep_root)
{
    char root[PATH_MAX];
    char *const roots[] = {root, NULL};
    bool removed = true;

    (void)snprintf(root, sizeof root, "%s", path);
    FTS *walk = fts_open(roots, FTS_PHYSICAL | FTS_NOCHDIR | FTS_XDEV, NULL);
    if (walk == NULL) {
        return false;
    }
    for (const FTSENT *entry = fts_read(walk); entry != NULL; entry = fts_read(walk)) {
        const bool kept = keep_root && entry->fts_level == 0 && entry->fts_info == FTS_DP;
        if (entry->fts_info != FTS_D && !kept && remove(entry->fts_accpath) != 0) {
            removed = false;
        }
    }
    removed = removed && errno == 0;
    (void)fts_close(walk);
    return removed;
}
