/* progress - the JSON of a change, which is the same for deploys and for edits of a record. */
#ifndef FLY_DASH_APPS_PROGRESS_H
#define FLY_DASH_APPS_PROGRESS_H

#include "dash/api/api_internal.h"
#include "fly/v1/deploys.pb-c.h"

/* Takes `said`, `notices` and `result` over. `result` may be NULL. */
json_t *progress_json(const char *id, Fly__V1__DeployState state, int exit_code, json_t *said,
                      json_t *notices, json_t *result);
json_t *progress_of_deploy(const Fly__V1__Deploy *deploy);
bool progress_ended(const json_t *progress);
/* Whether the change has failed because the user may not make it. */
bool progress_forbidden(const json_t *progress);
/* Responds to a request with `wait`: 200 if the change succeeded, 422 if it did not, and 504 if it
 * has not ended. Takes `progress` over. */
void progress_reply_outcome(struct http_call *call, json_t *progress);

#endif
