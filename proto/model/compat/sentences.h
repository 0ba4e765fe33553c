/*
 * sentences - the only code that searches Flylight's own messages. Pure.
 *
 * Releases before 0.16.0 report some states and causes only as English, and their records and
 * keepers outlive an upgrade. Each function returns the field if the sender has set it, and
 * otherwise derives the value from that release's text.
 *
 * Those releases also search our messages: tests/lint/sentences.table lists the words to keep.
 */
#ifndef FLY_PROTO_MODEL_COMPAT_SENTENCES_H
#define FLY_PROTO_MODEL_COMPAT_SENTENCES_H

#include <stdbool.h>
#include <stdint.h>

#include "fly/v1/admin.pb-c.h"
#include "fly/v1/apps.pb-c.h"
#include "fly/v1/standby.pb-c.h"
#include "fly/v1/trash.pb-c.h"
#include "proto/base/status.h"
#include "proto/model/cause.h"
#include "proto/model/store_health.h"

#define NOTE_KIND(name) FLY__V1__NOTE_KIND__NOTE_##name
#define APP_PURPOSE(name) FLY__V1__APP_PURPOSE__APP_PURPOSE_##name

/* --- the cluster --- */

/* `stated` may be NULL. */
struct store_health compat_store(const Fly__V1__StoreHealth *stated, const char *summary);
Fly__V1__NoteKind compat_note_kind(unsigned stated, const char *note);
/* Of the member's first note. */
Fly__V1__NoteKind compat_member_note(const Fly__V1__Member *member);

/* --- refusals --- */

Fly__V1__Cause compat_refusal_cause(Fly__V1__Cause stated, enum fly_status status,
                                    const char *message, const char *hint);
/* How much a host that denies access would have to allow; 0: it has another obstacle. */
size_t compat_missing_access(const char *message);
/* The size of the variables that a node of 0.13 has refused; SIZE_MAX: it says something else. */
size_t compat_refused_variables_size(const char *message);
/* A node of 0.13 takes a request to copy files or to forward a port for an empty command. */
bool compat_misses_command(const char *message);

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
bool compat_abandons_move(const Fly__V1__AppEvent *event, const char *volume);
Fly__V1__Cause compat_follow_failure(const Fly__V1__AppFollow *follow);
/* The journal has no field for the outcome of a scheduled run, in any release. */
bool compat_run_was_interrupted(const char *error);

/* --- volumes --- */

/* Of an error that a host reports about its own copy. */
Fly__V1__Cause compat_volume_cause(Fly__V1__Cause stated, const char *error);
Fly__V1__Cause compat_group_cause(const Fly__V1__VolumeGroup *group);
bool compat_trash_is_old_copy(const Fly__V1__TrashEntry *entry);
bool compat_trash_is_held(const Fly__V1__TrashEntry *entry);

/* --- keepers; call these only if the answer lacks the member in quotes --- */

/* "limit" */
Fly__V1__VmReason compat_keeper_limit(const char *reason);
/* "starting" */
bool compat_keeper_is_starting(const char *error);
/* "running" */
bool compat_keeper_is_stopped(const char *error);
/* Only a keeper from before an upgrade can fail to know a request, so no member says this. */
bool compat_keeper_is_too_old(const char *error);

#endif
