/* The texts below are those of past releases. Do not change them with today's messages. */
#include "proto/model/compat/sentences.h"

#include <stdio.h>
#include <string.h>

#include "proto/base/bytes.h"
#include "proto/base/check.h"

enum { DIGITS_MAX = 9 };

static bool contains(const char *text, const char *words)
{
    return strstr(text, words) != NULL;
}

static bool begins(const char *text, const char *words)
{
    return strncmp(text, words, strlen(words)) == 0;
}

/* What follows the words; "" if the text lacks them. */
static const char *after(const char *text, const char *words)
{
    const char *at = strstr(text, words);

    return at != NULL ? at + strlen(words) : "";
}

static void copy_between(const char *text, const char *first, const char *last, char *out,
                         size_t size)
{
    const char *start = after(text, first);
    const char *end = strstr(start, last);

    (void)snprintf(out, size, "%.*s", (int)(end != NULL ? (size_t)(end - start) : strlen(start)),
                   start);
}

static uint32_t leading_number(const char *text)
{
    uint32_t number = 0;

    for (size_t i = 0; i < DIGITS_MAX && text[i] >= '0' && text[i] <= '9'; i++) {
        number = number * 10 + (uint32_t)(text[i] - '0');
    }
    return number;
}

/* --- refusals --- */

size_t compat_missing_access(const char *message)
{
    return contains(message, ", because ") ? 0 : strcspn(after(message, ": add {"), "}");
}

/* --- apps --- */

static Fly__V1__AppPurpose purpose_of(const char *what)
{
    if (begins(what, "rollback ")) {
        return APP_PURPOSE(ROLLBACK);
    }
    if (strcmp(what, "restored from the trash") == 0) {
        return APP_PURPOSE(TRASH_RESTORE);
    }
    return strcmp(what, "database password changed") == 0 ? APP_PURPOSE(PASSWORD_CHANGE)
                                                          : APP_PURPOSE(OTHER);
}

Fly__V1__AppPurpose compat_rollout_purpose(const Fly__V1__AppRollout *rollout)
{
    return rollout->purpose != APP_PURPOSE(UNSTATED) ? rollout->purpose : purpose_of(rollout->what);
}

struct deployed_change compat_deployed_change(const Fly__V1__AppEvent *event)
{
    struct deployed_change out = {.purpose = event->purpose,
                                  .rollback_release = event->rollback_release,
                                  .undoable = event->undoable};

    (void)fly_copy_string(out.rollback_service, sizeof out.rollback_service,
                          event->rollback_service);
    (void)fly_copy_string(out.what, sizeof out.what, event->what);
    if (event->what[0] == '\0') { /* an old event lacks it, and other users do not get it */
        copy_between(event->text, "(", ")", out.what, sizeof out.what);
    }
    if (event->cause == CAUSE(UNSTATED)) {
        out.undoable = contains(event->note, "--with-data");
    }
    if (event->purpose == APP_PURPOSE(UNSTATED)) {
        out.purpose = purpose_of(out.what);
        out.rollback_release = leading_number(after(out.what, " to release "));
        copy_between(out.what, "rollback of ", " ", out.rollback_service,
                     sizeof out.rollback_service);
    }
    return out;
}

Fly__V1__Cause compat_event_cause(const Fly__V1__AppEvent *event)
{
    static const struct {
        const char *words;
        Fly__V1__Cause cause;
    } signs[] = {
        {"exited with code 127", CAUSE(PROGRAM_MISSING)},
        {"exited with code 0", CAUSE(PROGRAM_FINISHED)},
        {"GET / with 400", CAUSE(HOST_NAME_REJECTED)},
        {"so this change needs downtime", CAUSE(NEEDS_DOWNTIME)},
    };

    if (event->cause != CAUSE(UNSTATED)) {
        return event->cause;
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(signs); i++) {
        if (contains(event->text, signs[i].words)) {
            return signs[i].cause;
        }
    }
    return CAUSE(OTHER);
}

Fly__V1__Cause compat_follow_failure(const Fly__V1__AppFollow *follow)
{
    if (follow->failure_kind != CAUSE(UNSTATED)) {
        return follow->failure_kind;
    }
    if (strcmp(follow->failure, "the token that began following was revoked") == 0) {
        return CAUSE(TOKEN_REVOKED);
    }
    return begins(follow->failure, "retrying: ") ? CAUSE(TEMPORARY) : CAUSE(OTHER);
}

bool compat_run_was_interrupted(const char *error)
{
    return begins(error, "in replica ") || begins(error, "exit code 137:") ||
           begins(error, "exit code 143:");
}

/* --- volumes --- */

bool compat_trash_is_old_copy(const Fly__V1__TrashEntry *entry)
{
    return entry->origin != FLY__V1__TRASH_ORIGIN__TRASH_ORIGIN_UNSTATED
               ? entry->origin == FLY__V1__TRASH_ORIGIN__TRASH_ORIGIN_OLD_COPY
               : contains(entry->detail, "old copy");
}

bool compat_trash_is_held(const Fly__V1__TrashEntry *entry)
{
    return entry->origin != FLY__V1__TRASH_ORIGIN__TRASH_ORIGIN_UNSTATED
               ? entry->held != 0
               : contains(entry->detail, "; held for its first day");
}

/* --- keepers --- */

Fly__V1__VmReason compat_keeper_limit(const char *reason)
{
    static const struct {
        const char *words;
        Fly__V1__VmReason limit;
    } signs[] = {
        {"killed: over its ", FLY__V1__VM_REASON__VM_REASON_MEMORY},
        {"a volume is read-only: ", FLY__V1__VM_REASON__VM_REASON_VOLUME_READ_ONLY},
        {"its disk is full: ", FLY__V1__VM_REASON__VM_REASON_DISK},
        {"it wants more processes than its ", FLY__V1__VM_REASON__VM_REASON_PROCESSES},
    };

    for (size_t i = 0; i < FLY_ARRAY_COUNT(signs); i++) {
        if (contains(reason, signs[i].words)) {
            return signs[i].limit;
        }
    }
    return FLY__V1__VM_REASON__VM_REASON_NONE;
}
