/*
 * change - applies a user's request to a record, or refuses it. Pure.
 */
#ifndef FLY_NODE_APPS_CORE_DECIDE_CHANGE_H
#define FLY_NODE_APPS_CORE_DECIDE_CHANGE_H

#include "node/platform/apps/core/draft.h"
#include "node/platform/apps/core/place.h"
#include "node/platform/apps/core/view.h"

struct app_use {
    uint64_t vms;
    uint64_t millicores;
    uint64_t memory_bytes;
};

/* Who asks. The caller has checked the token's scopes. Strings are never NULL. */
struct app_caller {
    const char *subject;
    const char *token;  /* its id */
    const char *region; /* the only one that the token may use; empty: any */
    bool admin;
    const char *name_taken; /* who else has the app's name; empty: nobody */
    struct app_use quota;   /* of the app's owner; 0: unlimited */
    struct app_use used;    /* by all VMs of the owner */
};

/* The hosts that a DEPLOY would use. */
struct app_planned {
    uint32_t slices[APP_REPLICAS_MAX + 1];
    size_t count;
};

/* Checks what needs no record: names, counts and limits. */
bool app_change_check(const Fly__V1__ChangeAppRequest *request, struct app_refusal *refusal);
/* Whether the request only reports something, so that the record keeps its revision and does not
 * list the id. */
bool app_change_is_step(const Fly__V1__ChangeAppRequest *q);
/* The request has passed app_change_check. True: accepted. If the draft has then changed, it is
 * signed and must be committed; otherwise the record already contains the change. */
bool app_change(struct app_draft *d, const struct app_view *v,
                const Fly__V1__ChangeAppRequest *request, const struct app_caller *caller,
                struct app_planned *planned, struct app_refusal *refusal);

#endif
