/*
 * decide - applies a user's change to the reconciler's draft, with what only a node knows: scopes,
 * quotas and names.
 */
#ifndef FLY_NODE_APPS_COORDINATOR_DECIDE_H
#define FLY_NODE_APPS_COORDINATOR_DECIDE_H

#include "node/platform/apps/core/volume_guard.h"
#include "node/platform/apps/records/shared_state.h"
#include "proto/model/quota/quota.h"

struct decision {
    const Fly__V1__ChangeAppRequest *request;
    const struct gate_peer *user;
    struct quota_use quota; /* of the app's owner */
    struct quota_use used;
    struct app_records records; /* only for a deploy */
};

/* Returns the reply, for message_free. NULL: refused. */
Fly__V1__ChangeAppReply *decide(struct reconciler *r, const struct app_view *view,
                                const struct decision *decision, struct refusal *refusal);
/* Who has the name besides `owner`: "an app of the user bob". Empty: nobody. */
void decide_name_taken(const struct reconciler *r, const char *name, const char *owner,
                       char out[static APP_TEXT_SIZE]);

#endif
