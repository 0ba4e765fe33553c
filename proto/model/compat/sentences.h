/*
 * sentences - the only code that searches Flylight's own messages. Pure.
 *
 * Events, records and trash entries from before 0.16.0 have some states and causes only as English,
 * and keepers outlive an upgrade. Each function returns the field if it is set, and otherwise
 * derives the value from the text. tests/lint/sentences.table lists the words that are still read.
 */
#ifndef FLY_PROTO_MODEL_COMPAT_SENTENCES_H
#define FLY_PROTO_MODEL_COMPAT_SENTENCES_H

#include <stdbool.h>
#include <stdint.h>

#include "fly/v1/apps.pb-c.h"
#include "fly/v1/trash.pb-c.h"
#include "proto/model/cause.h"
#include "proto/model/placement.h"

#define APP_PURPOSE(name) FLY__V1__APP_PURPOSE__APP_PURPOSE_##name

/* --- refusals --- */

/* How much a host that denies access would have to allow; 0: it has another obstacle. */
size_t compat_missing_access(const char *message);

/* --- apps --- */

/* What a DEPLOYED event says of its rollout. */
struct deployed_change {
    Fly__V1__AppPurpose purpose;
    uint32_t rollback_release;
    char rollback_service[FLY_NAME_SIZE];
    char what[FLY_NAME_SIZE];
    bool undoable;
};

Fly__V1__AppPurpose compat_rollout_purpose(const Fly__V1__AppRollout *rollout);
struct deployed_change compat_deployed_change(const Fly__V1__AppEvent *event);
/* Of a FAILED event. */
Fly__V1__Cause compat_event_cause(const Fly__V1__AppEvent *event);
Fly__V1__Cause compat_follow_failure(const Fly__V1__AppFollow *follow);
/* The journal has no field for the outcome of a scheduled run, in any release. */
bool compat_run_was_interrupted(const char *error);

/* --- volumes --- */

bool compat_trash_is_old_copy(const Fly__V1__TrashEntry *entry);
bool compat_trash_is_held(const Fly__V1__TrashEntry *entry);

/* --- keepers; call these only if the answer lacks the member in quotes --- */

/* "limit" */
Fly__V1__VmReason compat_keeper_limit(const char *reason);

#endif
