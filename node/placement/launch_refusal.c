/* launch_refusal - explains why a launch got no VM. */
#include <stdio.h>

#include "node/placement/front_line.h"
#include "node/placement/front_multipart.h"
#include "node/placement/front_quota.h"
#include "node/placement/launch.h"
#include "node/server/absence.h"
#include "node/successor/key_home.h"
#include "proto/base/check.h"

/* Says which node has kept the launch from a decision, and how. */
static void describe_failure(const struct front *f, const struct launch *l,
                             char out[static REFUSAL_TEXT_SIZE])
{
    const struct launch_result *result = &l->result;
    const char *text = result->text != NULL ? result->text : "a slice owner did not respond";

    if (result->blamed == 0) {
        (void)fly_copy_string(out, REFUSAL_TEXT_SIZE, text);
        return;
    }
    const struct absence peer = absence_of(f, result->blamed);
    if (result->unanswered) {
        (void)snprintf(out, REFUSAL_TEXT_SIZE, "%s%s",
                       result->blamed == l->home ? "cannot check the launch's key: " : "",
                       peer.text);
    } else {
        (void)snprintf(out, REFUSAL_TEXT_SIZE, "%s (on %s)", text, peer.who);
    }
}

/* Whether the owners have only such whole machines as exceed the quota. */
static bool exceeds_quota(const struct launch *l)
{
    bool exceeds = false;

    for (uint32_t i = 0; i <= l->result.region; i++) {
        if (l->result.full[i].fits_empty || l->result.full[i].silent != 0) {
            return false;
        }
        exceeds = exceeds || l->result.full[i].over_quota;
    }
    return exceeds;
}

/* No owner has taken the VM, or none was asked to. */
static void say_nowhere(const struct front *f, const struct launch *l, struct refusal *r)
{
    if (l->spec.name_of[0] != '\0') {
        refusal_set(r, FLY_ALREADY_EXISTS, FLY__V1__REASON__REASON_NAME_TAKEN, false,
                    "launch the VM with another --name", "the name %s belongs to %s", l->spec.name,
                    l->spec.name_of);
    } else if (l->spec.bounded &&
               (l->spec.allowed == 0 || (l->spec.ahead == 0 && exceeds_quota(l)))) {
        const struct launch_slot *slot = FLY_CONTAINER(l, struct launch_slot, launch);
        front_quota_say(slot->quota, slot->call, &l->spec, r);
    } else if (l->spec.ahead > 0) {
        front_line_say(&l->spec, r);
    } else if (l->spec.parts != NULL && l->spec.parts->lacking_part != 0) {
        front_multipart_say(l->spec.parts, r);
    } else if (l->spec.only_existing) {
        refusal_set(r, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_REGION_FULL, true,
                    "launch without only_existing", "this key has no VM");
    } else if (l->spec.offline) {
        refusal_set(r, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_CORDONED, true,
                    "choose another region; see `flyrpc regions`",
                    "region %s is offline and accepts no new allocations", l->spec.regions[0].code);
    } else {
        front_no_room_say(f, l, r);
        if (r->reason == FLY__V1__REASON__REASON_REGION_FULL && vm_terms_given(&l->spec.terms)) {
            const bool books = l->spec.terms.starts_s != 0;
            r->cause =
                books ? FLY__V1__CAUSE__CAUSE_TIME_TAKEN : FLY__V1__CAUSE__CAUSE_MACHINES_IN_USE;
            (void)fly_copy_string(r->hint, sizeof r->hint,
                                  books ? "choose another time; see `flyrpc list --booked`"
                                        : FRONT_LINE_HINT);
        }
    }
}

void front_launch_say(struct front *f, const struct launch *l, struct refusal *r)
{
    const struct launch_result *result = &l->result;

    switch (result->code) {
    case OWNER_ELSEWHERE:
        say_nowhere(f, l, r);
        return;
    case OWNER_KEY_REUSED:
        refusal_set(r, FLY_ALREADY_EXISTS, FLY__V1__REASON__REASON_KEY_REUSED, false,
                    "use another key, or repeat the original launch unchanged",
                    "this key belongs to a launch that differs in its region, size, name, program, "
                    "conditions or another option");
        return;
    case OWNER_KEY_EXPIRED:
        if (!key_minted(&l->spec.key) && l->home != router_key_home(f->config.router)) {
            key_home_explain(f, r); /* the home was declared lost during this launch */
            return;
        }
        refusal_set(r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_KEY_EXPIRED, true,
                    "launch again with a fresh key",
                    "this key has expired: the record of its launch is no longer kept");
        return;
    case OWNER_KEY_INVALID:
        refusal_set(r, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_KEY_INVALID, true,
                    "check this machine's clock",
                    "this key has a future timestamp or belongs to an unknown slice");
        return;
    case OWNER_CANCELLED:
        refusal_set(r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_KEY_CANCELLED, false,
                    "launch again with a fresh key",
                    "this key can no longer launch a VM: it was cancelled, on request or because "
                    "its launch was left unfinished");
        return;
    case OWNER_VM:
    case OWNER_HELD:
    case OWNER_BOUND:
    case OWNER_VM_ELSEWHERE:
    case OWNER_DEAD:
    case OWNER_DONE_OK:
    case OWNER_BUSY:
    case OWNER_NOT_FOUND:
    case OWNER_REFUSED:
    case OWNER_UNKNOWN:
    default:
        break;
    }
    enum fly_status status = result->status != FLY_OK ? result->status : FLY_UNAVAILABLE;
    Fly__V1__Reason reason = status == FLY_RESOURCE_EXHAUSTED
                                 ? FLY__V1__REASON__REASON_TABLE_FULL
                                 : FLY__V1__REASON__REASON_OWNER_UNREACHABLE;
    char why[REFUSAL_TEXT_SIZE];
    describe_failure(f, l, why);
    /* The key may have a VM from an earlier request, so nothing is claimed about that. */
    refusal_set(r, status, reason, true,
                result->unanswered ? absence_of(f, result->blamed).hint
                                   : "try again with the same key",
                "%s", why);
}

void front_launch_say_unknown(const struct front *f, const struct launch *l, struct refusal *r)
{
    char why[REFUSAL_TEXT_SIZE];

    describe_failure(f, l, why);
    refusal_set(r, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OUTCOME_UNKNOWN, true,
                "try again with the same key", "the outcome is not known: %s", why);
}
