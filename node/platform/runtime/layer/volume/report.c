#include "node/platform/runtime/layer/volume/report.h"

#include <string.h>

#include "node/platform/runtime/layer/volume/clerk.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/text.h"

void report_removed(struct report *r, const char *path)
{
    if (r->removed_count < REPORT_PATHS_MAX) {
        fly_text_copy(path, r->removed[r->removed_count], REPORT_PATH_SIZE, FLY_TEXT_LINE);
    }
    r->removed_count++;
}

void report_unused(struct report *r, const char *path, Fly__V1__UnusedEditCause cause)
{
    if (r->unused_count < REPORT_PATHS_MAX) {
        fly_text_copy(path, r->unused[r->unused_count], REPORT_PATH_SIZE, FLY_TEXT_LINE);
        r->causes[r->unused_count] = cause;
    }
    r->unused_count++;
}

void report_followed(struct report *r, char *path)
{
    if (r->followed_count < REPORT_FOLLOWED_MAX) {
        r->followed[r->followed_count] = path;
    }
    r->followed_count++;
}

/* As many as fit. */
static void add_followed(Fly__V1__VolumeMerge *merge, struct report *r)
{
    enum { PATH_OVERHEAD = 4 };

    merge->followed_count = r->followed_count;
    merge->followed = r->followed;
    size_t size = fly__v1__volume_merge__get_packed_size(merge);
    while (merge->n_followed < r->followed_count && merge->n_followed < REPORT_FOLLOWED_MAX) {
        size += strlen(r->followed[merge->n_followed]) + PATH_OVERHEAD;
        if (size > REPORT_BYTES_MAX) {
            break;
        }
        merge->n_followed++;
    }
}

void report_store(struct report *r, bool replaces)
{
    static uint8_t packed[CLERK_PACKET_BYTES];
    Fly__V1__VolumeMerge merge = FLY__V1__VOLUME_MERGE__INIT;
    Fly__V1__UnusedEdit edits[REPORT_PATHS_MAX];
    Fly__V1__UnusedEdit *unused[REPORT_PATHS_MAX];
    char *removed[REPORT_PATHS_MAX];

    for (size_t i = 0; i < REPORT_PATHS_MAX; i++) {
        fly__v1__unused_edit__init(&edits[i]);
        edits[i].path = r->unused[i];
        edits[i].cause = r->causes[i];
        unused[i] = &edits[i];
        removed[i] = r->removed[i];
    }
    merge.time_ms = fly_clock_wall_ms();
    merge.trash_id = r->trash_id;
    merge.removed_count = r->removed_count;
    merge.removed = removed;
    merge.n_removed = r->removed_count < REPORT_PATHS_MAX ? r->removed_count : REPORT_PATHS_MAX;
    merge.unused_count = r->unused_count;
    merge.unused = unused;
    merge.n_unused = r->unused_count < REPORT_PATHS_MAX ? r->unused_count : REPORT_PATHS_MAX;
    add_followed(&merge, r);
    FLY_CHECK(fly__v1__volume_merge__get_packed_size(&merge) <= sizeof packed);
    clerk_report(packed, fly__v1__volume_merge__pack(&merge, packed), replaces);
}
