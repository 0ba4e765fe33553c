/* failed_syncs - reads and removes the notes of node/platform/runtime/keeper/fs/sync_note.h. Shell.
 */
#ifndef FLY_NODE_RUNTIME_AGENT_FAILED_SYNCS_H
#define FLY_NODE_RUNTIME_AGENT_FAILED_SYNCS_H

#include <limits.h>

#include "fly/v1/standby_nodes.pb-c.h"

enum { FAILED_SYNCS_MAX = 32 }; /* in one answer; the others follow when these are reported */

struct failed_syncs {
    Fly__V1__FailedSync *pointers[FAILED_SYNCS_MAX];
    Fly__V1__FailedSync list[FAILED_SYNCS_MAX];
    char names[FAILED_SYNCS_MAX][NAME_MAX + 1];
};

/* Removes the notes that the order has reported, and adds the others to the answer, which borrows
 * `storage`. */
void failed_syncs_list(const char *state_dir, const Fly__V1__StandbyOrder *order,
                       struct failed_syncs *storage, Fly__V1__StandbyAnswer *answer);

#endif
