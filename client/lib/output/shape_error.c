/* shape_error - a failure as JSON (shape.h). */
#include "client/lib/output/exits.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/shape_cause.h"
#include "client/lib/output/shape_machines_file.h"
#include "client/lib/output/shape_obstacles.h"

static json_t *action_of(const struct failure *failure)
{
    if (failure->advice.setting[0] == '\0') {
        return NULL;
    }
    return json_pack("{s:s,s:o,s:o}", "kind", "set", "target", shape_text(failure->advice.setting),
                     "value", shape_text_or_null(failure->advice.value));
}

json_t *shape_error(const struct failure *failure)
{
    json_t *error =
        json_pack("{s:s,s:s,s:o,s:b,s:o,s:o*}", "code", fly_status_name(failure->status), "reason",
                  reason_name(failure->reason), "message", shape_text(failure->message),
                  "retryable", failure->retryable, "hint", shape_text_or_null(failure->hint),
                  "action", action_of(failure));

    shape_add_cause(error, failure_cause(failure));
    shape_add_obstacles(error, failure->refusal);
    if (failure->refusal != NULL && failure->refusal->replaced_by[0] != '\0') {
        (void)json_object_set_new(error, "replaced_by", shape_text(failure->refusal->replaced_by));
    }
    if (failure->refusal != NULL && failure->refusal->n_bad_rows > 0) {
        (void)json_object_set_new(error, "bad_rows", shape_bad_rows(failure->refusal));
    }
    return json_pack("{s:o}", "error", error);
}
