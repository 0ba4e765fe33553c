#include "dash/api/apps/upgrade.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/model/software.h"

/* A member whose version is not known yet is not old. */
static bool is_old(const struct dash_member *member)
{
    char *end = NULL;
    const unsigned long major = strtoul(member->version, &end, 10);
    const unsigned long minor = *end == '.' ? strtoul(end + 1, NULL, 10) : 0;

    return major == 0 && minor > 0 && minor < SOFTWARE_APPS >> 8;
}

static bool find_old(struct api *api, bool live_only, struct dash_member *out)
{
    struct dash_state *state = api->state;
    bool found = false;

    (void)pthread_mutex_lock(&state->lock);
    for (size_t i = 0; i < state->member_count && !found; i++) {
        const struct dash_member *member = &state->members[i];
        found = is_old(member) && strcmp(member->state, "left") != 0 &&
                !(live_only && strcmp(member->state, "dead") == 0);
        if (found) {
            *out = *member;
        }
    }
    (void)pthread_mutex_unlock(&state->lock);
    return found;
}

static void refuse(struct http_call *call, const char *message)
{
    api_refuse(call, &(struct api_refusal){.status = 503,
                                           .code = "FAILED_PRECONDITION",
                                           .message = message,
                                           .hint = "running apps are not affected"});
}

bool upgrade_pending(struct api *api)
{
    struct dash_member old;

    return find_old(api, false, &old);
}

bool upgrade_check(struct api *api, struct http_call *call)
{
    struct dash_member old;
    char message[RPC_TEXT_SIZE];

    if (!find_old(api, true, &old)) {
        return true;
    }
    (void)snprintf(message, sizeof message,
                   "this request needs 0.13.0 on every node: upgrade node %s, which runs %s",
                   old.name, old.version);
    refuse(call, message);
    return false;
}

bool upgrade_required(const struct failure *failure)
{
    return failure->status == FLY_UNIMPLEMENTED || (failure->status == FLY_FAILED_PRECONDITION &&
                                                    strstr(failure->message, "0.13.0") != NULL);
}

void upgrade_refuse_failure(struct api *api, struct http_call *call, const struct failure *failure,
                            bool change)
{
    if (!upgrade_required(failure)) {
        api_refuse_failure(call, failure, change, NULL, NULL);
    } else if (upgrade_check(api, call)) {
        refuse(call, failure->status == FLY_UNIMPLEMENTED
                         ? "this request needs 0.13.0 on every node: upgrade the edges"
                         : failure->message);
    }
}
