#include "node/cluster/peers/refusal_cause.h"

void refuse_spec(struct rpc_call *call, const struct fly_error *error, bool is_newer)
{
    struct refusal r;

    refusal_set(&r, error->status, FLY__V1__REASON__REASON_INVALID_SPEC, false, NULL, "%s",
                error->text);
    r.cause = is_newer ? CAUSE(NEEDS_UPGRADE) : CAUSE(UNSTATED);
    refusal_turn_away(call, &r);
}

Fly__V1__Cause refusal_stated_cause(struct fly_bytes detail)
{
    Fly__V1__Refusal *refusal =
        detail.size > 0 ? fly__v1__refusal__unpack(NULL, detail.size, detail.data) : NULL;

    if (refusal == NULL) {
        return CAUSE(UNSTATED);
    }
    const Fly__V1__Cause cause = refusal->cause;
    fly__v1__refusal__free_unpacked(refusal, NULL);
    return cause;
}
