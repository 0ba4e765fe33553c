/* report - what a merge has removed, and which of the project's edits it did not use. Shell. */
#ifndef FLY_NODE_RUNTIME_LAYER_VOLUME_REPORT_H
#define FLY_NODE_RUNTIME_LAYER_VOLUME_REPORT_H

#include "fly/v1/trash.pb-c.h"
#include "node/platform/runtime/trash/store.h"

enum {
    REPORT_PATHS_MAX = 20,
    REPORT_PATH_SIZE = 200,
    REPORT_BYTES_MAX = 15 << 10, /* the agent passes on a page of 16 KiB */
    REPORT_FOLLOWED_MAX = 2048,
};

/* Starts as all zero. The counts include the paths beyond REPORT_PATHS_MAX. */
struct report {
    uint32_t removed_count;
    char removed[REPORT_PATHS_MAX][REPORT_PATH_SIZE];
    char trash_id[TRASH_ID_SIZE];
    uint32_t unused_count;
    char unused[REPORT_PATHS_MAX][REPORT_PATH_SIZE];
    Fly__V1__UnusedEditCause causes[REPORT_PATHS_MAX];
    uint32_t followed_count;
    char *followed[REPORT_FOLLOWED_MAX]; /* borrowed */
};

void report_removed(struct report *r, const char *path);
void report_unused(struct report *r, const char *path, Fly__V1__UnusedEditCause cause);
/* A file that a later merge removes if the project loses it. */
void report_followed(struct report *r, char *path);
/* Stores it for the deploy to read (clerk.h). Without `replaces`, only if there is none. */
void report_store(struct report *r, bool replaces);

#endif
